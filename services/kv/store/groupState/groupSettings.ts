/**
 * The replicated settings of a group, which exist from the entry that adopts feature level 6 on.
 *
 * That entry is a `level4Command`, the first command of a new group. In an old log, the commands
 * here get an error reply before it.
 */

import {
  CommandReader,
  encodeCommand,
  reservedOpcodes,
} from '../../../platform/redis/protocol/commandEncoding.js';
import { latin1Bytes } from '../../../platform/redis/protocol/latin1.js';
import { errorReply, ok, type Reply } from '../../../platform/redis/protocol/reply.js';

export interface GroupSettings {
  /** The operator's limit on the steps of a script; 0 for the default. */
  readonly scriptStepsMax: number;
  /**
   * The highest such limit so far. A transaction that has voted under it must still commit. It is 0
   * only if the group has never been given a limit.
   */
  readonly highestScriptStepsMax: number;
}

const [settableStepsMin, settableStepsMax] = [100_000, 10_000_000_000];

export const invalidScriptLimit = errorReply(
  `ERR the limit must be ${settableStepsMin} to ${settableStepsMax} steps, or 0 for the default`,
);

export const isScriptLimit = (steps: number): boolean =>
  steps === 0 || (steps >= settableStepsMin && steps <= settableStepsMax);

export const isSettingsOpcode = (opcode: number | undefined): boolean =>
  opcode === reservedOpcodes.adoptLevel6 || opcode === reservedOpcodes.setScriptLimit;

export const encodeAdoption = (): Uint8Array => encodeCommand(reservedOpcodes.adoptLevel6, 0);

/** Marks a limit from another group. It has no effect on a group that was given one before. */
export const inheritedFlag = 1;

export const encodeScriptLimit = (steps: number, flags = 0): Uint8Array =>
  encodeCommand(reservedOpcodes.setScriptLimit, flags, latin1Bytes(String(steps)));

/** Returns the settings after a command, and its reply. Throws `MalformedDataError`. */
export function changeSettings(
  command: Uint8Array,
  settings: GroupSettings = { scriptStepsMax: 0, highestScriptStepsMax: 0 },
): readonly [GroupSettings, Reply] {
  if (command[0] === reservedOpcodes.adoptLevel6) return [settings, ok];
  const reader = new CommandReader(command);
  if (reader.flags === inheritedFlag && settings.highestScriptStepsMax > 0) return [settings, ok];
  const scriptStepsMax = Number(reader.integer());
  if (!isScriptLimit(scriptStepsMax)) return [settings, invalidScriptLimit];
  const highestScriptStepsMax = Math.max(settings.highestScriptStepsMax, scriptStepsMax, 1);
  return [{ scriptStepsMax, highestScriptStepsMax }, ok];
}

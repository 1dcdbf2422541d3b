/**
 * The limits that a log entry carries, and their encoding.
 *
 * The leader puts limits in front of each command whose work may exceed a multiple of its size, and
 * logs it as a `level5Command`. All servers enforce the limits of the entry, so they agree even if
 * their defaults or their free memory differ. An entry without limits runs by the rules of release
 * 0.3.0.
 *
 * Layout: the opcode `reservedOpcodes.limits`, the three limits as varints, then the command. Once
 * a group has adopted feature level 6, a zero and the four limits of that level precede the three.
 */

import { allocateCommand, reservedOpcodes } from '../../platform/redis/protocol/commandEncoding.js';
import {
  FieldReader,
  MalformedDataError,
  putVarint,
  varintSize,
} from '../../platform/redis/protocol/fields.js';

export interface EntryLimits {
  /** The most steps of one command, script or transaction; see `workMeter.ts`. */
  readonly stepsMax: number;
  /** The most bytes that one command, script or transaction may allocate in the store. */
  readonly allocatedBytesMax: number;
  /**
   * The size beyond which the entry must not grow the data, as `Keyspace.contentBytes` counts it.
   * A command that does is rolled back, and gets `-OOM`.
   */
  readonly contentBytesMax: number;
  readonly level6?: Level6Limits | undefined;
}

export interface Level6Limits {
  /** Replaces `stepsMax` for a script, and for a transaction from its first script on. */
  readonly scriptStepsMax: number;
  /** The most bytes of Lua values that a script may hold. */
  readonly scriptBytesMax: number;
  /** A command that starts at or below `contentBytesMax` may cross it, up to this size. */
  readonly burstContentBytesMax: number;
  /** A command that starts between the two ceilings may add this many bytes. */
  readonly smallGrowthBytes: number;
}

/** Returns the limits in the order of their encoding. */
function numbersOf({
  stepsMax,
  allocatedBytesMax,
  contentBytesMax,
  level6,
}: EntryLimits): number[] {
  const numbers = [stepsMax, allocatedBytesMax, contentBytesMax];
  if (level6 === undefined) return numbers;
  const { scriptStepsMax, scriptBytesMax, burstContentBytesMax, smallGrowthBytes } = level6;
  return [0, scriptStepsMax, scriptBytesMax, burstContentBytesMax, smallGrowthBytes, ...numbers];
}

export function areSameLimits(a: EntryLimits | undefined, b: EntryLimits | undefined): boolean {
  return a === b || (a && numbersOf(a).join()) === (b && numbersOf(b).join());
}

export const noContentLimit = Number.MAX_SAFE_INTEGER;

export const defaultEntryLimits: EntryLimits = {
  stepsMax: 1_000_000_000,
  allocatedBytesMax: 512 * 1024 * 1024,
  contentBytesMax: noContentLimit,
};

export interface LimitedCommand {
  readonly limits: EntryLimits;
  readonly command: Uint8Array;
}

/** Puts limits in front of a command. Each limit must be a safe integer, and not negative. */
export function encodeLimited({ limits, command }: LimitedCommand): Uint8Array {
  const numbers = numbersOf(limits);
  const bytes = allocateCommand(
    numbers.reduce((sum, n) => sum + varintSize(n), 1 + command.length),
  );
  bytes[0] = reservedOpcodes.limits;
  bytes.set(
    command,
    numbers.reduce((offset, number) => putVarint(bytes, offset, number), 1),
  );
  return bytes;
}

/** The inverse of `encodeLimited`. Returns undefined for any other bytes. */
export function decodeLimited(bytes: Uint8Array): LimitedCommand | undefined {
  if (bytes[0] !== reservedOpcodes.limits) return undefined;
  const hasLevel6 = bytes[1] === 0;
  const reader = new FieldReader(bytes, hasLevel6 ? 2 : 1);
  try {
    const limits: EntryLimits = {
      level6: hasLevel6 ? readLevel6Limits(reader) : undefined,
      stepsMax: reader.varint(),
      allocatedBytesMax: reader.varint(),
      contentBytesMax: reader.varint(),
    };
    return { limits, command: bytes.subarray(reader.offset) };
  } catch (error) {
    if (error instanceof MalformedDataError) return undefined;
    throw error;
  }
}

function readLevel6Limits(reader: FieldReader): Level6Limits {
  return {
    scriptStepsMax: reader.varint(),
    scriptBytesMax: reader.varint(),
    burstContentBytesMax: reader.varint(),
    smallGrowthBytes: reader.varint(),
  };
}

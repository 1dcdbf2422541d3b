/**
 * Estimates how long a command takes, to decide whether it runs in slices. The unit is the work for
 * one key, about half a microsecond. An estimate affects no result.
 */
import { MalformedDataError } from '../protocol/fields.js';
import type { Keyspace } from './keyspace.js';
import { CommandReader, operation } from './kvCommand.js';

/** Work for one leaf, or for one command that may copy a value of several megabytes. */
const keysPerLeafVisit = 64;
const valueCopyWork = 256;

type Estimate = (keyspace: Keyspace, command: CommandReader) => number;

const perArgument: Estimate = (_, command) => {
  let count = 0;
  for (; command.hasMore; count++) command.next();
  return count;
};
const perLeaf: Estimate = (keyspace) => keyspace.size / keysPerLeafVisit;
const perValue: Estimate = () => valueCopyWork;

const perCommand: Estimate = (keyspace, command) => {
  let work = 0;
  for (; command.hasMore; work++) {
    command.next();
    const { bytes, start, end } = command;
    const opcode = bytes[start]!;
    // A nested transaction or batch is not run.
    const isNested = opcode === operation.transaction || opcode === operation.batch;
    if (estimates[opcode] !== undefined && !isNested)
      work += workOf(keyspace, bytes.subarray(start, end));
  }
  return work;
};

const estimatesByName: Partial<Record<keyof typeof operation, Estimate>> = {
  remove: perArgument,
  exists: perArgument,
  setAll: perArgument,
  setAllIfAbsent: perArgument,
  versions: perArgument,
  getAll: (keyspace, command) => valueCopyWork + perArgument(keyspace, command),
  copy: perValue,
  setRange: perValue,
  getRange: perValue,
  clear: () => keysPerLeafVisit,
  clearSlots: perLeaf,
  countSlots: perLeaf,
  slotSizes: perLeaf,
  randomKey: perLeaf,
  keys: (keyspace) => keyspace.size,
  scan(keyspace, command) {
    command.next();
    return Math.min(Number(command.integer()), keyspace.size);
  },
  batch: perCommand,
  transaction(keyspace, command) {
    const watchedCount = command.varint();
    for (let remaining = watchedCount; remaining > 0; remaining--) {
      command.next();
      command.varint();
    }
    return watchedCount + perCommand(keyspace, command);
  },
};

const estimates = Array.from<Estimate | undefined>({ length: 256 });
for (const [name, estimate] of Object.entries(estimatesByName))
  estimates[operation[name as keyof typeof operation]] = estimate;

/** Returns 0 for a command on one key, and for a malformed one. */
export function workOf(keyspace: Keyspace, command: Uint8Array): number {
  const estimate = estimates[command[0] ?? 0];
  if (estimate === undefined) return 0;
  try {
    return estimate(keyspace, new CommandReader(command));
  } catch (error) {
    if (error instanceof MalformedDataError) return 0;
    throw error;
  }
}

/** Helpers to define commands on collections, open their keys, and split long work into slices. */

import type { CommandGroup } from '../../../../platform/redis/protocol/commandInfo.js';
import {
  ReplyError,
  stringTooLong,
  wrongType,
} from '../../../../platform/redis/protocol/errors.js';
import { isPauseDue } from '../../../../platform/redis/protocol/workMeter.js';
import type { ByteSpan } from '../../byteSpan.js';
import { collectionValue, sequenceOf, writableSequenceOf } from '../../collections/collection.js';
import { Sequence } from '../../collections/sequence.js';
import type { Keyspace } from '../../keyspace.js';
import { noExpiry, type StoredValue } from '../../record.js';
import type { Arguments } from '../arguments.js';
import {
  type CommandContext,
  type CommandDefinition,
  defineCommand,
  keysPerStep,
  type StoreCommand,
  stringBytesMax,
  type Work,
} from '../command.js';
import type { RankRange } from './parsing.js';

export type CollectionDefinition = Omit<CommandDefinition, 'group'>;

export function defineCommands(
  group: CommandGroup,
  definitions: readonly CollectionDefinition[],
): StoreCommand[] {
  return definitions.map(({ run, ...definition }) =>
    defineCommand({
      ...definition,
      group,
      run: definition.flags.includes('denyoom')
        ? (args, context) => (isTooLong(args) ? stringTooLong : run(args, context))
        : run,
    }),
  );
}

/** Whether the arguments exceed the chunk size of a slot migration, as a script's arguments can. */
function isTooLong({ starts, ends, count }: Arguments): boolean {
  if (ends[count - 1]! - starts[1]! <= stringBytesMax) return false;
  let bytes = 0;
  for (let index = 2; index < count; index++) bytes += ends[index]! - starts[index]!;
  return bytes > stringBytesMax;
}

const noEntries = new Sequence(-1);

function itemOfType(keyspace: Keyspace, key: ByteSpan, type: number): StoredValue | undefined {
  const item = keyspace.get(key);
  if (item !== undefined && item.type !== type) throw new ReplyError(wrongType);
  return item;
}

/** Returns a key's entries, or an empty sequence if the key is missing. Throws WRONGTYPE. */
export function readSequence({ keyspace }: CommandContext, key: ByteSpan, type: number): Sequence {
  const item = itemOfType(keyspace, key, type);
  return item === undefined ? noEntries : sequenceOf(item);
}

/** A key that is open for writing. A command that changes `sequence` must call `save`. */
export class OpenKey {
  /** The key's entries. Empty if the key is missing. */
  readonly sequence: Sequence;
  readonly #context: CommandContext;
  readonly #key: ByteSpan;
  readonly #type: number;
  readonly #expiresAt: number;
  readonly #version: number;

  /** Opens a key for writing. Throws WRONGTYPE if it holds a value of another type. */
  constructor(context: CommandContext, key: ByteSpan, type: number) {
    const item = itemOfType(context.keyspace, key, type);
    this.sequence = writableSequenceOf(item, context.keyspace.generation);
    // Only a tree changes in place. A packed collection is restored with its key.
    if (item?.tree !== undefined) this.sequence.undoLog = context.keyspace.undoLog;
    this.#context = context;
    this.#key = key;
    this.#type = type;
    this.#expiresAt = item?.expiresAt ?? noExpiry;
    this.#version = item?.version ?? context.version;
  }

  save(): void {
    storeSequence(this.#context, this.#key, this.#type, this.sequence, this.#expiresAt);
  }

  /** Like `save`, but the key keeps its version, so that WATCH does not count the change. */
  saveUnwatched(): void {
    const value = collectionValue(this.#type, this.sequence);
    this.#context.keyspace.put(this.#key, value, this.#version, this.#expiresAt);
  }
}

export const newSequence = ({ keyspace }: CommandContext): Sequence =>
  new Sequence(keyspace.generation);

/** Overwrites a key of any type. An empty sequence removes the key. */
export function storeSequence(
  { keyspace, version }: CommandContext,
  key: ByteSpan,
  type: number,
  sequence: Sequence,
  expiresAt = noExpiry,
): void {
  if (sequence.size === 0) keyspace.remove(key);
  else keyspace.put(key, collectionValue(type, sequence), version, expiresAt);
}

/** Processing this many bytes counts as one unit of work, the same as visiting one element. */
const bytesPerWorkUnit = 256;

/** Decides when a long loop should yield. It counts work, not time, so it is deterministic. */
export class Pacer {
  #work = 0;

  /** Counts an element, and returns whether the loop should yield. */
  isDueAfter({ start, end }: ByteSpan): boolean {
    this.#work += 1 + (end - start) / bytesPerWorkUnit;
    if (this.#work < keysPerStep) return isPauseDue();
    this.#work = 0;
    return true;
  }
}

/** The units of work for searching for or inserting an element. Visiting one takes 1 unit. */
export const searchWork = 8;

/** Extra work assumed for any key, because earlier commands of a transaction may add elements. */
const unknownKeyWork = 32;

/** Estimates the cost of visiting at most `countMax` entries of a key. */
export function workOnKey(keyspace: Keyspace, key: ByteSpan, countMax = Infinity): number {
  const item = keyspace.get(key);
  if (item === undefined || item.isString) return unknownKeyWork;
  return workOnEntries(sequenceOf(item), countMax);
}

function workOnEntries({ size, contentBytes }: Sequence, countMax: number): number {
  return unknownKeyWork + Math.min(size, countMax) * (1 + contentBytes / size / bytesPerWorkUnit);
}

/** Estimates the cost of visiting a range of a collection. Returns 0 if the range is invalid. */
export function workOnRange(
  keyspace: Keyspace,
  key: ByteSpan,
  type: number,
  parseRange: (sequence: Sequence) => RankRange,
): number {
  const item = keyspace.get(key);
  if (item?.type !== type) return unknownKeyWork;
  const sequence = sequenceOf(item);
  // A small collection is cheap anyway, so count all its entries without parsing the range.
  if (item.tree === undefined) return workOnEntries(sequence, Infinity);
  try {
    const { from, to } = parseRange(sequence);
    return workOnEntries(sequence, to - from);
  } catch (error) {
    if (error instanceof ReplyError) return 0;
    throw error;
  }
}

/** Builds the cost estimator for LMPOP or ZMPOP, whose optional count is the last argument. */
export function multiPopWork(workPerElement: number): Work {
  return (args, keyspace) => {
    const count = Number(args.integer(args.count - 1) ?? 1);
    return count <= keysPerStep
      ? args.count + workPerElement * count
      : perElementOfAllKeys(args, keyspace);
  };
}

export const perElement: Work = (args, keyspace) => workOnKey(keyspace, args.span(1));

/**
 * Estimates the cost of RENAME and COPY. They take constant time, but a later command in the same
 * transaction may scan the collection under its new name. That command's estimate would miss it.
 */
export const renameOrCopyWork: Work = (args, keyspace) =>
  searchWork * (keyspace.get(args.span(1))?.tree?.sequence.size ?? 0);

/** Builds the cost estimator for a command whose argument at `index` is a count of elements. */
export function workPerCount(index: number, workPerElement: number): Work {
  return (args, keyspace) => {
    if (args.count <= index) return 0;
    const count = Number(args.integer(index) ?? 0);
    const key = args.span(1);
    if (count >= 0) return workPerElement * workOnKey(keyspace, key, count);
    return -count * (workPerElement + workOnKey(keyspace, key, 1) - unknownKeyWork);
  };
}

/** Estimates the cost of looking up every element of every key. Any argument may be a key. */
export const perElementOfAllKeys: Work = (args, keyspace) => {
  let work = args.count;
  for (let index = 1; index < args.count && work < workEstimateMax; index++)
    work += searchWork * workOnKey(keyspace, args.span(index));
  return work;
};

/** The cap on a work estimate. Counting stops there, because estimating must itself be fast. */
const workEstimateMax = 16_384;

/**
 * Sharding support for the key-value store, whose shards are the slots of Redis Cluster: finds the
 * slots that a command touches, exports and imports slots in chunks, and encodes redirects.
 */

import { bytesReadingsCodec } from '../../shards/readingsCodec.js';
import type { ShardObjection, ShardPiece } from '../../shards/shardable.js';
import type { ShardCodec } from '../../shards/shardCodec.js';
import { decodeShardOrder, encodeShardOrder, type ShardVerdict } from '../../shards/shardOrder.js';
import type { Shards } from '../../shards/shardRanges.js';
import type { ShardStatus } from '../../shards/shardStatus.js';
import { bytesTransactionCodec } from '../../transactions/transactionCodec.js';
import { failure, type Reply, replyType } from '../redis/reply.js';
import { keySlot, slotCount } from './keySlot.js';
import type { Keyspace } from './keyspace.js';
import { CommandReader, headBytes, operation, scanFlag } from './kvCommand.js';
import type { Leaf } from './leaf.js';
import {
  MalformedPieces,
  numberEnd,
  numberSize,
  PieceReader,
  pieceEnd,
  pieceSize,
  putNumber,
} from './pieces.js';
import { PlacedRecords } from './placedRecords.js';
import { placesOf, rangesLeft, slotOfPlace } from './slotRanges.js';

/** Opcode of the query for a group's shard status. */
const statusCode = 250;

/** Opcode of the control commands of cross-group transactions. */
const transactionCode = 121;
/** First byte of their results. No reply type uses it. */
const verdictCode = 0;

/** Opcode of the queries that validate a cross-group read, and first byte of their results. */
const readingsCode = 122;
const sameCode = 1;

/** Opcodes with several keys, grouped by the positions of the keys among the arguments. */
const everyArgument = new Set<number>([operation.remove, operation.exists, operation.getAll]);
const everySecond = new Set<number>([operation.setAll, operation.setAllIfAbsent]);
const firstTwo = new Set<number>([operation.rename, operation.copy]);
/** For operations that accept slot ranges, the number of arguments before the ranges. */
const beforeRanges = new Map<number, number>([
  [operation.clearSlots, 0],
  [operation.countSlots, 0],
  [operation.keys, 1],
  [operation.randomKey, 1],
]);

/** All other operations have one key, their first argument, and take the fast path. */
const ofSeveralKeys = new Set<number>([
  operation.count,
  ...everyArgument,
  ...everySecond,
  ...firstTwo,
  ...beforeRanges.keys(),
  operation.versions,
  operation.transaction,
  operation.row,
  operation.scan,
]);

/**
 * Returns the slots of the keys that a command or query names, or the slots that it is restricted
 * to. Returns `'all'` for a command that clears the store.
 */
export function slotsOf(command: Uint8Array): readonly number[] | 'all' {
  return slotsBetween(command, 0, command.length);
}

function slotsBetween(bytes: Uint8Array, start: number, end: number): readonly number[] | 'all' {
  const code = bytes[start]!;
  if (code === operation.clear) return 'all';
  try {
    if (!ofSeveralKeys.has(code)) return [slotOfKey(bytes, start, end)];
    const slots = slotsIn(end - start === bytes.length ? bytes : bytes.subarray(start, end));
    return slots.length > 1 ? [...new Set(slots)] : slots;
  } catch (error) {
    // Executing the command will report that it is malformed.
    if (error instanceof MalformedPieces) return [];
    throw error;
  }
}

/** Whether a command, or any command of a transaction, covers the whole keyspace. */
export function isAboutAllKeys(command: Uint8Array): boolean {
  const code = command[0]!;
  if (code === operation.transaction) return commandsIn(command).some(isAboutAllKeys);
  if (code === operation.clear || code === operation.count) return true;
  return (beforeRanges.has(code) || code === operation.scan) && slotsOf(command).length === 0;
}

/** Returns the commands of a transaction. */
function commandsIn(transaction: Uint8Array): readonly Uint8Array[] {
  const reader = new CommandReader(transaction);
  const commands: Uint8Array[] = [];
  for (let left = reader.number(); left > 0; left--) {
    reader.next();
    reader.number();
  }
  while (reader.hasMore) commands.push(reader.piece());
  return commands;
}

/** Returns the slot of the first argument of the command in `bytes[start, end)`. */
function slotOfKey(bytes: Uint8Array, start: number, end: number): number {
  const keyEnd = pieceEnd(bytes, start + headBytes);
  if (keyEnd > end) throw new MalformedPieces('a key is truncated');
  return keySlot(bytes, numberEnd(bytes, start + headBytes), keyEnd);
}

function slotsIn(command: Uint8Array): readonly number[] {
  const code = command[0]!;
  if (code === operation.transaction) return inTransaction(command);
  if (code === operation.row) return inCommands(new CommandReader(command));
  if (code === operation.scan) return [...scanned(command)];
  if (code === operation.count) return [];
  return beforeRanges.has(code) ? [...inRanges(command)] : named(command);
}

function* scanned(command: Uint8Array): Generator<number> {
  const reader = new CommandReader(command);
  const first = slotOfPlace(Number(reader.integer()));
  reader.next();
  reader.next();
  if (reader.hasMore && !reader.has(scanFlag.ranges)) {
    yield* numbersIn({ first, last: Number(reader.integer()) });
  }
}

function* inRanges(command: Uint8Array): Generator<number> {
  const reader = new CommandReader(command);
  for (let left = beforeRanges.get(reader.code)!; left > 0; left--) reader.next();
  for (const range of rangesLeft(reader) ?? []) yield* numbersIn(range);
}

function* numbersIn({ first, last }: Shards): Generator<number> {
  for (let slot = first; slot <= Math.min(last, slotCount - 1); slot++) yield slot;
}

function named(command: Uint8Array): readonly number[] {
  const slots: number[] = [];
  const reader = new CommandReader(command);
  const { code } = reader;
  const keysMax = firstTwo.has(code) ? 2 : Infinity;
  for (let keys = 0; keys < keysMax && reader.hasMore; keys++) {
    reader.next();
    slots.push(keySlot(reader.bytes, reader.start, reader.end));
    if (everySecond.has(code) && reader.hasMore) reader.next();
  }
  return slots;
}

/** Returns the slots of a transaction's watched keys and of its commands. */
function inTransaction(command: Uint8Array): readonly number[] {
  const watched: number[] = [];
  const reader = new CommandReader(command);
  for (let left = reader.number(); left > 0; left--) {
    reader.next();
    watched.push(keySlot(reader.bytes, reader.start, reader.end));
    reader.number();
  }
  return inCommands(reader, watched);
}

/** Adds the slots of the reader's remaining commands to `slots`. */
function inCommands(reader: CommandReader, slots: number[] = []): readonly number[] {
  while (reader.hasMore) {
    reader.next();
    const { bytes, start, end } = reader;
    const own = slotsBetween(bytes, start, end);
    if (own !== 'all') for (const slot of own) slots.push(slot);
  }
  return slots;
}

/**
 * Exports about `bytesMax` bytes of these slots, starting at the cursor `from`. Returns a chunk
 * with one field per record, in snapshot format, and the next cursor. Keys with equal hashes stay
 * in one chunk.
 */
export function giveSlots(
  keyspace: Keyspace,
  slots: Shards,
  from: Uint8Array | undefined,
  bytesMax: number,
): ShardPiece {
  const { begin: first, end } = placesOf(slots);
  const begin = from === undefined ? first : new PieceReader(from).number();
  const found: [leaf: Leaf, index: number, size: number][] = [];
  let bytes = 0;
  let latest = -1;
  const next = keyspace.visitRecords(begin, (leaf, index, place) => {
    if (place >= end || (bytes >= bytesMax && place !== latest)) return false;
    latest = place;
    const size = leaf.recordSize(index);
    bytes += pieceSize(size);
    found.push([leaf, index, size]);
    return true;
  });
  const piece = new Uint8Array(bytes);
  let at = 0;
  for (const [leaf, index, size] of found) {
    at = leaf.putRecord(index, size, piece, putNumber(piece, at, size));
  }
  if (next === undefined || next >= end) return { piece };
  const place = new Uint8Array(numberSize(next));
  putNumber(place, 0, next);
  return { piece, next: place };
}

/**
 * Returns the last slot of the longest prefix of `slots` that holds about `bytesMax` bytes. The
 * prefix has at least one slot.
 */
export function fitSlots(keyspace: Keyspace, slots: Shards, bytesMax: number): number {
  const { begin, end } = placesOf(slots);
  let bytes = 0;
  const behind = keyspace.visitLeaves(begin, (leaf, first) => {
    if (leaf.begin >= end) return end;
    const isWhole = first === 0 && bytes + leaf.contentBytes <= bytesMax;
    if (isWhole) bytes += leaf.contentBytes;
    for (let index = first; !isWhole && index < leaf.size; index++) {
      bytes += leaf.recordSize(index);
      if (bytes > bytesMax) return leaf.placeAt(index);
    }
    return undefined;
  });
  return Math.max(slots.first, slotOfPlace(Math.min(behind ?? end, end)) - 1);
}

/** Imports a chunk from `exportSlots`. Its keys get `version`. */
export function takeSlots(keyspace: Keyspace, piece: Uint8Array, version: number): void {
  keyspace.putRecords(new PlacedRecords(piece, version));
}

/** Removes all keys in these slots. */
export function dropSlots(keyspace: Keyspace, slots: Shards): void {
  const { begin, end } = placesOf(slots);
  keyspace.removePlaces(begin, end);
}

/** Encodes a Redis Cluster redirect. It names a group instead of an address. */
export function slotRefusal(why: 'busy' | 'moved', slot: number, to: string): Reply {
  if (why === 'moved') return failure(`MOVED ${slot} ${to}`);
  return failure(`TRYAGAIN slot ${slot} is on its way to ${to}`);
}

const refusalForm = /^(MOVED|TRYAGAIN) (?:slot )?(\d+)(?:.* (\S+))?/u;

/** Decodes a reply of `encodeRedirect`. Returns undefined for any other reply. */
export function readSlotRefusal(reply: Reply): ShardObjection | undefined {
  // Fast path: few replies are errors that start with M or T.
  if (reply[0] !== replyType.error || (reply[1] !== 0x4d && reply[1] !== 0x54)) return undefined;
  const text = new TextDecoder().decode(reply.subarray(1));
  const [, code, slot, to = ''] = refusalForm.exec(text) ?? [];
  if (code === undefined) return undefined;
  return { why: code === 'MOVED' ? 'moved' : 'busy', shard: Number(slot), to };
}

/**
 * Encodes shard control commands among the store's commands. Their results are JSON in a bulk
 * reply.
 */
export const slotCodec: ShardCodec<Uint8Array, Reply> = {
  order: encodeShardOrder,
  readOrder: decodeShardOrder,
  statusQuery: Uint8Array.of(statusCode),
  isStatusQuery: (query) => (query as Uint8Array)[0] === statusCode,
  answer: (answer) => new TextEncoder().encode(`$${JSON.stringify(answer)}`),
  readAnswer(answer) {
    const text = new TextDecoder().decode(answer as Uint8Array);
    return text.startsWith('${')
      ? (JSON.parse(text.slice(1)) as ShardVerdict | ShardStatus)
      : undefined;
  },
  transactions: bytesTransactionCodec(transactionCode, verdictCode),
  readings: bytesReadingsCodec(readingsCode, sameCode),
};

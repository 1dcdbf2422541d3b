/** Exports, imports and drops the data of slots that move between groups. */

import {
  FieldReader,
  fieldSize,
  putField,
  putVarint,
  varintSize,
} from '../../platform/redis/protocol/fields.js';
import type { ShardPiece } from '../../platform/sharding/shardable/shardable.js';
import type { Shards } from '../../platform/sharding/shardable/shardRanges.js';
import { compareBytes } from './byteSpan.js';
import { Fragment } from './collections/fragments.js';
import type { Keyspace } from './keyspace.js';
import type { Leaf } from './leaf.js';
import { hasConsumerGroups, MigratedRecords } from './migratedRecords.js';
import { type ByteSpan } from './record.js';
import { hashRangeOf, slotOfHash } from './slotRanges.js';
import { structureLimits } from './structureLimits.js';

/** Where the next chunk starts: a key hash, plus a position inside a partly exported collection. */
interface ExportCursor {
  readonly hash: number;
  readonly within?: { readonly key: ByteSpan; readonly rank: number };
}

/**
 * Exports about `requestedBytes` of these slots, starting at the cursor `from`. Returns a chunk
 * with one field per record, in snapshot format, and the next cursor. A chunk ends between two
 * hashes, or between two fragments of a collection.
 */
export function exportSlots(
  keyspace: Keyspace,
  slots: Shards,
  from: Uint8Array | undefined,
  requestedBytes: number,
): ShardPiece {
  const bytesMax = Math.min(requestedBytes, structureLimits.chunkBytesMax);
  const { begin, end } = hashRangeOf(slots);
  const start = from === undefined ? { hash: begin } : decodeCursor(from);
  const records: ([leaf: Leaf, index: number, size: number] | Fragment)[] = [];
  let bytes = 0;
  let previousHash = -1;
  let within: ExportCursor['within'];
  const nextHash = keyspace.visitRecords(start.hash, (leaf, index, hash) => {
    if (hash >= end || (bytes >= bytesMax && hash !== previousHash)) return false;
    previousHash = hash;
    let rank = hash === start.hash ? firstRankToExport(start, leaf.keyAt(index)) : 0;
    if (rank !== undefined && leaf.outOfLineValue(index)?.tree === undefined) {
      const size = leaf.recordSize(index);
      bytes += fieldSize(size);
      records.push([leaf, index, size]);
      return true;
    }
    while (rank !== undefined) {
      const key = leaf.keyAt(index);
      const fragment: Fragment = new Fragment(key, leaf.item(index), rank);
      bytes += fieldSize(fragment.size);
      records.push(fragment);
      rank = fragment.nextRank;
      if (rank === undefined || bytes < bytesMax) continue;
      within = { key, rank };
      return false;
    }
    return true;
  });
  const chunk = new Uint8Array(bytes);
  let offset = 0;
  for (const record of records) {
    if (record instanceof Fragment) {
      offset = record.put(chunk, putVarint(chunk, offset, record.size));
    } else {
      const [leaf, index, size] = record;
      offset = leaf.putRecord(index, size, chunk, putVarint(chunk, offset, size));
    }
  }
  if (nextHash === undefined || nextHash >= end) return { piece: chunk };
  return { piece: chunk, next: encodeCursor({ hash: nextHash, within }) };
}

/** Returns the rank of the key's first element not yet exported, or undefined if none is left. */
function firstRankToExport({ within }: ExportCursor, key: ByteSpan): number | undefined {
  if (within === undefined) return 0;
  const order = compareBytes(key.bytes, key.start, key.end, within.key);
  if (order < 0) return undefined;
  return order === 0 ? within.rank : 0;
}

function encodeCursor({ hash, within }: ExportCursor): Uint8Array {
  const withinBytes =
    within === undefined
      ? 0
      : varintSize(within.rank) + fieldSize(within.key.end - within.key.start);
  const cursor = new Uint8Array(varintSize(hash) + withinBytes);
  const offset = putVarint(cursor, 0, hash);
  if (within === undefined) return cursor;
  const { bytes, start, end } = within.key;
  putField(cursor, putVarint(cursor, offset, within.rank), bytes, start, end);
  return cursor;
}

function decodeCursor(cursor: Uint8Array): ExportCursor {
  const reader = new FieldReader(cursor);
  const hash = reader.varint();
  if (!reader.hasMore) return { hash };
  const rank = reader.varint();
  reader.next();
  return { hash, within: { key: reader, rank } };
}

/**
 * Finds the longest prefix of `slots` whose data fits in about `bytesMax` bytes, and returns the
 * prefix's last slot. The prefix has at least one slot.
 */
export function fitSlots(keyspace: Keyspace, slots: Shards, bytesMax: number): number {
  const { begin, end } = hashRangeOf(slots);
  let bytes = 0;
  const firstExcludedHash = keyspace.visitLeaves(begin, (leaf, first) => {
    if (leaf.firstHash >= end) return end;
    const fitsEntirely = first === 0 && bytes + leaf.contentBytes <= bytesMax;
    if (fitsEntirely) bytes += leaf.contentBytes;
    for (let index = first; !fitsEntirely && index < leaf.size; index++) {
      bytes += leaf.recordSize(index);
      if (bytes > bytesMax) return leaf.hashAt(index);
    }
    return undefined;
  });
  return Math.max(slots.first, slotOfHash(Math.min(firstExcludedHash ?? end, end)) - 1);
}

/** Whether the slots share a leaf with a key that has an expiry. It reads no record. */
export function mayHoldExpiringKeys(keyspace: Keyspace, slots: Shards): boolean {
  if (keyspace.expiringCount === 0) return false;
  const { begin, end } = hashRangeOf(slots);
  const isFound = keyspace.visitLeaves(begin, (leaf, first) => {
    const endIndex = leaf.indexOf(end);
    if (first < endIndex && leaf.expiringCount > 0) return true;
    return endIndex < leaf.size ? false : undefined;
  });
  return isFound === true;
}

/**
 * Stores the records of a chunk from `exportSlots`, and sets the version of each key to `version`.
 */
export function importSlots(keyspace: Keyspace, chunk: Uint8Array, version: number): void {
  keyspace.putRecords(new MigratedRecords(chunk, version));
  // In an old log, consumer groups bring the rules of feature level 5 with them.
  if (!keyspace.groupState.hasLimits && hasConsumerGroups(chunk))
    keyspace.groupState = { ...keyspace.groupState, hasLimits: true };
}

export function dropSlots(keyspace: Keyspace, slots: Shards): void {
  const { begin, end } = hashRangeOf(slots);
  keyspace.removeHashRange(begin, end);
}

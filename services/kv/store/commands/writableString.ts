/**
 * Copy-on-write for long strings, so that a small change costs in proportion to its size.
 *
 * A string changes in place unless a reply or a view of the keyspace refers to it. That differs
 * between servers, so the meter always charges for the worst case: one copy for each command,
 * script or transaction. The length of `bytes` is the capacity that was paid for, and the buffer
 * behind it may be longer.
 */
import { replyType } from '../../../platform/redis/protocol/reply.js';
import {
  chargeAllocation,
  chargeCopy,
  noteSavedCopy,
} from '../../../platform/redis/protocol/workMeter.js';
import type { Keyspace } from '../keyspace.js';
import { outOfLineBytesMin, privateBuffers, type StoredValue, type Value } from '../record.js';
import type { CommandContext } from './command.js';

/** A growing string doubles its capacity, but adds at most this many spare bytes. */
export const spareBytesMax = 1024 * 1024;

/**
 * Returns a string, padded with zero bytes to `length`, in a buffer that may be changed. Call
 * `logOverwrite` before each change of the bytes of `item`.
 */
export function writableString(
  { keyspace, longStrings }: CommandContext,
  item: StoredValue | undefined,
  length: number,
): Value {
  const end = 1 + length;
  if (length < outOfLineBytesMin)
    return { bytes: copyOf(item, end), start: 1, end, isOutOfLine: false };
  const isDraft = item !== undefined && longStrings.isDraft(item.bytes);
  const isPaid = isDraft && item.bytes.length >= end;
  const spareBytes = isDraft ? Math.min(length, spareBytesMax) : 0;
  const capacity = isPaid ? item.bytes.length : end + spareBytes;
  // The view identifies a draft, which must stay one even if the caller stores nothing.
  const bytes =
    isPaid && isPrivate(keyspace, item) ? item.bytes : privateBytes(keyspace, item, capacity);
  if (isPaid) chargeCopy(end - item.end);
  else chargeAllocation(bytes.length);
  if (bytes.buffer === item?.bytes.buffer) {
    bytes.fill(0, item.end, end);
    if (!isPaid) noteSavedCopy(item.end);
  }
  longStrings.addDraft(bytes);
  return { bytes, start: 1, end, isOutOfLine: true };
}

/** Lets a rollback restore the bytes `[from, to)` of a writable string. */
export function logOverwrite(
  { keyspace: { undoLog } }: CommandContext,
  value: Value,
  from: number,
  to: number,
): void {
  if (undoLog === undefined || value.isOutOfLine !== true) return;
  const { bytes, start } = value;
  const before = bytes.slice(start + from, start + to);
  undoLog.add(() => bytes.set(before, start + from), before.length);
}

export const isPrivate = ({ generation }: Keyspace, item: StoredValue): boolean =>
  item.isOutOfLine && privateBuffers.get(item.bytes.buffer) === generation;

/** Returns a new view of `capacity` bytes on a private buffer that holds the string. */
export function privateBytes(
  keyspace: Keyspace,
  item: StoredValue | undefined,
  capacity: number,
): Uint8Array {
  const wasPrivate = item !== undefined && isPrivate(keyspace, item);
  if (wasPrivate && item.bytes.buffer.byteLength >= capacity)
    return new Uint8Array(item.bytes.buffer, 0, capacity);
  // A string that has outgrown its private buffer is likely to grow again.
  const bytes = copyOf(item, capacity + (wasPrivate ? capacity >>> 3 : 0));
  privateBuffers.set(bytes.buffer, keyspace.generation);
  return bytes.subarray(0, capacity);
}

function copyOf(item: StoredValue | undefined, capacity: number): Uint8Array {
  const bytes = new Uint8Array(capacity);
  bytes[0] = replyType.bulk;
  if (item !== undefined) bytes.set(item.bytes.subarray(item.start, item.end), 1);
  return bytes;
}

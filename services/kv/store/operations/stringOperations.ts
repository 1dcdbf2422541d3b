/** Operations on strings. */
import {
  notAFloat,
  notAnInteger,
  offsetOutOfRange,
  stringTooLong,
  wouldBeInfinite,
  wouldOverflow,
} from '../../protocol/errors.js';
import { addIntegers, parseInteger } from '../../protocol/integer.js';
import { latin1Bytes } from '../../protocol/latin1.js';
import { array, bulk, integer, nil, ok, type Reply, replyType } from '../../protocol/reply.js';
import { setFlag } from '../kvCommand.js';
import {
  type ByteSpan,
  noExpiry,
  outOfLineBytesMin,
  type StoredValue,
  type Value,
  valueFromCommand,
} from '../record.js';
import { addDecimals, parseDecimal } from './decimal.js';
import {
  type KvOperation,
  oneReply,
  readArgument,
  readArguments,
  readExpiry,
  replyBytesMax,
  replyTooLong,
  stringBytesMax,
  zeroReply,
} from './operation.js';

/** APPEND doubles a string's capacity, but adds at most this many spare bytes. */
const spareBytesMax = 1024 * 1024;

export const set: KvOperation = (keyspace, command, version) => {
  const key = readArgument(command);
  const value = valueFromCommand(readArgument(command));
  if (command.flags === 0) {
    keyspace.put(key, value, version);
    return ok;
  }
  const existing = keyspace.get(key);
  let expiresAt = noExpiry;
  if (command.hasFlag(setFlag.expiresAt)) expiresAt = readExpiry(command, 0);
  else if (command.hasFlag(setFlag.expiresIn)) expiresAt = readExpiry(command, keyspace.now);
  else if (command.hasFlag(setFlag.keepExpiry)) expiresAt = existing?.expiresAt ?? noExpiry;
  const isConditionUnmet =
    (command.hasFlag(setFlag.ifAbsent) && existing !== undefined) ||
    (command.hasFlag(setFlag.ifPresent) && existing === undefined);
  if (!isConditionUnmet) keyspace.put(key, value, version, expiresAt);
  if (command.hasFlag(setFlag.returnOld)) return existing?.detachedValue ?? nil;
  if (command.hasFlag(setFlag.integerReply)) return isConditionUnmet ? zeroReply : oneReply;
  return isConditionUnmet ? nil : ok;
};

export const append: KvOperation = (keyspace, command, version) => {
  const key = readArgument(command);
  const suffix = readArgument(command);
  const existing = keyspace.get(key);
  const length =
    suffix.end - suffix.start + (existing === undefined ? 0 : existing.end - existing.start);
  if (length > stringBytesMax) return stringTooLong;
  const value = existing === undefined ? suffix : concatenate(existing, suffix, length);
  keyspace.put(key, value, version, existing?.expiresAt);
  return integer(length);
};

/**
 * Returns a stored value with `suffix` appended. A long value with spare capacity is extended in
 * place. This does not change any bytes that earlier replies refer to.
 */
function concatenate(item: StoredValue, suffix: ByteSpan, length: number): Value {
  const isOutOfLine = length >= outOfLineBytesMin;
  let { bytes } = item;
  if (!item.isOutOfLine || bytes.length < 1 + length) {
    bytes = new Uint8Array(1 + length + (isOutOfLine ? Math.min(length, spareBytesMax) : 0));
    bytes[0] = replyType.bulk;
    bytes.set(item.bytes.subarray(item.start, item.end), 1);
  }
  bytes.set(
    suffix.bytes.subarray(suffix.start, suffix.end),
    1 + length - (suffix.end - suffix.start),
  );
  return { bytes, start: 1, end: 1 + length, isOutOfLine };
}

export const increment: KvOperation = (keyspace, command, version) => {
  const key = readArgument(command);
  const amount = command.integer();
  const existing = keyspace.get(key);
  const value =
    existing === undefined ? 0 : parseInteger(existing.bytes, existing.start, existing.end);
  if (value === undefined) return notAnInteger;
  const sum = addIntegers(value, amount);
  if (sum === undefined) return wouldOverflow;
  const bytes = latin1Bytes(String(sum));
  keyspace.put(key, { bytes, start: 0, end: bytes.length }, version, existing?.expiresAt);
  return integer(sum);
};

/** Implements INCRBYFLOAT. The sum is stored as exact decimal text. */
export const incrementDecimal: KvOperation = (keyspace, command, version) => {
  const key = readArgument(command);
  const { bytes, start, end } = readArgument(command);
  const amount = parseDecimal(bytes, start, end);
  const existing = keyspace.get(key);
  const value = existing === undefined ? parseDecimal(zeroText) : decimalOf(existing);
  if (value === undefined || amount === undefined) return notAFloat;
  const sum = addDecimals(value, amount);
  if (sum === undefined) return wouldBeInfinite;
  const text = latin1Bytes(sum);
  keyspace.put(key, { bytes: text, start: 0, end: text.length }, version, existing?.expiresAt);
  return bulk(text);
};

export const setAll: KvOperation = (keyspace, command, version) => {
  const pairs: [ByteSpan, Value][] = [];
  while (command.hasMore)
    pairs.push([readArgument(command), valueFromCommand(readArgument(command))]);
  for (const [key, value] of pairs) keyspace.put(key, value, version);
  return ok;
};

/** MSETNX: sets all keys, or none if any of them exists. */
export const setAllIfAbsent: KvOperation = (keyspace, command, version) => {
  const args = readArguments(command);
  for (let index = 0; index < args.length; index += 2) {
    if (keyspace.get(args[index]!) !== undefined) return zeroReply;
  }
  for (let index = 0; index + 1 < args.length; index += 2) {
    keyspace.put(args[index]!, valueFromCommand(args[index + 1]!), version);
  }
  return oneReply;
};

/** SETRANGE: overwrites part of a string, padding with zero bytes if necessary. */
export const setRange: KvOperation = (keyspace, command, version) => {
  const key = readArgument(command);
  const offset = Number(command.integer());
  const patch = readArgument(command);
  const existing = keyspace.get(key);
  const length = existing === undefined ? 0 : existing.end - existing.start;
  const patchLength = patch.end - patch.start;
  if (offset < 0) return offsetOutOfRange;
  if (patchLength === 0) return integer(length);
  if (offset + patchLength > stringBytesMax) return stringTooLong;
  const bytes = new Uint8Array(Math.max(length, offset + patchLength));
  if (existing !== undefined) bytes.set(existing.bytes.subarray(existing.start, existing.end));
  bytes.set(patch.bytes.subarray(patch.start, patch.end), offset);
  keyspace.put(key, { bytes, start: 0, end: bytes.length }, version, existing?.expiresAt);
  return integer(bytes.length);
};

export const getAndRemove: KvOperation = (keyspace, command) => {
  const key = readArgument(command);
  const item = keyspace.get(key);
  if (item === undefined) return nil;
  keyspace.remove(key);
  return item.detachedValue;
};

/** GETEX: returns a value, and sets or removes its expiry. */
export const getAndExpire: KvOperation = (keyspace, command, version) => {
  const key = readArgument(command);
  let expiresAt = noExpiry;
  if (command.hasFlag(setFlag.expiresAt)) expiresAt = readExpiry(command, 0);
  else if (command.hasFlag(setFlag.expiresIn)) expiresAt = readExpiry(command, keyspace.now);
  const item = keyspace.get(key);
  if (item === undefined) return nil;
  if (item.expiresAt !== expiresAt) keyspace.put(key, item, version, expiresAt);
  return item.detachedValue;
};

export const get: KvOperation = (keyspace, command) =>
  keyspace.get(readArgument(command))?.value ?? nil;

export const length: KvOperation = (keyspace, command) => {
  const item = keyspace.get(readArgument(command));
  return item === undefined ? zeroReply : integer(item.end - item.start);
};

/** Implements GETRANGE. Both bounds are inclusive, and negative bounds count from the end. */
export const getRange: KvOperation = (keyspace, command) => {
  const item = keyspace.get(readArgument(command));
  const first = Number(command.integer());
  const last = Number(command.integer());
  if (item === undefined || (first < 0 && last < first)) return emptyString;
  const size = item.end - item.start;
  const from = first < 0 ? Math.max(0, size + first) : first;
  const to = Math.min(last < 0 ? Math.max(0, size + last) : last, size - 1);
  return from > to ? emptyString : bulk(item.bytes, item.start + from, item.start + to + 1);
};

export const getAll: KvOperation = (keyspace, command) => {
  const values = readArguments(command).map((key) => keyspace.get(key)?.value ?? nil);
  let replyByteCount = 0;
  for (const value of values) replyByteCount += value.length;
  return replyByteCount > replyBytesMax ? replyTooLong : array(values);
};

const zeroText = latin1Bytes('0');
const emptyString: Reply = bulk(new Uint8Array(0));

const decimalOf = ({ bytes, start, end }: ByteSpan) => parseDecimal(bytes, start, end);

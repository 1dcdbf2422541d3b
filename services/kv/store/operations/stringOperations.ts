/** Operations on strings. */
import {
  notAnInteger,
  noValidFloat,
  offsetOutOfRange,
  stringTooLong,
  wouldBeInfinite,
  wouldOverflow,
} from '../../redis/errors.js';
import { array, bulk, integer, nil, ok, type Reply, replyType } from '../../redis/reply.js';
import { addIntegers, parseInteger } from '../integer.js';
import { setFlag } from '../kvCommand.js';
import { latin1Bytes } from '../latin1.js';
import { apartBytesMin, type Item, never, ofCommand, type Span, type Value } from '../record.js';
import { addDecimals, parseDecimal } from './decimal.js';
import {
  argument,
  argumentsOf,
  expiryFrom,
  type Operation,
  one,
  replyBytesMax,
  replyTooLong,
  stringBytesMax,
  zero,
} from './operation.js';

/** APPEND doubles a string's capacity, but adds at most this many spare bytes. */
const roomBytesMax = 1024 * 1024;

export const set: Operation = (keyspace, command, version) => {
  const key = argument(command);
  const value = ofCommand(argument(command));
  if (command.flags === 0) {
    keyspace.put(key, value, version);
    return ok;
  }
  const before = keyspace.get(key);
  let expiresAt = never;
  if (command.has(setFlag.expiresAt)) expiresAt = expiryFrom(command, 0);
  else if (command.has(setFlag.expiresIn)) expiresAt = expiryFrom(command, keyspace.now);
  else if (command.has(setFlag.keepExpiry)) expiresAt = before?.expiresAt ?? never;
  const isRefused =
    (command.has(setFlag.ifAbsent) && before !== undefined) ||
    (command.has(setFlag.ifPresent) && before === undefined);
  if (!isRefused) keyspace.put(key, value, version, expiresAt);
  if (command.has(setFlag.returnOld)) return before?.ownValue ?? nil;
  if (command.has(setFlag.answerNumber)) return isRefused ? zero : one;
  return isRefused ? nil : ok;
};

export const append: Operation = (keyspace, command, version) => {
  const key = argument(command);
  const more = argument(command);
  const before = keyspace.get(key);
  const length = more.end - more.start + (before === undefined ? 0 : before.end - before.start);
  if (length > stringBytesMax) return stringTooLong;
  const value = before === undefined ? more : joined(before, more, length);
  keyspace.put(key, value, version, before?.expiresAt);
  return integer(length);
};

/**
 * Appends in place if a long value has spare capacity. Bytes that were already returned in replies
 * do not change.
 */
function joined(item: Item, more: Span, length: number): Value {
  const isApart = length >= apartBytesMin;
  let { bytes } = item;
  if (!item.isApart || bytes.length < 1 + length) {
    bytes = new Uint8Array(1 + length + (isApart ? Math.min(length, roomBytesMax) : 0));
    bytes[0] = replyType.bulk;
    bytes.set(item.bytes.subarray(item.start, item.end), 1);
  }
  bytes.set(more.bytes.subarray(more.start, more.end), 1 + length - (more.end - more.start));
  return { bytes, start: 1, end: 1 + length, isApart };
}

export const increment: Operation = (keyspace, command, version) => {
  const key = argument(command);
  const amount = command.integer();
  const before = keyspace.get(key);
  const value = before === undefined ? 0 : parseInteger(before.bytes, before.start, before.end);
  if (value === undefined) return notAnInteger;
  const sum = addIntegers(value, amount);
  if (sum === undefined) return wouldOverflow;
  const bytes = latin1Bytes(String(sum));
  keyspace.put(key, { bytes, start: 0, end: bytes.length }, version, before?.expiresAt);
  return integer(sum);
};

/** INCRBYFLOAT. The sum is stored as exact decimal text. */
export const incrementDecimal: Operation = (keyspace, command, version) => {
  const key = argument(command);
  const { bytes, start, end } = argument(command);
  const amount = parseDecimal(bytes, start, end);
  const before = keyspace.get(key);
  const value = before === undefined ? parseDecimal(noBytes) : decimalOf(before);
  if (value === undefined || amount === undefined) return noValidFloat;
  const sum = addDecimals(value, amount);
  if (sum === undefined) return wouldBeInfinite;
  const text = latin1Bytes(sum);
  keyspace.put(key, { bytes: text, start: 0, end: text.length }, version, before?.expiresAt);
  return bulk(text);
};

export const setAll: Operation = (keyspace, command, version) => {
  const pairs: [Span, Value][] = [];
  while (command.hasMore) pairs.push([argument(command), ofCommand(argument(command))]);
  for (const [key, value] of pairs) keyspace.put(key, value, version);
  return ok;
};

/** MSETNX: sets all keys, or none if any of them exists. */
export const setAllIfAbsent: Operation = (keyspace, command, version) => {
  const all = argumentsOf(command);
  for (let index = 0; index < all.length; index += 2) {
    if (keyspace.get(all[index]!) !== undefined) return zero;
  }
  for (let index = 0; index + 1 < all.length; index += 2) {
    keyspace.put(all[index]!, ofCommand(all[index + 1]!), version);
  }
  return one;
};

/** SETRANGE: overwrites part of a string, padding with zero bytes if necessary. */
export const setRange: Operation = (keyspace, command, version) => {
  const key = argument(command);
  const offset = Number(command.integer());
  const part = argument(command);
  const before = keyspace.get(key);
  const length = before === undefined ? 0 : before.end - before.start;
  const partLength = part.end - part.start;
  if (offset < 0) return offsetOutOfRange;
  if (partLength === 0) return integer(length);
  if (offset + partLength > stringBytesMax) return stringTooLong;
  const bytes = new Uint8Array(Math.max(length, offset + partLength));
  if (before !== undefined) bytes.set(before.bytes.subarray(before.start, before.end));
  bytes.set(part.bytes.subarray(part.start, part.end), offset);
  keyspace.put(key, { bytes, start: 0, end: bytes.length }, version, before?.expiresAt);
  return integer(bytes.length);
};

export const take: Operation = (keyspace, command) => {
  const key = argument(command);
  const item = keyspace.get(key);
  if (item === undefined) return nil;
  keyspace.remove(key);
  return item.ownValue;
};

/** GETEX: returns a value, and sets or removes its expiry. */
export const getAndExpire: Operation = (keyspace, command, version) => {
  const key = argument(command);
  let expiresAt = never;
  if (command.has(setFlag.expiresAt)) expiresAt = expiryFrom(command, 0);
  else if (command.has(setFlag.expiresIn)) expiresAt = expiryFrom(command, keyspace.now);
  const item = keyspace.get(key);
  if (item === undefined) return nil;
  if (item.expiresAt !== expiresAt) keyspace.put(key, item, version, expiresAt);
  return item.ownValue;
};

export const get: Operation = (keyspace, command) => keyspace.get(argument(command))?.value ?? nil;

export const length: Operation = (keyspace, command) => {
  const item = keyspace.get(argument(command));
  return item === undefined ? zero : integer(item.end - item.start);
};

/** GETRANGE. Both bounds are inclusive, and negative bounds count from the end. */
export const getRange: Operation = (keyspace, command) => {
  const item = keyspace.get(argument(command));
  const first = Number(command.integer());
  const last = Number(command.integer());
  if (item === undefined || (first < 0 && last < first)) return emptyString;
  const size = item.end - item.start;
  const from = first < 0 ? Math.max(0, size + first) : first;
  const to = Math.min(last < 0 ? Math.max(0, size + last) : last, size - 1);
  return from > to ? emptyString : bulk(item.bytes, item.start + from, item.start + to + 1);
};

export const getAll: Operation = (keyspace, command) => {
  const values = argumentsOf(command).map((key) => keyspace.get(key)?.value ?? nil);
  let bytes = 0;
  for (const value of values) bytes += value.length;
  return bytes > replyBytesMax ? replyTooLong : array(values);
};

const noBytes = latin1Bytes('0');
const emptyString: Reply = bulk(new Uint8Array(0));

const decimalOf = ({ bytes, start, end }: Span) => parseDecimal(bytes, start, end);

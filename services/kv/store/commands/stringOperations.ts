/** The operations that `stringCommands.ts` encodes. */

import type { Steps } from '../../../../actors/applying/slicing.js';
import { ArrayBuilder } from '../../../platform/redis/protocol/arrayBuilder.js';
import type { CommandReader } from '../../../platform/redis/protocol/commandEncoding.js';
import {
  notAFloat,
  notAnInteger,
  offsetOutOfRange,
  ReplyError,
  stringTooLong,
  wouldBeInfinite,
  wouldOverflow,
  wrongType,
} from '../../../platform/redis/protocol/errors.js';
import { MalformedDataError } from '../../../platform/redis/protocol/fields.js';
import { addIntegers, parseInteger } from '../../../platform/redis/protocol/integer.js';
import { latin1Bytes } from '../../../platform/redis/protocol/latin1.js';
import {
  bulk,
  integer,
  nil,
  ok,
  type Reply,
  replyType,
} from '../../../platform/redis/protocol/reply.js';
import {
  chargeAllocation,
  chargeCopy,
  isPauseDue,
  noteSavedCopy,
} from '../../../platform/redis/protocol/workMeter.js';
import type { Keyspace } from '../keyspace.js';
import { getFlag, operation, setFlag } from '../kvCommand.js';
import {
  type ByteSpan,
  noExpiry,
  outOfLineBytesMin,
  type StoredValue,
  type Value,
  valueFromCommand,
} from '../record.js';
import {
  allArgumentsKeys,
  type CommandContext,
  constantWork,
  decimalWork,
  keysAndValues,
  keysPerStep,
  type Operation,
  oneKey,
  oneReply,
  perArgumentWork,
  type Run,
  replyBytesMax,
  replyTooLong,
  stringBytesMax,
  valueCopyWork,
  type Work,
  zeroReply,
} from './command.js';
import { addDecimals, parseDecimal } from './decimal.js';
import { countArguments, readArgument, readExpiry } from './encodedFields.js';
import {
  isPrivate,
  logOverwrite,
  privateBytes,
  spareBytesMax,
  writableString,
} from './writableString.js';

/** Returns a key's value. Throws WRONGTYPE if the value is not a string. */
export function stringAt(keyspace: Keyspace, key: ByteSpan): StoredValue | undefined {
  const item = keyspace.get(key);
  if (item?.isString === false) throw new ReplyError(wrongType);
  return item;
}

/** Like `stringAt`, for a write command whose reply contains the key's value. */
function stringForReply(context: CommandContext, key: ByteSpan): StoredValue | undefined {
  const item = stringAt(context.keyspace, key);
  if (item !== undefined && item.end - item.start > context.replyBytesMax)
    throw new ReplyError(replyTooLong);
  return item;
}

const set: Run = (command, context) => {
  const { keyspace, version } = context;
  const key = readArgument(command);
  const value = valueFromCommand(readArgument(command));
  if (command.flags === 0) {
    keyspace.put(key, value, version);
    return ok;
  }
  const returnsOld = command.hasFlag(setFlag.returnOld);
  const existing = returnsOld ? stringForReply(context, key) : keyspace.get(key);
  let expiresAt = noExpiry;
  if (command.hasFlag(setFlag.expiresAt)) expiresAt = readExpiry(command, 0);
  else if (command.hasFlag(setFlag.expiresIn)) expiresAt = readExpiry(command, keyspace.now);
  else if (command.hasFlag(setFlag.keepExpiry)) expiresAt = existing?.expiresAt ?? noExpiry;
  const isConditionUnmet =
    (command.hasFlag(setFlag.ifAbsent) && existing !== undefined) ||
    (command.hasFlag(setFlag.ifPresent) && existing === undefined);
  if (!isConditionUnmet) keyspace.put(key, value, version, expiresAt);
  if (returnsOld) return existing?.detachedValue ?? nil;
  if (command.hasFlag(setFlag.integerReply)) return isConditionUnmet ? zeroReply : oneReply;
  return isConditionUnmet ? nil : ok;
};

const append: Run = (command, context) => {
  const { keyspace, version } = context;
  const key = readArgument(command);
  const suffix = readArgument(command);
  const existing = stringAt(keyspace, key);
  const length =
    suffix.end - suffix.start + (existing === undefined ? 0 : existing.end - existing.start);
  if (length > stringBytesMax) return stringTooLong;
  if (existing !== undefined && length >= outOfLineBytesMin) {
    chargeAllocation(suffix.end - suffix.start);
    if (context.budget !== undefined && context.longStrings.isFirstAppend(key)) {
      chargeCopy(length);
      const hasRoom = existing.isOutOfLine && existing.bytes.length > length;
      if (hasRoom || isPrivate(keyspace, existing)) noteSavedCopy(length);
    }
  }
  const value = existing === undefined ? suffix : concatenate(keyspace, existing, suffix, length);
  keyspace.put(key, value, version, existing?.expiresAt);
  return integer(length);
};

/**
 * Returns a stored value with `suffix` appended. A long value with spare capacity is extended in
 * place. This does not change any bytes that earlier replies refer to.
 */
function concatenate(
  keyspace: Keyspace,
  item: StoredValue,
  suffix: ByteSpan,
  length: number,
): Value {
  const isOutOfLine = length >= outOfLineBytesMin;
  let { bytes } = item;
  if (bytes.length < 1 + length && isPrivate(keyspace, item)) {
    bytes = privateBytes(keyspace, item, 1 + length);
  } else if (!item.isOutOfLine || bytes.length < 1 + length) {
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

const increment: Run = (command, { keyspace, version }) => {
  const key = readArgument(command);
  const amount = command.integer();
  const existing = stringAt(keyspace, key);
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
const incrementDecimal: Run = (command, { keyspace, version }) => {
  const key = readArgument(command);
  const { bytes, start, end } = readArgument(command);
  const amount = parseDecimal(bytes, start, end);
  const existing = stringAt(keyspace, key);
  const value = existing === undefined ? parseDecimal(zeroText) : decimalOf(existing);
  if (value === undefined || amount === undefined) return notAFloat;
  const sum = addDecimals(value, amount);
  if (sum === undefined) return wouldBeInfinite;
  const text = latin1Bytes(sum);
  keyspace.put(key, { bytes: text, start: 0, end: text.length }, version, existing?.expiresAt);
  return bulk(text);
};

const setAll: Run = function* (command, { keyspace, version }) {
  const count = countArguments(command);
  if (count % 2 !== 0) throw new MalformedDataError('a number is truncated or too large');
  yield* putPairs(keyspace, command, count / 2, version);
  return ok;
};

/** MSETNX: sets all keys, or none if any of them exists. */
const setAllIfAbsent: Run = function* (command, { keyspace, version }) {
  const count = countArguments(command);
  const { offset } = command;
  for (let index = 0; index < count; index++) {
    const argument = readArgument(command);
    if (index % 2 === 0 && keyspace.get(argument) !== undefined) return zeroReply;
    if (index % keysPerStep === keysPerStep - 1 || isPauseDue()) yield;
  }
  command.offset = offset;
  yield* putPairs(keyspace, command, Math.floor(count / 2), version);
  return oneReply;
};

function* putPairs(
  keyspace: Keyspace,
  command: CommandReader,
  count: number,
  version: number,
): Steps<void> {
  for (let remaining = count; remaining > 0; remaining--) {
    keyspace.put(readArgument(command), valueFromCommand(readArgument(command)), version);
    if (remaining % keysPerStep === 0 || isPauseDue()) yield;
  }
}

/** SETRANGE: overwrites part of a string, padding with zero bytes if necessary. */
const setRange: Run = (command, context) => {
  const { keyspace, version } = context;
  const key = readArgument(command);
  const offset = Number(command.integer());
  const patch = readArgument(command);
  if (offset < 0) return offsetOutOfRange;
  const existing = stringAt(keyspace, key);
  const length = existing === undefined ? 0 : existing.end - existing.start;
  const patchLength = patch.end - patch.start;
  if (patchLength === 0) return integer(length);
  if (offset + patchLength > stringBytesMax) return stringTooLong;
  const newLength = Math.max(length, offset + patchLength);
  const value = writableString(context, existing, newLength);
  chargeCopy(patchLength);
  logOverwrite(context, value, offset, offset + patchLength);
  value.bytes.set(patch.bytes.subarray(patch.start, patch.end), 1 + offset);
  keyspace.put(key, value, version, existing?.expiresAt);
  return integer(newLength);
};

const getAndRemove: Run = (command, context) => {
  const key = readArgument(command);
  const item = stringForReply(context, key);
  if (item === undefined) return nil;
  context.keyspace.remove(key);
  return item.detachedValue;
};

/** GETEX: returns a value, and sets or removes its expiry. */
const getAndExpire: Run = (command, context) => {
  const { keyspace, version } = context;
  const key = readArgument(command);
  let expiresAt = noExpiry;
  if (command.hasFlag(setFlag.expiresAt)) expiresAt = readExpiry(command, 0);
  else if (command.hasFlag(setFlag.expiresIn)) expiresAt = readExpiry(command, keyspace.now);
  const item = stringForReply(context, key);
  if (item === undefined) return nil;
  if (item.expiresAt !== expiresAt) keyspace.put(key, item, version, expiresAt);
  return item.detachedValue;
};

const get: Run = (command, { keyspace }) => {
  const item = keyspace.get(readArgument(command));
  if (item?.isString) return item.value;
  return item === undefined || command.hasFlag(getFlag.nilIfWrongType) ? nil : wrongType;
};

const length: Run = (command, { keyspace }) => {
  const item = stringAt(keyspace, readArgument(command));
  return item === undefined ? zeroReply : integer(item.end - item.start);
};

/** Implements GETRANGE. Both bounds are inclusive, and negative bounds count from the end. */
const getRange: Run = (command, { keyspace }) => {
  const item = stringAt(keyspace, readArgument(command));
  const first = Number(command.integer());
  const last = Number(command.integer());
  if (item === undefined || (first < 0 && last < first)) return emptyString;
  const size = item.end - item.start;
  const from = first < 0 ? Math.max(0, size + first) : first;
  const to = Math.min(last < 0 ? Math.max(0, size + last) : last, size - 1);
  return from > to ? emptyString : bulk(item.bytes, item.start + from, item.start + to + 1);
};

const getAll: Run = function* (command, { keyspace }) {
  const values = new ArrayBuilder();
  let replyByteCount = 0;
  for (let remaining = countArguments(command); remaining > 0; remaining--) {
    const item = keyspace.get(readArgument(command));
    const value = item?.isString ? item.value : nil;
    replyByteCount += value.length;
    if (replyByteCount > replyBytesMax) return replyTooLong;
    values.push(value);
    if (remaining % keysPerStep === 0 || isPauseDue()) yield;
  }
  return values.finish();
};

const zeroText = latin1Bytes('0');
const emptyString: Reply = bulk(new Uint8Array(0));

const decimalOf = ({ bytes, start, end }: ByteSpan) => parseDecimal(bytes, start, end);

const setReplySize: Operation['reply'] = (flags) => (flags & setFlag.returnOld ? 'long' : 'short');
const getAllWork: Work = (args, keyspace) => valueCopyWork(args, keyspace) + args.count - 1;

export const stringOperations: readonly Operation[] = [
  {
    opcode: operation.set,
    keys: oneKey,
    reply: setReplySize,
    work: constantWork,
    run: set,
  },
  {
    opcode: operation.append,
    keys: oneKey,
    reply: 'short',
    work: constantWork,
    run: append,
  },
  {
    opcode: operation.increment,
    keys: oneKey,
    reply: 'short',
    work: constantWork,
    run: increment,
  },
  {
    opcode: operation.setAll,
    keys: keysAndValues,
    reply: 'short',
    work: perArgumentWork,
    acrossGroups: ok,
    run: setAll,
  },
  {
    opcode: operation.getAndRemove,
    keys: oneKey,
    reply: 'long',
    work: constantWork,
    run: getAndRemove,
  },
  {
    opcode: operation.setAllIfAbsent,
    keys: keysAndValues,
    reply: 'short',
    work: perArgumentWork,
    acrossGroups: oneReply,
    run: setAllIfAbsent,
  },
  {
    opcode: operation.incrementDecimal,
    keys: oneKey,
    reply: 'short',
    work: decimalWork,
    run: incrementDecimal,
  },
  {
    opcode: operation.setRange,
    keys: oneKey,
    reply: 'short',
    work: valueCopyWork,
    run: setRange,
  },
  {
    opcode: operation.getAndExpire,
    keys: oneKey,
    reply: 'long',
    work: constantWork,
    run: getAndExpire,
  },
  // GET counts as short: its reply shares the store's bytes, so it takes no extra memory.
  {
    opcode: operation.get,
    keys: oneKey,
    reply: 'short',
    work: constantWork,
    run: get,
  },
  {
    opcode: operation.length,
    keys: oneKey,
    reply: 'short',
    work: constantWork,
    run: length,
  },
  {
    opcode: operation.getAll,
    keys: allArgumentsKeys,
    reply: 'long',
    work: getAllWork,
    acrossGroups: 'list',
    run: getAll,
  },
  {
    opcode: operation.getRange,
    keys: oneKey,
    reply: 'long',
    work: valueCopyWork,
    run: getRange,
  },
];

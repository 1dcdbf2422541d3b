/** BITFIELD and BITFIELD_RO, which treat ranges of a string's bits as integers. */
import type { Steps } from '../../../../actors/applying/slicing.js';
import { notAnInteger, syntaxError } from '../../../platform/redis/protocol/errors.js';
import { errorReply, integer, nil, type Reply } from '../../../platform/redis/protocol/reply.js';
import { charge, isPauseDue } from '../../../platform/redis/protocol/workMeter.js';
import type { ByteSpan } from '../byteSpan.js';
import type { Arguments } from './arguments.js';
import { bitAt, lengthOf, noBits, offsetAt, setBit, writableBits } from './bitCommands.js';
import { defineCommands } from './collections/access.js';
import { fail } from './collections/parsing.js';
import { BoundedReply } from './collections/replies.js';
import {
  type CommandContext,
  oneKey,
  replyTooLong,
  type StoreCommand,
  valueCopyWork,
  type Work,
} from './command.js';
import { stringAt } from './stringOperations.js';
import { logOverwrite } from './writableString.js';

interface Field {
  readonly isSigned: boolean;
  readonly width: number;
  readonly offset: number;
}

interface FieldOperation extends Field {
  readonly name: string;
  /** The new value of SET, or the increment of INCRBY. */
  readonly operand: bigint;
  readonly overflow: string;
}

const argumentCounts = new Map(Object.entries({ get: 2, set: 3, incrby: 3, overflow: 1 }));

const invalidOverflow = errorReply('ERR Invalid OVERFLOW type specified');
const invalidType = errorReply(
  'ERR Invalid bitfield type. Use something like i16 u8. ' +
    'Note that u64 is not supported but i64 is.',
);
const readOnlyError = errorReply('ERR BITFIELD_RO only supports the GET subcommand');

function parseField(args: Arguments, index: number): Field {
  const [, sign, digits] = /^([iu])([1-9]\d?)$/u.exec(args.text(index)) ?? fail(invalidType);
  const [isSigned, width] = [sign === 'i', Number(digits)];
  if (width > (isSigned ? 64 : 63)) fail(invalidType);
  return { isSigned, width, offset: offsetAt(args, index + 1, width) };
}

function* parseOperations(args: Arguments): Steps<FieldOperation[]> {
  const operations: FieldOperation[] = [];
  let overflow = 'wrap';
  for (let index = 2; index < args.count;) {
    const name = args.keyword(index);
    const next = index + 1 + (argumentCounts.get(name) ?? Infinity);
    if (next > args.count) fail(syntaxError);
    if (name === 'overflow') {
      overflow = args.keyword(index + 1);
      if (!['wrap', 'sat', 'fail'].includes(overflow)) fail(invalidOverflow);
    } else {
      const field = parseField(args, index + 1);
      const operand = name === 'get' ? 0n : BigInt(args.integer(index + 3) ?? fail(notAnInteger));
      operations.push({ ...field, name, operand, overflow });
    }
    index = next;
    if (isPauseDue()) yield;
  }
  return operations;
}

const wrapped = ({ isSigned, width }: Field, value: bigint): bigint =>
  isSigned ? BigInt.asIntN(width, value) : BigInt.asUintN(width, value);

/** The metered cost of reading or writing one bit of a field. */
const bitSteps = 3;

function readField(bits: ByteSpan, field: Field): bigint {
  const { offset, width } = field;
  charge(bitSteps * width);
  let value = 0n;
  for (let bit = 0; bit < width; bit++) value = (value << 1n) | BigInt(bitAt(bits, offset + bit));
  return wrapped(field, value);
}

function writeField(bits: ByteSpan, { offset, width }: Field, value: bigint): void {
  charge(bitSteps * width);
  for (let bit = width - 1, rest = value; bit >= 0; bit--, rest >>= 1n)
    setBit(bits, offset + bit, Number(rest & 1n));
}

/** Returns the value that SET or INCRBY stores, or undefined if it fails on an overflow. */
function newValueOf(operation: FieldOperation, oldValue: bigint): bigint | undefined {
  const { name, operand, overflow, isSigned, width } = operation;
  // As in Redis, a negative number that is set in an unsigned field counts as a huge one.
  const setValue = isSigned ? operand : BigInt.asUintN(64, operand);
  const value = name === 'set' ? setValue : oldValue + operand;
  const fitted = wrapped(operation, value);
  if (fitted === value || overflow === 'wrap') return fitted;
  if (overflow === 'fail') return undefined;
  const max = (1n << BigInt(isSigned ? width - 1 : width)) - 1n;
  const min = isSigned ? -max - 1n : 0n;
  return value > max ? max : min;
}

/** The most bytes that one integer takes in a reply. */
const integerReplyBytesMax = 22;

function* runFields(args: Arguments, context: CommandContext, mayWrite: boolean): Steps<Reply> {
  const { keyspace, version } = context;
  const operations = yield* parseOperations(args);
  const writtenEnd = operations.reduce(
    (end, { name, offset, width }) => (name === 'get' ? end : Math.max(end, offset + width)),
    0,
  );
  if (writtenEnd > 0 && !mayWrite) return readOnlyError;
  const item = stringAt(keyspace, args.span(1));
  // A string may change in place, so the reply must be known to fit before the first write.
  if (1 + operations.length * integerReplyBytesMax > context.replyBytesMax) return replyTooLong;
  const bits = writtenEnd > 0 ? writableBits(context, item, writtenEnd) : (item ?? noBits);
  const reply = new BoundedReply(context);
  let isChanged = lengthOf(bits) > lengthOf(item);
  for (const operation of operations) {
    const oldValue = readField(bits, operation);
    const value = operation.name === 'get' ? oldValue : newValueOf(operation, oldValue);
    if (value !== undefined && value !== oldValue) {
      const { offset, width } = operation;
      logOverwrite(context, bits, offset >>> 3, Math.ceil((offset + width) / 8));
      writeField(bits, operation, value);
      isChanged = true;
    }
    reply.push(value === undefined ? nil : integer(operation.name === 'set' ? oldValue : value));
    if (isPauseDue()) yield;
  }
  if (isChanged) keyspace.put(args.span(1), bits, version, item?.expiresAt);
  return reply.finish();
}

const fieldsWork: Work = (args, keyspace) => valueCopyWork(args, keyspace) + 4 * args.count;

const defaults = {
  isOfLevel5: true,
  arity: -2,
  keys: oneKey,
  reply: 'long',
  work: fieldsWork,
} as const;

export const bitFieldCommands: readonly StoreCommand[] = defineCommands('bitmap', [
  {
    ...defaults,
    name: 'bitfield',
    opcode: 26,
    flags: 'write denyoom',
    syntax:
      'key [GET encoding offset | [OVERFLOW {WRAP|SAT|FAIL}] ' +
      '{SET encoding offset integer | INCRBY encoding offset increment}]...',
    summary: 'Reads, sets and increments integers of any width in a string.',
    run: (args, context) => runFields(args, context, true),
  },
  {
    ...defaults,
    name: 'bitfield_ro',
    opcode: 226,
    flags: 'readonly fast',
    syntax: 'key [{GET encoding offset}]...',
    summary: 'Reads integers of any width in a string.',
    run: (args, context) => runFields(args, context, false),
  },
]);

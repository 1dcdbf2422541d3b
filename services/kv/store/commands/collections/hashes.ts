/** The commands on hashes. */
import type { Steps } from '../../../../../actors/applying/slicing.js';
import {
  notAFloat,
  notAnInteger,
  wouldBeInfinite,
  wouldOverflow,
  wrongArity,
} from '../../../../platform/redis/protocol/errors.js';
import { addIntegers, parseInteger } from '../../../../platform/redis/protocol/integer.js';
import { latin1, latin1Bytes } from '../../../../platform/redis/protocol/latin1.js';
import {
  bulk,
  errorReply,
  integer,
  ok,
  type Reply,
  replyType,
} from '../../../../platform/redis/protocol/reply.js';
import { type ByteSpan, spanOf } from '../../byteSpan.js';
import { MemberTable, memberOfEntry, valueOfEntry } from '../../collections/memberTable.js';
import { valueType } from '../../record.js';
import type { Arguments } from '../arguments.js';
import {
  type CommandContext,
  constantWork,
  decimalWork,
  oneKey,
  oneReply,
  type StoreCommand,
  searchPerArgument,
  zeroReply,
} from '../command.js';
import { addDecimals, parseDecimal, roundedIncrement } from '../decimal.js';
import {
  type CollectionDefinition,
  defineCommands,
  OpenKey,
  Pacer,
  perElement,
  readSequence,
  searchWork,
  workPerCount,
} from './access.js';
import { infinityPattern } from './parsing.js';
import {
  BoundedReply,
  bulkOf,
  bulkOrNil,
  type EntryFormat,
  listEntries,
  mapMembers,
} from './replies.js';
import { randomMembers } from './sampling.js';
import { type LargeScan, type SmallScan, scanMembers, scanSyntax, scanWork } from './scanning.js';

const readHash = (args: Arguments, context: CommandContext): MemberTable =>
  new MemberTable(readSequence(context, args.span(1), valueType.hash));

const openHash = (args: Arguments, context: CommandContext): OpenKey =>
  new OpenKey(context, args.span(1), valueType.hash);

/** Sets the given fields of a hash, and replies with the number of fields that are new. */
function* setFields(args: Arguments, context: CommandContext): Steps<Reply> {
  const key = openHash(args, context);
  const hash = new MemberTable(key.sequence);
  const { size } = hash;
  const pacer = new Pacer();
  for (let index = 2; index < args.count; index += 2) {
    const value = args.span(index + 1);
    hash.set(args.span(index), value);
    if (pacer.isDueAfter(value)) yield;
  }
  key.save();
  return integer(hash.size - size);
}

/** Implements HDEL and SREM. */
export function* removeMembers(args: Arguments, key: OpenKey): Steps<Reply> {
  const table = new MemberTable(key.sequence);
  const { size } = table;
  const pacer = new Pacer();
  for (let index = 2; index < args.count; index++) {
    const member = args.span(index);
    table.remove(member);
    if (pacer.isDueAfter(member)) yield;
  }
  if (table.size < size) key.save();
  return integer(size - table.size);
}

const valueNotAnInteger = errorReply('ERR hash value is not an integer');
const valueNotAFloat = errorReply('ERR hash value is not a float');
const incrementNotFinite = errorReply('ERR value is NaN or Infinity');

function increment(args: Arguments, context: CommandContext): Reply {
  const amount = args.integer(3);
  if (amount === undefined) return notAnInteger;
  const key = openHash(args, context);
  const hash = new MemberTable(key.sequence);
  const oldValue = hash.get(args.span(2));
  const value =
    oldValue === undefined ? 0 : parseInteger(oldValue.bytes, oldValue.start, oldValue.end);
  if (value === undefined) return valueNotAnInteger;
  const sum = addIntegers(value, amount);
  if (sum === undefined) return wouldOverflow;
  hash.set(args.span(2), spanOf(latin1Bytes(String(sum))));
  key.save();
  return integer(sum);
}

const isInfinity = ({ bytes, start, end }: ByteSpan): boolean =>
  end - start <= '+infinity'.length && infinityPattern.test(latin1(bytes, start, end));

function incrementDecimal(args: Arguments, context: CommandContext): Reply {
  const amount = parseDecimal(args.view(3));
  if (amount === undefined) return isInfinity(args.span(3)) ? incrementNotFinite : notAFloat;
  const key = openHash(args, context);
  const hash = new MemberTable(key.sequence);
  const oldValue = hash.get(args.span(2)) ?? spanOf(latin1Bytes('0'));
  const value = parseDecimal(oldValue.bytes, oldValue.start, oldValue.end);
  if (value === undefined) return isInfinity(oldValue) ? wouldBeInfinite : valueNotAFloat;
  const sum = addDecimals(value, roundedIncrement(amount));
  if (sum === undefined) return wouldBeInfinite;
  const text = latin1Bytes(sum);
  hash.set(args.span(2), spanOf(text));
  key.save();
  return bulk(text);
}

const fieldFormat: EntryFormat = (reply, entry) => reply.push(bulkOf(memberOfEntry(entry)));
const valueFormat: EntryFormat = (reply, entry) => reply.push(bulkOf(valueOfEntry(entry)));
const pairFormat: EntryFormat = (reply, entry) => {
  fieldFormat(reply, entry);
  valueFormat(reply, entry);
};

function listAll(format: EntryFormat, type: number): CollectionDefinition['run'] {
  return (args, context) => {
    const { sequence } = readHash(args, context);
    return listEntries(new BoundedReply(context, type), sequence.from(0), sequence.size, format);
  };
}

function scanSource({ sequence, size, isSmall }: MemberTable): SmallScan | LargeScan {
  const valueReply = (entry: ByteSpan): Reply => bulkOf(valueOfEntry(entry));
  if (!isSmall) return { sequence, size, valueReply };
  const fields: [ByteSpan, Reply][] = [];
  for (const cursor = sequence.from(0); cursor.next();)
    fields.push([memberOfEntry(cursor), valueReply(cursor)]);
  return fields;
}

const updateTraits = { flags: 'write denyoom fast', keys: oneKey, reply: 'short' } as const;
const lookupTraits = { flags: 'readonly fast', keys: oneKey, work: constantWork } as const;
const listingTraits = { flags: 'readonly', keys: oneKey, reply: 'long', work: perElement } as const;

export const hashCommands: readonly StoreCommand[] = defineCommands('hash', [
  {
    name: 'hset',
    opcode: 32,
    arity: -4,
    ...updateTraits,
    work: searchPerArgument,
    syntax: 'key {field value}...',
    summary: 'Sets fields of a hash, and returns how many are new.',
    run: (args, context) => (args.count % 2 === 0 ? setFields(args, context) : wrongArity('hset')),
  },
  {
    name: 'hmset',
    opcode: 33,
    arity: -4,
    ...updateTraits,
    work: searchPerArgument,
    syntax: 'key {field value}...',
    summary: 'Sets fields of a hash.',
    *run(args, context) {
      if (args.count % 2 !== 0) return wrongArity('hmset');
      yield* setFields(args, context);
      return ok;
    },
  },
  {
    name: 'hsetnx',
    opcode: 34,
    arity: 4,
    ...updateTraits,
    work: constantWork,
    syntax: 'key field value',
    summary: 'Sets a field of a hash unless it exists.',
    run: (args, context) =>
      readHash(args, context).has(args.span(2)) ? zeroReply : setFields(args, context),
  },
  {
    name: 'hdel',
    opcode: 35,
    arity: -3,
    ...updateTraits,
    flags: 'write fast',
    work: searchPerArgument,
    syntax: 'key field...',
    summary: 'Removes fields of a hash.',
    run: (args, context) => removeMembers(args, openHash(args, context)),
  },
  {
    name: 'hincrby',
    opcode: 36,
    arity: 4,
    ...updateTraits,
    work: constantWork,
    syntax: 'key field increment',
    summary: 'Adds an integer to a field of a hash.',
    run: increment,
  },
  {
    name: 'hincrbyfloat',
    opcode: 37,
    arity: 4,
    ...updateTraits,
    work: decimalWork,
    syntax: 'key field increment',
    summary: 'Adds a decimal number to a field of a hash.',
    run: incrementDecimal,
  },
  {
    name: 'hget',
    opcode: 162,
    arity: 3,
    ...lookupTraits,
    reply: 'long',
    syntax: 'key field',
    summary: 'Returns the value of a field of a hash.',
    run: (args, context) => bulkOrNil(readHash(args, context).get(args.span(2))),
  },
  {
    name: 'hmget',
    opcode: 163,
    arity: -3,
    ...lookupTraits,
    reply: 'long',
    work: searchPerArgument,
    syntax: 'key field...',
    summary: 'Returns the values of several fields of a hash.',
    run(args, context) {
      const hash = readHash(args, context);
      return mapMembers(args, context, (field) => bulkOrNil(hash.get(field)));
    },
  },
  {
    name: 'hexists',
    opcode: 164,
    arity: 3,
    ...lookupTraits,
    reply: 'short',
    syntax: 'key field',
    summary: 'Returns whether a hash has a field.',
    run: (args, context) => (readHash(args, context).has(args.span(2)) ? oneReply : zeroReply),
  },
  {
    name: 'hlen',
    opcode: 165,
    arity: 2,
    ...lookupTraits,
    reply: 'short',
    syntax: 'key',
    summary: 'Returns the number of fields of a hash.',
    run: (args, context) => integer(readHash(args, context).size),
  },
  {
    name: 'hstrlen',
    opcode: 166,
    arity: 3,
    ...lookupTraits,
    reply: 'short',
    syntax: 'key field',
    summary: 'Returns the length of the value of a field of a hash.',
    run(args, context) {
      const value = readHash(args, context).get(args.span(2));
      return value === undefined ? zeroReply : integer(value.end - value.start);
    },
  },
  {
    name: 'hgetall',
    opcode: 167,
    arity: 2,
    ...listingTraits,
    syntax: 'key',
    summary: 'Returns all fields and values of a hash.',
    run: listAll(pairFormat, replyType.map),
  },
  {
    name: 'hkeys',
    opcode: 168,
    arity: 2,
    ...listingTraits,
    syntax: 'key',
    summary: 'Returns all fields of a hash.',
    run: listAll(fieldFormat, replyType.array),
  },
  {
    name: 'hvals',
    opcode: 169,
    arity: 2,
    ...listingTraits,
    syntax: 'key',
    summary: 'Returns all values of a hash.',
    run: listAll(valueFormat, replyType.array),
  },
  {
    name: 'hrandfield',
    opcode: 170,
    arity: -2,
    ...listingTraits,
    work: workPerCount(2, searchWork),
    isRandom: true,
    syntax: 'key [count [WITHVALUES]]',
    summary: 'Returns random fields of a hash.',
    run: (args, context) =>
      randomMembers(args, context, {
        open: () => readHash(args, context).sequence,
        memberOf: memberOfEntry,
        pairs: { keyword: 'withvalues', format: pairFormat },
      }),
  },
  {
    name: 'hscan',
    opcode: 171,
    arity: -3,
    ...listingTraits,
    work: scanWork,
    syntax: `${scanSyntax} [NOVALUES]`,
    summary: 'Iterates over the fields and values of a hash.',
    run: (args, context) =>
      scanMembers(args, context, () => scanSource(readHash(args, context)), context.hasLevel5),
  },
]);

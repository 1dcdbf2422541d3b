/** The commands on sets. */

import type { Steps } from '../../../../../actors/applying/slicing.js';
import { syntaxError } from '../../../../platform/redis/protocol/errors.js';
import { FieldReader } from '../../../../platform/redis/protocol/fields.js';
import { parseInteger } from '../../../../platform/redis/protocol/integer.js';
import {
  errorReply,
  integer,
  nil,
  type Reply,
  replyType,
} from '../../../../platform/redis/protocol/reply.js';
import { charge } from '../../../../platform/redis/protocol/workMeter.js';
import { areSpansEqual, type ByteSpan } from '../../byteSpan.js';
import { MemberTable, memberOfEntry } from '../../collections/memberTable.js';
import { valueType } from '../../record.js';
import type { Arguments } from '../arguments.js';
import {
  allArgumentsKeys,
  type CommandContext,
  constantWork,
  countedKeys,
  oneKey,
  oneReply,
  type StoreCommand,
  searchPerArgument,
  twoKeys,
  zeroReply,
} from '../command.js';
import {
  type CollectionDefinition,
  defineCommands,
  newSequence,
  OpenKey,
  Pacer,
  perElement,
  perElementOfAllKeys,
  readSequence,
  searchWork,
  storeSequence,
  workPerCount,
} from './access.js';
import { removeMembers } from './hashes.js';
import { countAt, integerAtLeast, negativeLimitError, noKeysError } from './parsing.js';
import { BoundedReply, bulkOf, checkLength, listEntries, mapMembers } from './replies.js';
import { randomMembers, randomRank, visitSample } from './sampling.js';
import { type LargeScan, type SmallScan, scanMembers, scanSyntax, scanWork } from './scanning.js';

const readSet = (context: CommandContext, key: ByteSpan): MemberTable =>
  new MemberTable(readSequence(context, key, valueType.set));

const openSet = (context: CommandContext, key: ByteSpan): OpenKey =>
  new OpenKey(context, key, valueType.set);

/** Returns the members of a small set. If all are integers, they are sorted, as in Redis. */
export function membersOfSmallSet({ sequence }: MemberTable): readonly ByteSpan[] {
  const members: ByteSpan[] = [];
  for (const cursor = sequence.from(0); cursor.next();) members.push(memberOfEntry(cursor));
  const integers: (readonly [number | bigint, ByteSpan])[] = [];
  for (const member of members) {
    const value = parseInteger(member.bytes, member.start, member.end);
    if (value === undefined) return members;
    integers.push([value, member]);
  }
  charge(16 * integers.length);
  return integers.sort(([a], [b]) => (a < b ? -1 : 1)).map(([, member]) => member);
}

function* listMembers(context: CommandContext, set: MemberTable): Steps<Reply> {
  const reply = new BoundedReply(context, replyType.set);
  if (!set.isSmall) {
    return yield* listEntries(reply, set.sequence.from(0), set.size, (_, entry) =>
      reply.push(bulkOf(memberOfEntry(entry))),
    );
  }
  for (const member of membersOfSmallSet(set)) reply.push(bulkOf(member));
  return reply.finish();
}

function* add(args: Arguments, context: CommandContext): Steps<Reply> {
  const key = openSet(context, args.span(1));
  const set = new MemberTable(key.sequence);
  const { size } = set;
  const pacer = new Pacer();
  for (let index = 2; index < args.count; index++) {
    const member = args.span(index);
    set.add(member);
    if (pacer.isDueAfter(member)) yield;
  }
  if (set.size > size) key.save();
  return integer(set.size - size);
}

function move(args: Arguments, context: CommandContext): Reply {
  const source = openSet(context, args.span(1));
  if (source.sequence.size === 0) return zeroReply;
  const target = openSet(context, args.span(2));
  const member = args.span(3);
  const from = new MemberTable(source.sequence);
  if (areSpansEqual(args.span(1), args.span(2))) return from.has(member) ? oneReply : zeroReply;
  if (!from.remove(member)) return zeroReply;
  source.save();
  if (new MemberTable(target.sequence).add(member)) target.save();
  return oneReply;
}

function popOne(context: CommandContext, key: OpenKey): Reply {
  const { sequence } = key;
  if (sequence.size === 0) return nil;
  const rank = randomRank(context, sequence.size);
  const reply = checkLength(context, bulkOf(memberOfEntry(sequence.at(rank))));
  sequence.remove(rank);
  key.save();
  return reply;
}

function* pop(args: Arguments, context: CommandContext): Steps<Reply> {
  if (args.count > 3) return syntaxError;
  if (args.count === 2) return popOne(context, openSet(context, args.span(1)));
  const count = countAt(args, 2);
  const key = openSet(context, args.span(1));
  const set = new MemberTable(key.sequence);
  const builder = new BoundedReply(context, replyType.set);
  yield* visitSample(context, set.sequence, count, (entry) =>
    builder.push(bulkOf(memberOfEntry(entry))),
  );
  const reply = builder.finish();
  const pacer = new Pacer();
  for (const elements = new FieldReader(reply, 1); elements.hasMore;) {
    elements.next();
    set.remove({ bytes: reply, start: elements.start + 1, end: elements.end });
    if (pacer.isDueAfter(elements)) yield;
  }
  if (count > 0) key.save();
  return reply;
}

/** Reads the sets whose keys are the arguments `[from, to)`. Throws WRONGTYPE. */
function* readSets(
  args: Arguments,
  context: CommandContext,
  from: number,
  to: number,
): Steps<MemberTable[]> {
  const sets: MemberTable[] = [];
  const pacer = new Pacer();
  for (let index = from; index < to; index++) {
    sets.push(readSet(context, args.span(index)));
    if (pacer.isDueAfter(args.span(index))) yield;
  }
  return sets;
}

/** A set operation. Calls `visit` for each result (duplicates possible) until it returns false. */
type SetOperation = (sets: MemberTable[], visit: (member: ByteSpan) => boolean) => Steps<void>;

/** Visits either the intersection of the sets, or their difference (`sets[0]` minus the rest). */
function* filterMembers(
  sets: readonly MemberTable[],
  isIntersection: boolean,
  visit: (member: ByteSpan) => boolean,
): Steps<void> {
  const pacer = new Pacer();
  for (const cursor = sets[0]!.sequence.from(0); cursor.next();) {
    const member = memberOfEntry(cursor);
    let index = 1;
    for (; index < sets.length && sets[index]!.has(member) === isIntersection; index++)
      if (pacer.isDueAfter(member)) yield;
    if (index === sets.length && !visit(member)) return;
    if (pacer.isDueAfter(member)) yield;
  }
}

const difference: SetOperation = (sets, visit) => filterMembers(sets, false, visit);

const intersection: SetOperation = (sets, visit) =>
  filterMembers(
    sets.sort((a, b) => a.size - b.size),
    true,
    visit,
  );

const union: SetOperation = function* (sets, visit) {
  const pacer = new Pacer();
  for (const { sequence } of sets) {
    for (const cursor = sequence.from(0); cursor.next();) {
      if (!visit(memberOfEntry(cursor))) return;
      if (pacer.isDueAfter(cursor)) yield;
    }
  }
};

function combine(operation: SetOperation, storesResult: boolean): CollectionDefinition['run'] {
  return function* (args, context) {
    const sets = yield* readSets(args, context, storesResult ? 2 : 1, args.count);
    const result = new MemberTable(newSequence(context));
    let memberBytes = 0;
    yield* operation(sets, (member) => {
      if (result.add(member)) memberBytes += member.end - member.start;
      // Stop early once the reply is so long that `listMembers` will reject it.
      return storesResult || memberBytes <= context.replyBytesMax;
    });
    if (!storesResult) return yield* listMembers(context, result);
    storeSequence(context, args.span(1), valueType.set, result.sequence);
    return integer(result.size);
  };
}

const tooManyKeysError = errorReply("ERR Number of keys can't be greater than number of args");

function* countIntersection(args: Arguments, context: CommandContext): Steps<Reply> {
  const keysEnd = 2 + integerAtLeast(1, args, 1, noKeysError);
  if (keysEnd > args.count) return tooManyKeysError;
  let limit = 0;
  for (let index = keysEnd; index < args.count; index += 2) {
    if (args.keyword(index) !== 'limit' || index + 1 === args.count) return syntaxError;
    limit = integerAtLeast(0, args, index + 1, negativeLimitError);
  }
  let count = 0;
  yield* intersection(yield* readSets(args, context, 2, keysEnd), () => ++count !== limit);
  return integer(count);
}

function scanSource(set: MemberTable): SmallScan | LargeScan {
  return set.isSmall ? membersOfSmallSet(set).map((member) => [member] as const) : set;
}

const lookupTraits = { flags: 'readonly fast', keys: oneKey } as const;
const listingTraits = { flags: 'readonly', keys: oneKey, reply: 'long' } as const;
const combineTraits = {
  arity: -2,
  flags: 'readonly',
  keys: allArgumentsKeys,
  reply: 'long',
  work: perElementOfAllKeys,
  syntax: 'key...',
} as const;
const storeTraits = {
  ...combineTraits,
  arity: -3,
  flags: 'write denyoom',
  reply: 'short',
  syntax: 'destination key...',
} as const;

export const setCommands: readonly StoreCommand[] = defineCommands('set', [
  {
    name: 'sadd',
    opcode: 56,
    arity: -3,
    flags: 'write denyoom fast',
    keys: oneKey,
    reply: 'short',
    work: searchPerArgument,
    syntax: 'key member...',
    summary: 'Adds members to a set.',
    run: add,
  },
  {
    name: 'srem',
    opcode: 57,
    arity: -3,
    flags: 'write fast',
    keys: oneKey,
    reply: 'short',
    work: searchPerArgument,
    syntax: 'key member...',
    summary: 'Removes members of a set.',
    run: (args, context) => removeMembers(args, openSet(context, args.span(1))),
  },
  {
    name: 'smove',
    opcode: 58,
    arity: 4,
    flags: 'write fast',
    keys: twoKeys,
    reply: 'short',
    work: constantWork,
    syntax: 'source destination member',
    summary: 'Moves a member from one set to another.',
    run: move,
  },
  {
    name: 'spop',
    opcode: 59,
    arity: -2,
    flags: 'write fast',
    keys: oneKey,
    reply: 'long',
    work: workPerCount(2, searchWork),
    syntax: 'key [count]',
    summary: 'Removes and returns random members of a set.',
    run: pop,
  },
  {
    name: 'sunionstore',
    opcode: 60,
    ...storeTraits,
    summary: 'Stores the union of sets.',
    run: combine(union, true),
  },
  {
    name: 'sinterstore',
    opcode: 61,
    ...storeTraits,
    summary: 'Stores the intersection of sets.',
    run: combine(intersection, true),
  },
  {
    name: 'sdiffstore',
    opcode: 62,
    ...storeTraits,
    summary: 'Stores the members of the first set that no other set has.',
    run: combine(difference, true),
  },
  {
    name: 'scard',
    opcode: 180,
    arity: 2,
    ...lookupTraits,
    reply: 'short',
    work: constantWork,
    syntax: 'key',
    summary: 'Returns the number of members of a set.',
    run: (args, context) => integer(readSet(context, args.span(1)).size),
  },
  {
    name: 'sismember',
    opcode: 181,
    arity: 3,
    ...lookupTraits,
    reply: 'short',
    work: constantWork,
    syntax: 'key member',
    summary: 'Returns whether a set has a member.',
    run: (args, context) =>
      readSet(context, args.span(1)).has(args.span(2)) ? oneReply : zeroReply,
  },
  {
    name: 'smismember',
    opcode: 182,
    arity: -3,
    ...lookupTraits,
    reply: 'long',
    work: searchPerArgument,
    syntax: 'key member...',
    summary: 'Returns for each of several members whether a set has it.',
    run(args, context) {
      const set = readSet(context, args.span(1));
      return mapMembers(args, context, (member) => (set.has(member) ? oneReply : zeroReply));
    },
  },
  {
    name: 'smembers',
    opcode: 183,
    arity: 2,
    ...listingTraits,
    work: perElement,
    syntax: 'key',
    summary: 'Returns all members of a set.',
    run: (args, context) => listMembers(context, readSet(context, args.span(1))),
  },
  {
    name: 'srandmember',
    opcode: 184,
    arity: -2,
    ...listingTraits,
    work: workPerCount(2, searchWork),
    isRandom: true,
    syntax: 'key [count]',
    summary: 'Returns random members of a set.',
    run: (args, context) =>
      randomMembers(args, context, {
        open: () => readSet(context, args.span(1)).sequence,
        memberOf: memberOfEntry,
      }),
  },
  {
    name: 'sscan',
    opcode: 185,
    arity: -3,
    ...listingTraits,
    work: scanWork,
    syntax: scanSyntax,
    summary: 'Iterates over the members of a set.',
    run: (args, context) =>
      scanMembers(args, context, () => scanSource(readSet(context, args.span(1)))),
  },
  {
    name: 'sunion',
    opcode: 186,
    ...combineTraits,
    summary: 'Returns the union of sets.',
    run: combine(union, false),
  },
  {
    name: 'sinter',
    opcode: 187,
    ...combineTraits,
    summary: 'Returns the intersection of sets.',
    run: combine(intersection, false),
  },
  {
    name: 'sdiff',
    opcode: 188,
    ...combineTraits,
    summary: 'Returns the members of the first set that no other set has.',
    run: combine(difference, false),
  },
  {
    name: 'sintercard',
    opcode: 189,
    ...combineTraits,
    arity: -3,
    keys: countedKeys(1),
    reply: 'short',
    syntax: 'numkeys key... [LIMIT limit]',
    summary: 'Returns the size of the intersection of sets.',
    run: countIntersection,
  },
]);

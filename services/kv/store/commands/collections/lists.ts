/** The commands on lists. */
import type { Steps } from '../../../../../actors/applying/slicing.js';
import { noSuchKey, syntaxError, wrongArity } from '../../../../platform/redis/protocol/errors.js';
import {
  array,
  errorReply,
  integer,
  nil,
  nilArray,
  ok,
  type Reply,
} from '../../../../platform/redis/protocol/reply.js';
import { areSpansEqual, type ByteSpan } from '../../byteSpan.js';
import type { Sequence } from '../../collections/sequence.js';
import { valueType } from '../../record.js';
import type { Arguments } from '../arguments.js';
import {
  type CommandContext,
  constantWork,
  countedKeys,
  oneKey,
  type Result,
  type StoreCommand,
  searchPerArgument,
  twoKeys,
  type Work,
  zeroReply,
} from '../command.js';
import {
  type CollectionDefinition,
  defineCommands,
  multiPopWork,
  OpenKey,
  Pacer,
  perElement,
  readSequence,
  workOnKey,
  workOnRange,
  workPerCount,
} from './access.js';
import {
  countAt,
  fail,
  integerAt,
  integerAtLeast,
  isSecondKeyword,
  type MultiPop,
  negatableIntegerAt,
  parseMultiPop,
  rankRange,
} from './parsing.js';
import { BoundedReply, bulkOf, checkLength, type EntryFormat, listEntries } from './replies.js';

export const listSides = ['left', 'right'] as const;

const readList = (args: Arguments, context: CommandContext): Sequence =>
  readSequence(context, args.span(1), valueType.list);

const openList = (context: CommandContext, key: ByteSpan): OpenKey =>
  new OpenKey(context, key, valueType.list);

const elementFormat: EntryFormat = (reply, entry) => reply.push(bulkOf(entry));

function push(isAtEnd: boolean, mustExist: boolean): CollectionDefinition['run'] {
  return function* (args, context) {
    const key = openList(context, args.span(1));
    const { sequence: list } = key;
    if (mustExist && list.size === 0) return zeroReply;
    const pacer = new Pacer();
    for (let index = 2; index < args.count; index++) {
      const element = args.span(index);
      list.insert(isAtEnd ? list.size : 0, element);
      if (pacer.isDueAfter(element)) yield;
    }
    key.save();
    return integer(list.size);
  };
}

/** Returns the element at one end of a list that is not empty. */
function peek(context: CommandContext, list: Sequence, isFromEnd: boolean): Reply {
  return checkLength(context, bulkOf(list.at(isFromEnd ? list.size - 1 : 0)));
}

function removeFromSide(list: Sequence, isFromEnd: boolean, count: number): void {
  if (isFromEnd) list.remove(Math.max(0, list.size - count), list.size);
  else list.remove(0, Math.min(count, list.size));
}

/** Pops up to `count` elements from a non-empty list. `wrap` builds the reply from them. */
function* popMany(
  context: CommandContext,
  key: OpenKey,
  { isFromEnd, count }: Pick<MultiPop, 'isFromEnd' | 'count'>,
  wrap: (elements: Reply) => Reply,
): Steps<Reply> {
  const { sequence: list } = key;
  const cursor = isFromEnd ? list.from(list.size - 1, -1) : list.from(0);
  const elements = yield* listEntries(new BoundedReply(context), cursor, count, elementFormat);
  const reply = checkLength(context, wrap(elements));
  removeFromSide(list, isFromEnd, count);
  if (count > 0) key.save();
  return reply;
}

function pop(name: string, isFromEnd: boolean): CollectionDefinition['run'] {
  return (args, context) => {
    if (args.count > 3) return wrongArity(name);
    const count = args.count === 3 ? countAt(args, 2) : undefined;
    const key = openList(context, args.span(1));
    if (key.sequence.size === 0) return count === undefined ? nil : nilArray;
    if (count !== undefined)
      return popMany(context, key, { isFromEnd, count }, (elements) => elements);
    const reply = peek(context, key.sequence, isFromEnd);
    removeFromSide(key.sequence, isFromEnd, 1);
    key.save();
    return reply;
  };
}

/** Pops from the first list that exists, and replies with its key and the elements. */
export function* popFirstList(
  args: Arguments,
  context: CommandContext,
  pop: MultiPop,
): Steps<Reply> {
  const pacer = new Pacer();
  for (let index = pop.firstKey; index < pop.keysEnd; index++) {
    const name = args.span(index);
    const key = openList(context, name);
    if (key.sequence.size > 0)
      return yield* popMany(context, key, pop, (elements) => array([bulkOf(name), elements]));
    if (pacer.isDueAfter(name)) yield;
  }
  return nilArray;
}

/** Moves an element from the source list (argument 1) to the destination list (argument 2). */
export function moveElement(
  args: Arguments,
  context: CommandContext,
  isFromEnd: boolean,
  isToEnd: boolean,
): Reply {
  const source = openList(context, args.span(1));
  if (source.sequence.size === 0) return nil;
  const isRotation = areSpansEqual(args.span(1), args.span(2));
  const target = isRotation ? source : openList(context, args.span(2));
  const reply = peek(context, source.sequence, isFromEnd);
  removeFromSide(source.sequence, isFromEnd, 1);
  const { sequence: list } = target;
  list.insert(isToEnd ? list.size : 0, { bytes: reply, start: 1, end: reply.length });
  if (!isRotation) source.save();
  target.save();
  return reply;
}

interface Search {
  readonly isFromEnd: boolean;
  readonly comparisonsMax?: number;
}

/** Calls `onMatch` with the rank of each match of `element`. Stops if `onMatch` returns false. */
function* findElements(
  list: Sequence,
  element: ByteSpan,
  { isFromEnd, comparisonsMax = Infinity }: Search,
  onMatch: (rank: number) => boolean,
): Steps<void> {
  const cursor = isFromEnd ? list.from(list.size - 1, -1) : list.from(0);
  const pacer = new Pacer();
  for (let remaining = comparisonsMax; remaining > 0 && cursor.next(); remaining--) {
    if (areSpansEqual(cursor, element) && !onMatch(cursor.rank)) return;
    if (pacer.isDueAfter(element)) yield;
  }
}

function* insert(args: Arguments, context: CommandContext): Steps<Reply> {
  const isAfter = isSecondKeyword(['before', 'after'], args, 2);
  const key = openList(context, args.span(1));
  const { sequence: list } = key;
  if (list.size === 0) return zeroReply;
  let pivotRank = -1;
  yield* findElements(list, args.span(3), { isFromEnd: false }, (rank) => {
    pivotRank = rank;
    return false;
  });
  if (pivotRank < 0) return integer(-1);
  list.insert(isAfter ? pivotRank + 1 : pivotRank, args.span(4));
  key.save();
  return integer(list.size);
}

function* removeEqual(args: Arguments, context: CommandContext): Steps<Reply> {
  const count = integerAt(args, 2);
  const key = openList(context, args.span(1));
  const ranks: number[] = [];
  const isFromEnd = count < 0;
  const element = args.span(3);
  const recordMatch = (rank: number): boolean => ranks.push(rank) !== Math.abs(count);
  yield* findElements(key.sequence, element, { isFromEnd }, recordMatch);
  const pacer = new Pacer();
  for (let index = 0; index < ranks.length; index++) {
    // Each removal from the start lowers the remaining ranks by one.
    key.sequence.remove(ranks[index]! - (isFromEnd ? 0 : index));
    if (pacer.isDueAfter(element)) yield;
  }
  if (ranks.length > 0) key.save();
  return integer(ranks.length);
}

const zeroRankError = errorReply(
  "ERR RANK can't be zero: use 1 to start from the first match, 2 from the second ... " +
    'or use negative to start from the end of the list',
);
const negativeCountError = errorReply("ERR COUNT can't be negative");
const negativeLengthError = errorReply("ERR MAXLEN can't be negative");

function* findPositions(args: Arguments, context: CommandContext): Steps<Reply> {
  let [rankOption, comparisonsMax] = [1, Infinity];
  let count: number | undefined;
  for (let index = 3; index < args.count; index += 2) {
    const option = index + 1 < args.count ? args.keyword(index) : '';
    if (option === 'rank') rankOption = negatableIntegerAt(args, index + 1) || fail(zeroRankError);
    else if (option === 'count') count = integerAtLeast(0, args, index + 1, negativeCountError);
    else if (option === 'maxlen')
      comparisonsMax = integerAtLeast(0, args, index + 1, negativeLengthError) || Infinity;
    else return syntaxError;
  }
  const matchesReply = new BoundedReply(context);
  let first = nil;
  /** The ordinal of the current match. It is below 1 for matches that the RANK option skips. */
  let matchNumber = 1 - Math.abs(rankOption);
  const search = { isFromEnd: rankOption < 0, comparisonsMax };
  yield* findElements(readList(args, context), args.span(2), search, (rank) => {
    if (++matchNumber < 1) return true;
    if (count === undefined) first = integer(rank);
    else matchesReply.push(integer(rank));
    return matchNumber !== (count ?? 1);
  });
  return count === undefined ? first : matchesReply.finish();
}

const indexOutOfRange = errorReply('ERR index out of range');

/** Converts the index in argument 2 to an offset from the head. Undefined if out of range. */
function rankOfIndex(args: Arguments, { size }: Sequence): number | undefined {
  const index = integerAt(args, 2);
  const rank = index < 0 ? size + index : index;
  return rank >= 0 && rank < size ? rank : undefined;
}

function setElement(args: Arguments, context: CommandContext): Reply {
  const key = openList(context, args.span(1));
  if (key.sequence.size === 0) return noSuchKey;
  const rank = rankOfIndex(args, key.sequence);
  if (rank === undefined) return indexOutOfRange;
  key.sequence.replace(rank, args.span(3));
  key.save();
  return ok;
}

function trim(args: Arguments, context: CommandContext): Reply {
  const [first, last] = [integerAt(args, 2), integerAt(args, 3)];
  const key = openList(context, args.span(1));
  const { sequence: list } = key;
  const { from, to } = rankRange(first, last, list.size);
  list.remove(to, list.size);
  list.remove(0, from);
  key.save();
  return ok;
}

function range(args: Arguments, context: CommandContext): Result {
  const [first, last] = [integerAt(args, 2), integerAt(args, 3)];
  const list = readList(args, context);
  const { from, to } = rankRange(first, last, list.size);
  return listEntries(new BoundedReply(context), list.from(from), to - from, elementFormat);
}

/** The units of work for comparing an element. Copying one into a reply takes 1 unit. */
const comparisonWork = 1 / 16;

const removalWork: Work = (args, keyspace) => {
  const count = Math.abs(Number(args.integer(2) ?? 0)) || Infinity;
  return comparisonWork * perElement(args, keyspace) + workOnKey(keyspace, args.span(1), count);
};

const pushTraits = {
  arity: -3,
  flags: 'write denyoom fast',
  keys: oneKey,
  reply: 'short',
  work: searchPerArgument,
  syntax: 'key element...',
} as const;
const popTraits = {
  arity: -2,
  flags: 'write fast',
  keys: oneKey,
  reply: 'long',
  work: workPerCount(2, 1),
  syntax: 'key [count]',
} as const;
const moveTraits = {
  flags: 'write denyoom',
  keys: twoKeys,
  reply: 'long',
  work: constantWork,
} as const;
const updateTraits = { keys: oneKey, reply: 'short' } as const;
const readTraits = { flags: 'readonly', keys: oneKey, reply: 'long' } as const;

export const listCommands: readonly StoreCommand[] = defineCommands('list', [
  {
    name: 'lpush',
    opcode: 40,
    ...pushTraits,
    summary: 'Adds elements at the start of a list.',
    run: push(false, false),
  },
  {
    name: 'rpush',
    opcode: 41,
    ...pushTraits,
    summary: 'Adds elements at the end of a list.',
    run: push(true, false),
  },
  {
    name: 'lpushx',
    opcode: 42,
    ...pushTraits,
    summary: 'Adds elements at the start of a list that exists.',
    run: push(false, true),
  },
  {
    name: 'rpushx',
    opcode: 43,
    ...pushTraits,
    summary: 'Adds elements at the end of a list that exists.',
    run: push(true, true),
  },
  {
    name: 'lpop',
    opcode: 44,
    ...popTraits,
    summary: 'Removes and returns the first elements of a list.',
    run: pop('lpop', false),
  },
  {
    name: 'rpop',
    opcode: 45,
    ...popTraits,
    summary: 'Removes and returns the last elements of a list.',
    run: pop('rpop', true),
  },
  {
    name: 'lmpop',
    opcode: 46,
    arity: -4,
    flags: 'write',
    keys: countedKeys(1),
    reply: 'long',
    work: multiPopWork(1),
    syntax: 'numkeys key... {LEFT|RIGHT} [COUNT count]',
    summary: 'Pops elements from the first of several lists that has any.',
    run: (args, context) => popFirstList(args, context, parseMultiPop(args, 1, listSides)),
  },
  {
    name: 'lmove',
    opcode: 47,
    arity: 5,
    ...moveTraits,
    syntax: 'source destination {LEFT|RIGHT} {LEFT|RIGHT}',
    summary: 'Moves an element from an end of one list to an end of another.',
    run: (args, context) =>
      moveElement(
        args,
        context,
        isSecondKeyword(listSides, args, 3),
        isSecondKeyword(listSides, args, 4),
      ),
  },
  {
    name: 'rpoplpush',
    opcode: 48,
    arity: 3,
    ...moveTraits,
    syntax: 'source destination',
    summary: 'Moves the last element of one list to the start of another.',
    run: (args, context) => moveElement(args, context, true, false),
  },
  {
    name: 'linsert',
    opcode: 49,
    arity: 5,
    flags: 'write denyoom',
    ...updateTraits,
    work: (args, keyspace) => comparisonWork * perElement(args, keyspace),
    syntax: 'key {BEFORE|AFTER} pivot element',
    summary: 'Inserts an element next to the first one that equals the pivot.',
    run: insert,
  },
  {
    name: 'lset',
    opcode: 50,
    arity: 4,
    flags: 'write denyoom',
    ...updateTraits,
    work: constantWork,
    syntax: 'key index element',
    summary: 'Replaces the element at an index of a list.',
    run: setElement,
  },
  {
    name: 'lrem',
    opcode: 51,
    arity: 4,
    flags: 'write',
    ...updateTraits,
    work: removalWork,
    syntax: 'key count element',
    summary: 'Removes occurrences of an element from a list.',
    run: removeEqual,
  },
  {
    name: 'ltrim',
    opcode: 52,
    arity: 4,
    flags: 'write',
    ...updateTraits,
    work: constantWork,
    syntax: 'key start stop',
    summary: 'Removes all elements of a list outside a range of indexes.',
    run: trim,
  },
  {
    name: 'llen',
    opcode: 174,
    arity: 2,
    flags: 'readonly fast',
    keys: oneKey,
    reply: 'short',
    work: constantWork,
    syntax: 'key',
    summary: 'Returns the length of a list.',
    run: (args, context) => integer(readList(args, context).size),
  },
  {
    name: 'lindex',
    opcode: 175,
    arity: 3,
    ...readTraits,
    work: constantWork,
    syntax: 'key index',
    summary: 'Returns the element at an index of a list.',
    run(args, context) {
      const list = readList(args, context);
      const rank = list.size === 0 ? undefined : rankOfIndex(args, list);
      return rank === undefined ? nil : bulkOf(list.at(rank));
    },
  },
  {
    name: 'lrange',
    opcode: 176,
    arity: 4,
    ...readTraits,
    work: (args, keyspace) =>
      workOnRange(keyspace, args.span(1), valueType.list, ({ size }) =>
        rankRange(integerAt(args, 2), integerAt(args, 3), size),
      ),
    syntax: 'key start stop',
    summary: 'Returns the elements of a list in a range of indexes.',
    run: range,
  },
  {
    name: 'lpos',
    opcode: 177,
    arity: -3,
    ...readTraits,
    work: (args, keyspace) => (args.count > 3 ? 1 : comparisonWork) * perElement(args, keyspace),
    syntax: 'key element [RANK rank] [COUNT num-matches] [MAXLEN len]',
    summary: 'Returns the indexes at which a list has an element.',
    run: findPositions,
  },
]);

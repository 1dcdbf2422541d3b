/** The commands on sorted sets. */
import type { Steps } from '../../../../../actors/applying/slicing.js';
import { syntaxError, wrongArity } from '../../../../platform/redis/protocol/errors.js';
import { formatDouble } from '../../../../platform/redis/protocol/formatDouble.js';
import {
  array,
  bulkText,
  double,
  errorReply,
  integer,
  nil,
  nilArray,
  type Reply,
  replyType,
} from '../../../../platform/redis/protocol/reply.js';
import type { ByteSpan } from '../../byteSpan.js';
import {
  indexTag,
  memberOf,
  SortedSet,
  scoreOf,
  scoreOfIndexEntry,
} from '../../collections/sortedSet.js';
import { valueType } from '../../record.js';
import type { Arguments } from '../arguments.js';
import {
  type CommandContext,
  constantWork,
  countedKeys,
  keysPerStep,
  oneKey,
  type StoreCommand,
  searchPerArgument,
  twoKeys,
  type Work,
} from '../command.js';
import {
  type CollectionDefinition,
  defineCommands,
  multiPopWork,
  newSequence,
  OpenKey,
  Pacer,
  perElementOfAllKeys,
  readSequence,
  searchWork,
  storeSequence,
  workOnRange,
  workPerCount,
} from './access.js';
import {
  countAt,
  doubleAt,
  fail,
  type MultiPop,
  parseMultiPop,
  type RankRange,
} from './parsing.js';
import {
  BoundedReply,
  bulkOf,
  checkLength,
  type EntryFormat,
  listEntries,
  mapMembers,
} from './replies.js';
import { randomMembers } from './sampling.js';
import { type LargeScan, type SmallScan, scanMembers, scanSyntax, scanWork } from './scanning.js';
import { combine, difference, intersection, union } from './sortedSetAlgebra.js';
import {
  listRange,
  parseBounds,
  parseRangeQuery,
  type RangeForm,
  type RangeKind,
  scoredFormat,
} from './sortedSetRanges.js';

export const sortedSetSides = ['min', 'max'] as const;

const readSet = (context: CommandContext, key: ByteSpan): SortedSet =>
  new SortedSet(readSequence(context, key, valueType.sortedSet));

const openSet = (context: CommandContext, key: ByteSpan): OpenKey =>
  new OpenKey(context, key, valueType.sortedSet);

const doubleOrNil = (score: number | undefined): Reply =>
  score === undefined ? nil : double(score);

const addFlags = ['nx', 'xx', 'gt', 'lt', 'ch', 'incr'] as const;
type AddFlags = Record<(typeof addFlags)[number], boolean>;

const existenceConflict = errorReply('ERR XX and NX options at the same time are not compatible');
const comparisonConflict = errorReply(
  'ERR GT, LT, and/or NX options at the same time are not compatible',
);
const severalIncrementsError = errorReply(
  'ERR INCR option supports a single increment-element pair',
);
const nanScoreError = errorReply('ERR resulting score is not a number (NaN)');

/** Returns the flags of ZADD, and the index of its first score. */
function parseAddFlags(args: Arguments, isIncrement: boolean): [AddFlags, number] {
  const flags = { nx: false, xx: false, gt: false, lt: false, ch: false, incr: isIncrement };
  let index = 2;
  for (; index < args.count && args.integer(index) === undefined; index++) {
    const keyword = args.keyword(index);
    const flag = addFlags.find((name) => name === keyword);
    if (flag === undefined) break;
    flags[flag] = true;
  }
  const remaining = args.count - index;
  if (remaining === 0 || remaining % 2 !== 0) fail(syntaxError);
  if (flags.nx && flags.xx) fail(existenceConflict);
  if (Number(flags.gt) + Number(flags.lt) + Number(flags.nx) > 1) fail(comparisonConflict);
  if (flags.incr && remaining > 2) fail(severalIncrementsError);
  return [flags, index];
}

/** Returns the score to give a member, or undefined if a flag forbids the update. */
function nextScore(
  flags: AddFlags,
  oldScore: number | undefined,
  value: number,
): number | undefined {
  if (oldScore === undefined) return flags.xx ? undefined : value;
  if (flags.nx) return undefined;
  const score = flags.incr ? oldScore + value : value;
  if (Number.isNaN(score)) fail(nanScoreError);
  return (flags.gt && score <= oldScore) || (flags.lt && score >= oldScore) ? undefined : score;
}

function* add(args: Arguments, context: CommandContext, isIncrement: boolean): Steps<Reply> {
  const [flags, first] = parseAddFlags(args, isIncrement);
  const values: number[] = [];
  for (let index = first; index < args.count; index += 2)
    if (values.push(doubleAt(args, index)) % keysPerStep === 0) yield;
  const key = openSet(context, args.span(1));
  const set = new SortedSet(key.sequence);
  const { size } = set;
  const pacer = new Pacer();
  let changedCount = 0;
  let score: number | undefined;
  for (let pair = 0; pair < values.length; pair++) {
    const member = args.span(first + 2 * pair + 1);
    const oldScore = set.score(member);
    score = nextScore(flags, oldScore, values[pair]!);
    if (score !== undefined && score !== oldScore) {
      set.set(member, score, oldScore);
      changedCount++;
    }
    if (pacer.isDueAfter(member)) yield;
  }
  if (changedCount > 0) key.save();
  return flags.incr ? doubleOrNil(score) : integer(flags.ch ? changedCount : set.size - size);
}

function* removeMembers(args: Arguments, context: CommandContext): Steps<Reply> {
  const key = openSet(context, args.span(1));
  const set = new SortedSet(key.sequence);
  const { size } = set;
  const pacer = new Pacer();
  for (let index = 2; index < args.count; index++) {
    const member = args.span(index);
    const score = set.score(member);
    if (score !== undefined) set.remove(member, score);
    if (pacer.isDueAfter(member)) yield;
  }
  if (set.size < size) key.save();
  return integer(size - set.size);
}

function* removeRanks(key: OpenKey, set: SortedSet, { from, to }: RankRange): Steps<void> {
  if (from === to) return;
  const pacer = new Pacer();
  if (to - from === set.size) key.sequence.remove(0, key.sequence.size);
  else {
    for (let rank = to - 1; rank >= from; rank--) {
      const shouldPause = pacer.isDueAfter(set.at(rank));
      set.removeAt(rank);
      if (shouldPause) yield;
    }
  }
  key.save();
}

function removeRange(kind: RangeKind): CollectionDefinition['run'] {
  return function* (args, context) {
    const ranksIn = parseBounds(args, 2, kind);
    const key = openSet(context, args.span(1));
    const set = new SortedSet(key.sequence);
    const ranks = ranksIn(set);
    yield* removeRanks(key, set, ranks);
    return integer(ranks.to - ranks.from);
  };
}

/** The reply format of a pop command. `wrap` builds the full reply from the popped members. */
interface PopFormat {
  readonly type: number;
  readonly entry: EntryFormat;
  readonly wrap?: (members: Reply) => Reply;
}

function* popMembers(
  context: CommandContext,
  key: OpenKey,
  { isFromEnd, count: countMax }: Pick<MultiPop, 'isFromEnd' | 'count'>,
  { type, entry, wrap }: PopFormat,
): Steps<Reply> {
  const set = new SortedSet(key.sequence);
  const count = Math.min(countMax, set.size);
  const cursor = isFromEnd ? set.from(set.size - 1, -1) : set.from(0);
  const members = yield* listEntries(new BoundedReply(context, type), cursor, count, entry);
  const reply = checkLength(context, wrap?.(members) ?? members);
  const from = isFromEnd ? set.size - count : 0;
  yield* removeRanks(key, set, { from, to: from + count });
  return reply;
}

function pop(isFromEnd: boolean): CollectionDefinition['run'] {
  return (args, context) => {
    if (args.count > 3) return syntaxError;
    const count = args.count === 3 ? countAt(args, 2) : 1;
    const type = args.count === 3 ? replyType.pairs : replyType.array;
    const key = openSet(context, args.span(1));
    return popMembers(context, key, { isFromEnd, count }, { type, entry: scoredFormat });
  };
}

const nestedFormat: EntryFormat = (reply, entry) =>
  reply.push(array([bulkOf(memberOf(entry)), double(scoreOf(entry))]));

/** Pops from the first sorted set that exists, and replies with its key and the members. */
export function* popFirstSortedSet(
  args: Arguments,
  context: CommandContext,
  pop: MultiPop,
): Steps<Reply> {
  const pacer = new Pacer();
  for (let index = pop.firstKey; index < pop.keysEnd; index++) {
    const name = args.span(index);
    const key = openSet(context, name);
    if (key.sequence.size > 0) {
      const wrap = (members: Reply): Reply => array([bulkOf(name), members]);
      const format = { type: replyType.array, entry: nestedFormat, wrap };
      return yield* popMembers(context, key, pop, format);
    }
    if (pacer.isDueAfter(name)) yield;
  }
  return nilArray;
}

function* storeRange(args: Arguments, context: CommandContext): Steps<Reply> {
  const { ranksIn } = parseRangeQuery(args, { isStored: true });
  const source = readSet(context, args.span(2));
  const { from, to } = ranksIn(source);
  const result = new SortedSet(newSequence(context));
  const pacer = new Pacer();
  for (const cursor = source.from(from); result.size < to - from && cursor.next();) {
    result.set(memberOf(cursor), scoreOf(cursor), undefined);
    if (pacer.isDueAfter(cursor)) yield;
  }
  storeSequence(context, args.span(1), valueType.sortedSet, result.sequence);
  return integer(result.size);
}

/** Creates the work estimate of a range command, whose key is the argument at `keyIndex`. */
function rangeWork(
  keyIndex: number,
  workPerMember: number,
  parse: (args: Arguments) => (set: SortedSet) => RankRange,
): Work {
  return (args, keyspace) =>
    workPerMember *
    workOnRange(keyspace, args.span(keyIndex), valueType.sortedSet, (sequence) =>
      parse(args)(new SortedSet(sequence)),
    );
}

function range(form: RangeForm): Pick<CollectionDefinition, 'run' | 'work'> {
  return {
    work: rangeWork(1, 2, (args) => parseRangeQuery(args, form).ranksIn),
    run(args, context) {
      const query = parseRangeQuery(args, form);
      const set = readSet(context, args.span(1));
      return listRange(context, set, query.ranksIn(set), query);
    },
  };
}

const rangeRemoval = (kind: RangeKind): Pick<CollectionDefinition, 'run' | 'work'> => ({
  work: rangeWork(1, searchWork, (args) => parseBounds(args, 2, kind)),
  run: removeRange(kind),
});

function count(kind: RangeKind): CollectionDefinition['run'] {
  return (args, context) => {
    const { from, to } = parseBounds(args, 2, kind)(readSet(context, args.span(1)));
    return integer(to - from);
  };
}

function rank(isReversed: boolean): CollectionDefinition['run'] {
  return (args, context) => {
    if (args.count > 4) return wrongArity(isReversed ? 'zrevrank' : 'zrank');
    const hasScore = args.count === 4;
    if (hasScore && args.keyword(3) !== 'withscore') return syntaxError;
    const set = readSet(context, args.span(1));
    const score = set.score(args.span(2));
    if (score === undefined) return hasScore ? nilArray : nil;
    const ascendingRank = set.rank(args.span(2), score);
    const reply = integer(isReversed ? set.size - 1 - ascendingRank : ascendingRank);
    return hasScore ? array([reply, double(score)]) : reply;
  };
}

const rankTraits = {
  arity: -3,
  level4Arity: 3,
  syntax: 'key member [WITHSCORE]',
} as const;

function scanSource(set: SortedSet): SmallScan | LargeScan {
  const { sequence, size } = set;
  const scoreReply = (score: number): Reply => bulkText(formatDouble(score));
  const valueReply = (entry: ByteSpan): Reply => scoreReply(scoreOfIndexEntry(entry));
  if (set.isIndexed) return { sequence, size, tag: indexTag, valueReply };
  const members: [ByteSpan, Reply][] = [];
  for (const cursor = set.from(0); cursor.next();)
    members.push([memberOf(cursor), scoreReply(scoreOf(cursor))]);
  return members;
}

const updateDefaults = { flags: 'write denyoom fast', keys: oneKey, reply: 'short' } as const;
const popDefaults = {
  arity: -2,
  flags: 'write fast',
  keys: oneKey,
  reply: 'long',
  work: workPerCount(2, searchWork),
  syntax: 'key [count]',
} as const;
const removalDefaults = { arity: 4, flags: 'write', keys: oneKey, reply: 'short' } as const;
const lookupDefaults = {
  flags: 'readonly fast',
  keys: oneKey,
  reply: 'short',
  work: constantWork,
} as const;
const listingDefaults = { flags: 'readonly', keys: oneKey, reply: 'long' } as const;
const combineDefaults = {
  arity: -3,
  flags: 'readonly',
  keys: countedKeys(1),
  reply: 'long',
  work: perElementOfAllKeys,
} as const;
const storeDefaults = {
  arity: -4,
  flags: 'write denyoom',
  keys: countedKeys(2, 1),
  reply: 'short',
  work: perElementOfAllKeys,
} as const;
const weightedSyntax = 'numkeys key... [WEIGHTS weight...] [AGGREGATE {SUM|MIN|MAX}]';
const limit = '[LIMIT offset count]';

export const sortedSetCommands: readonly StoreCommand[] = defineCommands('sorted-set', [
  {
    name: 'zadd',
    opcode: 64,
    arity: -4,
    ...updateDefaults,
    work: searchPerArgument,
    syntax: 'key [NX|XX] [GT|LT] [CH] [INCR] {score member}...',
    summary: 'Adds members to a sorted set, or changes their scores.',
    run: (args, context) => add(args, context, false),
  },
  {
    name: 'zincrby',
    opcode: 65,
    arity: 4,
    ...updateDefaults,
    work: constantWork,
    syntax: 'key increment member',
    summary: 'Adds a number to the score of a member.',
    run: (args, context) => add(args, context, true),
  },
  {
    name: 'zrem',
    opcode: 66,
    arity: -3,
    ...updateDefaults,
    flags: 'write fast',
    work: searchPerArgument,
    syntax: 'key member...',
    summary: 'Removes members of a sorted set.',
    run: removeMembers,
  },
  {
    name: 'zpopmin',
    opcode: 67,
    ...popDefaults,
    summary: 'Removes and returns the members with the lowest scores.',
    run: pop(false),
  },
  {
    name: 'zpopmax',
    opcode: 68,
    ...popDefaults,
    summary: 'Removes and returns the members with the highest scores.',
    run: pop(true),
  },
  {
    name: 'zmpop',
    opcode: 69,
    arity: -4,
    flags: 'write',
    keys: countedKeys(1),
    reply: 'long',
    work: multiPopWork(searchWork),
    syntax: 'numkeys key... {MIN|MAX} [COUNT count]',
    summary: 'Pops members from the first of several sorted sets that has any.',
    run: (args, context) =>
      popFirstSortedSet(args, context, parseMultiPop(args, 1, sortedSetSides)),
  },
  {
    name: 'zremrangebyrank',
    opcode: 70,
    ...removalDefaults,
    ...rangeRemoval('rank'),
    syntax: 'key start stop',
    summary: 'Removes the members in a range of ranks.',
  },
  {
    name: 'zremrangebyscore',
    opcode: 71,
    ...removalDefaults,
    ...rangeRemoval('score'),
    syntax: 'key min max',
    summary: 'Removes the members in a range of scores.',
  },
  {
    name: 'zremrangebylex',
    opcode: 72,
    ...removalDefaults,
    ...rangeRemoval('lex'),
    syntax: 'key min max',
    summary: 'Removes the members in a lexicographic range.',
  },
  {
    name: 'zrangestore',
    opcode: 73,
    arity: -5,
    flags: 'write denyoom',
    keys: twoKeys,
    reply: 'short',
    work: rangeWork(2, searchWork, (args) => parseRangeQuery(args, { isStored: true }).ranksIn),
    syntax: `dst src min max [BYSCORE|BYLEX] [REV] ${limit}`,
    summary: 'Stores a range of a sorted set.',
    run: storeRange,
  },
  {
    name: 'zunionstore',
    opcode: 74,
    ...storeDefaults,
    syntax: `destination ${weightedSyntax}`,
    summary: 'Stores the union of sorted sets.',
    run: combine('zunionstore', union, 'store'),
  },
  {
    name: 'zinterstore',
    opcode: 75,
    ...storeDefaults,
    syntax: `destination ${weightedSyntax}`,
    summary: 'Stores the intersection of sorted sets.',
    run: combine('zinterstore', intersection, 'store'),
  },
  {
    name: 'zdiffstore',
    opcode: 76,
    ...storeDefaults,
    syntax: 'destination numkeys key...',
    summary: 'Stores the members of the first sorted set that no other one has.',
    run: combine('zdiffstore', difference, 'store'),
  },
  {
    name: 'zcard',
    opcode: 192,
    arity: 2,
    ...lookupDefaults,
    syntax: 'key',
    summary: 'Returns the number of members of a sorted set.',
    run: (args, context) => integer(readSet(context, args.span(1)).size),
  },
  {
    name: 'zscore',
    opcode: 193,
    arity: 3,
    ...lookupDefaults,
    syntax: 'key member',
    summary: 'Returns the score of a member.',
    run: (args, context) => doubleOrNil(readSet(context, args.span(1)).score(args.span(2))),
  },
  {
    name: 'zmscore',
    opcode: 194,
    arity: -3,
    ...lookupDefaults,
    reply: 'long',
    work: searchPerArgument,
    syntax: 'key member...',
    summary: 'Returns the scores of several members.',
    run(args, context) {
      const set = readSet(context, args.span(1));
      return mapMembers(args, context, (member) => doubleOrNil(set.score(member)));
    },
  },
  {
    name: 'zrank',
    opcode: 195,
    ...lookupDefaults,
    ...rankTraits,
    summary: 'Returns the rank of a member, counted from the lowest score.',
    run: rank(false),
  },
  {
    name: 'zrevrank',
    opcode: 196,
    ...lookupDefaults,
    ...rankTraits,
    summary: 'Returns the rank of a member, counted from the highest score.',
    run: rank(true),
  },
  {
    name: 'zcount',
    opcode: 197,
    arity: 4,
    ...lookupDefaults,
    syntax: 'key min max',
    summary: 'Counts the members in a range of scores.',
    run: count('score'),
  },
  {
    name: 'zlexcount',
    opcode: 198,
    arity: 4,
    ...lookupDefaults,
    syntax: 'key min max',
    summary: 'Counts the members in a lexicographic range.',
    run: count('lex'),
  },
  {
    name: 'zrange',
    opcode: 199,
    arity: -4,
    ...listingDefaults,
    ...range({}),
    syntax: `key start stop [BYSCORE|BYLEX] [REV] ${limit} [WITHSCORES]`,
    summary: 'Returns the members in a range of ranks, scores or members.',
  },
  {
    name: 'zrevrange',
    opcode: 200,
    arity: -4,
    ...listingDefaults,
    ...range({ kind: 'rank', isReversed: true }),
    syntax: 'key start stop [WITHSCORES]',
    summary: 'Returns the members in a range of ranks, from the highest score down.',
  },
  {
    name: 'zrangebyscore',
    opcode: 201,
    arity: -4,
    ...listingDefaults,
    ...range({ kind: 'score' }),
    syntax: `key min max [WITHSCORES] ${limit}`,
    summary: 'Returns the members in a range of scores.',
  },
  {
    name: 'zrevrangebyscore',
    opcode: 202,
    arity: -4,
    ...listingDefaults,
    ...range({ kind: 'score', isReversed: true }),
    syntax: `key max min [WITHSCORES] ${limit}`,
    summary: 'Returns the members in a range of scores, from the highest down.',
  },
  {
    name: 'zrangebylex',
    opcode: 203,
    arity: -4,
    ...listingDefaults,
    ...range({ kind: 'lex' }),
    syntax: `key min max ${limit}`,
    summary: 'Returns the members in a lexicographic range.',
  },
  {
    name: 'zrevrangebylex',
    opcode: 204,
    arity: -4,
    ...listingDefaults,
    ...range({ kind: 'lex', isReversed: true }),
    syntax: `key max min ${limit}`,
    summary: 'Returns the members in a lexicographic range, from the highest down.',
  },
  {
    name: 'zrandmember',
    opcode: 205,
    arity: -2,
    ...listingDefaults,
    work: workPerCount(2, searchWork),
    isRandom: true,
    syntax: 'key [count [WITHSCORES]]',
    summary: 'Returns random members of a sorted set.',
    run: (args, context) =>
      randomMembers(args, context, {
        open: () => readSet(context, args.span(1)),
        memberOf,
        pairs: { keyword: 'withscores', format: scoredFormat },
      }),
  },
  {
    name: 'zscan',
    opcode: 206,
    arity: -3,
    ...listingDefaults,
    work: scanWork,
    syntax: scanSyntax,
    summary: 'Iterates over the members and scores of a sorted set.',
    run: (args, context) =>
      scanMembers(args, context, () => scanSource(readSet(context, args.span(1)))),
  },
  {
    name: 'zunion',
    opcode: 207,
    ...combineDefaults,
    syntax: `${weightedSyntax} [WITHSCORES]`,
    summary: 'Returns the union of sorted sets.',
    run: combine('zunion', union, 'reply'),
  },
  {
    name: 'zinter',
    opcode: 208,
    ...combineDefaults,
    syntax: `${weightedSyntax} [WITHSCORES]`,
    summary: 'Returns the intersection of sorted sets.',
    run: combine('zinter', intersection, 'reply'),
  },
  {
    name: 'zdiff',
    opcode: 209,
    ...combineDefaults,
    syntax: 'numkeys key... [WITHSCORES]',
    summary: 'Returns the members of the first sorted set that no other one has.',
    run: combine('zdiff', difference, 'reply'),
  },
  {
    name: 'zintercard',
    opcode: 210,
    ...combineDefaults,
    reply: 'short',
    syntax: 'numkeys key... [LIMIT limit]',
    summary: 'Returns the size of the intersection of sorted sets.',
    run: combine('zintercard', intersection, 'count'),
  },
]);

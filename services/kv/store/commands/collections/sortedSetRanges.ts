/** Parses ranges of a sorted set (by rank, score or member), and builds the replies to them. */
import type { Steps } from '../../../../../actors/applying/slicing.js';
import { syntaxError } from '../../../../platform/redis/protocol/errors.js';
import {
  double,
  errorReply,
  type Reply,
  replyType,
} from '../../../../platform/redis/protocol/reply.js';
import { memberOf, type SortedSet, scoreOf } from '../../collections/sortedSet.js';
import type { Arguments } from '../arguments.js';
import type { CommandContext } from '../command.js';
import { fail, integerAt, parseLenientDouble, type RankRange, rankRange } from './parsing.js';
import { BoundedReply, bulkOf, type EntryFormat, listEntries } from './replies.js';

export type RangeKind = 'rank' | 'score' | 'lex';

/** One end of a range, as a function that counts the set's members below that end. */
type Bound = (set: SortedSet) => number;

const invalidScoreRange = errorReply('ERR min or max is not a float');
const invalidLexRange = errorReply('ERR min or max not valid string range item');

function scoreBound(args: Arguments, index: number, isUpper: boolean): Bound {
  const text = args.text(index);
  const isExclusive = text.startsWith('(');
  const score = parseLenientDouble(isExclusive ? text.slice(1) : text) ?? fail(invalidScoreRange);
  return (set) => set.countBelow(score, isUpper !== isExclusive);
}

function lexBound(args: Arguments, index: number, isUpper: boolean): Bound {
  const { bytes, start, end } = args.span(index);
  const marker = start < end ? String.fromCharCode(bytes[start]!) : '';
  if (marker === '-' && end - start === 1) return () => 0;
  if (marker === '+' && end - start === 1) return (set) => set.size;
  if (marker !== '(' && marker !== '[') fail(invalidLexRange);
  const member = { bytes, start: start + 1, end };
  return (set) => set.countBelowMember(member, isUpper !== (marker === '('));
}

/**
 * Parses the two bounds at `index` and `index + 1`. Returns a function that converts them to
 * ascending ranks in a given set. In a reversed range, rank bounds count from the highest member,
 * and other bounds are given with the upper bound first.
 */
export function parseBounds(
  args: Arguments,
  index: number,
  kind: RangeKind,
  isReversed = false,
): (set: SortedSet) => RankRange {
  if (kind === 'rank') {
    const [first, last] = [integerAt(args, index), integerAt(args, index + 1)];
    return ({ size }) => {
      const { from, to } = rankRange(first, last, size);
      return isReversed ? { from: size - to, to: size - from } : { from, to };
    };
  }
  const parse = kind === 'score' ? scoreBound : lexBound;
  const lower = parse(args, isReversed ? index + 1 : index, false);
  const upper = parse(args, isReversed ? index : index + 1, true);
  return (set) => {
    const from = lower(set);
    return { from, to: Math.max(from, upper(set)) };
  };
}

/** The options that a command's name implies. If `kind` is absent, the arguments choose it. */
export interface RangeForm {
  readonly kind?: RangeKind;
  readonly isReversed?: boolean;
  readonly isStored?: boolean;
}

export interface RangeQuery {
  readonly isReversed: boolean;
  readonly withScores: boolean;
  readonly ranksIn: (set: SortedSet) => RankRange;
}

const limitWithRanksError = errorReply(
  'ERR syntax error, LIMIT is only supported in combination with either BYSCORE or BYLEX',
);
const scoresWithLexError = errorReply(
  'ERR syntax error, WITHSCORES not supported in combination with BYLEX',
);

export function parseRangeQuery(args: Arguments, form: RangeForm): RangeQuery {
  const boundsIndex = form.isStored ? 3 : 2;
  let { kind, isReversed = false } = form;
  let [withScores, offset, limit] = [false, 0, -1];
  for (let index = boundsIndex + 2; index < args.count; index++) {
    const option = args.keyword(index);
    if (option === 'withscores' && !form.isStored) withScores = true;
    else if (option === 'limit' && index + 2 < args.count)
      [offset, limit] = [integerAt(args, ++index), integerAt(args, ++index)];
    else if (option === 'rev' && form.kind === undefined && !isReversed) isReversed = true;
    else if (option === 'byscore' && kind === undefined) kind = 'score';
    else if (option === 'bylex' && kind === undefined) kind = 'lex';
    else fail(syntaxError);
  }
  kind ??= 'rank';
  if (kind === 'rank' && limit !== -1) fail(limitWithRanksError);
  if (kind === 'lex' && withScores) fail(scoresWithLexError);
  const findBounds = parseBounds(args, boundsIndex, kind, isReversed);
  if (kind === 'rank') return { isReversed, withScores, ranksIn: findBounds };
  const ranksIn = (set: SortedSet): RankRange => {
    const { from, to } = findBounds(set);
    const skippedCount = offset < 0 ? to - from : Math.min(offset, to - from);
    const count = Math.min(limit < 0 ? Infinity : limit, to - from - skippedCount);
    const first = isReversed ? to - skippedCount - count : from + skippedCount;
    return { from: first, to: first + count };
  };
  return { isReversed, withScores, ranksIn };
}

const memberFormat: EntryFormat = (reply, entry) => reply.push(bulkOf(memberOf(entry)));

export const scoredFormat: EntryFormat = (reply, entry) => {
  memberFormat(reply, entry);
  reply.push(double(scoreOf(entry)));
};

export function listRange(
  context: CommandContext,
  set: SortedSet,
  { from, to }: RankRange,
  { isReversed, withScores }: Omit<RangeQuery, 'ranksIn'>,
): Steps<Reply> {
  const reply = new BoundedReply(context, withScores ? replyType.pairs : replyType.array);
  const cursor = isReversed ? set.from(to - 1, -1) : set.from(from);
  return listEntries(reply, cursor, to - from, withScores ? scoredFormat : memberFormat);
}

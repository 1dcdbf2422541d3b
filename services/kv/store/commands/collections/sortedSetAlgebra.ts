/** Union, intersection and difference of sorted sets. An operand may be a set, with scores of 1. */
import type { Steps } from '../../../../../actors/applying/slicing.js';
import { syntaxError } from '../../../../platform/redis/protocol/errors.js';
import { errorReply, integer } from '../../../../platform/redis/protocol/reply.js';
import type { ByteSpan } from '../../byteSpan.js';
import { MemberTable, memberOfEntry } from '../../collections/memberTable.js';
import type { Cursor } from '../../collections/sequence.js';
import { memberOf, SortedSet, scoreOf } from '../../collections/sortedSet.js';
import { valueType } from '../../record.js';
import type { Arguments } from '../arguments.js';
import { type CommandContext, replyTooLong } from '../command.js';
import {
  type CollectionDefinition,
  newSequence,
  Pacer,
  readSequence,
  storeSequence,
} from './access.js';
import { doubleAt, fail, integerAt, integerAtLeast, negativeLimitError } from './parsing.js';
import { listRange } from './sortedSetRanges.js';

interface Operand {
  readonly size: number;
  weight: number;
  entries(): Cursor;
  memberOf(entry: ByteSpan): ByteSpan;
  scoreOf(entry: ByteSpan): number;
  /** Returns the member's score, or undefined if the operand does not have the member. */
  find(member: ByteSpan): number | undefined;
}

function readOperand(context: CommandContext, key: ByteSpan): Operand {
  if (context.keyspace.get(key)?.type === valueType.set) {
    const set = new MemberTable(readSequence(context, key, valueType.set));
    return {
      size: set.size,
      weight: 1,
      entries: () => set.sequence.from(0),
      memberOf: memberOfEntry,
      scoreOf: () => 1,
      find: (member) => (set.has(member) ? 1 : undefined),
    };
  }
  const set = new SortedSet(readSequence(context, key, valueType.sortedSet));
  return {
    size: set.size,
    weight: 1,
    entries: () => set.from(0),
    memberOf,
    scoreOf,
    find: (member) => set.score(member),
  };
}

type Aggregate = (total: number, score: number) => number;

/** Maps NaN to 0, as Redis does for infinity minus infinity, and infinity times zero. */
const zeroIfNaN = (value: number): number => (Number.isNaN(value) ? 0 : value);

const aggregates = new Map<string, Aggregate>([
  ['sum', (total, score) => zeroIfNaN(total + score)],
  ['min', (total, score) => (score < total ? score : total)],
  ['max', (total, score) => (score > total ? score : total)],
]);

/**
 * A set operation. It calls `visit` with each member and score of its result, until `visit` returns
 * false. Only a union can visit the same member more than once.
 */
type SortedSetOperation = (
  operands: Operand[],
  aggregate: Aggregate,
  visit: (member: ByteSpan, score: number) => boolean,
) => Steps<void>;

/** Sorts operands by size. Redis adds scores in this order, which affects how the sum rounds. */
const smallestFirst = (operands: Operand[]): Operand[] => operands.sort((a, b) => a.size - b.size);

export const union: SortedSetOperation = function* (operands, _aggregate, visit) {
  const pacer = new Pacer();
  for (const operand of smallestFirst(operands)) {
    for (const cursor = operand.entries(); cursor.next();) {
      const score = zeroIfNaN(operand.weight * operand.scoreOf(cursor));
      if (!visit(operand.memberOf(cursor), score)) return;
      if (pacer.isDueAfter(cursor)) yield;
    }
  }
};

export const intersection: SortedSetOperation = function* (operands, aggregate, visit) {
  const first = smallestFirst(operands)[0]!;
  const pacer = new Pacer();
  for (const cursor = first.entries(); cursor.next();) {
    const member = first.memberOf(cursor);
    let total: number | undefined = zeroIfNaN(first.weight * first.scoreOf(cursor));
    for (let index = 1; index < operands.length && total !== undefined; index++) {
      const score = operands[index]!.find(member);
      total = score === undefined ? undefined : aggregate(total, operands[index]!.weight * score);
      if (pacer.isDueAfter(member)) yield;
    }
    if (total !== undefined && !visit(member, total)) return;
    if (pacer.isDueAfter(member)) yield;
  }
};

export const difference: SortedSetOperation = function* (operands, _aggregate, visit) {
  const first = operands[0]!;
  const pacer = new Pacer();
  for (const cursor = first.entries(); cursor.next();) {
    const member = first.memberOf(cursor);
    let index = 1;
    for (; index < operands.length && operands[index]!.find(member) === undefined; index++)
      if (pacer.isDueAfter(member)) yield;
    if (index === operands.length && !visit(member, first.scoreOf(cursor))) return;
    if (pacer.isDueAfter(member)) yield;
  }
};

type Output = 'reply' | 'store' | 'count';

interface Options {
  aggregate: Aggregate;
  withScores: boolean;
  limit: number;
}

const invalidWeight = errorReply('ERR weight value is not a float');

/** Parses the options that start at argument `from`, and sets the weights of the operands. */
function parseOptions(
  args: Arguments,
  from: number,
  operands: readonly Operand[],
  output: Output,
  hasWeights: boolean,
): Options {
  const options: Options = { aggregate: aggregates.get('sum')!, withScores: false, limit: 0 };
  for (let index = from; index < args.count; index++) {
    const option = args.keyword(index);
    const valueCount = args.count - index - 1;
    if (option === 'weights' && hasWeights && valueCount >= operands.length) {
      for (const operand of operands) operand.weight = doubleAt(args, ++index, invalidWeight);
    } else if (option === 'aggregate' && hasWeights && valueCount > 0) {
      options.aggregate = aggregates.get(args.keyword(++index)) ?? fail(syntaxError);
    } else if (option === 'withscores' && output === 'reply') {
      options.withScores = true;
    } else if (option === 'limit' && output === 'count' && valueCount > 0) {
      options.limit = integerAtLeast(0, args, ++index, negativeLimitError);
    } else fail(syntaxError);
  }
  return options;
}

export function combine(
  name: string,
  operation: SortedSetOperation,
  output: Output,
): CollectionDefinition['run'] {
  const noKeysError = errorReply(`ERR at least 1 input key is needed for '${name}' command`);
  const firstKey = output === 'store' ? 3 : 2;
  const hasWeights = operation !== difference && output !== 'count';
  return function* (args, context) {
    const keysEnd = firstKey + integerAt(args, firstKey - 1);
    if (keysEnd <= firstKey) return noKeysError;
    if (keysEnd > args.count) return syntaxError;
    const operands: Operand[] = [];
    const pacer = new Pacer();
    for (let index = firstKey; index < keysEnd; index++) {
      operands.push(readOperand(context, args.span(index)));
      if (pacer.isDueAfter(args.span(index))) yield;
    }
    const { aggregate, withScores, limit } = parseOptions(
      args,
      keysEnd,
      operands,
      output,
      hasWeights,
    );
    if (output === 'count') {
      let count = 0;
      yield* operation(operands, aggregate, () => ++count !== limit);
      return integer(count);
    }
    const result = new SortedSet(newSequence(context));
    let bytesLeft = output === 'store' ? Infinity : context.replyBytesMax;
    yield* operation(operands, aggregate, (member, score) => {
      const oldScore = operation === union ? result.score(member) : undefined;
      result.set(member, oldScore === undefined ? score : aggregate(oldScore, score), oldScore);
      if (oldScore === undefined) bytesLeft -= member.end - member.start;
      return bytesLeft >= 0;
    });
    if (bytesLeft < 0) return replyTooLong;
    const wholeRange = { from: 0, to: result.size };
    if (output === 'reply')
      return yield* listRange(context, result, wholeRange, { isReversed: false, withScores });
    storeSequence(context, args.span(1), valueType.sortedSet, result.sequence);
    return integer(result.size);
  };
}

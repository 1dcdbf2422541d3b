/** Random elements, for HRANDFIELD, SRANDMEMBER, ZRANDMEMBER and SPOP. */

import type { Steps } from '../../../../../actors/applying/slicing.js';
import { syntaxError } from '../../../../platform/redis/protocol/errors.js';
import { integerMax } from '../../../../platform/redis/protocol/integer.js';
import {
  errorReply,
  nil,
  type Reply,
  replyType,
} from '../../../../platform/redis/protocol/reply.js';
import { charge } from '../../../../platform/redis/protocol/workMeter.js';
import type { ByteSpan } from '../../byteSpan.js';
import type { Arguments } from '../arguments.js';
import { type CommandContext, keysPerStep, replyTooLong } from '../command.js';
import { Pacer } from './access.js';
import { fail, negatableIntegerAt } from './parsing.js';
import { BoundedReply, bulkOf, type EntryFormat } from './replies.js';

export interface Population {
  readonly size: number;
  at(rank: number): ByteSpan;
}

export interface SamplingOptions {
  /** Opens the collection to sample from. Called only after the arguments have been validated. */
  readonly open: () => Population;
  readonly memberOf: (entry: ByteSpan) => ByteSpan;
  /** The keyword that requests member-value pairs, such as WITHSCORES, and the pair's format. */
  readonly pairs?: { readonly keyword: string; readonly format: EntryFormat };
}

const outOfRange = errorReply('ERR value is out of range');

/** Implements HRANDFIELD, SRANDMEMBER and ZRANDMEMBER. A negative count allows repetitions. */
export function* randomMembers(
  args: Arguments,
  context: CommandContext,
  { open, memberOf, pairs }: SamplingOptions,
): Steps<Reply> {
  if (args.count === 2) {
    const population = open();
    if (population.size === 0) return nil;
    return bulkOf(memberOf(population.at(randomRank(context, population.size))));
  }
  if (args.count > 3 && pairs === undefined) return syntaxError;
  const count = negatableIntegerAt(args, 2);
  const hasPairs = args.count > 3;
  if (args.count > 4 || (hasPairs && args.keyword(3) !== pairs?.keyword)) return syntaxError;
  const exactCount = args.integer(2)!;
  if (hasPairs && (exactCount > integerMax / 2n || exactCount < -integerMax / 2n))
    return outOfRange;
  const population = open();
  const reply = new BoundedReply(context, hasPairs ? replyType.pairs : replyType.array);
  yield* visitSample(context, population, count, (entry) =>
    hasPairs ? pairs!.format(reply, entry) : reply.push(bulkOf(memberOf(entry))),
  );
  return reply.finish();
}

export function randomRank(context: CommandContext, size: number): number {
  charge(4);
  return Math.floor(context.random() * size);
}

/** Visits up to `count` distinct random entries, or `-count` entries with repeats if negative. */
export function* visitSample(
  context: CommandContext,
  population: Population,
  count: number,
  visit: (entry: ByteSpan) => void,
): Steps<void> {
  const { size } = population;
  if (size === 0) return;
  // Fail early if the reply cannot fit: each element takes at least two bytes.
  if (-2 * count > context.replyBytesMax) fail(replyTooLong);
  const pacer = new Pacer();
  for (const rank of sampleRanks(context, size, count)) {
    const entry = rank === undefined ? undefined : population.at(rank);
    if (entry !== undefined) visit(entry);
    if (entry === undefined || pacer.isDueAfter(entry)) yield;
  }
}

/** A sample below this fraction of the entries is drawn by rejection sampling, not a full pass. */
const sparseFraction = 1 / 16;

/** Yields the sampled ranks, and undefined wherever the caller should pause. */
function* sampleRanks(
  context: CommandContext,
  size: number,
  count: number,
): Generator<number | undefined> {
  if (count < 0) {
    for (let remaining = -count; remaining > 0; remaining--) yield randomRank(context, size);
  } else if (count < size * sparseFraction) {
    for (const drawnRanks = new Set<number>(); drawnRanks.size < count;) {
      const rank = randomRank(context, size);
      if (!drawnRanks.has(rank)) yield rank;
      drawnRanks.add(rank);
    }
  } else {
    // Selection sampling (Knuth, Algorithm 3.4.2 S).
    for (let rank = 0, neededCount = count; rank < size && neededCount > 0; rank++) {
      if (randomRank(context, size - rank) < neededCount) {
        neededCount--;
        yield rank;
      } else if (rank % keysPerStep === 0) yield;
    }
  }
}

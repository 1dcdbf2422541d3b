/**
 * The idempotency key of an invocation, and its rank in the queue of waiting activities.
 *
 * A key depends only on the instance and on what it invokes, so an instance that is restored from a
 * backup repeats its work under the same keys. Each part of the key separates some invocations:
 *
 * | part                                     | separates                                        |
 * | ---------------------------------------- | ------------------------------------------------ |
 * | the instance's address and origin        | instances, also those that reuse a key           |
 * | the `src`, and how often it was invoked  | the invocations of one instance                  |
 * | the input                                | new work from the lost work whose place it takes |
 *
 * The origin is a digest of the step that has created the instance. That of a child instance is the
 * digest of its parent's invocation, so a child that starts again has the same keys too. Counts are
 * kept by `src`, so that parallel work may finish in another order.
 */
import type { Packed } from '../packing/pack.js';
import type { Invocations } from '../packing/packedState.js';
import { type Activity, digestOf, formatDigest } from './instance.js';

const [timeLength, numberLength] = [9, 8];

export function originOf(address: string, logTimeMs: number, seed: number): string {
  return formatDigest(digestOf(address, ` ${logTimeMs} ${seed}`));
}

/** Counts an invocation. Returns the new counts, and a digest that no other invocation shares. */
export function countInvocation(
  before: Invocations,
  address: string,
  source: string,
  input: Packed | undefined,
): { readonly invocations: Invocations; readonly digest: string } {
  const [origin, ...counts] = before;
  const found = counts.findIndex(([other]) => other === source);
  const position = found < 0 ? counts.length : found;
  const count = (counts[position]?.[1] ?? 0) + 1;
  counts[position] = [source, count];
  const name = `${origin} ${count} ${address.length} ${source.length} ${address}${source}`;
  const digest = formatDigest(digestOf(name, input === undefined ? '' : JSON.stringify(input)));
  return { invocations: [origin, ...counts], digest };
}

/** Returns the key of feature levels 8 and 9, which begins with the invocation's rank. */
export function rankedKeyOf(address: string, number: number, logTimeMs: number): string {
  return `${rankAt(logTimeMs, number)}-${formatDigest(digestOf(address, ''))}`;
}

/**
 * Returns a text that sorts the oldest of the waiting activities first. A retry counts from the end
 * of its delay, so that activities that keep failing cannot starve the others.
 *
 * The invocations from below feature level 8 have no rank. They precede all others, in the order of
 * their numbers.
 */
export function rankOf({ uid, rank, number, notBeforeMs }: Activity): string {
  const invoked = rank ?? (uid?.[timeLength] === '-' ? uid : undefined);
  if (invoked === undefined) return rankAt(0, number);
  return notBeforeMs === undefined ? invoked : rankAt(notBeforeMs, number);
}

/** The invocations of a log entry share their time, whose conversion to text is slow. */
let latest = { timeMs: NaN, time: '' };

/** Time and number have fixed widths, so ranks sort by time and then by number. */
export function rankAt(timeMs: number, number: number): string {
  if (timeMs !== latest.timeMs)
    latest = { timeMs, time: Math.floor(timeMs).toString(36).padStart(timeLength, '0') };
  return `${latest.time}-${number.toString(36).padStart(numberLength, '0')}`;
}

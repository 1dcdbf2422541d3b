/**
 * The idempotency key of an invocation, which also gives its age.
 *
 * The invoking step makes the key from its log time, the activity's number and the instance's
 * address. The number separates the invocations of an instance, and the time those of a cluster and
 * of its restored backup. A move or a repair renumbers an activity, but leaves its key alone.
 *
 * Time and number have fixed widths, so keys sort in the order of their invocations.
 */
import { type Activity, digestOf, formatDigest } from './instance.js';

const [timeLength, numberLength] = [9, 8];

export function invocationKeyOf(address: string, number: number, logTimeMs: number): string {
  return `${prefixOf(logTimeMs, number)}-${formatDigest(digestOf(address, ''))}`;
}

/**
 * Returns a text that sorts the oldest of the waiting activities first. A retry counts from the end
 * of its delay, so that activities that keep failing cannot starve the others.
 *
 * The invocations from below feature level 8 have no key, or one of another form. They precede all
 * others, in the order of their numbers.
 */
export function rankOf({ uid, number, notBeforeMs }: Activity): string {
  if (uid?.[timeLength] !== '-') return prefixOf(0, number);
  return notBeforeMs === undefined ? uid : prefixOf(notBeforeMs, number);
}

function prefixOf(timeMs: number, number: number): string {
  const time = Math.floor(timeMs).toString(36).padStart(timeLength, '0');
  return `${time}-${number.toString(36).padStart(numberLength, '0')}`;
}

/** `at`: a delay that ends at a point in time. `evaluation/deadlineTimers.ts` keeps its timer. */
import { type DeadlineTime, withDeadline } from '../../../machines/xstate/replicatedParts.js';
import { Rejection } from '../model/rejection.js';
import { now } from '../sandbox/stepContext.js';
import { kindOf } from './evaluation/checkedDelays.js';

/**
 * A `Date`, an `Instant` or `ZonedDateTime` of Temporal, or a time in ms since the Unix epoch.
 * `null` and `undefined` mean no deadline.
 */
export type Deadline =
  { getTime(): number } | { readonly epochMilliseconds: number } | number | null | undefined;

/** The longest wait of `setTimeout`, which ends a longer one at once. */
const timeoutMsMax = 2 ** 31 - 1;

/**
 * Defines a delay for `after` that ends at a point in time. In a replicated instance, the timer
 * follows the context and the code: each step and each deploy computes it again. A deadline that
 * has passed fires at once, and a deadline fires once for each entry into its state.
 *
 * Under plain XState it is an ordinary delay, which is computed when its state is entered.
 *
 * @example
 * ```ts
 * import { at } from 'raftchart';
 * import { setup } from 'xstate';
 *
 * export const booking = setup({
 *   types: {} as { context: { startsAt: number }; input: { startsAt: number } },
 *   delays: { remind: at(({ context }) => context.startsAt - 86_400_000) },
 * }).createMachine({
 *   context: ({ input }) => input,
 *   initial: 'booked',
 *   states: { booked: { after: { remind: 'reminded' } }, reminded: {} },
 * });
 * ```
 */
export function at<Context>(
  deadline: Deadline | ((args: { readonly context: Context }) => Deadline),
): (args: { readonly context: Context }) => number {
  const time = (typeof deadline === 'function' ? deadline : () => deadline) as DeadlineTime;
  const delay = ({ context }: { readonly context: Context }): number => {
    const dueMs = deadlineMsOf('of at()', time, context);
    return dueMs === undefined ? timeoutMsMax : Math.max(0, dueMs - now());
  };
  return withDeadline(delay, time);
}

/** Returns a deadline in whole ms, or undefined if there is none. Throws if it is not a time. */
export function deadlineMsOf(
  subject: string,
  time: DeadlineTime,
  context: unknown,
): number | undefined {
  const value = time({ context });
  const isDate = typeof Object(value).getTime === 'function';
  const ms: unknown = isDate ? Object(value).getTime() : (Object(value).epochMilliseconds ?? value);
  // `Math.min()` of an empty list gives Infinity.
  if (ms === undefined || ms === null || ms === Infinity) return undefined;
  if (typeof ms === 'number' && !Number.isNaN(ms)) return Math.ceil(ms);
  const kind = isDate ? 'an invalid Date' : kindOf(value);
  const remedy = 'it must be a Date, a time in milliseconds, or null for no deadline';
  throw new Rejection('invalid', `the deadline ${subject} is ${kind}; ${remedy}`);
}

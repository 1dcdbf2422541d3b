/** The uncommitted next state of an instance. It is discarded if a step throws. */
import type { EventObject } from 'xstate';
import type { Activity, Timer } from './instance.js';
import { limits } from './limits.js';
import type { PackedState } from './packing/packedState.js';
import type { Stepped, TimerOrder } from './stepped.js';

/** The tentative next state of an instance. It is discarded if a step throws. */
export interface Draft {
  readonly state: PackedState;
  readonly timers: readonly Timer[];
  readonly activities: readonly Activity[];
  readonly emitted: readonly EventObject[];
  /** The highest timer or activity number assigned so far, across all instances. */
  readonly lastNumber: number;
}

/** The log time of a step, and how long a final instance is retained, both in ms. */
export interface DraftTime {
  readonly at: number;
  readonly finalKeptMs: number;
  /** The version of the step semantics; see `rules.ts`. */
  readonly rules: number;
}

/**
 * Applies the result of a step to a draft. Throws if the instance exceeds its timer or activity
 * limit.
 */
export function followed(draft: Draft, stepped: Stepped, time: DraftTime): Draft {
  const { state } = stepped;
  const emitted = [...draft.emitted, ...stepped.emitted];
  if (state.status !== 'active') {
    const number = draft.lastNumber + 1;
    const dueMs = time.at + time.finalKeptMs;
    const removal: Timer = { id: undefined, dueMs, number, event: undefined };
    return { state, emitted, timers: [removal], activities: [], lastNumber: number };
  }
  const { timers, lastNumber } = ordered(draft, stepped.timers, time);
  if (timers.length > limits.timersPerInstanceMax) {
    throw new Error(
      `an instance has ${timers.length} timers; the limit is ${limits.timersPerInstanceMax}`,
    );
  }
  return { state, emitted, timers, ...invoked(draft.activities, stepped, lastNumber) };
}

/** Keeps the activities whose states are still active, and numbers the newly started ones. */
function invoked(
  before: readonly Activity[],
  { invocations, begun }: Stepped,
  last: number,
): Pick<Draft, 'activities' | 'lastNumber'> {
  if (invocations.length === 0) return { activities: [], lastNumber: last };
  let lastNumber = last;
  const activities = before.filter(
    ({ id }) => invocations.includes(id) && !begun.some((one) => one.id === id),
  );
  for (const one of begun) activities.push({ ...one, number: ++lastNumber });
  if (activities.length > limits.activitiesPerInstanceMax) {
    const { activitiesPerInstanceMax: max } = limits;
    throw new Error(`an instance has ${activities.length} activities; the limit is ${max}`);
  }
  return { activities, lastNumber };
}

function ordered(
  { timers: before, lastNumber: last }: Draft,
  orders: readonly TimerOrder[],
  { at, rules }: DraftTime,
): Pick<Draft, 'timers' | 'lastNumber'> {
  let timers = before;
  let lastNumber = last;
  for (const order of orders) {
    const { id } = order;
    if (order.type === 'cancel' || rules === 1) timers = without(timers, id);
    if (order.type === 'cancel') continue;
    const dueMs = at + order.delayMs;
    timers = [...timers, { id, dueMs, number: ++lastNumber, event: order.event }];
  }
  return { timers, lastNumber };
}

/** Cancels the most recently armed timer with this id. */
function without(timers: readonly Timer[], id: string | undefined): readonly Timer[] {
  const last = timers.findLast((timer) => id !== undefined && timer.id === id);
  return last === undefined ? timers : released(timers, last);
}

/**
 * Removes a timer. As in XState this frees its id: other timers armed under that id still fire, but
 * cannot be cancelled.
 */
export function released(timers: readonly Timer[], gone: Timer): readonly Timer[] {
  return timers
    .filter((timer) => timer !== gone)
    .map((timer) =>
      timer.id === undefined || timer.id !== gone.id ? timer : { ...timer, id: undefined },
    );
}

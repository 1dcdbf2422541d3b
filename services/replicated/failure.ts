/**
 * Failed instances. An instance fails if its machine throws on an event from a timer or an
 * activity, or if an activity fails and no `onError` handles it. XState would end such an actor.
 * Here the instance keeps its previous state until an operator calls `retry` or `forget`, because
 * that state is the only record of its side effects.
 */
import type { EventObject } from 'xstate';
import type { FailedInstance, Failures } from '../../actors/failures.js';
import { type Activity, type Failure, type Instance, partsOf } from './instance.js';
import { pack } from './packing/pack.js';
import { errorOf, packedError } from './packing/packedError.js';
import { parsedState } from './packing/packedState.js';
import type { Population } from './population.js';

/** An activity failed, and its machine has no `onError` for it. */
export class NobodyHears extends Error {}

/** The event and the error that made an instance fail. */
export interface Cause {
  readonly event: EventObject;
  readonly error: Error;
  /** The activity whose outcome the event reports, if any. */
  readonly activity: Activity | undefined;
}

/**
 * Returns the instance in its failed state. The timer or activity that sent the event must already
 * be removed from `instance`.
 */
export function asFailed(instance: Instance, { event, error, activity }: Cause): Instance {
  const { timers, activities } = instance;
  const { error: _, ...state } = parsedState(instance.text);
  const again = activity !== undefined && error instanceof NobodyHears ? [activity] : [];
  const failure: Failure = {
    ...(again.length > 0 ? {} : { event: pack(event, 'event') }),
    timers,
    activities: [...activities, ...again],
  };
  const text = JSON.stringify({ ...state, status: 'error' });
  const reason = packedError(error instanceof NobodyHears ? error.cause : error);
  return { ...instance, text, timers: [], activities: [], failure, reason };
}

/**
 * Restores a failed instance to its state before the failure. Its activities get new numbers after
 * `lastNumber`, so the leader claims them again. Throws if there is nothing to retry.
 */
export function revived(instance: Instance, lastNumber: number) {
  const { address, failure } = instance;
  if (failure === undefined)
    throw new Error(`${address} has not failed: there is nothing to retry`);
  const { event, timers } = failure;
  if (event === undefined && failure.activities.length === 0) {
    throw new Error(
      `${address} has no event or activity to retry; forget() it and start a new instance`,
    );
  }
  let number = lastNumber;
  const activities = failure.activities.map((activity) => {
    const { claim: _, ...unclaimed } = activity;
    return { ...unclaimed, number: ++number };
  });
  const text = JSON.stringify({ ...parsedState(instance.text), status: 'active' });
  const whole = { ...instance, text, timers, activities, failure: undefined, reason: undefined };
  return { instance: whole, event, lastNumber: number };
}

/** Returns the error for an event sent to a final or failed instance. */
export function refusalOf({ address, failure, reason }: Instance): Error {
  if (failure === undefined) return new Error(`${address} is final: it accepts no more events`);
  const remedy = 'retry() resumes it, forget() removes it';
  return new Error(`${address} has failed (${errorOf(reason).message}): ${remedy}`);
}

/** Describes a failed instance for status reports and events. */
export function toldFailure({ address, reason }: Instance): FailedInstance {
  return { ...partsOf(address), error: errorOf(reason).message };
}

const toldMax = 100;

/** Returns the number of failed instances and describes the first `reportedFailuresMax`. */
export function failuresIn(population: Population): Failures {
  const { failed } = population;
  const first = [...failed].slice(0, toldMax);
  return {
    count: failed.size,
    first: first.map((address) => toldFailure(population.get(address)!)),
  };
}

/**
 * Handles failed instances. An instance fails if its machine throws on an event from a timer or an
 * activity. It also fails if an activity fails and no `onError` handles the error, or if the
 * outcome of an activity stays unknown. XState would end such an actor. Here the instance keeps its
 * previous state until an operator calls `retry` or `forget`, because that state is the only record
 * of the instance's side effects.
 */

import type { FailedInstance, Failures } from '../../../actors/failedActors.js';
import { packErrorData } from '../model/packing/errorData.js';
import { packError, parseState, unpackError } from '../model/packing/packedState.js';
import { Rejection, UnhandledActivityError } from '../model/rejection.js';
import { type Activity, type Instance, type InstanceFailure } from '../model/state/instance.js';
import { instanceEndedMessage } from '../model/state/instanceCommand.js';
import type { InstanceStore } from '../model/state/instanceStore.js';
import type { Delivery } from '../model/stepResult.js';
import { type Migrations, publicAddressOf } from './machineVersions.js';

/** Returns the error for an activity that has succeeded with a result that cannot be stored. */
export function unstorableResult(problem: string): Error {
  const remedy =
    'The activity has succeeded: retry passes the storable parts of its output to onDone';
  return Object.assign(new Rejection('invalid', `${problem}. ${remedy}`), {
    code: 'ACTIVITY_OUTPUT',
  });
}

/** The error for an activity that may have had its effect. No `onError` gets it. */
export class ActivityInDoubt extends UnhandledActivityError {
  constructor({ id }: Activity, problem: string) {
    const remedy =
      'It may have had its effect: retry runs it again under the same id. If the other system ' +
      'shows no effect, retry with hadNoEffect (--had-no-effect) passes its next error to onError';
    const message = `the outcome of activity ${id} is unknown (${problem}). ${remedy}`;
    const fields = { code: 'ACTIVITY_IN_DOUBT', outcome: 'unknown' };
    super(message, { cause: Object.assign(new Error(message), fields) });
  }
}

/** The receiver of a failure's event if `retry` must only resume the instance. No actor has it. */
export const noActor = -1;

export interface FailureCause {
  readonly delivery: Delivery;
  readonly error: Error;
  readonly activity: Activity | undefined;
}

/** The caller must already have removed the timer or activity whose event caused the failure. */
export function markFailed(
  instance: Instance,
  { delivery, error, activity }: FailureCause,
): Instance {
  const { timers, activities } = instance;
  const { error: _, ...state } = parseState(instance.text);
  const activitiesToRerun =
    activity !== undefined && error instanceof UnhandledActivityError ? [activity] : [];
  const failure: InstanceFailure = {
    ...(activitiesToRerun.length > 0 ? {} : delivery),
    timers,
    activities: [...activities, ...activitiesToRerun],
  };
  const text = JSON.stringify({ ...state, status: 'error' });
  const own = error instanceof UnhandledActivityError ? error.cause : error;
  const reason = { ...(packError(own) as object), ...packErrorData(own) };
  return { ...instance, text, timers: [], activities: [], failure, reason };
}

/**
 * Restores a failed instance to its state before the failure. Its activities are renumbered from
 * `lastNumber + 1`, so that the leader runs them again. Throws if there is nothing to retry.
 * `hadNoEffect` ends the doubt about the activity that has failed the instance, and about no other.
 */
export function restoreFailed(instance: Instance, lastNumber: number, hadNoEffect = false) {
  const { address, failure } = instance;
  if (failure === undefined)
    throw new Rejection('invalid', `${address} has not failed: there is nothing to retry`);
  if (failure.refusedBy !== undefined) {
    const remedy = 'upgrade to a version that can, or forget() it';
    throw new Rejection(
      'invalid',
      `version ${failure.refusedBy} cannot take over ${address}: ${remedy}`,
    );
  }
  const { event, timers } = failure;
  if (event === undefined && failure.activities.length === 0) {
    throw new Rejection(
      'invalid',
      `${address} has no event or activity to retry; forget() it and start a new instance`,
    );
  }
  let activityNumber = lastNumber;
  const activities = failure.activities.map((activity) => {
    // Keep the idempotency key, but reset the counts of failed and interrupted attempts.
    const { claim: _, failures: _failures, interruptions: _count, ...rest } = activity;
    const { lastError: _error, hasFailedInDoubt, ...unclaimed } = rest;
    const cleared = hadNoEffect && hasFailedInDoubt && { attemptsWithoutEffect: rest.attempt ?? 1 };
    return { ...unclaimed, ...cleared, number: ++activityNumber };
  });
  const text = JSON.stringify({ ...parseState(instance.text), status: 'active' });
  const restored = { ...instance, text, timers, activities, failure: undefined, reason: undefined };
  return { instance: restored, event, lastNumber: activityNumber };
}

export function inactiveInstanceError({
  address,
  failure,
  reason,
}: Pick<Instance, 'address' | 'failure' | 'reason'>): Error {
  if (failure === undefined) return new Rejection('ended', instanceEndedMessage(address));
  const remedy = 'retry() resumes it, forget() removes it';
  return new Rejection(
    'failed',
    `${address} has failed (${unpackError(reason).message}): ${remedy}`,
  );
}

export function describeFailure(
  { address, reason }: Instance,
  versionCode: Migrations,
): FailedInstance {
  return { ...publicAddressOf(versionCode, address), error: unpackError(reason).message };
}

const reportedFailuresMax = 100;

/** Returns the number of failed instances, with details for up to `reportedFailuresMax` of them. */
export function listFailures(store: InstanceStore, versionCode: Migrations): Failures {
  const { failed } = store;
  const addresses = [...failed].slice(0, reportedFailuresMax);
  return {
    count: failed.size,
    first: addresses.map((address) => describeFailure(store.get(address)!, versionCode)),
  };
}

/**
 * Updates the replicated records of activities: which leader has claimed (may run) each one, its
 * attempts, and its idempotency key.
 */
import { type Activity, digestOf, formatDigest, type Instance } from '../state/instance.js';
import type { InstanceStore } from '../state/instanceStore.js';

export interface PendingActivity {
  readonly instance: Instance;
  readonly activity: Activity;
}

export function findPendingActivity(
  store: InstanceStore,
  activityNumber: number,
): PendingActivity | undefined {
  const address = store.activities.get(activityNumber);
  if (address === undefined) return undefined;
  const instance = store.get(address)!;
  return {
    instance,
    activity: instance.activities.find((other) => other.number === activityNumber)!,
  };
}

/** Finds an activity by number and fencing token. Returns undefined while its shard migrates. */
export function findClaimedActivity(
  store: InstanceStore,
  { number, token }: { readonly number: number; readonly token: number },
): PendingActivity | undefined {
  const pending = findPendingActivity(store, number);
  if (pending === undefined || pending.activity.claim?.token !== token) return undefined;
  return store.isServed(pending.instance.address) ? pending : undefined;
}

/**
 * Assigns activities to the leader of `term`, and returns them. Skips activities that have ended,
 * are in a migrating shard, or were already claimed in this term.
 */
export function claimActivities(
  store: InstanceStore,
  activityNumbers: readonly number[],
  { term, index, at }: { readonly term: number; readonly index: number; readonly at: number },
): readonly PendingActivity[] {
  return activityNumbers.flatMap((activityNumber) => {
    const pending = findPendingActivity(store, activityNumber);
    if (pending === undefined || pending.activity.claim?.term === term) return [];
    if (!store.isServed(pending.instance.address)) return [];
    const claim = { term, token: index + store.tokenOffset };
    if (!store.hasActorSystems)
      return [replaceActivity(store, pending, { ...pending.activity, claim })];
    const { notBeforeMs: _, ...activity } = withAttemptFields(pending.activity, pending.instance);
    const {
      uid = `${idempotencyKeyOf(activity, pending.instance)}-${at.toString(36)}`,
      attempt = 0,
    } = activity;
    return [replaceActivity(store, pending, { ...activity, claim, uid, attempt: attempt + 1 })];
  });
}

export function replaceActivity(
  store: InstanceStore,
  pending: PendingActivity,
  activity: Activity,
): PendingActivity {
  const { activities } = pending.instance;
  const instance = store.change({
    ...pending.instance,
    activities: activities.map((other) => (other === pending.activity ? activity : other)),
    lastNumber: store.lastNumber,
  });
  return { instance, activity };
}

/**
 * Returns an activity's idempotency key, which is derived from the instance's address and the
 * activity's number. An instance never reuses a number, even after a shard move. From feature level
 * 4 on, the key is stored in `uid` and includes a timestamp, so it also differs between clusters.
 */
export function idempotencyKeyOf(
  { uid, number }: Activity,
  { address }: Pick<Instance, 'address'>,
): string {
  return uid ?? `${formatDigest(digestOf(address, ''))}-${number.toString(36)}`;
}

/** Fills in `uid` and `attempt` if the activity was claimed before the log had feature level 4. */
export function withAttemptFields(
  activity: Activity,
  instance: Pick<Instance, 'address'>,
): Activity {
  if (activity.claim === undefined || activity.uid !== undefined) return activity;
  return { ...activity, uid: idempotencyKeyOf(activity, instance), attempt: 1 };
}

/** Schedules a retry of a failed activity, by releasing the leader's claim on it. */
export function scheduleRetry(store: InstanceStore, pending: PendingActivity, notBeforeMs: number) {
  const {
    claim: _,
    failures = 0,
    ...activity
  } = withAttemptFields(pending.activity, pending.instance);
  replaceActivity(store, pending, { ...activity, failures: failures + 1, notBeforeMs });
}

/**
 * Updates the replicated records of activities: which leader has claimed (may run) each one, its
 * attempts, and its idempotency key.
 */

import type { AppliedEntry } from '../../../../actors/applying/stateMachine.js';
import { activityKeyOf } from '../../model/state/codeIdentity.js';
import {
  type Activity,
  type Checkpoint,
  digestOf,
  formatDigest,
  type Instance,
  parseAddress,
} from '../../model/state/instance.js';
import { type InstanceStore, type NextInstance, workOf } from '../../model/state/instanceStore.js';
import { copyWith } from '../../model/state/patchedText.js';
import { isRateCharge } from '../../model/state/rateLedger.js';
import type { ClaimCommand } from '../../model/systemCommand.js';
import type { Assignment } from '../../model/workerProtocol.js';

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

export type ClaimEntry = Pick<AppliedEntry, 'term' | 'index' | 'at'>;

/** An instance whose activities are being claimed. */
interface ClaimedInstance {
  readonly instance: Instance;
  readonly activities: Map<number, Activity>;
  /** The version of its latest claim; 0 if it has none. */
  version: number;
}

/** An offer that no worker has accepted is not an attempt, so its loss interrupts nothing. */
export function isAccepted({ isOffer }: NonNullable<Activity['claim']>): boolean {
  return !isOffer;
}

/**
 * Assigns activities to the leader of `term`, and returns them. Skips activities that have ended,
 * are in a migrating shard, or were already claimed in this term, and those beyond the budget of
 * the entry. Each claim has a version of its own, but each instance is stored only once.
 */
export function claimActivities(
  store: InstanceStore,
  { numbers, isTransferred, rates }: ClaimCommand,
  entry: ClaimEntry,
  addClaim = withClaim,
  isAttempt = isAccepted,
): readonly PendingActivity[] {
  const byAddress = new Map<string, ClaimedInstance>();
  const claims: (readonly [address: string, activity: Activity])[] = [];
  for (const number of numbers) {
    const address = store.activities.get(number);
    if (address === undefined || !store.isServed(address)) continue;
    if (!byAddress.has(address)) {
      if (store.isOverBudget && claims.length > 0) break;
      const instance = store.get(address)!;
      const activities = new Map(instance.activities.map((item) => [item.number, item]));
      byAddress.set(address, { instance, activities, version: 0 });
      store.work += workOf(instance);
    }
    const claimed = byAddress.get(address)!;
    const activity = claimed.activities.get(number)!;
    if (activity.claim?.term === entry.term) continue;
    // A retry and a move both release the claim, so only a former leader leaves one behind.
    const isHandedOver = isTransferred === true && activity.claim?.term === entry.term - 1;
    const wasLost = activity.claim !== undefined && !isHandedOver && isAttempt(activity.claim);
    const next = addClaim(store, { instance: claimed.instance, activity }, entry, wasLost);
    claimed.activities.set(number, chargeRate(store, next, rates?.[number], entry.at));
    claimed.version = store.reserveRevision();
    claims.push([address, claimed.activities.get(number)!]);
  }
  const { lastNumber } = store;
  for (const { instance, activities, version: revision } of byAddress.values()) {
    if (revision === 0) continue;
    const next = { lastNumber, activities: [...activities.values()] };
    store.change(Object.assign({}, instance, next), revision);
  }
  return claims.map(([address, activity]) => ({ instance: store.get(address)!, activity }));
}

/** Gives an activity to a worker, or releases its claim, unless the claim has changed since. */
export function assignActivity(
  store: InstanceStore,
  assignment: Assignment,
  entry: ClaimEntry,
): void {
  const { number, replaces, worker, leaseMs, key, wasLost, isOffer, replacesOffer } = assignment;
  const pending = findPendingActivity(store, number);
  if (pending === undefined || !store.isServed(pending.instance.address)) return;
  const { activity, instance } = pending;
  if ((activity.claim?.token ?? 0) !== replaces) return;
  if (replacesOffer && !activity.claim?.isOffer) return;
  if (worker === undefined) {
    const count = wasLost && { interruptions: (activity.interruptions ?? 0) + 1 };
    const released = withoutClaim(activity, instance);
    const undone = assignment.isUnused && activity.claim && { attempt: released.attempt! - 1 };
    return void replaceActivity(store, pending, { ...released, ...count, ...undone });
  }
  if (assignment.isServer) {
    if (activity.claim === undefined || leaseMs === undefined) return;
    const claim = { ...activity.claim, worker, leaseMs, isServer: true } as const;
    return void replaceActivity(store, pending, { ...activity, claim });
  }
  // A deploy may have come between the leader's choice and this entry.
  if (key && key !== keyOfActivity(store, pending)) return;
  const claimed = withClaim(store, pending, entry, wasLost === true);
  const claim = {
    ...claimed.claim!,
    worker,
    ...(leaseMs !== undefined && { leaseMs }),
    ...(key && { key }),
    ...(isOffer && { isOffer }),
  };
  const attempt = claimed.attempt! - (isOffer ? 1 : 0);
  const assigned = chargeRate(store, { ...claimed, claim, attempt }, assignment.rate, entry.at);
  replaceActivity(store, pending, assigned);
}

/** Adds a rate to a new claim, and counts the start unless the claim is only an offer. */
function chargeRate(
  store: InstanceStore,
  claimed: Activity,
  rate: unknown,
  atMs: number,
): Activity {
  if (!rate || !isRateCharge(rate)) return claimed;
  if (!claimed.claim!.isOffer) store.rates.charge(rate, atMs);
  return { ...claimed, claim: { ...claimed.claim!, rate } };
}

/** Turns an offer into an attempt, unless a deploy has outdated it. Returns whether it may run. */
export function beginAttempt(
  store: InstanceStore,
  pending: PendingActivity,
  atMs: number,
): boolean {
  const { activity, instance } = pending;
  const { isOffer, ...claim } = activity.claim!;
  if (!isOffer) return true;
  const isCurrent = claim.key === keyOfActivity(store, pending);
  const begun = { ...activity, claim, attempt: activity.attempt! + 1 };
  replaceActivity(store, pending, isCurrent ? begun : withoutClaim(activity, instance));
  if (isCurrent && claim.rate) store.rates.charge(claim.rate, atMs);
  return isCurrent;
}

/** An activity that a step has invoked. Its instance may not be stored yet. */
export interface InvokedActivity {
  readonly instance: Pick<Instance, 'address'>;
  readonly activity: Activity;
}

/** Returns what a worker must have to run an activity. A draft follows the active charts. */
export function keyOfActivity(
  store: InstanceStore,
  invoked: InvokedActivity | PendingActivity,
): string | undefined {
  const chart = chartOfActivity(store, invoked);
  return chart && activityKeyOf(chart, store.machinesVersion, invoked.activity.source);
}

export function chartOfActivity({ charts }: InstanceStore, { instance }: InvokedActivity) {
  const { machine } = parseAddress(instance.address);
  return ('digest' in instance && charts?.chartOf(instance)) || charts?.machines.get(machine);
}

/** Whether a claim was made for other code than the active one, which must not start under it. */
export function isClaimOutdated(store: InstanceStore, pending: PendingActivity): boolean {
  const { instance, activity } = pending;
  if (activity.claim!.release !== undefined) return true;
  if (store.upgradedFrom === 0) return false;
  return (
    instance.release < store.machinesVersion || store.charts?.hasActiveLayout(instance) === false
  );
}

/** Returns the activity with a claim by the leader that has appended the entry. */
export function withClaim(
  store: InstanceStore,
  pending: InvokedActivity,
  { term, index, at }: ClaimEntry,
  wasLost: boolean,
): Activity {
  const claim = { term, token: index + store.tokenOffset };
  const activity = withoutDelay(withAttemptFields(pending.activity, pending.instance));
  const {
    uid = `${idempotencyKeyOf(activity, pending.instance)}-${at.toString(36)}`,
    attempt = 0,
    interruptions = 0,
  } = activity;
  const count = wasLost ? { interruptions: interruptions + 1 } : undefined;
  // Adding fields after a spread would build hidden classes for each claim.
  return Object.assign({}, activity, { claim, uid, attempt: attempt + 1 }, count);
}

function withoutDelay(activity: Activity): Activity {
  if (!('notBeforeMs' in activity)) return activity;
  const { notBeforeMs: _, ...rest } = activity;
  return rest;
}

/** Forgets an activity's interrupted attempts, because its current attempt has run for long. */
export function resetInterruptions(store: InstanceStore, pending: PendingActivity): void {
  const { interruptions: _, ...activity } = pending.activity;
  replaceActivity(store, pending, activity);
}

/**
 * Returns a claimed activity with a new checkpoint. Progress forgets the interrupted attempts. They
 * count again if the attempt returns to its initial checkpoint, as one does that starts over.
 */
export function withCheckpoint(activity: Activity, checkpoint: Checkpoint): Activity {
  const { interruptions, ...rest } = activity;
  const digest = activity.checkpoint?.digest ?? '';
  const began = activity.claim!.began ?? (interruptions && { digest, interruptions });
  if (!began) return { ...rest, checkpoint };
  const count = began.digest === checkpoint.digest && { interruptions: began.interruptions };
  return { ...rest, claim: { ...activity.claim!, began }, checkpoint, ...count };
}

export function replaceActivity(
  store: InstanceStore,
  pending: PendingActivity,
  activity: Activity,
): PendingActivity {
  const { activities } = pending.instance;
  const instance = store.change({
    lastNumber: store.lastNumber,
    ...pending.instance,
    activities: activities.map((other) => (other === pending.activity ? activity : other)),
  });
  return { instance, activity };
}

/**
 * Returns an activity's idempotency key. Below feature level 8, the invoking step stores none, and
 * the key derives from the instance's address and the activity's number. From level 4 on, the
 * first claim stores that key with its log time, so that it differs between clusters.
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

/**
 * Releases the leader's claim on an activity, so that its current attempt counts for nothing.
 */
export function withoutClaim(activity: Activity, instance: Pick<Instance, 'address'>): Activity {
  const { claim: _, ...unclaimed } = withAttemptFields(activity, instance);
  return unclaimed;
}

/** Schedules a retry of a failed activity, by releasing the leader's claim on it. */
export function scheduleRetry(
  store: InstanceStore,
  pending: PendingActivity,
  notBeforeMs: number,
  lastError: Activity['lastError'],
): void {
  const { failures = 0, ...activity } = withoutClaim(pending.activity, pending.instance);
  const error = lastError && { lastError };
  replaceActivity(store, pending, { ...activity, failures: failures + 1, notBeforeMs, ...error });
}

/** Ends the retry delays of an instance's activities. A new number makes the leader claim each. */
export function withoutBackoff(instance: Instance, previousNumber: number): NextInstance {
  let lastNumber = previousNumber;
  const activities = instance.activities.map((activity) => {
    const { notBeforeMs, ...rest } = activity;
    return notBeforeMs === undefined ? activity : { ...rest, number: ++lastNumber };
  });
  return copyWith(instance, { activities, lastNumber });
}

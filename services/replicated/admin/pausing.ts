/**
 * Pauses and resumes instances. The store leaves the timers and activities of a paused instance out
 * of its indexes, so no timer fires, and the leader aborts the activities. Messages wait in the
 * instance's inbox, so that they do not block the channel that they share with other instances.
 *
 * Invariant: a resumed instance takes its messages and timers in the order in which they came due.
 */
import { withoutClaim } from '../activities/activityClaims.js';
import { limits } from '../sandbox/limits.js';
import type { HeldMessage, Instance, Pause } from '../state/instance.js';
import type { InstanceStore } from '../state/instanceStore.js';
import { lengthOf, type Message } from '../state/outbox.js';
import type { Delivery } from '../stepResult.js';

/** The length of the messages at which an inbox is full. Further ones wait in their outboxes. */
export const inboxLengthMax = 1024 * 1024;

export function pauseInstance(store: InstanceStore, instance: Instance, pause: Pause): void {
  const activities = instance.activities.map((activity) => withoutClaim(activity, instance));
  store.change({ ...instance, activities, pause, lastNumber: store.lastNumber });
}

/** Adds a message to the inbox of a paused instance. Returns false if the inbox is full. */
export function holdMessage(store: InstanceStore, message: Message, logTimeMs: number): boolean {
  const instance = store.get(message.to)!;
  const { atMs, inbox } = instance.pause!;
  const length = inbox.reduce((sum, held) => sum + lengthOf(held), 0);
  store.work += length;
  if (length >= inboxLengthMax) return false;
  const pause = { atMs, inbox: [...inbox, { ...message, atMs: logTimeMs }] };
  store.change({ ...instance, pause, lastNumber: store.lastNumber });
  return true;
}

/** Keeps an event from a plain function action as a timer that is due. At the limit it is lost. */
export function holdDelivery(
  store: InstanceStore,
  instance: Instance,
  { event, to, from }: Delivery,
  logTimeMs: number,
): void {
  if (instance.timers.length >= limits.timersPerInstanceMax) return;
  const number = store.lastNumber + 1;
  const timer = { id: undefined, dueMs: logTimeMs, number, event, to, ...(from && { from }) };
  store.change({ ...instance, timers: [...instance.timers, timer], lastNumber: number });
}

/**
 * Resumes an instance and delivers its inbox. If the budget of the entry ends first, or a message
 * must wait, the instance stays paused with the rest. Returns the number of remaining messages.
 * `deliver` must not remove the instance.
 */
export function resumeInstance(
  store: InstanceStore,
  instance: Instance,
  deliver: (message: HeldMessage) => boolean,
): number {
  const { atMs, inbox } = instance.pause!;
  store.change({ ...instance, pause: undefined, lastNumber: store.lastNumber });
  for (const [position, message] of inbox.entries()) {
    if ((position === 0 || !store.isOverBudget) && deliver(message)) continue;
    pauseInstance(store, store.get(instance.address)!, { atMs, inbox: inbox.slice(position) });
    return inbox.length - position;
  }
  return 0;
}

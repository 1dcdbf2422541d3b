/**
 * The inbox of an instance: the one queue of the messages that wait for it while it is paused or
 * has failed. They wait outside their channels, so they delay no other instance.
 *
 * Each message has the log time of its arrival. After a repair, `MessageDelivery.catchUp` merges
 * the inbox with the instance's timers. If that takes several log entries, the instance stays
 * paused in between, and a wake-up message in the outbox makes the leader continue.
 *
 * Invariant: an instance handles its messages and timers in the order of their times, and only an
 * instance that is paused or has failed has messages in its inbox.
 */
import { withoutClaim } from '../activities/activityClaims.js';
import { isNotice } from '../messages/links.js';
import { limits } from '../sandbox/limits.js';
import type { HeldMessage, Instance, Pause } from '../state/instance.js';
import type { InstanceStore } from '../state/instanceStore.js';
import { type Message, sentAtMs } from '../state/outbox.js';
import type { Delivery } from '../stepResult.js';
import { Backpressure } from '../stepRunner.js';
import type { EntryContext } from './entryContext.js';
import type { OutgoingMessages } from './outgoingMessages.js';

/** The length from which an inbox takes only notices. Other messages wait in their outboxes. */
export const inboxLengthMax = 1024 * 1024;

export interface InboxParts {
  readonly context: EntryContext;
  readonly outgoing: OutgoingMessages;
}

export class Inbox {
  protected readonly context: EntryContext;
  protected readonly outgoing: OutgoingMessages;

  constructor({ context, outgoing }: InboxParts) {
    this.context = context;
    this.outgoing = outgoing;
  }

  /** Appends a message that has just arrived. Returns false if the inbox is full. */
  add(message: Message): boolean {
    const { store, logTimeMs } = this.context;
    if (!isNotice(message) && store.outbox.parkedLengthFor(message.to) >= inboxLengthMax)
      return false;
    this.put({ ...message, atMs: logTimeMs });
    return true;
  }

  /** Appends a message that has waited before. */
  put(message: HeldMessage): void {
    this.context.store.outbox.park(message, this.context.logTimeMs);
  }

  /** Removes and returns the messages of an instance, oldest first. */
  take({ address, pause }: Instance): readonly HeldMessage[] {
    const { store } = this.context;
    const times = store.outbox.parkedOf(address).map((it) => it.atMs ?? sentAtMs(it));
    const messages = store.outbox.unpark(address).map((it, n) => ({ ...it, atMs: times[n]! }));
    if (pause === undefined || pause.inbox.length === 0) return messages;
    // Below feature level 8, the messages for a paused instance were stored in the instance.
    const stored = store.get(address);
    if (stored !== undefined)
      store.change({ ...stored, pause: { ...pause, inbox: [] }, lastNumber: store.lastNumber });
    return [...messages, ...pause.inbox].sort((a, b) => a.atMs - b.atMs);
  }

  /** Pauses an instance that has messages, until a later `catchUp` has delivered them. */
  catchUpLater(address: string, hasWakeUp = false): void {
    const { store, logTimeMs: atMs } = this.context;
    const instance = store.get(address)!;
    if (instance.pause !== undefined || store.outbox.parkedLengthFor(address) === 0) return;
    pauseInstance(store, instance, { atMs, inbox: [], isCatchingUp: true });
    if (!hasWakeUp)
      this.outgoing.push({ from: address, to: address, event: wakeUpEvent, isWakeUp: true });
  }

  /** Returns the number of messages that an instance has left to a later `catchUp`. */
  remainingFor(address: string): number {
    const { store } = this.context;
    const { pause } = store.get(address) ?? {};
    return pause === undefined ? 0 : store.outbox.parkedOf(address).length;
  }

  /** Returns the messages of an instance that has been removed to their senders. */
  discard(instance: Instance): void {
    for (const message of this.take(instance)) {
      // A notice is not returned. Its next delivery reports that it has no receiver.
      if (isNotice(message)) this.outgoing.push({ ...message, from: instance.address });
      else this.outgoing.returnToSender(message, 'final');
    }
  }

  /** Gives an instance's version to its waiting messages that name none. */
  beforeMigration(instance: Instance): void {
    for (const message of this.take(instance))
      this.put(this.outgoing.withRelease(message, instance.release));
  }

  /** One `retry` of a parent also counts for the failures of children that wait in its inbox. */
  markRetried(instance: Instance): void {
    for (const message of this.take(instance))
      this.put(message.link === undefined ? message : { ...message, isRetried: true });
  }
}

const wakeUpEvent = '{"type":"@resume"}';

/** The store hides the timers and activities of a paused instance, so none fires or runs. */
export function pauseInstance(store: InstanceStore, instance: Instance, pause: Pause): void {
  const activities = instance.activities.map((activity) => withoutClaim(activity, instance));
  store.change({ ...instance, activities, pause, lastNumber: store.lastNumber });
}

export function pausedError(address: string, { isCatchingUp }: Pause): Backpressure {
  const remedy = isCatchingUp
    ? ' until it has handled its inbox; try again later'
    : ': resume it first';
  return new Backpressure(`${address} is paused${remedy}`, 'paused');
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

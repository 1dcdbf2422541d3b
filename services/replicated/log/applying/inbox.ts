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

import { limits } from '../../model/limits.js';
import type { HeldMessage, Instance, Pause } from '../../model/state/instance.js';
import type { Backlog } from '../../model/state/instanceCommand.js';
import type { InstanceStore } from '../../model/state/instanceStore.js';
import { type Message, messageLimits, waitsSinceMs } from '../../model/state/outbox.js';
import type { Delivery } from '../../model/stepResult.js';
import { isNotice } from '../../step/messages/links.js';
import { Backpressure } from '../../step/stepRunner.js';
import { withoutClaim } from './activityClaims.js';
import type { EntryContext } from './entryContext.js';
import type { OutgoingMessages } from './outgoingMessages.js';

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
    const { inboxes } = this.context.store.outbox;
    const isFull = inboxes.lengthFor(message.to) >= messageLimits.inboxLengthMax;
    if (isFull && !isNotice(message)) return false;
    this.#append(message);
    return true;
  }

  /** Appends a message for a failed instance. It has no limit, which would delay the shard. */
  keep(message: Message): void {
    this.#append({ ...message, isKept: true });
  }

  #append(message: Message): void {
    const { store, logTimeMs } = this.context;
    this.#parkStored(store.get(message.to)!);
    store.outbox.park({ ...message, atMs: logTimeMs }, logTimeMs);
  }

  /** Offers the messages to `handle`, oldest first, until it refuses one. Removes the others. */
  drain(instance: Instance, handle: (message: Message, atMs: number) => boolean): void {
    const { outbox } = this.context.store;
    this.#parkStored(instance);
    let count = 0;
    for (const { isParked: _, ...message } of outbox.inboxes.of(instance.address)) {
      if (!handle(message, waitsSinceMs(message))) break;
      count++;
    }
    outbox.inboxes.take(instance.address, count);
  }

  /** Pauses an instance that has messages, until a later `catchUp` has delivered them. */
  catchUpLater(address: string, hasWakeUp = false): void {
    const { store, logTimeMs: atMs } = this.context;
    const instance = store.get(address)!;
    if (instance.pause ?? instance.failure) return;
    if (store.outbox.inboxes.lengthFor(address) === 0) return;
    pauseInstance(store, instance, { atMs, inbox: [], isCatchingUp: true });
    if (!hasWakeUp)
      this.outgoing.push({ from: address, to: address, event: wakeUpEvent, isWakeUp: true });
  }

  /** Returns what the reply to a repair says about the messages that are left. */
  backlogOf(address: string): Backlog {
    const { store } = this.context;
    if (store.get(address)?.pause?.isCatchingUp !== true) return {};
    return { backlog: store.outbox.inboxes.of(address).length };
  }

  /** Returns the messages of an instance that has been removed to their senders. */
  discard(instance: Instance): void {
    for (const message of this.#take(instance)) {
      // A notice is not returned. Its next delivery reports that it has no receiver.
      if (isNotice(message)) this.outgoing.push({ ...message, from: instance.address });
      else this.outgoing.returnToSender(message, 'final');
    }
  }

  /** Gives an instance's version to its waiting messages that name none. */
  beforeMigration(instance: Instance): void {
    this.#rewrite(instance, (message) =>
      this.outgoing.withMachinesVersion(message, instance.release),
    );
  }

  /** One `retry` of a parent also counts for the failures of children that wait in its inbox. */
  markRetried(instance: Instance): void {
    this.#rewrite(instance, (it) => (it.link === undefined ? it : { ...it, isRetried: true }));
  }

  /** Below feature level 8, the messages for a paused instance were stored in the instance. */
  #parkStored(instance: Instance): void {
    if (instance.pause?.inbox.length) this.#rewrite(instance, (message) => message);
  }

  #rewrite(instance: Instance, change: (message: HeldMessage) => HeldMessage): void {
    const { store, logTimeMs } = this.context;
    for (const message of this.#take(instance)) store.outbox.park(change(message), logTimeMs);
  }

  /** Removes and returns all messages of an instance, oldest first. */
  #take({ address, pause }: Instance): readonly HeldMessage[] {
    const { store } = this.context;
    const times = store.outbox.inboxes.of(address).map(waitsSinceMs);
    const messages = store.outbox.unpark(address).map((it, n) => ({ ...it, atMs: times[n]! }));
    if (pause === undefined || pause.inbox.length === 0) return messages;
    const stored = store.get(address);
    if (stored?.pause !== undefined)
      store.change({ ...stored, pause: { ...pause, inbox: [] }, lastNumber: store.lastNumber });
    // The parked ones predate the pause. Do not sort by time: each group has its own clock.
    return [...messages, ...pause.inbox];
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

/**
 * How the bookkeeping differs at feature level 7 and below. The classes of `legacySemantics.ts`
 * extend these with the differences of still earlier levels.
 *
 * A paused instance stores its messages itself. The notices for a failed one are parked, and
 * `retry` sends them again, behind all due timers. An outcome without a running actor is dropped.
 * An activity's outcome may overtake the due timers of its instance. The channels of a refused
 * batch keep their order.
 */

import { limits } from '../../model/limits.js';
import type { Instance } from '../../model/state/instance.js';
import {
  lengthOf,
  type Message,
  type NumberedMessage,
  rotationOf,
  type Watermark,
} from '../../model/state/outbox.js';
import type { Delivery } from '../../model/stepResult.js';
import { awaitingActorsOf } from '../applying/awaitingActors.js';
import { pauseInstance } from '../applying/inbox.js';
import { applyLinkEnd, deliveryOf } from '../applying/linkDelivery.js';
import type { Semantics } from '../applying/semantics.js';
import { level8Semantics } from './level8Semantics.js';

/** The length of the messages at which a paused instance takes no further one. */
const inboxLengthMax = 1024 * 1024;

class Level7OutgoingMessages extends level8Semantics.OutgoingMessages {
  protected override lateOutputFields(): object {
    return {};
  }
}

class Level7Inbox extends level8Semantics.Inbox {
  override add(message: Message): boolean {
    const { store, logTimeMs } = this.context;
    const instance = store.get(message.to)!;
    const { atMs, inbox } = instance.pause!;
    const length = inbox.reduce((sum, held) => sum + lengthOf(held), 0);
    store.work += length;
    if (length >= inboxLengthMax) return false;
    const pause = { atMs, inbox: [...inbox, { ...message, atMs: logTimeMs }] };
    store.change({ ...instance, pause, lastNumber: store.lastNumber });
    return true;
  }

  override catchUpLater(address: string): void {
    for (const message of this.context.store.outbox.unpark(address)) this.outgoing.push(message);
  }

  override backlogOf(address: string): object {
    const remaining = this.context.store.get(address)?.pause?.inbox.length;
    return remaining ? { remaining } : {};
  }

  override discard({ address, pause, failure }: Instance): void {
    for (const message of pause?.inbox ?? []) this.outgoing.returnToSender(message, 'final');
    if (failure !== undefined) this.catchUpLater(address);
  }

  override beforeMigration(instance: Instance): void {
    const [{ store, logTimeMs }, { outgoing }] = [this.context, this];
    const { address, pause, failure, release: machinesVersion } = instance;
    for (const bounce of failure === undefined ? [] : store.outbox.unpark(address))
      store.outbox.park(outgoing.withMachinesVersion(bounce, machinesVersion), logTimeMs);
    if (pause === undefined || pause.inbox.every((it) => it.release !== undefined)) return;
    const inbox = pause.inbox.map((message) =>
      outgoing.withMachinesVersion(message, machinesVersion),
    );
    store.change({ ...instance, pause: { ...pause, inbox }, lastNumber: store.lastNumber });
  }
}

class Level7RejectedMessages extends level8Semantics.RejectedMessages {
  protected override recordIgnored(): void {}
}

class Level7Delivery extends level8Semantics.MessageDelivery {
  override deliver(message: Message, heldSinceMs?: number): boolean {
    if (message.link?.kind !== 'start') return super.deliver(message, heldSinceMs);
    const { senders: _, ...start } = message;
    return super.deliver(start);
  }

  /** If the entry's budget ends, or a message must wait, the rest needs another `resume`. */
  override catchUp(address: string): void {
    const { store } = this.parts.context;
    const instance = store.get(address)!;
    const { atMs, inbox } = instance.pause!;
    store.change({ ...instance, pause: undefined, lastNumber: store.lastNumber });
    for (const [position, message] of inbox.entries()) {
      const hasBudget = position === 0 || !store.isOverBudget;
      if (hasBudget && this.deliver(this.admit(message, undefined)!, message.atMs)) continue;
      return pauseInstance(store, store.get(address)!, { atMs, inbox: inbox.slice(position) });
    }
  }

  protected override hold(message: Message, heldSinceMs: number | undefined): boolean {
    const { context, inbox } = this.parts;
    const { store, logTimeMs } = context;
    const instance = store.get(message.to)!;
    if (instance.pause !== undefined)
      return this.hasMemoryToHold(message) && inbox.add(this.withIdentity(message));
    if (message.link !== undefined) {
      const needsMemory = heldSinceMs === undefined && message.event.length > limits.signalBytesMax;
      if (needsMemory && !this.hasMemoryToHold(message)) return false;
      const actors = message.link.kind === 'cancel' ? [] : awaitingActorsOf(instance, store);
      if (deliveryOf(message, instance, actors) === undefined) return true;
    }
    store.outbox.park({ ...message, from: message.to }, logTimeMs);
    return true;
  }

  protected override endLink(message: Message, instance: Instance, delivery: Delivery): boolean {
    return applyLinkEnd(this.parts, message, instance, delivery);
  }

  protected override deliverLateOutcome(): boolean {
    return true;
  }

  protected override rotationOfRefused(batch: readonly NumberedMessage[]): Watermark[] {
    return rotationOf(batch);
  }
}

class Level7Activities extends level8Semantics.ActivityCommands {
  protected override fireOwnTimers(): void {}
}

class Level7Repairs extends level8Semantics.Repairs {
  protected override afterRetry({ address }: Instance): undefined {
    const { context, outgoing } = this.parts;
    for (const message of context.store.outbox.unpark(address))
      outgoing.push(message.link ? { ...message, isRetried: true } : message);
  }
}

export const level7Semantics: Semantics = {
  ...level8Semantics,
  OutgoingMessages: Level7OutgoingMessages,
  Inbox: Level7Inbox,
  RejectedMessages: Level7RejectedMessages,
  MessageDelivery: Level7Delivery,
  ActivityCommands: Level7Activities,
  Repairs: Level7Repairs,
};

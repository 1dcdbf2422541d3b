/** Delivers messages to the instances of this group, as part of applying a log entry. */
import type { EventObject } from 'xstate';
import { holdMessage } from '../admin/pausing.js';
import { type MachineRelease, publicAddressOf, storedNameOf } from '../machineVersions.js';
import { type Packed, pack } from '../packing/pack.js';
import { addressOf } from '../state/instance.js';
import { resolveAddress, unpackEvent } from '../state/instanceCommand.js';
import type { InstanceStore } from '../state/instanceStore.js';
import {
  channelOf,
  createMessage,
  lengthOf,
  type Message,
  messageLimits,
  type NumberedMessage,
  type Watermark,
  watermarksOf,
} from '../state/outbox.js';
import { shardOfAddress } from '../state/shardMapping.js';
import { type MessageEvent, messageType, type UndeliveredEvent } from './sendToInstance.js';

/** Thrown for a step that cannot be stored until a temporary shortage ends. It has no effect. */
export class Backpressure extends Error {}

export const outboxFullReason =
  'too many messages wait for delivery to other instances; try again later';

/** Why a receiver rejected a message, or `backpressure` if the message must be tried again. */
export type ReceiveFailure = UndeliveredEvent['reason'] | 'backpressure';

export interface MessageReceivers {
  readonly store: InstanceStore;
  readonly logTimeMs: number;
  release(): MachineRelease;
  /** Applies a message's event, with the outbox counting as full at `outboxLengthMax`. */
  receive(address: string, event: Packed, outboxLengthMax: number): ReceiveFailure | undefined;
  reportRejection(address: string, event: Packed, error: Error): void;
}

export function isMessageEvent(event: EventObject): event is MessageEvent {
  return event.type === messageType;
}

/** The pause between two entries that continue a chain of messages, in ms. */
const chainPauseMs = 10;
/** The pause before a message that found the outbox full is tried again, in ms. */
const backpressurePauseMs = 100;

export class MessageDelivery {
  /**
   * How long the leader should wait before it proposes the next `flush`, in ms. It leaves the log
   * to others while instances keep responding to each other. This is a local hint.
   */
  flushPauseMs = 0;
  readonly #receivers: MessageReceivers;
  #sentMessages: Message[] = [];
  #deliveredCount = 0;
  #isFlush = false;

  constructor(receivers: MessageReceivers) {
    this.#receivers = receivers;
  }

  /**
   * Queues a step's messages. Throws, with no effect, if one is invalid, or if the outbox has
   * reached `lengthMax` and has no reserve for one of them.
   */
  send(from: string, events: readonly MessageEvent[], release: MachineRelease, lengthMax: number) {
    const { eventLengthMax, outboxLengthMax } = messageLimits;
    const { store } = this.#receivers;
    if (!store.isBounded && store.outbox.length >= outboxLengthMax)
      throw new Error(outboxFullReason);
    const messages = events.map((sent) => {
      const { machine, key } = resolveAddress(
        { machine: storedNameOf(release, sent.machine), key: sent.key },
        release.machines,
      );
      const event = pack(sent.event, 'the event of a message');
      unpackEvent({ event });
      const message = createMessage(from, addressOf(machine.name, key), event);
      const { length } = message.event;
      if (length <= eventLengthMax) return message;
      throw new Error(`a message has ${length} characters; the limit is ${eventLengthMax}`);
    });
    for (const message of messages) store.work += lengthOf(message);
    if (messages.some(({ to }) => store.outbox.isFullFor(shardOfAddress(to), lengthMax))) {
      throw new Backpressure(outboxFullReason);
    }
    for (const message of messages) this.#sentMessages.push(message);
  }

  beginEntry(): void {
    if (this.#sentMessages.length > 0) this.#sentMessages = [];
    this.#deliveredCount = 0;
    this.#isFlush = false;
  }

  /**
   * Delivers the messages that the current log entry has produced, or puts them into the outbox. A
   * message that is delivered at once needs no sequence number, because it cannot be duplicated.
   */
  finishEntry(): void {
    const { store, logTimeMs } = this.#receivers;
    // A delivery may send more messages, which the next round of this loop handles.
    for (let chainLength = 1; this.#sentMessages.length > 0; chainLength++) {
      const messages = this.#sentMessages;
      this.#sentMessages = [];
      const isChainCut = store.isBounded && chainLength > messageLimits.chainLengthMax;
      for (const message of messages) {
        const [from, to] = [shardOfAddress(message.from), shardOfAddress(message.to)];
        const isDirect = store.serves(to) && !store.outbox.hasWaiting(from, to);
        if (isDirect && !isChainCut && this.#hasBudget && this.deliver(message)) continue;
        store.outbox.add(message, logTimeMs);
        const isReply = this.#deliveredCount > 0 && (chainLength > 1 || this.#isFlush);
        if (isReply && store.serves(to)) this.flushPauseMs ||= chainPauseMs;
      }
    }
  }

  /** Delivers waiting messages whose sender and receiver are both in this group. */
  flush(): void {
    const { outbox, serves } = this.#receivers.store;
    this.#isFlush = true;
    this.flushPauseMs = 0;
    for (const to of outbox.destinations()) {
      if (!this.#hasBudget) break;
      if (!serves(to)) continue;
      const messages = outbox.batchFor(to, serves);
      const received = this.accept(messages);
      // An empty confirmation moves a channel that waits behind the others.
      if (received.length < messages.length)
        this.confirm(watermarksOf(messages).map(([from]) => [from, to, 0]));
      this.confirm(watermarksOf(received));
    }
    if (this.#deliveredCount === 0) this.flushPauseMs = backpressurePauseMs;
  }

  /**
   * Delivers messages from an outbox, and skips duplicates by their sequence numbers. Returns the
   * messages that are now received. The others exceed the budget of the entry, or must wait for
   * capacity, and with them all later messages of their channel.
   */
  accept(messages: readonly NumberedMessage[]): readonly NumberedMessage[] {
    const { store } = this.#receivers;
    const waitingChannels = new Set<number>();
    return messages.filter((message) => {
      if (store.outbox.isReceived(message)) return true;
      const mustWait = store.isOverBudget || waitingChannels.has(channelOf(message));
      if (mustWait || !this.deliver(message)) {
        waitingChannels.add(channelOf(message));
        return false;
      }
      store.outbox.markReceived(message);
      return true;
    });
  }

  /** Removes delivered messages from the outbox, except those of shards that are being moved. */
  confirm(watermarks: readonly Watermark[]): void {
    const { outbox, serves } = this.#receivers.store;
    for (const watermark of watermarks) if (serves(watermark[0])) outbox.confirm(watermark);
  }

  get #hasBudget(): boolean {
    const { isOverBudget } = this.#receivers.store;
    return !isOverBudget && this.#deliveredCount < messageLimits.deliveredPerEntryMax;
  }

  /** Delivers a message, or returns it to its sender. Returns false if the message must wait. */
  deliver(message: Message): boolean {
    const { store, logTimeMs } = this.#receivers;
    store.work += lengthOf(message);
    if (store.get(message.to)?.pause !== undefined) {
      const isHeld = holdMessage(store, message, logTimeMs);
      if (isHeld) this.#deliveredCount++;
      return isHeld;
    }
    const isDelivered = message.isBounce
      ? this.#deliverBounce(message)
      : this.#deliverEvent(message);
    if (isDelivered) this.#deliveredCount++;
    return isDelivered;
  }

  #deliverEvent(message: Message): boolean {
    const { outboxLengthForRepliesMax } = messageLimits;
    const event = JSON.parse(message.event) as Packed;
    const reason = this.#receivers.receive(message.to, event, outboxLengthForRepliesMax);
    if (reason === 'backpressure') return false;
    if (reason !== undefined) this.returnToSender(message, reason);
    return true;
  }

  returnToSender({ from, to, event, isBounce }: Message, reason: UndeliveredEvent['reason']): void {
    if (isBounce) return;
    const bounce = {
      type: '@undelivered',
      ...publicAddressOf(this.#receivers.release(), to),
      reason,
    };
    this.#sentMessages.push({
      ...createMessage(to, from, { ...bounce, event: JSON.parse(event) as Packed }),
      isBounce: true,
    });
  }

  /** A notice of non-delivery never creates an instance, and never causes another notice. */
  #deliverBounce({ from, to, event: json }: Message): boolean {
    const receivers = this.#receivers;
    const { store } = receivers;
    if (store.get(to) === undefined) return true;
    // Check for capacity first, because watchers must hear of the rejection only once.
    const isFull = store.outbox.length >= messageLimits.outboxLengthForRepliesMax;
    if (isFull && store.isBounded) return false;
    const { event, reason } = JSON.parse(json) as {
      readonly event: Packed;
      readonly reason: string;
    };
    receivers.reportRejection(to, event, new Error(`${from} rejected a message: ${reason}`));
    const outcome = receivers.receive(to, JSON.parse(json) as Packed, Number.POSITIVE_INFINITY);
    return outcome !== 'backpressure';
  }
}

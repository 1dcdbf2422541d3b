/** Delivers messages to the instances of this group, as part of applying a log entry. */
import type { EventObject } from 'xstate';
import { supports } from '../../../actors/capabilities.js';
import { holdMessage } from '../admin/pausing.js';
import { publicAddressOf, storedNameOf } from '../machineVersions.js';
import { type Packed, pack } from '../packing/pack.js';
import { describeEvent } from '../packing/packedState.js';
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
import type { Catalog } from '../state/storedCharts.js';
import type { Delivery } from '../stepResult.js';
import { Backpressure } from '../stepRunner.js';
import { type MessageEvent, messageType, type UndeliveredEvent } from './sendToInstance.js';

export const outboxFullReason =
  'too many messages wait for delivery to other instances; try again later';

/** Why a receiver rejected a message, or `backpressure` if the message must be tried again. */
export type ReceiveFailure = UndeliveredEvent<'unhandled'>['reason'] | 'backpressure';

export interface MessageReceivers {
  readonly store: InstanceStore;
  readonly logTimeMs: number;
  /** The `traceparent` of the current step's cause. */
  readonly trace: string | undefined;
  setCause(trace: unknown): void;
  catalog(): Catalog;
  /** Applies a message's event, with the outbox counting as full at `outboxLengthMax`. */
  receive(address: string, event: Packed, outboxLengthMax: number): ReceiveFailure | undefined;
  /** Applies a bounce like the event of a timer: the instance fails if its machine throws. */
  receiveBounce(
    address: string,
    delivery: Delivery,
    rejection: Rejection,
  ): BounceFailure | undefined;
  reportRejection(address: string, event: Packed, error: Error): void;
  /** Reports a bounce whose receiver has ended or has been removed. */
  reportDeadLetter(address: string, error: Error): void;
}

/** Why an instance has not taken a bounce. `final` includes an instance that does not exist. */
export type BounceFailure = Extract<ReceiveFailure, 'final' | 'failed' | 'backpressure'>;

/** A rejected message's event, and the error that the watchers of its sender see. */
export interface Rejection {
  readonly event: Packed;
  readonly error: Error;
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
  send(from: string, events: readonly MessageEvent[], catalog: Catalog, lengthMax: number) {
    const { eventLengthMax, outboxLengthMax } = messageLimits;
    const { store } = this.#receivers;
    if (!store.isBounded && store.outbox.length >= outboxLengthMax)
      throw new Error(outboxFullReason);
    const messages = events.map((sent) => {
      const { machine, key } = resolveAddress(
        { machine: storedNameOf(catalog, sent.machine), key: sent.key },
        catalog.machines,
      );
      const event = pack(sent.event, 'the event of a message');
      unpackEvent({ event });
      const message = createMessage(from, addressOf(machine.name, key), event);
      const { length } = message.event;
      if (length <= eventLengthMax) return this.#withReturnFields(message, sent);
      throw new Error(`a message has ${length} characters; the limit is ${eventLengthMax}`);
    });
    for (const message of messages) store.work += lengthOf(message);
    if (messages.some(({ to }) => store.outbox.isFullFor(shardOfAddress(to), lengthMax))) {
      throw new Backpressure(outboxFullReason);
    }
    for (const message of messages) this.#sentMessages.push(message);
  }

  /** Adds the fields that say when and to which actor a message is returned, and its trace. */
  #withReturnFields(message: Message, source: Pick<Message, 'senders' | 'returnUnhandled'>) {
    const { senders, returnUnhandled } = source;
    const { trace } = this.#receivers;
    if (!this.#hasReliableBounces) return message;
    return {
      ...message,
      ...(Array.isArray(senders) && { senders }),
      ...(returnUnhandled === true && { returnUnhandled }),
      ...(trace !== undefined && { trace }),
    };
  }

  get #hasReliableBounces(): boolean {
    return supports(this.#receivers.store.rules, 'reliableBounces');
  }

  /** Delivers the bounces that waited for an instance. Call it when the instance stops failing. */
  unpark(address: string): void {
    for (const bounce of this.#receivers.store.outbox.unpark(address)) {
      this.#sentMessages.push(bounce);
    }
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
    this.#receivers.setCause(message.trace);
    let isDelivered: boolean;
    if (message.isBounce !== true) isDelivered = this.#deliverEvent(message);
    else if (this.#hasReliableBounces) isDelivered = this.#deliverBounce(message);
    else isDelivered = this.#deliverBounceToRoot(message);
    if (isDelivered) this.#deliveredCount++;
    return isDelivered;
  }

  #deliverEvent(message: Message): boolean {
    const { outboxLengthForRepliesMax } = messageLimits;
    const event = JSON.parse(message.event) as Packed;
    const reason = this.#receivers.receive(message.to, event, outboxLengthForRepliesMax);
    if (reason === 'backpressure') return false;
    const isWanted = message.returnUnhandled === true && this.#hasReliableBounces;
    if (reason !== undefined && (reason !== 'unhandled' || isWanted))
      this.returnToSender(message, reason);
    return true;
  }

  /** Returns a message. A bounce is not returned, but goes to its receiver once more. */
  returnToSender(message: Message, reason: UndeliveredEvent<'unhandled'>['reason']): void {
    const { from, to, event, senders, isBounce } = message;
    const receiver = publicAddressOf(this.#receivers.catalog(), to);
    const fields = { type: '@undelivered', ...receiver, reason };
    const bounce = isBounce
      ? { from: to, to, event }
      : createMessage(to, from, { ...fields, event: JSON.parse(event) as Packed });
    this.#sentMessages.push({ ...this.#withReturnFields(bounce, { senders }), isBounce: true });
  }

  /** A notice of non-delivery never creates an instance, and never causes another notice. */
  #deliverBounce(message: Message): boolean {
    const receivers = this.#receivers;
    const { outbox } = receivers.store;
    // Check for capacity first, because watchers must hear of the rejection only once.
    if (outbox.length >= messageLimits.outboxLengthForRepliesMax) return false;
    const { to: address, senders = [] } = message;
    const bounce = JSON.parse(message.event) as Record<keyof UndeliveredEvent, string>;
    const { machine, key, event, reason } = bounce;
    const error = new Error(`${addressOf(machine, key)} rejected a message: ${reason}`);
    const [to, ...ancestors] = senders;
    const route = to === undefined ? {} : { to, fallbacks: [...ancestors, 0] };
    const failure = receivers.receiveBounce(address, { event: bounce, ...route }, { event, error });
    if (failure === 'failed') outbox.park(message, receivers.logTimeMs);
    if (failure === 'final') {
      const deadLetter = new Error(`${error.message}, and its sender ${address} has ended`);
      const fields = { code: 'MESSAGE_UNDELIVERED', undelivered: describeEvent(bounce) };
      receivers.reportDeadLetter(address, Object.assign(deadLetter, fields));
    }
    return failure !== 'backpressure';
  }

  /** Before version 5 of the step semantics, only an active root actor receives a bounce. */
  #deliverBounceToRoot({ from, to, event: json }: Message): boolean {
    const receivers = this.#receivers;
    const { store } = receivers;
    if (store.get(to) === undefined) return true;
    const { event, reason } = JSON.parse(json) as {
      readonly event: Packed;
      readonly reason: string;
    };
    receivers.reportRejection(to, event, new Error(`${from} rejected a message: ${reason}`));
    receivers.receive(to, JSON.parse(json) as Packed, Number.POSITIVE_INFINITY);
    return true;
  }
}

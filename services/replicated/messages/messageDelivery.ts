/** Delivers messages to the instances of this group, as part of applying a log entry. */
import type { EventObject } from 'xstate';
import type { MachineRelease } from '../machineVersions.js';
import { type Packed, pack } from '../packing/pack.js';
import { addressOf, parseAddress } from '../state/instance.js';
import { resolveAddress, unpackEvent } from '../state/instanceCommand.js';
import type { InstanceStore } from '../state/instanceStore.js';
import {
  createMessage,
  type Message,
  messageLimits,
  type NumberedMessage,
  type Watermark,
  watermarksOf,
} from '../state/outbox.js';
import { shardOfAddress } from '../state/shardMapping.js';
import { type MessageEvent, messageType, type UndeliveredEvent } from './sendToInstance.js';

export interface MessageReceivers {
  readonly store: InstanceStore;
  readonly logTimeMs: number;
  /** Applies a message's event. Returns why the receiver rejected it, or undefined. */
  receive(address: string, event: Packed): UndeliveredEvent['reason'] | undefined;
  reportRejection(address: string, event: Packed, error: Error): void;
}

export function isMessageEvent(event: EventObject): event is MessageEvent {
  return event.type === messageType;
}

export class MessageDelivery {
  readonly #receivers: MessageReceivers;
  #sentMessages: Message[] = [];
  #deliveredCount = 0;

  constructor(receivers: MessageReceivers) {
    this.#receivers = receivers;
  }

  /** Queues a step's messages. Throws, with no effect, if one is invalid or the outbox is full. */
  send(from: string, events: readonly MessageEvent[], release: MachineRelease): void {
    const { eventLengthMax, outboxLengthMax } = messageLimits;
    if (this.#receivers.store.outbox.length >= outboxLengthMax) {
      throw new Error('too many messages wait for delivery to other instances; try again later');
    }
    const messages = events.map((sent) => {
      const { machine, key } = resolveAddress(sent, release.machines);
      const event = pack(sent.event, 'the event of a message');
      unpackEvent({ event });
      const message = createMessage(from, addressOf(machine.name, key), event);
      const { length } = message.event;
      if (length <= eventLengthMax) return message;
      throw new Error(`a message has ${length} characters; the limit is ${eventLengthMax}`);
    });
    for (const message of messages) this.#sentMessages.push(message);
  }

  /**
   * Delivers the messages that the current log entry has produced, or puts them into the outbox. A
   * message that is delivered at once needs no sequence number, because it cannot be duplicated.
   */
  finishEntry(): void {
    if (this.#sentMessages.length > 0) {
      const { store, logTimeMs } = this.#receivers;
      // A delivery may send more messages. They are appended to this array, so the loop sees them.
      for (const message of this.#sentMessages) {
        const [from, to] = [shardOfAddress(message.from), shardOfAddress(message.to)];
        const isDirect = store.serves(to) && !store.outbox.hasWaiting(from, to);
        if (isDirect && this.#hasBudget) this.#deliver(message);
        else store.outbox.add(message, logTimeMs);
      }
      this.#sentMessages = [];
    }
    this.#deliveredCount = 0;
  }

  /** Delivers waiting messages whose sender and receiver are both in this group. */
  flush(): void {
    const { outbox, serves } = this.#receivers.store;
    for (const to of outbox.destinations()) {
      if (!this.#hasBudget) return;
      if (!serves(to)) continue;
      const messages = outbox.batchFor(to, serves);
      this.accept(messages);
      this.confirm(watermarksOf(messages));
    }
  }

  /** Delivers messages from an outbox, and skips duplicates by their sequence numbers. */
  accept(messages: readonly NumberedMessage[]): void {
    const { outbox } = this.#receivers.store;
    for (const message of messages) if (outbox.markReceived(message)) this.#deliver(message);
  }

  /** Removes delivered messages from the outbox, except those of shards that are being moved. */
  confirm(watermarks: readonly Watermark[]): void {
    const { outbox, serves } = this.#receivers.store;
    for (const watermark of watermarks) if (serves(watermark[0])) outbox.confirm(watermark);
  }

  get #hasBudget(): boolean {
    return this.#deliveredCount < messageLimits.deliveredPerEntryMax;
  }

  #deliver({ from, to, event: json, isBounce }: Message): void {
    const receivers = this.#receivers;
    this.#deliveredCount++;
    const parse = () => JSON.parse(json) as Packed;
    if (isBounce === true) {
      // A notice of non-delivery never creates an instance, and never causes another notice.
      if (receivers.store.get(to) === undefined) return;
      const { event, reason } = parse() as { readonly event: Packed; readonly reason: string };
      receivers.reportRejection(to, event, new Error(`${from} rejected a message: ${reason}`));
      receivers.receive(to, parse());
      return;
    }
    const reason = receivers.receive(to, parse());
    if (reason === undefined) return;
    const bounce = { type: '@undelivered', ...parseAddress(to), reason };
    this.#sentMessages.push({
      ...createMessage(to, from, { ...bounce, event: parse() }),
      isBounce: true,
    });
  }
}

/** Collects the messages that the steps of one log entry send or return. */
import type { EventObject } from 'xstate';
import { publicAddressOf, storedNameOf } from '../machineVersions.js';
import {
  type MessageEvent,
  messageType,
  type UndeliveredEvent,
} from '../messages/sendToInstance.js';
import { type Packed, pack } from '../packing/pack.js';
import { Rejection } from '../rejection.js';
import { addressOf, type Instance } from '../state/instance.js';
import { resolveAddress, unpackEvent } from '../state/instanceCommand.js';
import { createMessage, lengthOf, type Message, messageLimits } from '../state/outbox.js';
import { shardOfAddress } from '../state/shardMapping.js';
import { Backpressure } from '../stepRunner.js';
import type { EntryContext } from './entryContext.js';

export const outboxFullReason =
  'too many messages wait for delivery to other instances; try again later';

export type ReturnReason = UndeliveredEvent<'unhandled'>['reason'];
export type ReturnFields = Pick<Message, 'senders' | 'returnUnhandled'>;

export function isMessageEvent(event: EventObject): event is MessageEvent {
  return event.type === messageType;
}

export class OutgoingMessages {
  protected readonly context: EntryContext;
  #messages: Message[] = [];
  /** The length at which the outbox is full for the current step. */
  #outboxLengthMax: number = messageLimits.outboxLengthMax;

  constructor(context: EntryContext) {
    this.context = context;
  }

  /** An interruption may have left an entry unfinished. */
  beginEntry(): void {
    this.take();
    this.#outboxLengthMax = messageLimits.outboxLengthMax;
  }

  /** Removes and returns the collected messages, if there are any. */
  take(): readonly Message[] | undefined {
    return this.#messages.length === 0 ? undefined : this.#messages.splice(0);
  }

  /** Sets the length at which the outbox is full for the next steps. Returns the previous one. */
  setOutboxLimit(lengthMax: number): number {
    const previous = this.#outboxLengthMax;
    this.#outboxLengthMax = lengthMax;
    return previous;
  }

  withOutboxLimit<T>(lengthMax: number, run: () => T): T {
    const outerLengthMax = this.setOutboxLimit(lengthMax);
    try {
      return run();
    } finally {
      this.setOutboxLimit(outerLengthMax);
    }
  }

  /** Adds a step's messages. Throws, with no effect, if one is invalid or finds the outbox full. */
  send(from: string, events: readonly MessageEvent[]): void {
    const { eventLengthMax } = messageLimits;
    const { store } = this.context;
    const catalog = this.context.catalog();
    const messages = events.map((sent) => {
      const target = { machine: storedNameOf(catalog, sent.machine), key: sent.key };
      const { machine, key } = resolveAddress(target, catalog.machines, 'invalid');
      const event = pack(sent.event, 'the event of a message');
      unpackEvent({ event });
      const message = createMessage(from, addressOf(machine.name, key), event);
      const { length } = message.event;
      if (length <= eventLengthMax)
        return this.withRelease(this.withReturnFields(message, sent), store.release);
      const problem = `a message has ${length} characters; the limit is ${eventLengthMax}`;
      throw new Rejection('tooLarge', problem);
    });
    for (const message of messages) store.work += lengthOf(message);
    if (
      messages.some(({ to }) => store.outbox.isFullFor(shardOfAddress(to), this.#outboxLengthMax))
    )
      throw new Backpressure(outboxFullReason);
    for (const message of messages) this.#messages.push(message);
  }

  /** Returns a message. A bounce is not returned, but goes to its receiver once more. */
  returnToSender(message: Message, reason: ReturnReason): void {
    const { from, to, event, senders, isBounce } = message;
    const receiver = publicAddressOf(this.context.catalog(), to);
    const fields = { type: '@undelivered', ...receiver, reason };
    const bounce = isBounce
      ? { from: to, to, event }
      : createMessage(to, from, { ...fields, event: JSON.parse(event) as Packed });
    const returned = this.withRelease(this.withReturnFields(bounce, { senders }), message.release);
    this.#messages.push({ ...returned, isBounce: true });
  }

  /** Adds the bounces that waited for an instance. Call it when the instance stops failing. */
  unpark(address: string): void {
    for (const bounce of this.context.store.outbox.unpark(address)) this.#messages.push(bounce);
  }

  /** Adds the version that has made a message, unless the message names it already. */
  withRelease<M extends Message>(message: M, release: number | undefined): M {
    return message.release !== undefined || !release ? message : { ...message, release };
  }

  /** Gives an instance's version to its waiting messages that name none. */
  beforeMigration(instance: Instance): void {
    const { store, logTimeMs } = this.context;
    const { address, pause, failure, release } = instance;
    for (const bounce of failure === undefined ? [] : store.outbox.unpark(address))
      store.outbox.park(this.withRelease(bounce, release), logTimeMs);
    if (pause === undefined || pause.inbox.every((it) => it.release !== undefined)) return;
    const inbox = pause.inbox.map((message) => this.withRelease(message, release));
    store.change({ ...instance, pause: { ...pause, inbox }, lastNumber: store.lastNumber });
  }

  /** Adds the fields that say when and to which actor a message is returned, and its trace. */
  protected withReturnFields(message: Message, fields: ReturnFields): Message {
    const { senders, returnUnhandled } = fields;
    const { trace } = this.context;
    return {
      ...message,
      ...(Array.isArray(senders) && { senders }),
      ...(returnUnhandled === true && { returnUnhandled }),
      ...(trace !== undefined && { trace }),
    };
  }
}

/** Collects the messages that the steps of one log entry send or return. */

import { type Packed, pack } from '../../model/packing/pack.js';
import { withErrors } from '../../model/packing/packExtensions.js';
import { parseState } from '../../model/packing/packedState.js';
import { UnhandledActivityError } from '../../model/rejection.js';
import { addressOf, type Instance, type ParentLink } from '../../model/state/instance.js';
import { createMessage, lengthOf, type Message, messageLimits } from '../../model/state/outbox.js';
import { shardOfAddress } from '../../model/state/shardMapping.js';
import { publicAddressOf } from '../../step/machineVersions.js';
import { encodeMessage } from '../../step/messages/encodeMessage.js';
import {
  cancellationsBetween,
  isNotice,
  type LinkOutcome,
  successOf,
} from '../../step/messages/links.js';
import { isAsk } from '../../step/messages/questions.js';
import { type MessageEvent, type UndeliveredEvent } from '../../step/messages/sendToInstance.js';
import { Backpressure } from '../../step/stepRunner.js';
import { type Answer, answerTo } from './answers.js';
import type { EntryContext } from './entryContext.js';

export const outboxFullReason =
  'too many messages wait for delivery to other instances; try again later';

export type ReturnReason = UndeliveredEvent['reason'];
export type ReturnFields = Pick<Message, 'senders' | 'returnUnhandled' | 'link' | 'create'>;

type Child = Pick<Instance, 'address' | 'parent'>;

interface ChildFailure extends Pick<LinkOutcome, 'onRetry'> {
  readonly code: 'INSTANCE_FAILED' | 'INSTANCE_EXISTS' | 'INSTANCE_FORGOTTEN';
  /** Follows the child's name in the message of the error. */
  readonly problem: string;
  readonly cause?: Error;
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
    const { store } = this.context;
    const messages = events.map((sent) => {
      const encoded = encodeMessage(from, sent, this.context.catalog());
      const message: Message = { ...encoded, ...this.flagsOf(sent) };
      return this.withMachinesVersion(this.withReturnFields(message, sent), store.machinesVersion);
    });
    for (const message of messages) store.work += lengthOf(message);
    if (
      messages.some(({ to }) => store.outbox.isFullFor(shardOfAddress(to), this.#outboxLengthMax))
    )
      throw new Backpressure(outboxFullReason);
    for (const message of messages) this.#messages.push(message);
  }

  protected flagsOf({ link, outlivesParent, droppable }: MessageEvent): Partial<Message> {
    const stops = link?.kind === 'cancel' && outlivesParent !== true;
    return { ...(stops && { stops }), ...(droppable === true && { droppable }) };
  }

  /** Sends the outcome of an instance that has ended to its parent, if it has one. */
  reportEnd(child: Instance): void {
    if (child.parent === undefined) return;
    const state = parseState(child.text);
    if (state.status === 'done') {
      const fields = this.lateOutputFields(child.parent);
      return this.#report(child, successOf(child.address, state), fields);
    }
    const problem = `was migrated to the status ${state.status}`;
    this.reportFailure(child, { code: 'INSTANCE_FAILED', problem });
  }

  /** The error is replicated state, so a new text of the bookkeeping needs a new feature level. */
  reportFailure(child: Child, { code, problem, cause, ...retry }: ChildFailure): void {
    if (child.parent === undefined) return;
    const { machine, key } = publicAddressOf(this.context.catalog(), child.address);
    const message = `${addressOf(machine, key)} ${problem}${cause ? `: ${cause.message}` : ''}`;
    const fields = { name: 'Error', message, code, machine, key, ...(cause && { cause }) };
    const error = this.packFailure(fields);
    this.#report(child, { type: `xstate.error.actor.${child.address}`, error, ...retry });
  }

  protected packFailure(fields: object): Packed {
    return { $error: pack(fields, 'error', withErrors) };
  }

  /** A full outbox takes an outcome too, because a failure or a removal cannot wait. */
  #report({ address, parent }: Child, outcome: LinkOutcome, fields?: Partial<Message>): void {
    const message = createMessage(address, parent!.address, outcome as unknown as Packed);
    const link = { kind: 'outcome', id: parent!.id } as const;
    this.#add(
      this.withMachinesVersion({ ...message, link, ...fields }, this.context.store.machinesVersion),
    );
  }

  /** Answers an ask. A full outbox takes the answer, or two groups could wait for each other. */
  answer(ask: Message, answer: Answer): void {
    const message = answerTo(ask, answer, this.context.catalog());
    this.#add(this.withMachinesVersion(message, this.context.store.machinesVersion));
  }

  /**
   * Returns true if a retried step has thrown only because it does not handle a child's failure.
   * The parent then awaits that child, and a start or an ask that has failed is sent again.
   */
  retryChild({ onRetry }: Pick<LinkOutcome, 'onRetry'>, thrown: unknown): boolean {
    if (onRetry === undefined || !(thrown instanceof UnhandledActivityError)) return false;
    if (onRetry !== 'wait') this.#add(onRetry);
    return true;
  }

  /** Adds a message that needs no check, with the trace of the current step. */
  #add(message: Message): void {
    this.context.store.work += lengthOf(message);
    this.#messages.push(this.withReturnFields(message, {}));
  }

  /** Tells the children of an instance that is removed before its end. */
  cancelChildren({ address, text }: Instance): void {
    const events = cancellationsBetween(parseState(text));
    if (events.length > 0) this.withOutboxLimit(Infinity, () => this.send(address, events));
  }

  /** Returns a message. A bounce is not returned, but goes to its receiver once more. */
  returnToSender(message: Message, reason: ReturnReason, original?: Message['original']): void {
    const { from, to, event, senders, isBounce } = message;
    if (isNotice(message) && !isBounce) return;
    if (isAsk(message)) return this.answer(message, { reason });
    const receiver = publicAddressOf(this.context.catalog(), to);
    const fields = { type: '@undelivered', ...receiver, reason };
    const bounce = isBounce
      ? { from: to, to, event }
      : createMessage(to, from, { ...fields, event: JSON.parse(event) as Packed });
    const returned = this.withMachinesVersion(
      this.withReturnFields(bounce, { senders }),
      message.release,
    );
    this.#messages.push({ ...returned, isBounce: true, ...(original && { original }) });
  }

  /** Call it if an instance will not take the event on which it failed, which may be a bounce. */
  declineFailedEvent({ failure }: Instance): void {
    if (failure?.declined) this.push(failure.declined);
  }

  /** Adds a message as it is. */
  push(message: Message): void {
    this.#messages.push(message);
  }

  /** Adds the version that has made a message, unless the message names it already. */
  withMachinesVersion<M extends Message>(message: M, machinesVersion: number | undefined): M {
    return message.release !== undefined || !machinesVersion
      ? message
      : { ...message, release: machinesVersion };
  }

  /** Returns what a parent needs for an output that arrives after it has stopped the child. */
  protected lateOutputFields({ isCancelled, senders, droppable }: ParentLink): Partial<Message> {
    if (isCancelled) return {};
    return { isAwaited: true, ...(senders && { senders }), ...(droppable && { droppable }) };
  }

  /** Adds the fields that say when and to which actor a message is returned, and its trace. */
  protected withReturnFields(message: Message, fields: ReturnFields): Message {
    const { senders, returnUnhandled, link, create } = fields;
    const { trace } = this.context;
    return {
      ...message,
      ...(Array.isArray(senders) && { senders }),
      ...(returnUnhandled === true && { returnUnhandled }),
      ...(link !== undefined && { link }),
      ...(create === false && { create }),
      ...(trace !== undefined && { trace }),
    };
  }
}

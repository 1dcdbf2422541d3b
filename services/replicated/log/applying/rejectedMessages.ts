/**
 * Decides the fate of a message that its receiver has not applied.
 *
 * The message returns to its sender as a bounce, the event `@undelivered`. Only the sender's step
 * shows whether a transition takes that event. If none does, and the receiver has failed, threw or
 * has not been started, the message goes back to the receiver, which keeps it in its inbox or as a
 * dead letter.
 *
 * If the sender's chart could never take a bounce, a failed receiver keeps the message at once. A
 * message that comes back after the repair may have been overtaken, so it becomes a dead letter. So
 * does one that the repaired receiver ignores. A receiver at a limit returns the message for good.
 *
 * Invariant: a message is in one place at a time, and ends as applied, as taken back by its sender,
 * or as counted among the dropped ones.
 */
import { CannotApply } from '../../../../actors/applying/stateMachine.js';
import { copyJson, type Packed } from '../../model/packing/pack.js';
import { describeEvent, parseState } from '../../model/packing/packedState.js';
import { Rejection } from '../../model/rejection.js';
import { mayHandle } from '../../model/state/codeIdentity.js';
import { addressOf, type Instance, parseAddress } from '../../model/state/instance.js';
import { createMessage, type Message } from '../../model/state/outbox.js';
import { type Delivery, type Draft, madeBy } from '../../model/stepResult.js';
import { seedOf } from '../../sandbox/stepContext.js';
import type { UndeliveredEvent } from '../../step/messages/sendToInstance.js';
import { keepEvents } from '../../step/stepRunner.js';
import type { ReturnReason } from './outgoingMessages.js';
import type { CoreParts } from './timers.js';

export interface Refusal {
  readonly reason: ReturnReason;
  /** Set if the message can become a dead letter, as when its own step threw or timed out. */
  readonly error?: string;
}

type Bounce = Record<keyof UndeliveredEvent, string> & { readonly reason: ReturnReason };

const rejectionReasons = {
  final: 'ended',
  failed: 'failed',
  threw: 'threw',
  unhandled: 'invalid',
  missing: 'missing',
} as const;

const overtakenText = 'it came back from its sender after the repair, so later ones may be applied';

export class RejectedMessages {
  protected readonly parts: CoreParts;

  constructor(parts: CoreParts) {
    this.parts = parts;
  }

  /** Returns or keeps a message. Returns false if the message must wait. */
  settle(message: Message, { reason, error }: Refusal): boolean {
    const { outgoing, deadLetters } = this.parts;
    const mayBeKept = reason === 'failed' || error !== undefined;
    if (message.isDeadLetter) deadLetters.add(message, error ?? `its delivery ended as ${reason}`);
    else if (!mayBeKept) outgoing.returnToSender(message, reason);
    else if (reason === 'unhandled' && !message.returnUnhandled) return this.#keep(message, error);
    else if (error === undefined && !this.#mayBeTakenBack(message)) return this.#keep(message);
    else {
      const { to, link, create, returnUnhandled } = message;
      const failureId = error === undefined ? this.#failureIdOf(to) : undefined;
      const original = copyJson({ to, link, create, returnUnhandled, error, failureId });
      outgoing.returnToSender(message, reason, original as Message['original']);
    }
    return true;
  }

  /** Keeps a message that its sender has not taken back. Returns false if it must wait. */
  keepDeclined(message: Message): boolean {
    const { to, error, failureId } = message;
    const isStillFailed = this.parts.context.store.get(to)?.failure?.id === failureId;
    return this.#keep(message, error ?? (isStillFailed ? undefined : overtakenText));
  }

  #failureIdOf(address: string): number {
    const { context, writer } = this.parts;
    const instance = context.store.get(address)!;
    if (instance.failure!.id !== undefined) return instance.failure!.id;
    writer.update({ ...instance, failure: { ...instance.failure!, id: instance.version } });
    return instance.version;
  }

  #mayBeTakenBack({ from }: Message): boolean {
    const chart = this.parts.context.store.charts?.machines.get(parseAddress(from).machine);
    return chart === undefined || mayHandle(chart.skeleton, '@undelivered');
  }

  /**
   * Stores a message with an `error` as a dead letter, and any other in the inbox of its failed
   * receiver. Returns false if the message must wait.
   */
  #keep(message: Message, error?: string): boolean {
    const { inbox, deadLetters, outgoing } = this.parts;
    const { to } = message;
    const reason = error === undefined ? 'failed' : 'threw';
    const isFull = error === undefined ? inbox.isFullForFailed(to) : deadLetters.isFullFor(to);
    const fits = !isFull && this.#hasMemory(to, reason);
    if (fits === undefined) return false;
    if (!fits) outgoing.returnToSender(message, reason);
    else if (error === undefined) inbox.add({ ...message, isKept: true });
    else deadLetters.add(message, error);
    return true;
  }

  /** Returns the leader's decision, or undefined if this log entry has no room to record one. */
  #hasMemory(address: string, reason: keyof typeof keepEvents): boolean | undefined {
    const { context, steps } = this.parts;
    const [seed, { lastNumber }] = [seedOf(context.logTimeMs, address) >>> 0, context.store];
    try {
      const step = { address, event: keepEvents[reason], seed, base: undefined, lastNumber };
      return steps.run(step, (): boolean => true);
    } catch (thrown) {
      if (thrown instanceof CannotApply) throw thrown;
      return undefined;
    }
  }

  /** Offers a bounce to a sender that has not failed. Returns false if the bounce must wait. */
  deliverBounce(message: Message, sender: Instance | undefined): boolean {
    const { context, writer } = this.parts;
    const { to: address, senders = [] } = message;
    const bounce = JSON.parse(message.event) as Bounce;
    const declined = this.originalOf(message) && declinedOf(message, bounce.event);
    // A message that waits for a repair will be applied, so it must not be reported as rejected.
    const awaitsRepair = declined !== undefined && declined.error === undefined;
    const problem = `${addressOf(bounce.machine, bounce.key)} rejected a message: ${bounce.reason}`;
    const rejection = new Rejection(rejectionReasons[bounce.reason], problem);
    const report = (): void => writer.reportRejection(address, bounce.event, rejection);
    let isTaken = false;
    if (sender !== undefined && parseState(sender.text).status === 'active') {
      const [to, ...ancestors] = senders;
      const route = to === undefined ? {} : { to, fallbacks: [...ancestors, 0] };
      const onAdmitted = (draft?: Draft): void => {
        // A sender that throws has failed, and gets the bounce again with its `retry`.
        isTaken = draft?.handled !== false;
        if (isTaken || !awaitsRepair) report();
      };
      const delivery = madeBy(message.release, {
        event: bounce,
        ...route,
        ...(declined && { declined }),
      });
      if (!this.applyBounce(sender, delivery, onAdmitted)) return false;
    } else if (!awaitsRepair) {
      if (sender !== undefined) {
        report();
        this.recordIgnored(address, bounce);
      }
      const error = new Error(`${problem}, and its sender ${address} has ended`);
      const fields = { code: 'MESSAGE_UNDELIVERED', undelivered: describeEvent(bounce) };
      context.observer?.onUndelivered(address, Object.assign(error, fields));
    }
    if (!isTaken) this.#decline(message, bounce, declined);
    return true;
  }

  #decline({ link }: Message, bounce: Bounce, declined: Message | undefined): void {
    const { outgoing, deadLetters } = this.parts;
    if (declined !== undefined) return outgoing.push(declined);
    const reason = link?.kind === 'outcome' ? 'lateOutput' : bounce.reason;
    deadLetters.countDropped(addressOf(bounce.machine, bounce.key), bounce.event, reason);
  }

  protected originalOf(bounce: Message): Message['original'] {
    return bounce.original;
  }

  protected recordIgnored(address: string, event: Packed): void {
    this.parts.writer.record(address, 'message', { event, isIgnored: true });
  }

  /** The step may wait for memory many times, but `onAdmitted` is called only once. */
  protected applyBounce(
    sender: Instance,
    delivery: Delivery,
    onAdmitted?: (draft?: Draft) => void,
  ): boolean {
    const { context, steps } = this.parts;
    const source = { number: context.store.version, cause: 'message', onAdmitted } as const;
    return steps.applyInternalEvent(sender, delivery, source);
  }
}

/** Returns the message that goes back to the receiver if the sender does not take its bounce. */
function declinedOf(bounce: Message, event: Packed): Message {
  const { to: sender, original, senders, release, trace } = bounce;
  // The copy has no undefined fields, and so equals one that has passed through a snapshot.
  const fields = copyJson({ ...original, senders, release, trace }) as Partial<Message>;
  return { ...createMessage(sender, original!.to, event), ...fields, isDeclined: true };
}

/**
 * Decides the fate of a message that its receiver has not applied.
 *
 * If the sender's chart names `@undelivered`, the message returns as a bounce, which is that event.
 * Only the sender's step shows whether a transition takes it. If none does, the message goes back
 * to the receiver. The message of any other sender stays with the receiver at once.
 *
 * A failed receiver keeps a message in its inbox, and any other as a dead letter. A message that
 * comes back after the repair may have been overtaken, so it becomes a dead letter too.
 *
 * A child's late output is offered to its parent as `@lateOutput`, and is kept in the same way.
 *
 * Invariant: a message is in one place at a time. It ends as applied or as taken back by its
 * sender, unless that sender or an operator has asked to drop it, which is counted.
 */
import { CannotApply } from '../../../../actors/applying/stateMachine.js';
import { copyJson, type Packed, pack } from '../../model/packing/pack.js';
import { describeEvent, parseState } from '../../model/packing/packedState.js';
import { Rejection } from '../../model/rejection.js';
import { namesEvent } from '../../model/state/codeIdentity.js';
import { addressOf, type Instance, parseAddress } from '../../model/state/instance.js';
import { createMessage, type Message } from '../../model/state/outbox.js';
import { type Delivery, type Draft, madeBy } from '../../model/stepResult.js';
import { seedOf } from '../../sandbox/stepContext.js';
import type { UndeliveredEvent } from '../../step/messages/sendToInstance.js';
import { inboxEvent } from '../../step/stepRunner.js';
import { withVerdict } from './messageChecks.js';
import type { ReturnReason } from './outgoingMessages.js';
import type { CoreParts } from './timers.js';

export interface Refusal {
  readonly reason: ReturnReason;
  /** The error of the message's own step, if that threw or timed out. */
  readonly error?: string;
}

export interface LateOutput {
  /** The public name and the key of the child. */
  readonly machine: string;
  readonly key: string;
  readonly output: Packed | undefined;
}

type Bounce = Record<keyof UndeliveredEvent, string> & { readonly reason: ReturnReason };

const rejectionReasons = {
  final: 'ended',
  failed: 'failed',
  threw: 'threw',
  invalid: 'invalid',
  unhandled: 'invalid',
  missing: 'missing',
} as const;

/** The errors of the dead letters whose steps have not thrown. */
const refusalTexts = {
  final: 'its receiver has ended',
  missing: 'its receiver does not exist',
  unhandled: 'no transition takes it',
  threw: 'its receiver has thrown',
  invalid: 'a schema has rejected it',
  failed: 'its receiver has failed',
} as const;

const overtakenText = 'it came back from its sender after the repair, so later ones may be applied';

export class RejectedMessages {
  protected readonly parts: CoreParts;

  constructor(parts: CoreParts) {
    this.parts = parts;
  }

  /** Returns or keeps a message. Returns false if the message must wait. */
  settle(rejected: Message, refusal: Refusal): boolean {
    const message = withVerdict(this.parts, rejected);
    const { reason } = refusal;
    const entersInbox = reason === 'failed' && !message.isDeadLetter;
    const error = refusal.error ?? (entersInbox ? undefined : refusalTexts[reason]);
    if (message.isDeadLetter || !this.mayTake(message.from, '@undelivered'))
      return this.keep(message, error);
    const { to, link, create, droppable, isAccepted } = message;
    const failureId = error === undefined ? this.failureIdOf(to) : undefined;
    const original = copyJson({ to, link, create, droppable, error, failureId, isAccepted });
    this.parts.outgoing.returnToSender(message, reason, original as Message['original']);
    return true;
  }

  /** Keeps a message that its sender has not taken back. Returns false if it must wait. */
  keepDeclined(message: Message): boolean {
    const { to, error, failureId } = message;
    const isStillFailed = this.parts.context.store.get(to)?.failure?.id === failureId;
    return this.keep(message, error ?? (isStillFailed ? undefined : overtakenText));
  }

  protected failureIdOf(address: string): number {
    const { context, writer } = this.parts;
    const instance = context.store.get(address)!;
    if (instance.failure!.id !== undefined) return instance.failure!.id;
    writer.update({ ...instance, failure: { ...instance.failure!, id: instance.version } });
    return instance.version;
  }

  /** A wildcard does not count as naming the event, because it would lose what the event holds. */
  protected mayTake(address: string, type: string): boolean {
    const chart = this.parts.context.store.charts?.machines.get(parseAddress(address).machine);
    return chart === undefined || namesEvent(chart.skeleton, type);
  }

  /**
   * Stores a message with an `error` as a dead letter, and any other in the inbox of its failed
   * receiver. Returns false if the message must wait in another group, because memory is full.
   */
  protected keep(message: Message, error?: string): boolean {
    const { inbox, deadLetters } = this.parts;
    const isStored = message.atMs !== undefined;
    if (message.droppable && !message.isDeadLetter)
      deadLetters.countDropped(message.to, JSON.parse(message.event) as Packed, 'droppable');
    else if (!isStored && !hasMemoryToHold(this.parts, message)) return false;
    else if (error === undefined) inbox.keep(message);
    else deadLetters.add(message, error);
    return true;
  }

  /** Offers a bounce to a sender that has not failed. Returns false if the bounce must wait. */
  deliverBounce(message: Message, sender: Instance | undefined): boolean {
    const { context, writer } = this.parts;
    const { to: address } = message;
    const bounce = JSON.parse(message.event) as Bounce;
    const declined = this.originalOf(message) && declinedOf(message, bounce.event);
    const isQuiet = declined !== undefined && this.isHarmless(declined);
    const problem = `${addressOf(bounce.machine, bounce.key)} rejected a message: ${bounce.reason}`;
    const rejection = new Rejection(rejectionReasons[bounce.reason], problem);
    const report = (): void => writer.reportRejection(address, bounce.event, rejection);
    let isTaken = false;
    if (sender !== undefined && parseState(sender.text).status === 'active') {
      const onAdmitted = (draft?: Draft): void => {
        // A sender that throws has failed, and gets the bounce again with its `retry`.
        isTaken = draft?.handled !== false;
        if (isTaken || !isQuiet) report();
      };
      const delivery = madeBy(message.release, {
        event: bounce,
        ...routeOf(message),
        ...(declined && { declined }),
      });
      if (this.mayTake(address, bounce.type) && !this.applyBounce(sender, delivery, onAdmitted))
        return false;
    } else if (!isQuiet) {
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

  /** Offers a late output to a parent that has not failed. Returns false if it must wait. */
  deliverLateOutput(message: Message, parent: Instance | undefined, late: LateOutput): boolean {
    const { deadLetters } = this.parts;
    const { from, to, droppable, release: machinesVersion, trace } = message;
    const event = copyJson({ type: '@lateOutput', ...late }) as Packed;
    const fields = copyJson({ create: false, release: machinesVersion, trace }) as Partial<Message>;
    const letter = { ...createMessage(from, to, event), ...fields };
    const isActive = parent !== undefined && parseState(parent.text).status === 'active';
    const error = isActive ? refusalTexts.unhandled : refusalTexts[parent ? 'final' : 'missing'];
    const isUndefined = JSON.stringify(late.output) === JSON.stringify(pack(undefined, 'output'));
    const isWorthKeeping = !isUndefined && !droppable;
    let isTaken = false;
    if (isActive && this.mayTake(to, '@lateOutput')) {
      // If the parent throws, this waits in its failure. Only a served shard may send it later.
      const declined = { ...letter, from: to, error, isDeclined: true } as const;
      const delivery = { event, ...routeOf(message), ...(isWorthKeeping && { declined }) };
      const onAdmitted = (draft?: Draft): void => void (isTaken = draft?.handled !== false);
      if (!this.applyBounce(parent, madeBy(machinesVersion, delivery), onAdmitted)) return false;
    } else if (parent !== undefined) this.recordIgnored(to, event);
    if (isTaken) return true;
    if (isWorthKeeping) deadLetters.add(letter, error);
    else if (droppable) deadLetters.countDropped(to, event, 'droppable');
    else deadLetters.countDropped(addressOf(late.machine, late.key), event, 'lateOutput');
    return true;
  }

  #decline({ link }: Message, bounce: Bounce, declined: Message | undefined): void {
    const { outgoing, deadLetters } = this.parts;
    if (declined !== undefined) return outgoing.push(declined);
    const refusal = bounce.reason === 'invalid' ? 'threw' : bounce.reason;
    const reason = link?.kind === 'outcome' ? 'lateOutput' : refusal;
    deadLetters.countDropped(addressOf(bounce.machine, bounce.key), bounce.event, reason);
  }

  /** A message that will be applied after a repair, or may be dropped, is not reported. */
  protected isHarmless({ error, droppable }: Message): boolean {
    return error === undefined || droppable === true;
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
    const source = { number: context.store.revision, cause: 'message', onAdmitted } as const;
    return steps.applyInternalEvent(sender, delivery, source);
  }
}

/** Returns the actor that has sent a message or started a child, and then its ancestors. */
function routeOf({ senders = [] }: Message): Pick<Delivery, 'to' | 'fallbacks'> {
  const [to, ...ancestors] = senders;
  return to === undefined ? {} : { to, fallbacks: [...ancestors, 0] };
}

/** Returns the message that goes back to the receiver if the sender does not take its bounce. */
function declinedOf(bounce: Message, event: Packed): Message {
  const { to: sender, original, senders, release: machinesVersion, trace } = bounce;
  // The copy has no undefined fields, and so equals one that has passed through a snapshot.
  const fields = copyJson({
    ...original,
    senders,
    release: machinesVersion,
    trace,
  }) as Partial<Message>;
  return { ...createMessage(sender, original!.to, event), ...fields, isDeclined: true };
}

/**
 * Returns the leader's decision whether a receiver may store a message. One from this group takes
 * the same memory there as in the outbox.
 */
export function hasMemoryToHold(
  { context, steps }: CoreParts,
  { from, to: address }: Message,
): boolean {
  const { store, logTimeMs } = context;
  if (store.isServed(from)) return true;
  const [seed, { lastNumber }] = [seedOf(logTimeMs, address) >>> 0, store];
  try {
    return steps.run({ address, event: inboxEvent, seed, base: undefined, lastNumber }, () => true);
  } catch (thrown) {
    if (thrown instanceof CannotApply) throw thrown;
    return false;
  }
}

/** Delivers messages to the instances of this group, as part of applying a log entry. */

import { CannotApply } from '../../../../actors/applying/stateMachine.js';
import { asError } from '../../../../actors/raftError.js';
import { parseBuiltInEvent } from '../../../../machines/xstate/xstateInternals.js';
import { limits } from '../../model/limits.js';
import type { Packed } from '../../model/packing/pack.js';
import { parseState } from '../../model/packing/packedState.js';
import { Rejection, SchemaRejection } from '../../model/rejection.js';
import { handlersOf } from '../../model/state/codeIdentity.js';
import { addressOf, type Instance, parseAddress } from '../../model/state/instance.js';
import { unpackEvent } from '../../model/state/instanceCommand.js';
import type { InstanceStore } from '../../model/state/instanceStore.js';
import {
  channelOf,
  lengthOf,
  type Message,
  messageLimits,
  type NumberedMessage,
  rotationOf,
  type Watermark,
  watermarksOf,
} from '../../model/state/outbox.js';
import { shardOfAddress } from '../../model/state/shardMapping.js';
import { statusAndValueOf } from '../../model/state/stateText.js';
import type { Delivery, Draft } from '../../model/stepResult.js';
import { shortMessageOf } from '../../reads/listing/instanceSummary.js';
import { seedOf } from '../../sandbox/stepContext.js';
import { publicAddressOf } from '../../step/machineVersions.js';
import { cancellation, isNotice, type LinkOutcome, stopEvent } from '../../step/messages/links.js';
import { isAsk } from '../../step/messages/questions.js';
import { awaitingActorsOf } from './awaitingActors.js';
import { applyLinkEnd, deliveryOf, startChild } from './linkDelivery.js';
import { needsCheck, withVerdict } from './messageChecks.js';
import { OutcomeRuns, outcomesAfter } from './outcomeRuns.js';
import { hasMemoryToHold, type Refusal, type RejectedMessages } from './rejectedMessages.js';
import type { CoreParts } from './timers.js';

/** The pause between two entries that continue a chain of messages, in ms. */
const chainPauseMs = 10;
/** The pause before a message that found the outbox full is tried again, in ms. */
const backpressurePauseMs = 100;
/** A `flush` takes no further shard once this many messages of links have run a step in vain. */
const refusedPerFlushMax = 64;

/** The version and the id of the charts that the sending group runs. Empty for this group. */
interface SendingGroup {
  readonly release?: number;
  readonly charts?: string | undefined;
}

/** A message that is being delivered, and the outcomes that may share its step. */
interface Run {
  readonly first: Message;
  readonly getFollowing: () => readonly Message[];
  /** How many messages its delivery covers. */
  count: number;
}

export class MessageDelivery {
  /**
   * How long the leader should wait before it proposes the next `flush`, in ms. It leaves the log
   * to others while instances keep responding to each other. This is a local hint.
   */
  flushPauseMs = 0;
  protected readonly parts: CoreParts;
  #deliveredCount = 0;
  #refusedCount = 0;
  #isFlush = false;
  #isInCall = false;
  readonly #rejected: RejectedMessages;
  readonly #runs: OutcomeRuns;
  #run: Run | undefined;
  /** The messages that `finishCall` has left to `finishEntry`, and their pairs of instances. */
  #deferred: { readonly messages: Message[]; readonly pairs: Set<string> } | undefined;

  constructor(parts: CoreParts, rejected: RejectedMessages) {
    this.#rejected = rejected;
    this.#runs = new OutcomeRuns(parts);
    this.parts = parts;
  }

  beginEntry(): void {
    this.parts.outgoing.beginEntry();
    this.parts.context.message = undefined;
    this.#deliveredCount = this.#refusedCount = 0;
    this.#isFlush = this.#isInCall = false;
    this.#run = undefined;
    this.#deferred = undefined;
  }

  /**
   * Delivers a call's own messages within this group: those of the called instance, and those that
   * they cause. They have a count and a budget of their own, so that neither the speed of the
   * leader nor other work in the entry decides what the caller can read next. Returns their work,
   * which the entry's budget does not include yet.
   */
  finishCall(call: unknown): number {
    const { outgoing, context } = this.parts;
    const { machine, key } = Object(call) as Record<string, unknown>;
    if (typeof machine !== 'string' || typeof key !== 'string') return 0;
    const collected = outgoing.take();
    if (collected === undefined) return 0;
    const [{ store }, called] = [context, addressOf(machine, key)];
    const entryWork = store.work;
    let count = 0;
    [store.work, this.#isInCall] = [0, true];
    for (let round: typeof collected | undefined = collected; round; round = outgoing.take()) {
      for (const message of round) {
        const isOwn = round !== collected || message.from === called;
        const isTried = isOwn && count < messageLimits.ownMessagesMax && this.#canGoFirst(message);
        if (isTried) count++;
        if (!isTried || !this.deliver(message)) this.#defer(message);
      }
    }
    const ownWork = store.work;
    [store.work, this.#isInCall] = [entryWork, false];
    return ownWork;
  }

  /** A message may pass all others, except those between the same two instances. */
  #canGoFirst(message: Message): boolean {
    const { store } = this.parts.context;
    if (store.isOverBudget || !store.isServed(message.to)) return false;
    // Such a receiver would first handle its whole inbox, which must take turns.
    if (store.get(message.to)?.pause?.isCatchingUp) return false;
    return !this.#deferred?.pairs.has(pairOf(message)) && !store.outbox.hasWaitingBetween(message);
  }

  #defer(message: Message): void {
    this.#deferred ??= { messages: [], pairs: new Set() };
    this.#deferred.messages.push(message);
    this.#deferred.pairs.add(pairOf(message));
  }

  /**
   * Delivers the messages that the current log entry has produced, or puts them into the outbox. A
   * message that is delivered at once needs no sequence number, because it cannot be duplicated.
   */
  finishEntry(): void {
    const { store, logTimeMs } = this.parts.context;
    // A delivery may send more messages, which the next round of this loop handles.
    for (let chainLength = 1; ; chainLength++) {
      const messages = this.#deferred?.messages ?? this.parts.outgoing.take();
      this.#deferred = undefined;
      if (messages === undefined) return;
      const isChainCut = chainLength > this.chainLengthMax;
      let deliveredUntil = 0;
      for (const [index, message] of messages.entries()) {
        if (!isChainCut && index >= deliveredUntil && this.#isDirect(message) && this.#hasBudget) {
          const getFollowing = () => outcomesAfter(messages, index, this.#isDirect);
          deliveredUntil = index + this.#deliverRun(message, getFollowing);
        }
        if (index < deliveredUntil) continue;
        const to = shardOfAddress(message.to);
        store.outbox.add(this.withIdentity(message), logTimeMs);
        const isReply = this.#deliveredCount > 0 && (chainLength > 1 || this.#isFlush);
        if (isReply && store.serves(to) && !store.isOverBudget) this.flushPauseMs ||= chainPauseMs;
      }
    }
  }

  readonly #isDirect = (message: Message): boolean => {
    const [{ store }, to] = [this.parts.context, shardOfAddress(message.to)];
    return store.serves(to) && !store.outbox.hasWaiting(shardOfAddress(message.from), to);
  };

  /** Delivers a message, and perhaps outcomes after it. Returns how many: 0 if it must wait. */
  #deliverRun(first: Message, getFollowing: Run['getFollowing']): number {
    const run = (this.#run = { first, getFollowing, count: 1 });
    const isDelivered = this.deliver(first);
    this.#run = undefined;
    return isDelivered ? run.count : 0;
  }

  /** Whether a parent with this many running children may take several outcomes in one step. */
  protected isWide(childCount: number): boolean {
    return childCount >= limits.wideChildrenMin;
  }

  /** Delivers waiting messages whose sender and receiver are both in this group. */
  flush(): void {
    const { outbox, serves } = this.parts.context.store;
    this.#isFlush = true;
    this.flushPauseMs = 0;
    for (const to of outbox.destinations()) {
      if (!this.#hasBudget || this.#refusedCount >= refusedPerFlushMax) break;
      if (!serves(to)) continue;
      const messages = outbox.batchFor(to, serves);
      const received = this.accept(messages);
      if (received.length < messages.length)
        this.confirm(received.length > 0 ? rotationOf(messages) : this.rotationOfRefused(messages));
      this.confirm(watermarksOf(received));
    }
    if (this.#deliveredCount === 0) this.flushPauseMs = backpressurePauseMs;
  }

  protected rotationOfRefused(batch: readonly NumberedMessage[]): Watermark[] {
    return rotationOf(batch, this.parts.context.logTimeMs);
  }

  /**
   * Delivers messages from an outbox, and skips duplicates by their sequence numbers. Returns the
   * messages that are now received. The others exceed the budget of the entry, or must wait for
   * capacity or a deploy, and with them all later messages of their channel.
   */
  accept(
    messages: readonly NumberedMessage[],
    sender: SendingGroup = {},
  ): readonly NumberedMessage[] {
    const { store } = this.parts.context;
    const waitingChannels = new Set<number>();
    const received: NumberedMessage[] = [];
    const isNext = (message: NumberedMessage): boolean =>
      !store.outbox.isReceived(message) && !waitingChannels.has(channelOf(message));
    for (const [index, message] of messages.entries()) {
      if (!store.outbox.isReceived(message)) {
        const mustWait = store.isOverBudget || waitingChannels.has(channelOf(message));
        const versioned = this.parts.outgoing.withMachinesVersion(message, sender.release);
        const admitted = mustWait ? undefined : this.admit(versioned, sender.charts);
        const getFollowing = () => outcomesAfter(messages, index, isNext);
        const count = admitted === undefined ? 0 : this.#deliverRun(admitted, getFollowing);
        if (count === 0) {
          waitingChannels.add(channelOf(message));
          continue;
        }
        for (const it of messages.slice(index, index + count)) store.outbox.markReceived(it);
      }
      received.push(message);
    }
    return received;
  }

  /** Removes delivered messages from the outbox, except those of shards that are being moved. */
  confirm(watermarks: readonly Watermark[]): void {
    const { outbox, serves } = this.parts.context.store;
    for (const watermark of watermarks) if (serves(watermark[0])) outbox.confirm(watermark);
  }

  get #hasBudget(): boolean {
    const { isOverBudget } = this.parts.context.store;
    return !isOverBudget && this.#deliveredCount < messageLimits.deliveredPerEntryMax;
  }

  /**
   * Delivers a message, adds it to its receiver's inbox, or returns it to its sender. Returns false
   * if the message must wait. `heldSinceMs` is given for a message from an inbox.
   */
  deliver(message: Message, heldSinceMs?: number): boolean {
    const { store } = this.parts.context;
    // The wake-up may wait behind this message, so any message has its effect.
    if (store.get(message.to)?.pause?.isCatchingUp) this.catchUp(message.to);
    const { pause } = store.get(message.to) ?? {};
    if (message.isWakeUp) return pause?.isCatchingUp !== true;
    store.work += lengthOf(message);
    const isDeclined = this.arrivesDeclined(message);
    if (pause !== undefined && message.link?.kind !== 'start' && !isDeclined) {
      const isHeld = this.hold(message, heldSinceMs);
      if (isHeld) this.#deliveredCount++;
      return isHeld;
    }
    const { steps, outgoing } = this.parts;
    steps.setCause(message.trace);
    this.parts.context.message = message;
    const outerLengthMax = outgoing.setOutboxLimit(
      isNotice(message) ? Number.POSITIVE_INFINITY : messageLimits.outboxLengthForRepliesMax,
    );
    try {
      let isDelivered: boolean;
      if (isDeclined) isDelivered = this.#rejected.keepDeclined(this.withIdentity(message));
      else if (message.link?.kind === 'start') isDelivered = startChild(this.parts, message);
      else if (isNotice(message)) isDelivered = this.deliverNotice(message, heldSinceMs);
      else isDelivered = this.#deliverEvent(message, heldSinceMs);
      if (isDelivered) this.#deliveredCount++;
      else if (message.link !== undefined) this.#refusedCount++;
      // Only a delivery ends a turn, so messages that must wait cannot starve those behind them.
      if (isDelivered && !this.#isInCall && this.parts.context.runner.isTurnOver?.('messages'))
        store.work += limits.workPerEntryMax;
      return isDelivered;
    } finally {
      outgoing.setOutboxLimit(outerLengthMax);
      this.parts.context.message = undefined;
    }
  }

  /**
   * Ends the pause of an instance, if it has one, and lets it handle its inbox and its due timers
   * in the order of their times. If the entry's budget ends first, or a step must wait, a later
   * entry continues. If the instance fails, the rest waits for the next repair.
   */
  catchUp(address: string): void {
    const { context, inbox, upgrader } = this.parts;
    const { store } = context;
    if (upgrader.tryAdapt(address) === 'waits') return;
    const instance = store.get(address);
    if (instance === undefined) return;
    if (instance.pause !== undefined)
      store.change({ ...instance, pause: undefined, lastNumber: store.lastNumber });
    let triedCount = 0;
    inbox.drain(instance, (message, atMs) => {
      if (triedCount++ > 0 && store.isOverBudget) return false;
      return this.#fireUntil(address, atMs) && this.deliver(this.admit(message, undefined)!, atMs);
    });
    if (store.outbox.inboxes.lengthFor(address) > 0)
      return inbox.catchUpLater(address, instance.pause?.isCatchingUp);
    // An activity must not start again in a state whose deadline has passed.
    this.#fireUntil(address, context.logTimeMs);
  }

  /**
   * Delivers the dead letters that are numbered up to `until`, as far as the entry's budget allows.
   * One that is rejected again gets a higher number. Returns how many it has not reached.
   */
  redeliver(address: string, until: number): number {
    const { store } = this.parts.context;
    const letters = store.outbox.deadLetters.of(address).filter(({ number }) => number <= until);
    let count = 0;
    for (const letter of letters) {
      const instance = store.get(address);
      if (instance !== undefined && statusAndValueOf(instance).status !== 'active') break;
      if ((count > 0 && !this.#hasBudget) || !this.deliver(letter)) break;
      count++;
    }
    store.outbox.deadLetters.take(address, count);
    return letters.length - count;
  }

  /** Fires an instance's timers. Returns false if one must wait, or if the instance has failed. */
  #fireUntil(address: string, untilMs: number): boolean {
    const { context, timers, steps } = this.parts;
    try {
      timers.fireBeforeEvent(address, untilMs);
    } catch (thrown) {
      if (steps.mustWait(thrown)) return false;
      throw thrown;
    }
    return context.store.get(address)?.failure === undefined;
  }

  /** Adds a message to the inbox of its receiver. Returns false if the message must wait. */
  protected hold(message: Message, _heldSinceMs: number | undefined): boolean {
    const isSignal = isNotice(message) && message.event.length <= limits.signalBytesMax;
    if (!isSignal && !this.hasMemoryToHold(message)) return false;
    return this.parts.inbox.add(this.withIdentity(withVerdict(this.parts, message)));
  }

  protected hasMemoryToHold(message: Message): boolean {
    return hasMemoryToHold(this.parts, message);
  }

  /** Records the code that a message is meant for, since a deploy may come before its delivery. */
  protected withIdentity(message: Message): Message {
    if (message.isBounce || message.link?.kind === 'outcome') return message;
    const handlers = this.handlersFor(message);
    return handlers === undefined ? message : { ...message, handlers };
  }

  /** Returns undefined while a message must wait for a deploy to reach both groups. */
  protected admit(message: Message, senderCharts: string | undefined): Message | undefined {
    const { machinesVersion, charts } = this.parts.context.store;
    if (senderCharts !== undefined && (message.release ?? 1) > machinesVersion) return undefined;
    if (message.handlers === undefined || message.handlers === this.handlersFor(message))
      return message;
    const isDeploying = senderCharts !== undefined && senderCharts !== charts?.packed.active.id;
    if (isDeploying) return undefined;
    return message;
  }

  protected handlersFor({ to, event, link }: Message): string | undefined {
    const chart = this.parts.context.store.charts?.machines.get(parseAddress(to).machine);
    if (link?.kind === 'start') return chart?.name;
    return handlersOf(chart, unpackEvent({ event: JSON.parse(event) }).type);
  }

  protected get chainLengthMax(): number {
    return messageLimits.chainLengthMax;
  }

  /** Applies, returns or keeps a message that is not a notice. Returns false if it must wait. */
  #deliverEvent(message: Message, heldSinceMs: number | undefined): boolean {
    const result = this.receive(message, heldSinceMs);
    if (result === 'backpressure') return false;
    const refusal = 'handled' in result ? this.refusalOf(message, result) : result;
    if (isAsk(message))
      this.parts.outgoing.answer(message, refusal ?? { replyJson: (result as Draft).replyJson });
    if (refusal === undefined || isAsk(message)) return true;
    const mayEnterInbox = refusal.reason === 'failed' && refusal.error === undefined;
    return this.#rejected.settle(mayEnterInbox ? this.withIdentity(message) : message, refusal);
  }

  /**
   * Applies a message as if a client had sent its event. Returns the step, or why there is none.
   */
  protected receive(message: Message, heldSinceMs?: number): Draft | Refusal | 'backpressure' {
    const { context, timers, steps, writer } = this.parts;
    const [address, event] = [message.to, JSON.parse(message.event) as Packed];
    try {
      timers.fireBeforeEvent(address, heldSinceMs);
      if (isMissing(context.store, message)) return { reason: 'missing' };
      // A message that is already in the inbox stays there.
      if (this.awaitsRepair(address))
        return heldSinceMs === undefined ? { reason: 'failed' } : 'backpressure';
      return steps.applyEvent(
        address,
        {
          event,
          from: message.release,
          needsCheck: needsCheck(message),
          ...(isAsk(message) && { call: 'plain' }),
        },
        seedOf(context.logTimeMs, address),
        'message',
      );
    } catch (thrown) {
      if (thrown instanceof CannotApply) throw thrown;
      if (steps.mustWait(thrown)) return 'backpressure';
      const instance = context.store.get(address);
      if (thrown instanceof Rejection && thrown.reason === 'missing')
        return this.refusalOfEarly(thrown);
      if (instance === undefined && context.store.receipts.isKeyUsed(address))
        return { reason: 'final' };
      const error = errorTextOf(thrown);
      const reason = thrown instanceof SchemaRejection ? 'invalid' : 'threw';
      if (instance === undefined) return { reason, error };
      writer.reportRejection(address, event, asError(thrown));
      if (instance.failure !== undefined) return { reason: 'failed', error };
      const isActive = parseState(instance.text).status === 'active';
      return isActive ? { reason, error } : { reason: 'final' };
    }
  }

  /** Returns the refusal of a message that has overtaken its receiver's `start`. */
  protected refusalOfEarly(rejection: Rejection): Refusal {
    return { reason: 'missing', error: errorTextOf(rejection) };
  }

  protected awaitsRepair(address: string): boolean {
    return this.parts.context.store.get(address)?.failure !== undefined;
  }

  protected arrivesDeclined({ isDeclined, isKept, isDeadLetter }: Message): boolean {
    return isDeclined === true && !isKept && !isDeadLetter;
  }

  /** Returns why a message counts as rejected although its step has succeeded, if it does. */
  protected refusalOf(_message: Message, { handled, state }: Draft): Refusal | undefined {
    if (handled) return undefined;
    // An instance whose initial state is final has not seen the event.
    return { reason: state.status === 'active' ? 'unhandled' : 'final' };
  }

  /**
   * Applies a bounce or the end of a link like the event of a timer: the instance fails if its
   * machine throws. Neither creates an instance, or causes a bounce.
   */
  protected deliverNotice(message: Message, heldSinceMs?: number): boolean {
    const { context, timers, steps } = this.parts;
    const [{ store }, address] = [context, message.to];
    // The end of a link does not wait, because outcomes may be what fills the outbox.
    const isFull = store.outbox.length >= messageLimits.outboxLengthForRepliesMax;
    if (isFull && message.link === undefined) return false;
    try {
      timers.fireBeforeEvent(address, heldSinceMs);
    } catch (thrown) {
      if (steps.mustWait(thrown)) return false;
      throw thrown;
    }
    const instance = store.get(address);
    if (instance?.failure !== undefined) return this.hold(message, heldSinceMs);
    if (message.link === undefined) return this.#rejected.deliverBounce(message, instance);
    const isOutcome = message.link.kind === 'outcome';
    const actors = instance && isOutcome ? awaitingActorsOf(instance, store) : [];
    const run = this.#run;
    if (run?.first === message && this.isWide(actors.length)) {
      const count = this.#runs.apply([message, ...run.getFollowing()], instance!, actors);
      run.count = Math.max(1, count);
      this.#deliveredCount += run.count - 1;
      if (count > 0) return true;
    }
    const delivery = instance && deliveryOf(message, instance, actors);
    if (delivery !== undefined && statusAndValueOf(instance!).status === 'active')
      return this.endLink(message, instance!, delivery);
    // If a cancellation is too late, the parent learns that from the child's outcome.
    return message.link.kind === 'cancel' || this.deliverLateOutcome(message, instance);
  }

  /** Applies an outcome or a cancellation. Returns false if the message must wait. */
  protected endLink(message: Message, instance: Instance, delivery: Delivery): boolean {
    if (message.link!.kind !== 'cancel')
      return applyLinkEnd(this.parts, message, instance, delivery);
    const child = { ...instance, parent: { ...instance.parent!, isCancelled: true as const } };
    // The step may end the child, whose output must then not count as awaited.
    const onAdmitted = (): void => void this.parts.writer.update(child);
    const end = this.isStoppedBy(message) ? { event: stopEvent } : delivery;
    return applyLinkEnd(this.parts, message, child, end, onAdmitted);
  }

  /** A wildcard does not count as naming the event, because it does not ask to clean up. */
  protected isStoppedBy({ to, stops }: Message): boolean {
    const chart = this.parts.context.store.charts?.machines.get(parseAddress(to).machine);
    return stops === true && chart?.skeleton.events?.includes(cancellation.type) === false;
  }

  /**
   * Handles the outcome of a child that its parent has stopped. If the child has finished without
   * receiving `@cancelled`, its output is a late output. Others enter only the history.
   */
  protected deliverLateOutcome(message: Message, parent: Instance | undefined): boolean {
    const { context, writer } = this.parts;
    const { type, output, error } = JSON.parse(message.event) as LinkOutcome;
    if (message.isAwaited !== true) {
      const event = { type, ...(error === undefined ? { output: output! } : { error }) };
      if (parent !== undefined)
        writer.record(parent.address, 'message', { event, isIgnored: true });
      return true;
    }
    const child = publicAddressOf(context.catalog(), parseBuiltInEvent(type)!.about);
    return this.#rejected.deliverLateOutput(message, parent, { ...child, output });
  }
}

function pairOf({ from, to }: Message): string {
  return `${from.length} ${from}${to}`;
}

/** Returns a copy of the start of an error's message, since a slice would keep all of it alive. */
function errorTextOf(thrown: unknown): string {
  const message = typeof thrown === 'string' ? thrown : shortMessageOf(Object(thrown));
  return JSON.parse(JSON.stringify(message.slice(0, messageLimits.errorLengthMax))) as string;
}

function isMissing(store: InstanceStore, { to, link, create }: Message): boolean {
  if (link !== undefined && link.kind !== 'ask') return store.get(to)?.parent?.id !== link.id;
  return create === false && store.get(to) === undefined && !store.receipts.isKeyUsed(to);
}

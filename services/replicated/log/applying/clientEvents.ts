/** Applies the events of clients, deduplicates them by their ids, and builds the replies. */

import { CannotApply } from '../../../../actors/applying/stateMachine.js';
import { limits } from '../../model/limits.js';
import type { Packed } from '../../model/packing/pack.js';
import { PackedInput } from '../../model/packing/packedInput.js';
import type { PackedState } from '../../model/packing/packedState.js';
import { isTemporary, Rejection } from '../../model/rejection.js';
import { encodeRejection } from '../../model/rejectionCodec.js';
import { handlersOf } from '../../model/state/codeIdentity.js';
import { storedKindOf } from '../../model/state/commandCodec.js';
import {
  digestOfEvents,
  type EventDigest,
  isOtherEvent,
} from '../../model/state/ids/eventDigest.js';
import type { Receipt } from '../../model/state/ids/receiptRecord.js';
import { truncateErrors } from '../../model/state/ids/receipts.js';
import { combineReceipts, receiptFor } from '../../model/state/ids/sharedReceipts.js';
import { addressOf } from '../../model/state/instance.js';
import {
  awaitsReply,
  type BatchCommand,
  type BatchResult,
  commandLimits,
  type EventOutcome,
  forbidsCreation,
  type InstanceCommand,
  type InstanceResult,
  type InstanceView,
  type Rejected,
  rejectsUnhandled,
  resolveAddress,
  type SendCommand,
  type SenderVersion,
  type SendResult,
  unpackEvent,
  usedKeyRejection,
} from '../../model/state/instanceCommand.js';
import { type TextHolder, textIn } from '../../model/state/patchedText.js';
import { resultStateOf, unparsedStateOf } from '../../model/state/stateText.js';
import type { Delivery, Draft, Writable } from '../../model/stepResult.js';
import { parseSystemCommand } from '../../model/systemCommand.js';
import { seedOf } from '../../sandbox/stepContext.js';
import { versionOfSender } from '../../step/adapting/payloadVersions.js';
import { Backpressure, type MachineStep } from '../../step/stepRunner.js';
import { BatchResultBuilder, changeResultOf } from './batchResult.js';
import type { MessageDelivery } from './messageDelivery.js';
import type { CoreParts } from './timers.js';

/**
 * The work of its calls' own messages after which a batch ends. It is high, because the later calls
 * of a client without a router can overtake the rest of a batch.
 */
const messageWorkPerBatchMax = 8 * limits.workPerEntryMax;

export class ClientEvents {
  protected readonly parts: CoreParts;

  constructor(parts: CoreParts) {
    this.parts = parts;
  }

  /** Applies an event, creating the instance if needed. An event that throws has no effect. */
  send(command: InstanceCommand, index: number, logTimeMs: number): Draft {
    const { timers, steps } = this.parts;
    const address = this.#prepare(command, logTimeMs);
    unpackEvent(command);
    this.assertVersion(command);
    timers.fireBeforeEvent(address);
    const from = versionOfSender(command);
    const delivery: Delivery = {
      event: command.event as never,
      from,
      call: 'plain',
      rejectsUnhandled: this.isStrict(command),
    };
    const draft = steps.applyEvent(address, delivery, seedOf(index, address));
    this.#chargeReply(draft);
    return draft;
  }

  /** Returns the reply to `send`. */
  replyOf(draft: Draft, index: number): InstanceResult {
    if (!this.needsReplies) return { index } as InstanceResult;
    const { logTimeMs: at, store, hasJsonResults } = this.parts.context;
    if (hasJsonResults && draft.isChanged) return changeResultOf(draft, store, index, at);
    const { version: revision, snapshot, release: machinesVersion } = this.viewAfter(draft);
    const result = { index, version: revision, snapshot, at, handled: draft.handled };
    if (draft.replyJson !== undefined) Object.assign(result, { replyJson: draft.replyJson });
    return machinesVersion === undefined ? result : { ...result, release: machinesVersion };
  }

  /** Applies events for several instances. Each is accepted or rejected on its own. */
  sendBatch(
    { commands }: BatchCommand,
    index: number,
    logTimeMs: number,
    messages: Pick<MessageDelivery, 'finishCall'>,
  ): BatchResult {
    const { store } = this.parts.context;
    const batch = this.needsReplies ? new BatchResultBuilder(index, logTimeMs) : undefined;
    let [length, messageWork] = [0, 0];
    for (const command of commands) {
      if (length >= commandLimits.batchResultLengthMax || store.isOverBudget) break;
      if (messageWork >= messageWorkPerBatchMax) break;
      try {
        const send = this.batchedSendOf(command);
        if (send !== undefined) {
          const result = this.sendAll(send, index, logTimeMs, true);
          const shown = this.omitsState(send)
            ? undefined
            : store.get(addressOf(send.machine, send.key));
          const text = shown && textIn(shown);
          batch?.add(result, result.snapshot === undefined ? text : undefined);
          length += text?.length ?? 0;
        } else {
          const draft = this.send(command as InstanceCommand, index, logTimeMs);
          if (draft.isChanged) batch?.addChange(draft, store);
          else batch?.add(this.replyOf(draft, index));
          length += textIn(draft).length;
        }
      } catch (thrown) {
        if (thrown instanceof CannotApply) throw thrown;
        batch?.add(this.rejectionOf(thrown));
      }
      messageWork += messages.finishCall(command);
    }
    store.work += messageWork;
    return batch?.finish() ?? { index, at: logTimeMs, results: [] };
  }

  /**
   * Applies a list of events to one instance, unless the command's id marks it as a duplicate. No
   * event has an effect if it throws. With `isBatched`, the result may leave out the stored state.
   */
  sendAll(command: SendCommand, index: number, logTimeMs: number, isBatched = false): SendResult {
    const address = this.#prepare(command, logTimeMs);
    const { context, steps } = this.parts;
    const { store } = context;
    const { id, start, events } = command;
    const from = versionOfSender(command);
    const receipt = this.receiptOf(command, address);
    const obstacle = this.#fireTimers(command, address, receipt);
    const digest = this.digestOf(command);
    if (digest !== undefined && isOtherEvent(receipt?.digest, digest)) {
      const rejection = this.rejectionOf(reusedIdRejection(receipt!));
      const outcomes = events.map(() => rejection);
      return { index, outcomes, ...this.#currentView(command, address) };
    }
    if (receipt !== undefined && events.length === 0) this.assertRepeatable(address);
    if (receipt !== undefined && receipt.isPartial !== true) {
      const {
        address: _,
        id: _id,
        unknownType: _type,
        digest: _digest,
        ...originalResult
      } = receipt;
      for (const outcome of receipt.outcomes) if ('handled' in outcome) this.#chargeReply(outcome);
      return { ...originalResult, ...this.#currentView(command, address), duplicate: true };
    }
    const outcomes: EventOutcome[] = [...(receipt?.outcomes ?? [])];
    if (receipt !== undefined && obstacle !== undefined) {
      while (outcomes.length < events.length) outcomes.push(this.rejectionOf(obstacle));
      return { index, outcomes, ...this.#currentView(command, address) };
    }
    const leavesIdToStep = id !== undefined && this.leavesIdToStep(command, address);
    if (id !== undefined && !leavesIdToStep) this.receipts.reserve(logTimeMs);
    const isCreated =
      typeof start === 'object' && receipt === undefined && store.get(address) === undefined;
    if (isCreated) {
      const input = start.input === undefined ? undefined : this.inputOf(start.input, from);
      steps.start(address, input, seedOf(index, address));
    }
    const call = id === undefined ? 'plain' : 'withId';
    const isStrict = rejectsUnhandled(start) || this.isStrict(command);
    const opens = awaitsReply(start) ? { id: id!, index, digest } : undefined;
    let draft: Draft | undefined;
    for (const [position, event] of events.entries()) {
      if (position < outcomes.length) continue;
      if (position > 0 && command.isDivisible === true && store.isOverBudget) break;
      try {
        unpackEvent({ event });
        if (forbidsCreation(start) && store.get(address) === undefined)
          throw store.receipts.isKeyUsed(address)
            ? usedKeyRejection(address)
            : new Rejection('missing', `${address} does not exist, and the call has create: false`);
        draft = steps.applyEvent(
          address,
          { event, from, call, rejectsUnhandled: isStrict, opens },
          seedOf(index, `${position} ${address}`),
        );
        const { handled, replyJson } = draft;
        this.#chargeReply(draft);
        // Only `actor.send` sends several events at once, and it has no use for replies.
        const hasReply = replyJson !== undefined && events.length === 1;
        outcomes.push(hasReply ? { handled, replyJson } : { handled });
      } catch (thrown) {
        if (thrown instanceof CannotApply) throw thrown;
        // Store no receipt for a lone event that must wait, so that its sender can resend the id.
        if (steps.mustWait(thrown) && events.length === 1) throw thrown;
        outcomes.push(this.rejectionOf(thrown));
        if (this.endsBatch(command, thrown)) break;
      }
    }
    const open = opens && this.parts.writer.calls.receiptOf(address, opens.id);
    if (open) return { index, outcomes: open.outcomes, ...this.#currentView(command, address) };
    // Without an admitted step, a rejection that the id would remember needs the memory itself.
    if (leavesIdToStep && !draft && outcomes.some((it) => 'error' in it && this.isFinal(it)))
      this.receipts.reserve(logTimeMs);
    const created = isCreated || receipt?.created === true;
    if (id !== undefined) {
      const isIgnored = draft?.handled === false && (draft.isOnlyCreated ?? !draft.isChanged);
      const unknownType =
        isIgnored && draft?.replyJson === undefined ? this.unknownTypeOf(command) : undefined;
      const added: Writable<Receipt> = { address, id, at: logTimeMs, index, outcomes };
      if (created) added.created = true;
      if (unknownType !== undefined) added.unknownType = unknownType;
      if (digest !== undefined) added.digest = digest;
      this.#remember(added, receipt, this.isBrief(command));
    }
    const instance = isBatched || !this.needsReplies ? store.get(address) : undefined;
    const view =
      instance !== undefined && instance.reason === undefined
        ? { at: logTimeMs, version: instance.version, ...context.tagOf(instance) }
        : this.#currentView(command, address, draft);
    return created ? { index, outcomes, created, ...view } : { index, outcomes, ...view };
  }

  /** Throws if the log's semantics do not allow a command. */
  assertSupported(_command: SendCommand): void {}

  /** Whether one id can serve a `start` and an event. */
  protected get sharesIds(): boolean {
    return true;
  }

  /** Tells a client of release 0.8.0 that it may put such commands into a batch. */
  withBatchHint(result: SendResult): SendResult {
    return Object.assign(result, { isBatchable: true });
  }

  viewAfter(draft: Draft): InstanceView {
    const { context } = this.parts;
    const { revision, machinesVersion } = context.store;
    if (!draft.isChanged) return context.viewOf(context.store.get(draft.address)!);
    const snapshot = wholeStateOf(draft);
    return machinesVersion > 1
      ? { version: revision, snapshot, release: machinesVersion }
      : { version: revision, snapshot };
  }

  /** Where new receipts go. */
  protected get receipts(): {
    reserve(logTimeMs: number): void;
    add(receipt: Receipt, isBrief: boolean): void;
  } {
    return this.parts.context.store.receipts;
  }

  /** The step decodes its input, so the servers that have its logged result never do. */
  protected inputOf(packed: Packed, from: number): MachineStep['input'] {
    return new PackedInput(packed, from);
  }

  protected isStrict(command: InstanceCommand | SendCommand): boolean {
    return command.strict === true;
  }

  /** A watcher sends an event again after overload, so its later events must not overtake it. */
  protected endsBatch({ isDivisible }: SendCommand, thrown: unknown): boolean {
    return isDivisible === true && thrown instanceof Rejection && thrown.reason === 'overloaded';
  }

  /** An event may finish accepted work, so the leader judges its id together with its step. */
  protected leavesIdToStep({ events }: SendCommand, address: string): boolean {
    return events.length > 0 && this.parts.context.store.get(address) !== undefined;
  }

  /** A repeated `start` must not report success for a free key, since it creates nothing. */
  protected assertRepeatable(address: string): void {
    const { store } = this.parts.context;
    if (store.get(address) !== undefined || store.receipts.isKeyUsed(address)) return;
    const problem = `the id has started an earlier instance ${address}, which is gone`;
    throw new Rejection('idReused', `${problem}; give the start of a new one a new id`);
  }

  protected isBrief(command: SendCommand): boolean {
    return command.isBrief === true;
  }

  /** A generated id needs no digest, because it cannot be used for another event by mistake. */
  protected digestOf(command: SendCommand): EventDigest | undefined {
    const { id, events } = command;
    if (id === undefined || events.length === 0 || this.isBrief(command)) return undefined;
    const version = versionOfSender(command) || this.parts.context.store.machinesVersion;
    return digestOfEvents(events, version);
  }

  protected get needsReplies(): boolean {
    return !this.parts.context.store.isSpeculative;
  }

  protected omitsState(command: SendCommand): boolean {
    return command.omitsState === true;
  }

  /** Replies count against the entry's budget, which so bounds the result of a batch. */
  #chargeReply({ replyJson }: Pick<Draft, 'replyJson'>): void {
    if (replyJson !== undefined) this.parts.context.store.work += replyJson.length;
  }

  /** Throws if the payloads have a meaning that the active version does not know yet. */
  protected assertVersion({ releaseMin = 0 }: SenderVersion): void {
    const { machinesVersion } = this.parts.context.store;
    if (!(releaseMin > machinesVersion)) return;
    const problem = `the call needs version ${releaseMin} of the machines`;
    throw new Backpressure(
      `${problem}, and the group runs version ${machinesVersion}; finish the deploy`,
      'unfit',
    );
  }

  /** An ignored event has not used up its id for a strict call, or if its chart did not know it. */
  protected receiptOf(command: SendCommand, address: string): Receipt | undefined {
    if (command.id === undefined) return undefined;
    const open = this.parts.writer.calls.receiptOf(address, command.id);
    if (open !== undefined && command.events.length > 0) return open;
    const stored = this.parts.context.store.receipts.get(address, command.id);
    const receipt = stored && this.sharesIds ? receiptFor(command, stored) : stored;
    if (receipt !== undefined && this.isStrict(command) && wasIgnored(receipt)) return undefined;
    const type = receipt?.unknownType;
    return type !== undefined && this.#knows(command.machine, type) ? undefined : receipt;
  }

  /** Returns the type of a command's only event, if the active chart has no transition for it. */
  protected unknownTypeOf({ machine, events }: SendCommand): string | undefined {
    if (events.length !== 1) return undefined;
    const { type } = unpackEvent({ event: events[0] });
    // A receipt must stay small.
    return type.length > commandLimits.idLengthMax || this.#knows(machine, type) ? undefined : type;
  }

  #knows(machine: string, type: string): boolean {
    return handlersOf(this.parts.context.store.charts?.machines.get(machine), type) !== undefined;
  }

  protected rejectionOf(thrown: unknown): Rejected {
    return encodeRejection(thrown);
  }

  /** Whether an id remembers this rejection. */
  protected isFinal({ reason, issues }: Rejected): boolean {
    return issues === undefined && (reason === undefined || !isTemporary(reason));
  }

  protected batchedSendOf(command: BatchCommand['commands'][number]): SendCommand | undefined {
    if (storedKindOf(command) !== 'send') return undefined;
    const send = parseSystemCommand(command) as SendCommand;
    this.assertSupported(send);
    if (send.events.length <= 1) return send;
    throw new Rejection('invalid', 'a batch takes one event for each command');
  }

  /** Sets the machine version, fires due timers, and returns the address of the target instance. */
  #prepare(command: InstanceCommand | SendCommand, logTimeMs: number): string {
    const { context, timers, steps } = this.parts;
    const catalog = context.catalog(command.release ?? 1);
    context.store.machinesVersion ||= catalog.version;
    timers.fireDue(logTimeMs, limits.firedPerCommandMax);
    steps.setCause(command.trace, true);
    const { machine, key } = resolveAddress(command, catalog.machines);
    return addressOf(machine.name, key);
  }

  /** Throws why events must wait. A duplicate must not be rejected, so it gets that as a result. */
  #fireTimers(command: SendCommand, address: string, receipt?: Receipt): Backpressure | undefined {
    try {
      this.assertVersion(command);
      this.parts.timers.fireBeforeEvent(address);
      return undefined;
    } catch (error) {
      if (!(error instanceof Backpressure)) throw error;
      const isPaused = this.parts.context.store.get(address)?.pause !== undefined;
      if (receipt !== undefined || (command.events.length === 0 && isPaused)) return error;
      throw error;
    }
  }

  /**
   * Stores a receipt without the temporary rejections at its end. One that a later event has
   * overtaken is final, because events must keep their order.
   */
  #remember(receipt: Receipt, earlier: Receipt | undefined, isBrief: boolean): void {
    const { outcomes } = receipt;
    const count = outcomes.findLastIndex((it) => !('error' in it) || this.isFinal(it)) + 1;
    const kept = outcomes.some((it) => 'error' in it)
      ? { ...receipt, outcomes: truncateErrors(outcomes.slice(0, count)) }
      : receipt;
    if (count === outcomes.length) this.#store(kept, isBrief);
    else if (count > (earlier?.outcomes.length ?? 0) || (receipt.created && !earlier))
      this.#store({ ...kept, isPartial: true }, isBrief);
  }

  #store(receipt: Receipt, isBrief: boolean): void {
    const { receipts } = this.parts.context.store;
    const stored = this.sharesIds ? receipts.get(receipt.address, receipt.id) : undefined;
    this.receipts.add(stored === undefined ? receipt : combineReceipts(stored, receipt), isBrief);
  }

  /** `draft` is that of a recent step. If it is still current, the state need not be parsed. */
  #currentView(
    command: SendCommand,
    address: string,
    draft?: Draft,
  ): Pick<SendResult, 'at' | 'version' | 'snapshot' | 'release'> {
    const { context } = this.parts;
    const instance = context.store.get(address);
    if (this.omitsState(command))
      return { at: context.logTimeMs, version: instance?.version ?? context.store.revision };
    if (context.hasJsonResults && context.shownAsStored(address) !== undefined) {
      return {
        at: context.logTimeMs,
        version: instance!.version,
        snapshot: unparsedStateOf(textIn(instance!)),
        ...context.versionTag,
      };
    }
    const isCurrent =
      draft?.isChanged === true && instance !== undefined && haveSameText(draft, instance);
    const { version: revision, state } = isCurrent
      ? { version: instance.version, state: wholeStateOf(draft) }
      : context.updateOf(address);
    const at = context.logTimeMs;
    return { at, version: revision, ...(state && { snapshot: state }), ...context.tagOf(instance) };
  }
}

function wasIgnored({ outcomes: [first, ...others] }: Receipt): boolean {
  return first !== undefined && others.length === 0 && 'handled' in first && !first.handled;
}

function reusedIdRejection({ address, outcomes }: Receipt): Rejection {
  const hasEffect = outcomes.some((it) => 'handled' in it && it.handled);
  const first = `which has ${hasEffect ? 'taken effect' : 'had no effect'}`;
  const problem = `the id was used for another event of ${address}, ${first}`;
  return new Rejection(
    'idReused',
    `${problem}; give each event its own id, and repeat it unchanged`,
  );
}

function haveSameText(a: TextHolder, b: TextHolder): boolean {
  return textIn(a) === textIn(b) || a.text === b.text;
}

function wholeStateOf(draft: Draft): PackedState {
  return 'context' in draft.state ? (draft.state as PackedState) : resultStateOf(textIn(draft));
}

/** Writes the changes of instances to the store, and publishes them to watchers and histories. */
import { CannotApply } from '../../../../actors/applying/stateMachine.js';
import { asError } from '../../../../actors/raftError.js';
import type { HistoryCause } from '../../../platform/operations/admin/actorAdmin.js';
import { limits } from '../../model/limits.js';
import type { Packed } from '../../model/packing/pack.js';
import { describeEvent, unpackError } from '../../model/packing/packedState.js';
import { SchemaRejection } from '../../model/rejection.js';
import type { Instance } from '../../model/state/instance.js';
import { copyWith, textIn, withText } from '../../model/state/patchedText.js';
import { statusAndValueOf } from '../../model/state/stateText.js';
import type { Draft } from '../../model/stepResult.js';
import type { Change } from '../../reads/changes/changeRing.js';
import { deltaOf } from '../../reads/changes/stateDelta.js';
import { ActivityInDoubt, type FailureCause, markFailed } from '../../step/failure.js';
import { isMessageEvent } from '../../step/messages/encodeMessage.js';
import { Backpressure } from '../../step/stepRunner.js';
import type { DeadLetters } from './deadLetters.js';
import type { EntryContext } from './entryContext.js';
import type { RecordedStep } from './historyRecorder.js';
import type { Inbox, InboxParts } from './inbox.js';
import { OpenCalls, type OwnedStep } from './openCalls.js';
import type { OutgoingMessages } from './outgoingMessages.js';

export interface WriterParts extends InboxParts {
  readonly inbox: Inbox;
  readonly deadLetters: DeadLetters;
}

export class InstanceWriter {
  readonly calls: OpenCalls;
  protected readonly context: EntryContext;
  readonly #outgoing: OutgoingMessages;
  readonly #inbox: Inbox;
  readonly #deadLetters: DeadLetters;

  constructor({ context, outgoing, inbox, deadLetters }: WriterParts) {
    this.calls = new OpenCalls(context);
    this.#deadLetters = deadLetters;
    this.#inbox = inbox;
    this.context = context;
    this.#outgoing = outgoing;
  }

  /** Stores a draft if it changes anything, and passes on the effects that the step requested. */
  store(draft: Draft, step?: OwnedStep): void {
    const changed = draft.isChanged ? this.#storeChange(draft) : undefined;
    if (step !== undefined || changed?.calls !== undefined)
      this.calls.review(this.context.store.get(draft.address)!, step);
    if (draft.effects.length + draft.activityEvents.length > 0)
      this.context.observer?.onSideEffects(draft);
  }

  /** Stores an instance that has gained no timer and no activity. */
  update(instance: Instance): Instance {
    const { store } = this.context;
    const stored = store.change(copyWith(instance, { lastNumber: store.lastNumber }));
    return stored.failure && stored.calls ? this.calls.review(stored) : stored;
  }

  fail(instance: Instance, cause: FailureCause): Instance {
    const failed = this.update(markFailed(instance, cause));
    this.context.observer?.onFailure(failed, cause.error);
    // The parent's `onError` would take the doubt for a failure, so the parent waits.
    if (cause.error instanceof ActivityInDoubt) return failed;
    const failure = { code: 'INSTANCE_FAILED', problem: 'has failed', onRetry: 'wait' } as const;
    this.#outgoing.reportFailure(failed, { ...failure, cause: unpackError(failed.reason) });
    return failed;
  }

  /** Removes an instance in any state. */
  forget(instance: Instance, cause: 'expired' | 'forgotten' = 'forgotten'): void {
    const { store } = this.context;
    const { address } = instance;
    const isFinal = hasEnded(instance);
    if (!isFinal) {
      this.#outgoing.cancelChildren(instance);
      this.#outgoing.reportFailure(instance, {
        code: 'INSTANCE_FORGOTTEN',
        problem: 'was forgotten',
      });
    }
    store.remove(instance);
    if (instance.calls !== undefined) this.calls.onRemoval(instance);
    store.feeds?.onRemoval(instance, isFinal ? cause : 'forgotten');
    this.#outgoing.declineFailedEvent(instance);
    this.#inbox.discard(instance);
    this.#deadLetters.onRemoval(address, cause, isFinal);
    this.notify({ address, version: store.revision, text: undefined, emitted: [] });
  }

  notify(change: Change): void {
    if (!this.context.store.isSpeculative) this.context.watchers.notify(change);
  }

  /** Publishes the instance's latest change as the rejection of an event. */
  notifyRejection(address: string, event: Packed, error: Error): void {
    if (this.context.store.isSpeculative) return;
    const { version: revision, state } = this.context.updateOf(address);
    const rejected = { event: describeEvent(event), error };
    const instance = this.context.shownAsStored(address);
    const text = instance?.text ?? JSON.stringify(state);
    const delta = instance && deltaOf(instance, instance);
    this.notify({ address, version: revision, text, emitted: [], rejected, delta });
  }

  /** Tells an instance's watchers that an event was rejected. That takes a change of its own. */
  reportRejection(address: string, event: Packed, error: Error): void {
    this.update(this.context.store.get(address)!);
    this.notifyRejection(address, event, error);
  }

  /** Appends a step to the history of an instance that exists. */
  record(address: string, cause: HistoryCause, step?: RecordedStep): void {
    this.context.history?.record(address, cause, step);
  }

  trace(address: string, cause: HistoryCause, event: Packed, result: Draft | Error): void {
    const { trace, observer } = this.context;
    if (trace === undefined) return;
    const outcome = result instanceof Error ? result : result.state.value;
    observer?.onTracedStep({ trace, address, cause, event, outcome });
  }

  /** Records the error of a step in the diagnostics, the trace and the history. */
  recordRejection(address: string, cause: HistoryCause, event: Packed, thrown: unknown): void {
    const { store, observer } = this.context;
    if (!observer || thrown instanceof CannotApply || thrown instanceof Backpressure) return;
    // A report must not throw, as converting an arbitrary object to text could.
    const isOpaque = Object(thrown) === thrown && !(thrown instanceof Error);
    const error = isOpaque ? new Error('the machine threw an object') : asError(thrown);
    // Invalid data is its sender's mistake, and no error of the machine.
    if (!(thrown instanceof SchemaRejection)) observer.onRejection(address, event, error);
    this.trace(address, cause, event, error);
    if (store.get(address) !== undefined) this.record(address, cause, { event, error });
  }

  #storeChange(draft: Draft): Instance {
    const { address, timers, lastNumber, failure, reason } = draft;
    const text = textIn(draft);
    const { store, trace } = this.context;
    const activities =
      trace === undefined || draft.activities.length === 0
        ? draft.activities
        : draft.activities.map((it) => (it.number > store.lastNumber ? { ...it, trace } : it));
    if (store.timerCount + timers.length > limits.timersMax)
      throw new Backpressure(`the limit of ${limits.timersMax} pending timers is reached`);
    let { emitted } = draft;
    if (emitted.some(isMessageEvent)) {
      this.#outgoing.send(address, emitted.filter(isMessageEvent));
      emitted = emitted.filter((event) => !isMessageEvent(event));
    }
    const { machinesVersion } = store;
    const before = store.get(address);
    const { version: previous, pause, parent = draft.parent } = before ?? {};
    const hasOutcome =
      parent !== undefined &&
      draft.state.status !== 'active' &&
      failure === undefined &&
      !(before && hasEnded(before));
    const layout = store.charts?.fieldFor(address);
    const next = {
      address,
      timers,
      activities,
      failure,
      reason,
      pause,
      parent,
      calls: before?.calls,
      lastNumber,
      release: machinesVersion,
      layout,
    };
    const instance = store.change(withText(next, text), store.reserveRevision(), draft.speculated);
    if (store.isSpeculative) draft.speculated = instance;
    if (hasOutcome) this.#outgoing.reportEnd(instance);
    const delta = store.isSpeculative ? undefined : deltaOf(before, instance, draft.edit);
    this.notify({ address, version: instance.version, previous, text, emitted, delta });
    return instance;
  }
}

function hasEnded(instance: Instance): boolean {
  return statusAndValueOf(instance).status === 'done';
}

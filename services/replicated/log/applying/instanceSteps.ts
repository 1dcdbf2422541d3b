/**
 * Takes one step of one instance: gets its result from the entry's `StepRunner`, and stores it if
 * the step has succeeded. An error rejects an event whose sender can be told, and otherwise fails
 * the instance.
 */
import { CannotApply } from '../../../../actors/applying/stateMachine.js';
import { asError } from '../../../../actors/raftError.js';
import type { HistoryCause } from '../../../platform/operations/admin/actorAdmin.js';
import { limits } from '../../model/limits.js';
import type { Packed } from '../../model/packing/pack.js';
import { type Link, parseState } from '../../model/packing/packedState.js';
import { Rejection } from '../../model/rejection.js';
import type { Activity, Instance } from '../../model/state/instance.js';
import { usedKeyRejection } from '../../model/state/instanceCommand.js';
import { labelOfInstance } from '../../model/state/instanceIndex.js';
import { workOf } from '../../model/state/instanceStore.js';
import { statusAndValueOf } from '../../model/state/stateText.js';
import type { Delivery, Draft, DraftBase } from '../../model/stepResult.js';
import { isTraceparent } from '../../model/tracing.js';
import { seedOf } from '../../sandbox/stepContext.js';
import { joinDrafts } from '../../step/evaluation/instanceDraft.js';
import { noActor } from '../../step/failure.js';
import { Backpressure, type MachineStep, type Step, StepTimeout } from '../../step/stepRunner.js';
import type { EntryContext } from './entryContext.js';
import type { InstanceWriter, WriterParts } from './instanceWriter.js';
import { ownerOf } from './openCalls.js';

export interface StepsParts extends WriterParts {
  readonly writer: InstanceWriter;
}

interface EventSource {
  /** The number of the timer or activity. It seeds the step's random number generator. */
  readonly number: number;
  readonly activity?: Activity;
  /** The actor number of the activity that has sent the event, unless that is its receiver. */
  readonly actor?: number | undefined;
  readonly cause: HistoryCause;
  /** The name of the activity whose progress the event is. */
  readonly sender?: string;
  /** Called before the result or the failure is stored, unless the leader lets the step wait. */
  readonly onAdmitted?: ((draft?: Draft) => void) | undefined;
  /** Fails the instance instead of running the step. `retry` then delivers the event. */
  readonly error?: Error | undefined;
  /** Called with the reason if the step must wait. */
  readonly onWait?: ((shortage: string) => void) | undefined;
  /** Returns true if it has dealt with the step's error, so that the instance does not fail. */
  readonly recover?: (thrown: unknown) => boolean;
}

const initEvent = { type: 'xstate.init' };

export class InstanceSteps {
  protected readonly context: EntryContext;
  readonly #writer: InstanceWriter;

  constructor({ context, writer }: StepsParts) {
    this.context = context;
    this.#writer = writer;
  }

  /** Call it before the steps that a command, a message, an activity or a timer causes. */
  setCause(trace: unknown, isFromClient = false): void {
    this.context.trace = isTraceparent(trace) ? trace : undefined;
    this.context.isFromClient = isFromClient;
  }

  /** Creates an instance. Has no effect if it throws. */
  start(address: string, input: MachineStep['input'], seed: number, parent?: Link): void {
    const writer = this.#writer;
    try {
      const initial = this.#begin(address, input, seed, false, parent?.id);
      writer.store(parent === undefined ? initial : { ...initial, parent });
      writer.trace(address, 'start', initEvent, initial);
    } catch (thrown) {
      if (!isNotCreated(thrown)) writer.recordRejection(address, 'start', initEvent, thrown);
      else if (parent !== undefined) this.context.observer?.onNotCreated(address, thrown.reason);
      throw thrown;
    }
    writer.record(address, 'start');
  }

  /** Applies the event of a client or a message, creating the instance if needed. */
  applyEvent(
    address: string,
    delivery: Delivery,
    seed: number,
    cause: HistoryCause = 'event',
  ): Draft {
    const { event } = delivery;
    const { store, runner, code } = this.context;
    const writer = this.#writer;
    const instance = store.get(address);
    let draft: Draft;
    try {
      const initial =
        instance === undefined ? this.#begin(address, undefined, seed, true) : undefined;
      // If the initial state is already final, the event is not delivered.
      if (initial && initial.state.status !== 'active') draft = { ...initial, handled: false };
      else {
        const step = this.stepOf(initial ?? instance!, delivery, seed, initial?.lastNumber);
        try {
          draft = runner.runStep(step, code.compute) as Draft;
        } catch (error) {
          if (error instanceof StepTimeout) this.#failAfterTimeout(step, initial, error);
          throw error;
        }
        if (initial !== undefined) draft = joinDrafts(initial, draft);
      }
      if (delivery.rejectsUnhandled && !draft.handled) {
        if (instance !== undefined) writer.record(address, cause, { event, isIgnored: true });
        const remedy = 'send it again later, or pass rejectUnhandled: false if it may be ignored';
        const problem = `no transition of ${address} takes the event at present`;
        throw new Rejection('unhandled', `${problem}; ${remedy}`);
      }
      writer.store(draft);
      if (delivery.opens !== undefined && draft.replyJson === undefined)
        writer.calls.open(delivery.opens, initial ?? instance!);
    } catch (thrown) {
      if (thrown instanceof Rejection && thrown.reason === 'unhandled') throw thrown;
      if (instance === undefined && isNotCreated(thrown)) {
        // A strict call has a caller that awaits the error.
        if (!delivery.rejectsUnhandled) this.context.observer?.onNotCreated(address, thrown.reason);
      } else if (instance === undefined || statusAndValueOf(instance).status === 'active')
        writer.recordRejection(address, cause, event, thrown);
      throw thrown;
    }
    writer.trace(address, cause, event, draft);
    if (instance === undefined)
      writer.record(address, 'start', { state: draft.initialState ?? draft.state });
    writer.record(address, cause, { event, state: draft.state, isIgnored: !draft.handled });
    return draft;
  }

  /**
   * Applies the event from a timer or an activity. The caller must already have removed that timer
   * or activity from the instance. If the machine throws, the instance fails. Returns false, with
   * no effect, if the step must wait for the end of a shortage.
   */
  applyInternalEvent(instance: Instance, delivery: Delivery, source: EventSource): boolean {
    const { number, activity, cause } = source;
    const [{ address }, { event }, writer] = [instance, delivery, this.#writer];
    let { onAdmitted } = source;
    try {
      if (source.error !== undefined) throw source.error;
      const call =
        cause === 'timer'
          ? ownerOf(instance, 'timers', number)
          : ownerOf(instance, 'actors', source.actor ?? delivery.to);
      const input: Delivery =
        call === undefined ? delivery : { needsCheck: false, ...delivery, call: 'open' };
      const step = this.stepOf(instance, input, seedOf(-number, address));
      const draft = this.context.runner.runStep(step, this.context.code.compute) as Draft;
      onAdmitted?.(draft);
      onAdmitted = undefined;
      if (!draft.isChanged) writer.update(instance);
      writer.store(draft, call && { call, base: instance, replyJson: draft.replyJson });
      writer.trace(address, cause, event, draft);
      const { sender } = source;
      const isProgress =
        sender !== undefined && labelOfInstance(draft) === labelOfInstance(instance);
      writer.record(address, cause, {
        event,
        state: draft.state,
        activity: isProgress ? sender : undefined,
      });
    } catch (thrown) {
      if (thrown instanceof CannotApply) throw thrown;
      if (thrown instanceof StepTimeout) this.chargeTimeout();
      if (this.mustWait(thrown)) {
        source.onWait?.(asError(thrown).message);
        return false;
      }
      onAdmitted?.();
      if (source.recover?.(thrown) === true) return true;
      const error = asError(thrown);
      writer.trace(address, cause, event, error);
      writer.fail(instance, { delivery, error, activity });
      writer.record(address, cause, { event, error });
      writer.notifyRejection(address, event, error);
    }
    return true;
  }

  /** Returns the result of a step without storing it. */
  draft(base: DraftBase, delivery: Delivery, seed: number, lastNumber?: number): Draft {
    return this.run(this.stepOf(base, delivery, seed, lastNumber), this.context.code.compute);
  }

  run<S extends Step, T>(step: S, compute: (step: S) => T): T {
    try {
      return this.context.runner.runStep(step, compute) as T;
    } catch (error) {
      if (error instanceof StepTimeout) this.chargeTimeout();
      throw error;
    }
  }

  /** Whether the cause of a step that has thrown this error must try again later. */
  mustWait(thrown: unknown): boolean {
    return thrown instanceof Backpressure;
  }

  /** A timeout uses up the entry's budget, so that other entries come between two of them. */
  protected chargeTimeout(): void {
    this.context.store.work += limits.workPerEntryMax;
  }

  /** Batched commands share a log index, so the store's version varies their seeds. */
  protected salted(seed: number): number {
    return (seed ^ Math.imul(this.context.store.revision, 0x9e3779b1)) >>> 0;
  }

  /** Returns what `retry` delivers for an event whose sender was told that it has timed out. */
  protected redeliveryOf(event: Packed): Delivery {
    return { event, to: noActor };
  }

  /** Describes a step, and charges the entry for reading the instance. */
  stepOf(
    base: DraftBase,
    delivery: Delivery,
    seed: number,
    lastNumber = this.context.store.lastNumber,
  ): MachineStep {
    this.context.store.work += workOf(base);
    const [{ address }, { event }] = [base, delivery];
    return {
      address,
      event,
      seed: this.salted(seed),
      base,
      lastNumber,
      delivery,
      input: undefined,
    };
  }

  #begin(
    address: string,
    input: MachineStep['input'],
    seed: number,
    isImplicit: boolean,
    origin?: string,
  ): Draft {
    const { instanceCount, machinesVersion, lastNumber, receipts } = this.context.store;
    if (receipts.isKeyUsed(address)) throw usedKeyRejection(address);
    if (instanceCount >= limits.instancesMax)
      throw new Rejection('overloaded', `the limit of ${limits.instancesMax} instances is reached`);
    const base = { address, text: '', timers: [], activities: [], release: machinesVersion };
    const step = {
      address,
      event: initEvent,
      seed: this.salted(seed),
      base,
      lastNumber,
      delivery: undefined,
      input,
      isImplicit,
      origin,
    };
    try {
      return this.run(step, this.context.code.compute);
    } catch (cause) {
      if (input !== undefined || !(cause instanceof TypeError)) throw cause;
      const remedy = 'if the machine needs input, call start({ input }) first';
      const message = `${address} cannot begin (${cause.message}); ${remedy}`;
      throw new Rejection('needsInput', message, { cause });
    }
  }

  /** Fails the instance, because each repetition of the event would block the leader again. */
  #failAfterTimeout({ address, event }: Step, initial: Draft | undefined, error: Error): void {
    const writer = this.#writer;
    this.chargeTimeout();
    if (initial !== undefined) writer.store(initial);
    const cause = { delivery: this.redeliveryOf(event), error, activity: undefined };
    const failed = writer.fail(this.context.store.get(address)!, cause);
    const text = JSON.stringify({ ...parseState(failed.text), error: failed.reason });
    writer.notify({ address, version: failed.version, text, emitted: [] });
  }
}

/** Whether an instance may not be created, which is no error of its machine. */
function isNotCreated(thrown: unknown): thrown is { readonly reason: 'missing' | 'ended' } {
  return thrown instanceof Rejection && (thrown.reason === 'missing' || thrown.reason === 'ended');
}

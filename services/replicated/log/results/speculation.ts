/**
 * Speculative execution: runs upcoming log entries on a throwaway view of the state.
 *
 * The real state may change only by committed results, and an interruption skips `finally` blocks,
 * so no step runs on the real state. A speculation ends after a short slice of time. An entry that
 * it leaves incomplete is evaluated again, and reuses the steps that its record already has.
 *
 * Invariant: given the same results of its steps, an entry has the same effect on the view as on
 * the real store.
 */
import type { UpcomingCalls, UpcomingEntry } from '../../../../actors/applying/logAhead.js';
import { CannotApply } from '../../../../actors/applying/stateMachine.js';
import { inCleanScope } from '../../../../actors/time/nodeAsyncScope.js';
import type { InstanceStore } from '../../model/state/instanceStore.js';
import type { Interrupter } from '../../sandbox/interrupter.js';
import { beginBatch } from '../../sandbox/sandbox.js';
import { prepareRecovery } from '../../step/interruptions.js';
import {
  endOfSpeculation,
  type Step,
  type StepRunner,
  upgradeEvent,
} from '../../step/stepRunner.js';
import type { Replica } from '../replica.js';
import type { LogHost } from './slowSteps.js';
import { SpeculativeStore } from './speculativeStore.js';

export interface SpeculatedEntry {
  readonly entry: UpcomingEntry;
  readonly calls: UpcomingCalls<unknown>;
  isComplete: boolean;
}

export interface SpeculationHost extends LogHost {
  readonly real: Replica;
  /** The replica that each speculation resets to a view of the real one. */
  readonly view: Replica;
}

/** The time after which a speculation starts no further step, in ms. It is below a heartbeat. */
const sliceMs = 40;
const entriesMax = 1_024;
/** The bookkeeping draws no random numbers. */
const random = (): number => 0;

export class Speculation {
  readonly store: InstanceStore;
  /** The step that is running. After `run`, the step that was interrupted, if any. */
  running: { readonly step: Step; readonly limitMs: number } | undefined;
  /** Why this server cannot apply the last entry, for example because it lacks its version. */
  error: CannotApply | undefined;
  /** The command that is being evaluated. Undefined for a tick. */
  command: unknown;
  readonly #host: SpeculationHost;
  readonly #interrupter: Interrupter | undefined;
  readonly #limitFactor: number;
  readonly #startMs: number;
  /** The end of the slice. It begins with the first step that has no record yet. */
  #endMs = Number.POSITIVE_INFINITY;
  #isOver = false;
  #lastStepStartMs = Number.POSITIVE_INFINITY;

  /** Each step may use `limitFactor` times its usual processor time. */
  constructor(host: SpeculationHost, runner: StepRunner, limitFactor = 1) {
    this.#host = host;
    const { store, sweep, onTransitions } = host.real.context;
    const { context } = host.view;
    this.store = new SpeculativeStore(store);
    host.view.install(this.store);
    context.runner = runner;
    context.onTransitions = onTransitions;
    Object.assign(context.sweep, sweep);
    this.#limitFactor = limitFactor;
    this.#interrupter = host.codeVersions.hasTimeLimit ? host.interrupter : undefined;
    this.#startMs = this.#nowMs();
  }

  get elapsedMs(): number {
    return this.#nowMs() - this.#startMs;
  }

  /** The time since the last step began. A slow step ends the slice, and so is the last one. */
  get lastStepMs(): number {
    return this.#nowMs() - this.#lastStepStartMs;
  }

  /**
   * Evaluates `first` and the entries after it. `next` is called after each complete entry, with
   * the following one if the slice has room for it, and returns that entry's record to go on.
   */
  run(
    first: SpeculatedEntry,
    next: (entry: UpcomingEntry | undefined) => SpeculatedEntry | undefined,
  ): void {
    const { log, codeVersions, view } = this.#host;
    const work = (): void => {
      for (let record: SpeculatedEntry | undefined = first; record !== undefined;) {
        const { entry, calls } = record;
        const applied = { index: entry.index, term: entry.term, at: entry.stampMs, random };
        for (const command of calls.commands) {
          this.command = command;
          try {
            if (command === undefined) view.chooseSemantics().tick(entry.stampMs, entry.index);
            else view.chooseSemantics().apply(command, applied);
          } catch (error) {
            // Any other error is the command's outcome, and is thrown again when it is applied.
            if (error instanceof CannotApply && !this.#isOver) this.error = error;
          }
          if (this.#isOver || this.error !== undefined) return;
          if (calls.isDivisible === true && view.context.isOverBudget) break;
        }
        record.isComplete = true;
        const index: number = record.entry.index + 1;
        const hasRoom = index < first.entry.index + entriesMax && this.elapsedMs <= sliceMs;
        record = next(hasRoom ? log.entryAt(index) : undefined);
        if (record !== undefined) log.onRunAhead(index);
      }
    };
    const endBatch = beginBatch();
    try {
      if (this.#interrupter === undefined) return inCleanScope(work);
      const recover = prepareRecovery(this.#interrupter);
      if (!this.#interrupter.run(work, this.#limitFactor * codeVersions.upgradeTimeoutMs))
        recover();
    } finally {
      endBatch();
    }
  }

  /** Starts the time limit of a step. Throws {@link endOfSpeculation} if the slice is over. */
  beginStep(step: Step): void {
    const nowMs = this.#nowMs();
    this.#isOver ||= nowMs > this.#endMs;
    if (this.#isOver) throw endOfSpeculation;
    // Give new steps at least as much time as it took to get here, or a long entry would crawl.
    this.#endMs = Math.min(this.#endMs, nowMs + Math.max(sliceMs, nowMs - this.#startMs));
    const { codeVersions } = this.#host;
    const limitMs =
      step.event === upgradeEvent
        ? codeVersions.upgradeTimeoutMs
        : codeVersions.codeFor(this.store.machinesVersion).stepTimeoutMs;
    this.#lastStepStartMs = nowMs;
    this.running = { step, limitMs };
    // The speculation is over unless the step returns.
    this.#isOver = true;
    this.#interrupter?.beginStep(this.#limitFactor * limitMs);
  }

  endStep(): void {
    this.#interrupter?.endStep();
    this.#isOver = false;
    this.running = undefined;
  }

  /**
   * Throws {@link endOfSpeculation} again, for the steps that `finally` blocks try after the end.
   */
  assertRunning(): void {
    if (this.#isOver) throw endOfSpeculation;
  }

  #nowMs(): number {
    return this.#interrupter?.nowMs() ?? this.#host.log.clock.monotonicMs();
  }
}

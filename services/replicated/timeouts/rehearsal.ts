/**
 * Runs the steps of upcoming log entries under one timeout, and records their results.
 *
 * An interruption can come at any point and skips `finally` blocks, so it must not hit the real
 * state. The entries are therefore applied to a throwaway view (`rehearsalStore.ts`). Applying them
 * for real then takes each step's result from the record, and runs none of the machines' code.
 *
 * Invariant: an entry has the same result on the view as on the real store, wherever its batch
 * began. Servers rehearse in different batches, and compare their results (`seals.ts`).
 */
import type { UpcomingCalls, UpcomingEntry } from '../../../actors/applying/logAhead.js';
import { CannotApply } from '../../../actors/applying/stateMachine.js';
import { saveSandboxState } from '../runInSandbox.js';
import type { Interrupter } from './interrupter.js';

/** The outcome of one step. `address` and `seed` identify the step. */
export interface StepRecord {
  readonly address: string;
  readonly seed: number;
  readonly hasThrown: boolean;
  readonly value: unknown;
}

/** A step that was interrupted, or that finished but was slow. */
export interface SlowStep {
  /** The position of the step in its entry, from 0. */
  readonly step: number;
  readonly isFinished: boolean;
  /** The processor time and the elapsed time of the step, in ms. */
  readonly usedMs: number;
  readonly elapsedMs: number;
  /** The timeout of the attempt, in ms. */
  readonly timeoutMs: number;
}

export interface EntryRecord {
  readonly entry: UpcomingEntry;
  readonly calls: UpcomingCalls<unknown>;
  readonly steps: (StepRecord | undefined)[];
  isComplete: boolean;
  /** The step at which the rehearsal of this entry has stopped. */
  slowStep: SlowStep | undefined;
  /** Why this server cannot apply the entry, for example because it lacks its version. */
  error: CannotApply | undefined;
  /** The hashes of the state before and after the entry. */
  readonly hashBefore: number;
  hashAfter: number;
  /** For each step that ran: its instance, and the hash of the state after it. */
  readonly addresses: string[];
  readonly hashesAfter: number[];
}

/** A throwaway view of the real state. */
export interface Fork {
  /** Applies an entry to the view. Throws only {@link CannotApply}, or an interruption. */
  apply(record: EntryRecord): void;
  stateHash(): number;
}

export interface RehearsalOptions {
  readonly interrupter: Interrupter;
  /** A step that uses more processor time than this is slow, in ms. */
  readonly slowMs: number;
  readonly fork: () => Fork;
}

/**
 * The time after which a rehearsal starts no further step, in ms. It is well below the heartbeat
 * interval, and long enough to spread the cost of a timeout over many steps.
 */
export const sliceMs = 20;

/** Ends a rehearsal between two steps. No step treats it as an error of its machine. */
export const endOfRehearsal = new CannotApply('RAFT_STOPPED', 'the rehearsal has ended');

export function resultOf({ hasThrown, value }: StepRecord): unknown {
  if (hasThrown) throw value;
  return value;
}

/** One attempt to rehearse entries. */
export class Rehearsal {
  readonly #options: RehearsalOptions;
  readonly #fork: Fork;
  #record: EntryRecord | undefined;
  #startMs = 0;
  #startUsedMs = 0;
  #timeoutMs = 0;
  /** The end of the slice. It begins with the first step that has no record yet. */
  #endMs = Number.POSITIVE_INFINITY;
  #isOver = false;
  /** The position of the step that is running, or -1, and the time when that step began. */
  #runningStep = -1;
  #stepStartMs = 0;

  constructor(options: RehearsalOptions) {
    this.#options = options;
    this.#fork = options.fork();
  }

  /**
   * Rehearses `first` and then the entries that `next` returns, until the slice is over or a step
   * is slow. Returns false if it was interrupted.
   */
  run(first: EntryRecord, next: () => EntryRecord | undefined, timeoutMs: number): boolean {
    const { interrupter } = this.#options;
    const work = () => {
      this.#startMs = interrupter.nowMs();
      for (this.#record = first; this.#record !== undefined; this.#record = next()) {
        this.#applyEntry(this.#record);
        const nowMs = interrupter.nowMs();
        this.#record.isComplete = !this.#isOver;
        if (this.#isOver || nowMs > this.#startMs + sliceMs) return;
      }
    };
    first.slowStep = undefined;
    this.#timeoutMs = timeoutMs;
    this.#startUsedMs = interrupter.usedMs();
    const restoreSandbox = saveSandboxState();
    if (interrupter.run(work, timeoutMs)) return true;
    restoreSandbox();
    if (this.#runningStep >= 0) {
      this.#record!.steps[this.#runningStep] = undefined;
      this.#record!.slowStep = this.#measureStep(interrupter.nowMs(), false);
    }
    return false;
  }

  #applyEntry(record: EntryRecord): void {
    record.addresses.length = 0;
    record.hashesAfter.length = 0;
    try {
      this.#fork.apply(record);
    } catch (error) {
      if (!(error instanceof CannotApply)) throw error;
      if (!this.#isOver) record.error = error;
      this.#isOver = true;
    }
    record.hashAfter = this.#fork.stateHash();
    if (record.addresses.length > 0) record.hashesAfter.push(record.hashAfter);
  }

  /**
   * Runs the step at `position` of the current entry, unless an earlier attempt has recorded it.
   */
  step(position: number, address: string, seed: number, compute: () => unknown): unknown {
    if (this.#isOver) throw endOfRehearsal;
    const { interrupter, slowMs } = this.#options;
    const record = this.#record!;
    if (record.addresses.push(address) > 1) record.hashesAfter.push(this.#fork.stateHash());
    const known = record.steps[position];
    if (known?.address === address && known.seed === seed) return resultOf(known);
    const startMs = interrupter.nowMs();
    this.#isOver = startMs > this.#endMs;
    if (this.#isOver) throw endOfRehearsal;
    // Give new steps at least as much time as it took to get here, or a long entry would crawl.
    this.#endMs = Math.min(this.#endMs, startMs + Math.max(sliceMs, startMs - this.#startMs));
    this.#stepStartMs = startMs;
    this.#runningStep = position;
    let result: StepRecord;
    try {
      result = { address, seed, hasThrown: false, value: compute() };
    } catch (value) {
      result = { address, seed, hasThrown: true, value };
    }
    const endMs = interrupter.nowMs();
    const measured = endMs - startMs > slowMs ? this.#measureStep(endMs, true) : undefined;
    if (measured !== undefined && measured.usedMs > slowMs) {
      record.slowStep = measured;
      this.#isOver = true;
    }
    record.steps[position] = result;
    this.#runningStep = -1;
    return resultOf(result);
  }

  /** Estimates the step's processor time from below, as only the attempt's total is known. */
  #measureStep(nowMs: number, isFinished: boolean): SlowStep {
    const elapsedMs = nowMs - this.#stepStartMs;
    const totalUsedMs = this.#options.interrupter.usedMs() - this.#startUsedMs;
    const usedMs = Math.min(elapsedMs, totalUsedMs - (this.#stepStartMs - this.#startMs));
    return { step: this.#runningStep, isFinished, usedMs, elapsedMs, timeoutMs: this.#timeoutMs };
  }
}

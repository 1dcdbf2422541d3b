/**
 * The gate that each entry passes before it is applied. It enforces the time limit of a step, and
 * the results that the log records (`seals.ts`). Both decisions are the leader's, and go through
 * the log, where every server reads ahead for them, also in a replay.
 *
 * With the default limit of 500 ms of processor time:
 * 1. Entries are rehearsed in batches (`rehearsal.ts`), under a timeout of 70 ms. An idle leader
 *    does that before it appends them, so their seal shares their write and their round trip.
 * 2. If a step is interrupted, the leader pauses for 100 ms. Its heartbeats reach the followers
 *    meanwhile, so that they come to the same step, and wait there without calling an election.
 * 3. The leader gives the step the full limit. If the step does not finish, the leader logs a
 *    verdict, which makes the step throw in every later rehearsal.
 * 4. The leader seals the entry. Every server runs a sealed step to its end, without a timeout.
 *
 * Invariants:
 * - No server applies an entry before its seal is committed. An entry's verdicts precede its seal,
 *   so the speed of a server never affects its state.
 * - The decisions on an entry agree, because a leader decides only with a complete log.
 */
import type { LogAhead, UpcomingCalls } from '../../../actors/applying/logAhead.js';
import type { Cancel } from '../../../actors/time/clock.js';
import type { SealCommand, VerdictCommand } from '../activities/systemCommand.js';
import type { Packed } from '../packing/pack.js';
import { toStored } from '../state/commandCodec.js';
import type { InstanceStore } from '../state/instanceStore.js';
import { Decisions, type Logged } from './decisions.js';
import { type Interrupter, withoutInterruptions } from './interrupter.js';
import {
  type EntryRecord,
  Rehearsal,
  type RehearsalOptions,
  resultOf,
  type SlowStep,
  sliceMs,
} from './rehearsal.js';
import { createSeal, findDifference, historyError, keyOf, stateHashOf } from './seals.js';
import { blockedFactor } from './timeLimit.js';

/** Runs a step, which is a pure function. `event` names it in the error if it times out. */
export type StepRunner = <T>(address: string, event: Packed, seed: number, compute: () => T) => T;

/** Thrown in place of a step that has timed out according to the log. */
export class StepTimeout extends Error {
  constructor(address: string, event: Packed, timeoutMs: number) {
    const { type } = event as { readonly type: string };
    const cause = 'look for an endless loop, or raise stepTimeoutMs';
    super(
      `${address} timed out after ${timeoutMs} ms on the event ${type.slice(0, 200)}; ${cause}`,
    );
  }
}

export interface WatchdogOptions extends Pick<RehearsalOptions, 'fork'> {
  /** Without an interrupter, this server times out no step, but obeys the verdicts of others. */
  readonly interrupter: Interrupter | undefined;
  /** Returns the time limit of the active version of the machines, in ms. */
  readonly getStepTimeoutMs: () => number;
  /** Entries with an earlier timestamp may have other results than their seals record. */
  readonly rewriteHistoryBeforeMs: number;
  readonly getStore: () => InstanceStore;
  /** Whether a call (see {@link UpcomingCalls}) at this log time may run a step. */
  readonly mayStep: (command: unknown, logTimeMs: number) => boolean;
  /** Whether a call can be rehearsed only on the real state, and not after other entries. */
  readonly needsRealState: (command: unknown) => boolean;
}

/** The longest first attempt of a step, in ms. It is well below an election timeout. */
const firstAttemptMsMax = 50;
/** The pause before a long attempt, in ms. It spans two heartbeats. */
const regroupMs = 100;
/** How often a server that waits for a decision checks whether it must make it, in ms. */
const pollMs = 50;
/** How long a waiting follower tolerates its leader's silence, as a multiple of the limit. */
const excusedFactor = 20;
/** The timeout of sealed entries. A timeout costs as much as many steps, and they need none. */
const noTimeout = Number.POSITIVE_INFINITY;
const rehearsedEntriesMax = 1_024;
/** How many entries without steps an idle leader looks past for one that needs a seal. */
const peekedEntriesMax = 16;

export class StepWatchdog {
  readonly #options: WatchdogOptions;
  #log: LogAhead<unknown> | undefined;
  #decisions: Decisions | undefined;
  /** The records of consecutive entries. Only the last one can be incomplete. */
  #records: EntryRecord[] = [];
  #rehearsal: Rehearsal | undefined;
  /** The entry that is being applied or rehearsed: its record, verdicts and progress. */
  #record: EntryRecord | undefined;
  #entryVerdicts: readonly VerdictCommand[] | undefined;
  #callCount = 0;
  #stepCount = 0;
  /** The slow step that the next entry is waiting for, and since when, in monotonic ms. */
  #wait:
    | { readonly slowStep: SlowStep; readonly role: string; readonly sinceMs: number }
    | undefined;
  /** The number of attempts in a row that were interrupted outside a step. */
  #overrunCount = 0;
  #cancelTimer: Cancel | undefined;

  constructor(options: WatchdogOptions) {
    this.#options = options;
  }

  attach(log: LogAhead<unknown>): void {
    this.#log = log;
    this.#decisions = new Decisions(log, () => this.discard());
    log.beforeAppend((index) => this.#sealEarly(index));
  }

  /** Drops the rehearsed results. Call it if the state changes other than by `apply` or `tick`. */
  discard(): void {
    this.#records = [];
    this.#record = undefined;
  }

  /** Call it after a snapshot has replaced the state. */
  reset(): void {
    this.#decisions?.clear();
    this.discard();
  }

  /**
   * Returns whether the entry may be applied. If not, arranges for the next try. Throws if this
   * server's machines cannot give the entry its sealed result.
   */
  admit(index: number): boolean {
    const store = this.#options.getStore();
    if (!store.isBounded) return true;
    this.#endEntry();
    const [log, decisions] = [this.#log!, this.#decisions!];
    if (!decisions.scan(index)) return this.#postpone(0);
    if (decisions.isPending(index)) return this.#postpone(pollMs);
    const stateHash = stateHashOf(store);
    const isChecked = this.#isChecked(log.entryAt(index)!);
    if (isChecked) this.#assertSameState(index, stateHash);
    const record = this.#recordFor(index, stateHash, false);
    if (record !== undefined) {
      const seal = this.#sealOf(record);
      const waitMs = record.isComplete ? undefined : this.#advance(record, seal !== undefined);
      if (record.error !== undefined) throw record.error;
      if (waitMs !== undefined) return this.#postpone(waitMs);
      if (seal === undefined) return this.#awaitSeal();
      // The gate is asked again when the commit index rises.
      if (seal.loggedAt > log.commitIndex()) return false;
      const sealed = seal.command.entries[index - seal.command.index]!;
      const error = isChecked ? findDifference(record, sealed, log.clock.wallMs()) : undefined;
      if (error !== undefined) throw error;
    }
    this.#records.shift();
    this.#beginEntry(index, record);
    decisions.forget(index);
    return true;
  }

  /** Whether the entry must have the result that its seal records. */
  #isChecked({ stampMs }: EntryRecord['entry']): boolean {
    return stampMs >= this.#options.rewriteHistoryBeforeMs;
  }

  /** Returns the seal that covers an entry, if the log has one. */
  #sealOf({ entry, calls, hashBefore }: EntryRecord): Logged<SealCommand> | undefined {
    const key = this.#isChecked(entry) ? keyOf(hashBefore, entry, calls) : '';
    return this.#decisions!.findSeal(entry.index, (_, sealed) => sealed.startsWith(key));
  }

  /** On a leader that has applied all committed entries: seals the entries from `index` on. */
  #sealEarly(index: number): void {
    const store = this.#options.getStore();
    const [log, decisions] = [this.#log!, this.#decisions!];
    if (!store.isBounded || log.role() !== 'deciding') return;
    this.#endEntry();
    // An entry that has a decision is left to the gate, even if its seal turns out not to cover it.
    if (!decisions.scan(index) || decisions.findSeal(index, () => true) !== undefined) return;
    if (decisions.verdictsOn(index) !== undefined || !this.#hasStepsAhead(index)) return;
    const record = this.#recordFor(index, stateHashOf(store), true)!;
    if (record.slowStep !== undefined || record.error !== undefined) return;
    if (!record.isComplete) this.#rehearse(record, this.#firstTimeoutMs);
    if (record.isComplete) log.decide(toStored(createSeal(this.#records)));
  }

  #hasStepsAhead(from: number): boolean {
    for (let index = from; index < from + peekedEntriesMax; index++) {
      const entry = this.#log!.entryAt(index);
      if (entry === undefined) return false;
      if (this.#mayStep(entry, this.#log!.callsAt(index))) return true;
    }
    return false;
  }

  #mayStep({ stampMs }: EntryRecord['entry'], { commands }: UpcomingCalls<unknown>): boolean {
    return commands.some((command) => this.#options.mayStep(command, stampMs));
  }

  /** Throws if a seal begins at this entry, and its leader had another state there. */
  #assertSameState(index: number, stateHash: number): void {
    const seal = this.#decisions!.findSeal(
      index,
      (command) => command.index === index && command.from !== stateHash,
    );
    if (seal === undefined) return;
    const problem = `have reached another state before entry ${index} than the log records`;
    throw historyError(problem, this.#log!.clock.wallMs());
  }

  #awaitSeal(): false {
    const log = this.#log!;
    // A new leader's first commit asks the gate again, so only a leader needs to poll.
    if (log.role() !== 'deciding') return false;
    log.decide(toStored(createSeal(this.#records)));
    return this.#postpone(pollMs);
  }

  #endEntry(): void {
    // The rehearsal has gone beyond what really happened if the previous entry ended early.
    if (this.#record !== undefined && this.#callCount !== this.#record.calls.commands.length) {
      this.discard();
    }
    this.#record = undefined;
  }

  /** Call it at the start of each `apply`, and with undefined at the start of each `tick`. */
  beginCall(command: unknown): void {
    const commands = this.#record?.calls.commands;
    if (commands === undefined) return;
    if (this.#callCount >= commands.length || commands[this.#callCount] !== command) this.discard();
    this.#callCount++;
  }

  readonly runStep: StepRunner = <T>(
    address: string,
    event: Packed,
    seed: number,
    compute: () => T,
  ): T => {
    const position = this.#stepCount++;
    const timeoutMs = this.#entryVerdicts?.find(({ step }) => step === position)?.timeoutMs;
    if (timeoutMs !== undefined) throw new StepTimeout(address, event, timeoutMs);
    if (this.#rehearsal !== undefined)
      return this.#rehearsal.step(position, address, seed, compute) as T;
    if (this.#record === undefined) return compute();
    const known = this.#record.steps[position];
    if (known?.address === address && known.seed === seed) return resultOf(known) as T;
    this.discard();
    return compute();
  };

  #beginEntry(index: number, record: EntryRecord | undefined): void {
    this.#record = record;
    this.#entryVerdicts = this.#decisions!.verdictsOn(index);
    this.#callCount = 0;
    this.#stepCount = 0;
  }

  /** Returns the record of the next entry, or undefined if the entry needs no rehearsal. */
  #recordFor(index: number, stateHash: number, isForced: boolean): EntryRecord | undefined {
    const [entry, calls] = [this.#log!.entryAt(index)!, this.#log!.callsAt(index)];
    const known = this.#records[0];
    const isKnown =
      known !== undefined &&
      known.entry.index === index &&
      known.entry.term === entry.term &&
      known.hashBefore === stateHash &&
      isSameCalls(known.calls, calls);
    const isNeeded = isForced || this.#mayStep(entry, calls);
    if (!isKnown) this.#records = isNeeded ? [createRecord(entry, calls, stateHash)] : [];
    return isNeeded ? this.#records[0] : undefined;
  }

  get #slowMs(): number {
    return Math.min(firstAttemptMsMax, this.#options.getStepTimeoutMs() / 10);
  }

  get #firstTimeoutMs(): number {
    return (sliceMs + this.#slowMs) * 2 ** this.#overrunCount;
  }

  /**
   * Takes the next action for an incomplete entry. Returns how long to wait, unless it is ready.
   */
  #advance(record: EntryRecord, isSealed: boolean): number | undefined {
    if (isSealed) return this.#rehearse(record, noTimeout);
    const { slowStep, entry } = record;
    if (slowStep === undefined) return this.#rehearse(record, this.#firstTimeoutMs);
    const { step, isFinished, usedMs, elapsedMs, timeoutMs } = slowStep;
    const log = this.#log!;
    const role = log.role();
    if (isFinished && role === 'deciding') return this.#rehearse(record, this.#firstTimeoutMs);
    const limitMs = this.#options.getStepTimeoutMs();
    const waitedMs = this.#waitedMs(slowStep, role);
    const hasTimedOut = usedMs >= limitMs || timeoutMs >= blockedFactor * limitMs;
    // A step that has had little processor time was not slow, but starved by other processes.
    if (!hasTimedOut && usedMs < this.#slowMs / 2) return this.#rehearse(record, 2 * timeoutMs);
    // The leader is silent because it runs this step too, and that is no reason to replace it.
    if (role === 'following' && waitedMs < excusedFactor * limitMs) log.excusePause();
    if (role !== 'deciding') return pollMs;
    if (hasTimedOut) {
      log.decide(toStored({ kind: 'verdict', index: entry.index, step, timeoutMs: limitMs }));
      return pollMs;
    }
    if (waitedMs < regroupMs) return regroupMs - waitedMs;
    // Allow for the share of the processor that the last attempt got.
    return this.#rehearse(record, (1.2 * limitMs * elapsedMs) / usedMs + this.#firstTimeoutMs);
  }

  /** Returns how long the server has waited at this step in this role, in ms. */
  #waitedMs(slowStep: SlowStep, role: string): number {
    const nowMs = this.#log!.clock.monotonicMs();
    if (this.#wait?.slowStep !== slowStep || this.#wait.role !== role) {
      this.#wait = { slowStep, role, sinceMs: nowMs };
    }
    return nowMs - this.#wait.sinceMs;
  }

  /** Rehearses `first` and the entries after it. Returns 0 if `first` needs another try. */
  #rehearse(first: EntryRecord, timeoutMs: number): 0 | undefined {
    const { fork, needsRealState, getStepTimeoutMs } = this.#options;
    const log = this.#log!;
    const hasLimit = getStepTimeoutMs() !== Number.POSITIVE_INFINITY;
    const interrupter =
      (hasLimit ? this.#options.interrupter : undefined) ?? withoutInterruptions(log.clock);
    const isSealed = timeoutMs === noTimeout;
    const isLong = !isSealed && timeoutMs > 2 * (sliceMs + this.#slowMs);
    const records = [first];
    const next = () => {
      const index = first.entry.index + records.length;
      const entry = log.entryAt(index);
      // An entry with a verdict waits for its turn, since the verdict may not be committed.
      const isLast = isLong || records.length === rehearsedEntriesMax;
      if (entry === undefined || isLast || this.#decisions!.verdictsOn(index) !== undefined)
        return undefined;
      const calls = log.callsAt(index);
      if (calls.commands.some(needsRealState)) return undefined;
      const record = createRecord(entry, calls, records.at(-1)!.hashAfter);
      if (isSealed && !this.#needsNoTimeout(record)) return undefined;
      log.onRunAhead(index);
      records.push(record);
      this.#beginEntry(index, undefined);
      return record;
    };
    this.#records = records;
    this.#beginEntry(first.entry.index, undefined);
    this.#rehearsal = new Rehearsal({ interrupter, slowMs: this.#slowMs, fork });
    const pauseFromMs = interrupter.nowMs() + sliceMs + this.#slowMs;
    const isFinished = this.#rehearsal.run(first, next, timeoutMs);
    this.#rehearsal = undefined;
    const isOverrun = !isFinished && !first.isComplete && first.slowStep === undefined;
    this.#overrunCount = isOverrun ? this.#overrunCount + 1 : 0;
    if (isLong || (isSealed && interrupter.nowMs() > pauseFromMs)) log.excusePause();
    return first.isComplete ? undefined : 0;
  }

  /** Whether the leader has finished the entry's steps, or the entry is a decision and has none. */
  #needsNoTimeout(record: EntryRecord): boolean {
    if (this.#sealOf(record) !== undefined) return true;
    const { entry, calls } = record;
    return this.#log!.decisionAt(entry.index) !== undefined && !this.#mayStep(entry, calls);
  }

  #postpone(delayMs: number): false {
    const log = this.#log!;
    this.#cancelTimer?.();
    if (delayMs === 0) log.clock.defer(() => log.resume());
    else this.#cancelTimer = log.clock.schedule(Math.ceil(delayMs), () => log.resume());
    return false;
  }
}

function createRecord(
  entry: EntryRecord['entry'],
  calls: UpcomingCalls<unknown>,
  hashBefore: number,
): EntryRecord {
  return {
    entry,
    calls,
    steps: [],
    isComplete: false,
    slowStep: undefined,
    error: undefined,
    hashBefore,
    hashAfter: 0,
    addresses: [],
    hashesAfter: [],
  };
}

function isSameCalls({ commands }: UpcomingCalls<unknown>, other: UpcomingCalls<unknown>): boolean {
  return (
    commands.length === other.commands.length &&
    commands.every((command, position) => command === other.commands[position])
  );
}

/**
 * Step timeouts: a watchdog for the machines' code, whose decisions go through the log.
 *
 * Time differs between servers, so no server may fail a step because its own timeout expired. It
 * postpones the entry instead, and the leader appends a verdict: the step either has timed out, or
 * must be run to its end. Every server reads ahead in its log for verdicts, also in a replay.
 *
 * With the default limit of 500 ms of processor time:
 * 1. Entries are rehearsed in batches (`rehearsal.ts`), under a timeout of 70 ms.
 * 2. If a step is interrupted, the server pauses for 100 ms. The leader's heartbeats reach the
 *    followers meanwhile, so that they come to the same step.
 * 3. The leader gives the step the full limit, logs its verdict, and waits for that to commit. The
 *    followers give it a third of the limit, and then wait without calling an election.
 *
 * Only a step that is far below the limit is applied without a verdict: below a tenth of it on the
 * leader, and below a third on a follower. A step near the limit, which one server finishes and
 * another does not, therefore waits for the verdict everywhere.
 *
 * Invariant: a step's verdicts all agree, because a leader decides only with a complete log.
 *
 * Limit: a server that is over three times as fast as its leader can apply a step that then times
 * out. It stops when it reaches the verdict, and obeys the verdict when it replays its log.
 */
import type { LogAhead, UpcomingCalls } from '../../../actors/applying/logAhead.js';
import { CannotApply } from '../../../actors/applying/stateMachine.js';
import type { Cancel } from '../../../actors/time/clock.js';
import type { VerdictCommand } from '../activities/systemCommand.js';
import type { Packed } from '../packing/pack.js';
import { toStored } from '../state/commandCodec.js';
import type { InstanceStore } from '../state/instanceStore.js';
import type { Interrupter } from './interrupter.js';
import {
  type EntryRecord,
  Rehearsal,
  type RehearsalOptions,
  resultOf,
  type SlowStep,
  sliceMs,
} from './rehearsal.js';
import { Verdicts } from './verdicts.js';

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
  readonly stepTimeoutMs: number;
  readonly getStore: () => InstanceStore;
  /** Whether a call (see {@link UpcomingCalls}) at this log time may run a step. */
  readonly mayStep: (command: unknown, logTimeMs: number) => boolean;
}

/** The longest first attempt of a step, in ms. It is well below an election timeout. */
const firstAttemptMsMax = 50;
/** The pause before a long attempt, in ms. It spans two heartbeats. */
const regroupMs = 100;
/** How often a server that waits for a verdict checks whether it must give it, in ms. */
const pollMs = 50;
/**
 * How long a follower waits for a verdict, as a multiple of the limit. After that, the leader must
 * have been fast enough to need none.
 */
const verdictWaitFactor = 40;
/** How long a waiting follower tolerates its leader's silence, as a multiple of the limit. */
const excusedFactor = 20;
/** A step that blocks without using the processor times out after this multiple of the limit. */
const blockedFactor = 40;
const rehearsedEntriesMax = 1_024;

export class StepWatchdog {
  readonly #options: WatchdogOptions;
  readonly #slowMs: number;
  #log: LogAhead<unknown> | undefined;
  #verdicts: Verdicts | undefined;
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
    this.#slowMs = Math.min(firstAttemptMsMax, options.stepTimeoutMs / 10);
  }

  attach(log: LogAhead<unknown>): void {
    this.#log = log;
    this.#verdicts = new Verdicts(log, () => this.discard());
  }

  /** Drops the rehearsed results. Call it if the state changes other than by `apply` or `tick`. */
  discard(): void {
    this.#records = [];
    this.#record = undefined;
  }

  /** Call it after a snapshot has replaced the state. */
  reset(): void {
    this.#verdicts?.clear();
    this.discard();
  }

  /** Returns whether the entry may be applied. If not, arranges for the next try. */
  admit(index: number): boolean {
    const store = this.#options.getStore();
    if (!store.isBounded) return true;
    // The rehearsal has gone beyond what really happened if the previous entry ended early.
    if (this.#record !== undefined && this.#callCount !== this.#record.calls.commands.length) {
      this.discard();
    }
    this.#record = undefined;
    const verdicts = this.#verdicts!;
    if (!verdicts.scan(index)) return this.#postpone(0);
    if (verdicts.isPending(index)) return this.#postpone(pollMs);
    const record = this.#recordFor(index);
    if (record !== undefined && !record.isComplete) {
      const waitMs = this.#advance(record);
      if (waitMs !== undefined) return this.#postpone(waitMs);
    }
    this.#records.shift();
    this.#beginEntry(index, record);
    verdicts.forget(index);
    for (const { step, timeoutMs } of this.#entryVerdicts ?? []) {
      if (timeoutMs !== undefined) [store.timedOutIndex, store.timedOutStep] = [index, step];
    }
    return true;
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

  /** Applies a verdict's own entry. Stops this server if it has run a step that timed out. */
  assertObeyed({ index, step, timeoutMs }: VerdictCommand, loggedAt: number): void {
    if (timeoutMs === undefined || index >= loggedAt || this.#log === undefined) return;
    const { timedOutIndex, timedOutStep } = this.#options.getStore();
    if (timedOutIndex > index || (timedOutIndex === index && timedOutStep >= step)) return;
    throw new CannotApply(
      'RAFT_DIVERGED',
      `this server has applied a step of entry ${index} that timed out on the leader, which ` +
        'must be much slower or have other code. Restart this server, so that it replays its log ' +
        'without that step. If it stops again, its snapshot contains the step: replace the server',
    );
  }

  #beginEntry(index: number, record: EntryRecord | undefined): void {
    this.#record = record;
    this.#entryVerdicts = this.#verdicts!.on(index);
    this.#callCount = 0;
    this.#stepCount = 0;
  }

  /** Returns the record of the next entry, or undefined if the entry needs no rehearsal. */
  #recordFor(index: number): EntryRecord | undefined {
    const { interrupter, mayStep } = this.#options;
    if (interrupter === undefined) return undefined;
    const [entry, calls] = [this.#log!.entryAt(index)!, this.#log!.callsAt(index)];
    const known = this.#records[0];
    if (known?.entry === entry && isSameCalls(known.calls, calls)) return known;
    const isNeeded = calls.commands.some((command) => mayStep(command, entry.stampMs));
    this.#records = isNeeded ? [createRecord(entry, calls)] : [];
    return this.#records[0];
  }

  /**
   * Takes the next action for an incomplete entry. Returns how long to wait, unless it is ready.
   */
  #advance(record: EntryRecord): number | undefined {
    const { slowStep, entry } = record;
    const slowMs = this.#slowMs;
    const firstTimeoutMs = (sliceMs + slowMs) * 2 ** this.#overrunCount;
    if (slowStep === undefined) return this.#rehearse(record, firstTimeoutMs);
    const { step, isFinished, usedMs, elapsedMs, timeoutMs } = slowStep;
    if (this.#verdicts!.hasFinished(entry.index, step)) {
      return this.#rehearse(record, isFinished ? firstTimeoutMs : Number.POSITIVE_INFINITY);
    }
    const { stepTimeoutMs } = this.#options;
    const role = this.#log!.role();
    const waitedMs = this.#waitedMs(slowStep, role);
    const isOverdue = role === 'following' && waitedMs > verdictWaitFactor * stepTimeoutMs;
    // The leader is silent because it runs this step too, and that is no reason to replace it.
    if (role === 'following' && waitedMs < excusedFactor * stepTimeoutMs) this.#log!.excusePause();
    // A server that gives no verdict needs only the time in which it could finish without one.
    const budgetMs = role === 'deciding' || isOverdue ? stepTimeoutMs : stepTimeoutMs / 3;
    if (isFinished) {
      const isLeader = role === 'deciding' || role === 'leading';
      const needsNoVerdict = isOverdue || (!isLeader && usedMs < budgetMs);
      return needsNoVerdict
        ? this.#rehearse(record, firstTimeoutMs)
        : this.#awaitVerdict(entry.index, step, undefined);
    }
    const hasTimedOut = usedMs >= budgetMs || timeoutMs >= blockedFactor * budgetMs;
    if (hasTimedOut && !isOverdue) return this.#awaitVerdict(entry.index, step, stepTimeoutMs);
    // A step that has had little processor time was not slow, but starved by other processes.
    if (usedMs < slowMs / 2) return this.#rehearse(record, 2 * timeoutMs);
    if (waitedMs < regroupMs) return regroupMs - waitedMs;
    // Allow for the share of the processor that the last attempt got.
    return this.#rehearse(record, (1.2 * budgetMs * elapsedMs) / usedMs + firstTimeoutMs);
  }

  /** Returns how long the server has waited at this step in this role, in ms. */
  #waitedMs(slowStep: SlowStep, role: string): number {
    const nowMs = this.#log!.clock.monotonicMs();
    if (this.#wait?.slowStep !== slowStep || this.#wait.role !== role) {
      this.#wait = { slowStep, role, sinceMs: nowMs };
    }
    return nowMs - this.#wait.sinceMs;
  }

  #awaitVerdict(index: number, step: number, timeoutMs: number | undefined): number {
    const log = this.#log!;
    const verdict = { kind: 'verdict', index, step, ...(timeoutMs && { timeoutMs }) } as const;
    if (log.role() === 'deciding') log.decide(toStored(verdict));
    return pollMs;
  }

  /** Rehearses `first` and the entries after it. Returns 0 if `first` needs another try. */
  #rehearse(first: EntryRecord, timeoutMs: number): 0 | undefined {
    const { interrupter, fork } = this.#options;
    const log = this.#log!;
    const isLong = timeoutMs > 2 * (sliceMs + this.#slowMs);
    const records = [first];
    const next = () => {
      const index = first.entry.index + records.length;
      const entry = log.entryAt(index);
      // An entry with a verdict waits for its turn, since the verdict may not be committed.
      const isLast = isLong || records.length === rehearsedEntriesMax;
      if (entry === undefined || isLast || this.#verdicts!.on(index) !== undefined)
        return undefined;
      log.onRunAhead(index);
      records.push(createRecord(entry, log.callsAt(index)));
      this.#beginEntry(index, undefined);
      return records.at(-1);
    };
    this.#records = records;
    this.#beginEntry(first.entry.index, undefined);
    this.#rehearsal = new Rehearsal({ interrupter: interrupter!, slowMs: this.#slowMs, fork });
    const isFinished = this.#rehearsal.run(first, next, timeoutMs);
    this.#rehearsal = undefined;
    const isOverrun = !isFinished && !first.isComplete && first.slowStep === undefined;
    this.#overrunCount = isOverrun ? this.#overrunCount + 1 : 0;
    if (isLong) log.excusePause();
    return first.isComplete ? undefined : 0;
  }

  #postpone(delayMs: number): false {
    const log = this.#log!;
    this.#cancelTimer?.();
    if (delayMs === 0) log.clock.defer(() => log.resume());
    else this.#cancelTimer = log.clock.schedule(Math.ceil(delayMs), () => log.resume());
    return false;
  }
}

function createRecord(entry: EntryRecord['entry'], calls: UpcomingCalls<unknown>): EntryRecord {
  return { entry, calls, steps: [], isComplete: false, slowStep: undefined };
}

function isSameCalls({ commands }: UpcomingCalls<unknown>, other: UpcomingCalls<unknown>): boolean {
  return (
    commands.length === other.commands.length &&
    commands.every((command, position) => command === other.commands[position])
  );
}

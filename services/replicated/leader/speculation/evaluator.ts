/** The leader's side of logged results: it runs the machines, and builds the seals. */

import type { UpcomingCalls, UpcomingEntry } from '../../../../actors/applying/logAhead.js';
import { supports } from '../../../../actors/capabilities.js';
import { overloadRefusal } from '../../../../machines/state/outcome.js';
import { type InvokedActivity, withClaim } from '../../log/applying/activityClaims.js';
import type { Logged } from '../../log/results/decisions.js';
import { entryKeyOf } from '../../log/results/entryKey.js';
import {
  asLastStep,
  chargeStep,
  missingResult,
  type RecordedStep,
  recordStep,
  resultOf,
  type StepOutcome,
} from '../../log/results/loggedStep.js';
import { callsAt } from '../../log/results/seals.js';
import type { SlowSteps } from '../../log/results/slowSteps.js';
import {
  type SpeculatedEntry,
  Speculation,
  type SpeculationHost,
} from '../../log/results/speculation.js';
import { limits } from '../../model/limits.js';
import { isClientCall, storedKindOf } from '../../model/state/commandCodec.js';
import type {
  BatchCommand,
  RequestOptions,
  SendCommand,
} from '../../model/state/instanceCommand.js';
import { noCodeReason } from '../../model/state/instanceCommand.js';
import type { InstanceStore } from '../../model/state/instanceStore.js';
import { copyWith } from '../../model/state/patchedText.js';
import { headOf } from '../../model/state/stateText.js';
import type { Activation } from '../../model/state/storedCharts.js';
import type { Draft } from '../../model/stepResult.js';
import type { ResultsCommand } from '../../model/systemCommand.js';
import { withinTrace } from '../../model/tracing.js';
import {
  type BackgroundWork,
  Backpressure,
  inboxEvent,
  keepEvents,
  type MachineStep,
  type Step,
  type StepRunner,
  timeoutOf,
  upgradeEvent,
} from '../../step/stepRunner.js';
import type { MemoryGuard } from './memoryGuard.js';
import { Rounds, Turns, turnMsMax } from './turns.js';

export interface EvaluatorHost extends SpeculationHost {
  /** Whether this server has the code of the charts that are active in `store`. */
  hasCodeFor(store: InstanceStore): boolean;
  readonly memoryGuard: MemoryGuard;
  /** Whether this leader will run an activity that an entry of `term` has invoked. */
  reserve(invoked: InvokedActivity, term: number): boolean;
}

export interface EntryRecord extends SpeculatedEntry {
  readonly key: string;
  /** The charts that become active before the entry. */
  readonly activation: Activation | undefined;
  readonly steps: RecordedStep[];
  /** How many calls of `isTurnOver` are decided, and the numbers of those that return true. */
  turnCheckCount: number;
  turnEnds?: number[];
  /** The latest command that has begun its turn, undefined for a tick, or else null. */
  command: unknown;
  bytes: number;
  /** When the entry adapted its first instance, in monotonic ms. */
  sweepStartMs?: number;
  /** The time that the steps of clients have taken, with their own timers and messages, in ms. */
  clientMs: number;
  /** The instance of the latest step of a client that has run. */
  clientAddress?: string | undefined;
  isRefusable?: boolean;
}

/** A seal takes no further entry once it has this many bytes. */
const sealBytesMax = 512 * 1024;
/** Events and reads wait behind a sweep, so it adapts no further instance after this time. */
const sweepMsMax = 50;
/** A step may do optional work for at least this time, which is below a speculation's slice. */
const longStepMs = 25;
/** Refusals share their error, because a stack trace would be their costliest part. */
const lateError = new Backpressure(overloadRefusal.reason);

function workMsMaxOf({ isDivisible, commands: [first] }: EntryRecord['calls']): number {
  const kind = storedKindOf(first);
  if (isDivisible === true || kind === 'send') return turnMsMax;
  const ms = kind === 'batch' ? (first as BatchCommand).workMsMax : undefined;
  return typeof ms === 'number' ? ms : Infinity;
}

/** Whether each call of an entry can be refused alone and as a whole, and would learn why. */
function isRefusable({ isDivisible, commands }: EntryRecord['calls']): boolean {
  if (commands.length > 1 && isDivisible !== true) return false;
  return commands.every((command) => {
    const { why, events } = Object(command) as RequestOptions & Partial<SendCommand>;
    return (why === true && (events?.length ?? 1) <= 1) || storedKindOf(command) === 'batch';
  });
}

/** Identifies the messages that an entry brings from other groups, even if it may be rejected. */
function messageIdsOf({ commands: [command] }: EntryRecord['calls']): string[] {
  const { messages } = Object(command) as { readonly messages?: unknown };
  if (!Array.isArray(messages)) return [];
  return messages.map((it) => JSON.stringify([it?.from, it?.number]));
}

export class Evaluator implements StepRunner {
  readonly turns: Turns;
  readonly #host: EvaluatorHost;
  readonly #slowSteps: SlowSteps;
  /** The records of consecutive entries. Only the last one can be incomplete. */
  #records: EntryRecord[] = [];
  /** The term and the number of the latest speculation. They identify its seal. */
  #term = 0;
  #serial = 0;
  #wasSlow = false;
  #speculation: Speculation | undefined;
  #position = 0;
  /** The time of a client's latest step and of the messages that followed in its command, in ms. */
  #lastCallMs = 0;
  #turnCheckCount = 0;
  /** How long the running step had taken at its first call of `isStepLong`, in ms. */
  #requiredMs: number | undefined;
  readonly #sweepRounds = new Rounds();
  /** When the latest sweep began, in monotonic ms. */
  #sweepStartMs = 0;

  constructor(host: EvaluatorHost, slowSteps: SlowSteps) {
    this.#host = host;
    this.#slowSteps = slowSteps;
    this.turns = new Turns(host.log);
  }

  /** Returns the record of the next entry, if this leader has begun one on the same assumptions. */
  recordOf(index: number, key: string): EntryRecord | undefined {
    this.dropBefore(index);
    const record = this.#records[0];
    const isCurrent = this.#term === this.#host.log.term() && record?.entry.index === index;
    return isCurrent && record.key === key ? record : undefined;
  }

  dropBefore(index: number): void {
    const records = this.#records;
    while (records.length > 0 && records[0]!.entry.index < index) records.shift();
  }

  /** Returns this server's outcomes for the next entry, if the seal was made of them. */
  ownSteps({ command, term }: Logged<ResultsCommand>, index: number, key: string) {
    const isOwn = term === this.#term && command.run === this.#serial;
    return isOwn ? this.recordOf(index, key)?.steps : undefined;
  }

  /** Evaluates the next entry, and as many later ones as the slice allows. */
  evaluate(first: EntryRecord): void {
    const host = this.#host;
    const records = (this.#records = [first]);
    const speculation = new Speculation(host, this);
    host.view.context.isEvaluating = true;
    if (first.activation !== undefined) host.view.upgrader.activate(first.activation);
    const messageIds = new Set(messageIdsOf(host.log.callsAt(first.entry.index)));
    let bytes = 0;
    const next = (entry: UpcomingEntry | undefined): EntryRecord | undefined => {
      const last = records.at(-1)!;
      bytes += last.bytes;
      if (entry === undefined || bytes >= sealBytesMax || last.calls.isBarrier) return undefined;
      const calls = callsAt(host.log, entry.index);
      // An upgrade reads the whole table, of which a view shows only a part.
      if (calls.commands.some((command) => storedKindOf(command) === 'upgrade')) return undefined;
      // A key omits which messages have been received, so a resent one must not rely on a guess.
      const ids = messageIdsOf(calls.commands.length > 0 ? calls : host.log.callsAt(entry.index));
      if (ids.some((id) => messageIds.has(id))) return undefined;
      for (const id of ids) messageIds.add(id);
      const key = entryKeyOf(speculation.store, entry, calls);
      this.#position = this.#turnCheckCount = 0;
      return records[records.push(createRecord(entry, calls, key)) - 1];
    };
    [this.#term, this.#position, this.#speculation] = [host.log.term(), 0, speculation];
    this.#serial++;
    this.#turnCheckCount = 0;
    speculation.run(first, next);
    this.#speculation = undefined;
    if (speculation.error !== undefined && !first.isComplete) throw speculation.error;
    if (speculation.running !== undefined) {
      const { step, limitMs } = speculation.running;
      const value = timeoutOf(step, limitMs, describeState(step));
      records.at(-1)!.steps.push(recordStep(step, { hasThrown: true, value }));
    }
    if (this.#slowSteps.onSpeculated(speculation, first.entry)) this.#wasSlow = true;
  }

  /** Runs a step of the speculation, unless an earlier speculation of its entry has recorded it. */
  runStep<S extends Step>(step: S, compute: (step: S) => unknown): unknown {
    const speculation = this.#speculation!;
    speculation.assertRunning();
    const record = this.#records.at(-1)!;
    let recorded = record.steps[this.#position++];
    if (recorded === undefined) {
      if (record.bytes >= limits.resultBytesPerEntryMax) throw missingResult();
      let outcome: StepOutcome;
      if (step.event === upgradeEvent && this.#isSweepOver(step, record))
        outcome = { hasThrown: true, value: missingResult() };
      else if (this.#refusesAsLate(step, record)) outcome = { hasThrown: true, value: lateError };
      else if (this.#host.hasCodeFor(speculation.store)) {
        speculation.beginStep(step);
        this.#requiredMs = undefined;
        try {
          const { trace } = this.#host.view.context;
          const result = trace ? withinTrace(trace, () => compute(step)) : compute(step);
          outcome = { hasThrown: false, value: this.#admit(result, step, record.entry) };
        } catch (value) {
          outcome = { hasThrown: true, value };
        }
        speculation.endStep();
        this.#countTime(record, speculation);
      } else outcome = { hasThrown: true, value: new Backpressure(noCodeReason, 'unfit') };
      recorded = recordStep(step, outcome);
      record.bytes += recorded.bytes;
      // A router resends the rest of its batch, since some of those calls may have more time.
      const endsEarly = outcome.value === lateError && record.calls.isDivisible === true;
      if (endsEarly || this.#mustEndBatch(record)) recorded = asLastStep(recorded);
      record.steps.push(recorded);
    }
    chargeStep(speculation.store, recorded.logged);
    return resultOf(recorded);
  }

  /** Like a step, a decision holds for all later speculations of its entry. */
  isTurnOver(work: BackgroundWork): boolean {
    const speculation = this.#speculation!;
    speculation.assertRunning();
    const [record, number] = [this.#records.at(-1)!, this.#turnCheckCount++];
    if (number < record.turnCheckCount) return record.turnEnds?.includes(number) === true;
    record.turnCheckCount++;
    this.#joinTurn(record, speculation.command);
    const isOver =
      supports(speculation.store.semanticsLevel, 'turns') &&
      this.turns.isOver(work, record.entry.index);
    if (isOver) (record.turnEnds ??= []).push(number);
    return isOver;
  }

  /** Optional work gets at least as much time as the step had taken when it first asked. */
  isStepLong(): boolean {
    const { lastStepMs, running } = this.#speculation!;
    const requiredMs = (this.#requiredMs ??= lastStepMs);
    // Most of the time limit is left for the work that has begun, and for encoding.
    return lastStepMs >= Math.min(Math.max(longStepMs, 2 * requiredMs), running!.limitMs / 3);
  }

  #joinTurn(record: EntryRecord, command: unknown): void {
    if (command !== record.command) this.turns.beginCommand(command);
    record.command = command;
  }

  #countTime(record: EntryRecord, { lastStepMs, command }: Speculation): void {
    const { isFromClient, isFromTimer, message } = this.#host.view.context;
    this.#joinTurn(record, command);
    const isOfTimer = isFromTimer || command === undefined;
    this.turns.onStep(lastStepMs, isOfTimer, message !== undefined);
    if (!isOfTimer) record.clientMs += lastStepMs;
    if (isFromClient) this.#lastCallMs = lastStepMs;
    else if (!isOfTimer && isClientCall(command)) this.#lastCallMs += lastStepMs;
  }

  /** A refusal never divides a call that starts an instance and sends to it. */
  #refusesAsLate({ address, event }: Step, record: EntryRecord): boolean {
    const { log, view } = this.#host;
    const { entry, calls, clientAddress } = record;
    if (!view.context.isFromClient || !view.context.code.mayEndBatches) return false;
    if (event === upgradeEvent || address === clientAddress) return false;
    if (!(record.isRefusable ??= isRefusable(calls))) return false;
    const isLate = log.refusesAsLate?.(entry.index, this.#lastCallMs) === true;
    record.clientAddress = isLate ? undefined : address;
    return isLate;
  }

  /** An upgrade sweeps after its checks. So does a tick, with which a router's batch begins too. */
  #isSweepOver({ base, isSweep }: Step, record: EntryRecord): boolean {
    const { command } = this.#speculation!;
    const sweeps = command === undefined || storedKindOf(command) === 'upgrade';
    if (!sweeps || base === undefined) return false;
    const nowMs = this.#host.interrupter?.nowMs() ?? 0;
    if (nowMs > (record.sweepStartMs ??= nowMs) + sweepMsMax) return true;
    if (isSweep !== true) return false;
    // Each round of reads adds a tick, so a call would wait for many sweeps unless they shared one.
    if (this.#sweepRounds.begins(this.#host.log, record.entry.index)) this.#sweepStartMs = nowMs;
    return nowMs > this.#sweepStartMs + sweepMsMax;
  }

  /** Half of the entry's room is left for the remaining steps of the current command. */
  #mustEndBatch({ bytes, clientMs, calls }: EntryRecord): boolean {
    const isLong = clientMs >= turnMsMax && clientMs >= workMsMaxOf(calls);
    if (!isLong && bytes < limits.resultBytesPerEntryMax / 2) return false;
    const { code, isFromClient } = this.#host.view.context;
    return isFromClient && code.mayEndBatches;
  }

  /** Adds the leader's decisions to a result: the limit on memory, and claims of new activities. */
  #admit(result: unknown, step: Step, upcoming: UpcomingEntry): unknown {
    const { address, event, base, lastNumber } = step;
    if (event === inboxEvent)
      this.#host.memoryGuard.assertInboxFits(address, this.#host.view.context.store);
    if (event === keepEvents.failed || event === keepEvents.threw) {
      const queues = event === keepEvents.failed ? 'inboxes' : 'deadLetters';
      return this.#host.memoryGuard.mayKeepIn(queues, this.#host.view.context.store);
    }
    if (base === undefined) return result;
    const [host, draft] = [this.#host, result as Draft];
    if (event === upgradeEvent) {
      host.memoryGuard.onAdapted(draft, base, host.getStore());
      return draft;
    }
    const { store } = host.view.context;
    const call = (step as MachineStep).delivery?.call;
    const hasId = call === 'withId';
    host.memoryGuard.assertFits(draft, base, host.view.context, hasId);
    if (draft.replyJson !== undefined && (hasId || call === 'open'))
      host.memoryGuard.reserveReply(address, draft.replyJson, store);
    if (draft.lastNumber === lastNumber) return draft;
    const entry = { index: upcoming.index, term: upcoming.term, at: upcoming.stampMs };
    const activities = draft.activities.map((activity) => {
      const invoked = { instance: draft, activity };
      const isClaimed = activity.number > lastNumber && host.reserve(invoked, entry.term);
      return isClaimed ? withClaim(store, invoked, entry, false) : activity;
    });
    return copyWith(draft, { activities });
  }

  /** Seals the complete records. The first one must be complete, and be that of the next entry. */
  createSeal(): ResultsCommand {
    const { entry, activation } = this.#records[0]!;
    const entries = this.#records
      .filter(({ isComplete }) => isComplete)
      .map(({ key, steps, turnEnds }): ResultsCommand['entries'][number] => {
        const logged = steps.map((step) => step.logged);
        return turnEnds === undefined ? [key, logged] : [key, logged, turnEnds];
      });
    const wasSlow = this.#wasSlow;
    this.#wasSlow = false;
    return {
      kind: 'results',
      index: entry.index,
      run: this.#serial,
      entries,
      ...(activation && { activation }),
      ...(wasSlow && { wasSlow }),
    };
  }
}

function describeState({ base }: Step): string {
  if (!base?.text) return '';
  return ` in the state ${JSON.stringify(headOf(base.text).value).slice(0, 200)}`;
}

export function createRecord(
  entry: UpcomingEntry,
  calls: UpcomingCalls<unknown>,
  key: string,
  activation?: Activation,
): EntryRecord {
  return {
    entry,
    calls,
    key,
    activation,
    steps: [],
    turnCheckCount: 0,
    command: null,
    bytes: 0,
    clientMs: 0,
    isComplete: false,
  };
}

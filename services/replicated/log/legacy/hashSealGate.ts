/**
 * The gate for entries of feature level 5, in which every server runs the machines.
 *
 * The leader evaluates an entry and seals it (`hashSeals.ts`). If a step is interrupted, the leader
 * first logs a verdict, which makes the step throw in every later speculation. The other servers
 * run an entry once it is sealed, and stop if their result differs.
 *
 * Invariant: no server applies an entry before its seal is committed. An entry's verdicts precede
 * its seal, so the speed of a server never affects its state.
 */
import type { UpcomingCalls, UpcomingEntry } from '../../../../actors/applying/logAhead.js';
import { storedKindOf, toStored } from '../../model/state/commandCodec.js';
import type { SealCommand, VerdictCommand } from '../../model/systemCommand.js';
import { blockedFactor } from '../../sandbox/interrupter.js';
import { type Step, timeoutOf } from '../../step/stepRunner.js';
import { Decisions, type Logged } from '../results/decisions.js';
import { resultOf, type StepOutcome } from '../results/loggedStep.js';
import { mayStep } from '../results/seals.js';
import type { SlowSteps } from '../results/slowSteps.js';
import { Speculation, type SpeculationHost } from '../results/speculation.js';
import {
  createSeal,
  type EntryRecord,
  findDifference,
  historyError,
  keyOf,
  stateHashOf,
} from './hashSeals.js';

export class HashSealGate {
  readonly #host: SpeculationHost;
  readonly #slowSteps: SlowSteps;
  readonly #decisions: Decisions<SealCommand | VerdictCommand>;
  /** The records of consecutive entries. Only the last one can be incomplete. */
  #records: EntryRecord[] = [];
  #speculation: Speculation | undefined;
  /** The entry that is being applied or speculated: its record, verdicts and progress. */
  #record: EntryRecord | undefined;
  #verdicts: readonly VerdictCommand[] = [];
  #callCount = 0;
  #stepCount = 0;

  constructor(host: SpeculationHost, slowSteps: SlowSteps) {
    this.#host = host;
    this.#slowSteps = slowSteps;
    this.#decisions = new Decisions(host.log, ['seal', 'verdict']);
  }

  /** Drops the evaluated results. Call it if the state changes other than by `apply` or `tick`. */
  discard(): void {
    this.#records = [];
    this.#record = undefined;
  }

  /**
   * Returns whether the entry may be applied. If not, arranges for the next try. Throws if this
   * server's machines cannot give the entry its sealed result.
   */
  admit(index: number): boolean {
    const { log } = this.#host;
    // The speculation has gone beyond what really happened if the previous entry ended early.
    if (this.#record && this.#callCount !== this.#record.calls.commands.length) this.discard();
    this.#record = undefined;
    const decisions = this.#decisions.on(index);
    if (decisions === undefined) return this.#decisions.yield();
    const verdicts = decisions.filter(({ command }) => command.kind === 'verdict');
    const seals = decisions.filter((item) => !verdicts.includes(item)) as Logged<SealCommand>[];
    if (verdicts.some(({ loggedAt }) => loggedAt > log.commitIndex())) return false;
    const record = this.#recordFor(
      index,
      verdicts.map(({ command }) => command as VerdictCommand),
    );
    const { entry, calls, hashBefore } = record;
    const isChecked = this.#isChecked(entry);
    if (isChecked && seals.some(({ command: it }) => it.index === index && it.from !== hashBefore))
      throw this.#error(`have reached another state before entry ${index} than the log records`);
    const needsSeal = mayStep(this.#host.getStore(), entry, calls);
    if (needsSeal) {
      const seal = seals.find(({ command }) => this.#covers(command, record));
      if (seal === undefined) return this.#awaitSeal(record);
      if (seal.loggedAt > log.commitIndex()) return false;
      if (!record.isComplete) this.#speculate(record, seal.command);
      if (record.interruption !== undefined)
        throw this.#error(`do not finish a step of ${record.addresses.at(-1)} in entry ${index}`);
      if (!record.isComplete) return this.#decisions.yield();
      const sealed = seal.command.entries[index - seal.command.index]!;
      const error = isChecked ? findDifference(record, sealed, log.clock.wallMs()) : undefined;
      if (error !== undefined) throw error;
    }
    this.#records.shift();
    this.#beginEntry(record);
    if (!needsSeal) this.#record = undefined;
    return true;
  }

  /** Call it at the start of each `apply`, and with undefined at the start of each `tick`. */
  beginCall(command: unknown): void {
    const commands = this.#record?.calls.commands;
    if (commands === undefined) return;
    if (this.#callCount >= commands.length || commands[this.#callCount] !== command) this.discard();
    this.#callCount++;
  }

  runStep<S extends Step>(step: S, compute: (step: S) => unknown): unknown {
    const [speculation, record, { address, seed }] = [this.#speculation, this.#record, step];
    speculation?.assertRunning();
    const position = this.#stepCount++;
    const verdict = this.#verdicts.find((item) => item.step === position);
    if (verdict !== undefined) throw timeoutOf(step, verdict.timeoutMs);
    if (record === undefined) return compute(step);
    if (speculation !== undefined && record.addresses.push(address) > 1)
      record.hashesAfter.push(stateHashOf(speculation.store));
    const known = record.steps[position];
    if (known?.address === address && known.seed === seed) return resultOf(known);
    if (speculation === undefined) {
      this.discard();
      return compute(step);
    }
    speculation.beginStep(step);
    const outcome = outcomeOf(() => compute(step));
    speculation.endStep();
    record.steps[position] = { address, seed, ...outcome };
    return resultOf(record.steps[position]);
  }

  #error(problem: string): Error {
    return historyError(problem, this.#host.log.clock.wallMs());
  }

  /** Whether the entry must have the result that its seal records. */
  #isChecked({ stampMs }: UpcomingEntry): boolean {
    return stampMs >= this.#host.rewriteHistoryBeforeMs;
  }

  #covers({ index, entries }: SealCommand, { entry, calls, hashBefore }: EntryRecord): boolean {
    const key = this.#isChecked(entry) ? keyOf(hashBefore, entry, calls) : '';
    return entries[entry.index - index]?.startsWith(key) === true;
  }

  #awaitSeal(record: EntryRecord): false {
    const { log } = this.#host;
    const { entry } = record;
    if (log.role() !== 'deciding') {
      if (!this.#slowSteps.arePossible(entry) || log.role() !== 'following') return false;
      this.#slowSteps.tolerate(entry.index, this.#slowSteps.silenceMsFor(entry));
      return this.#decisions.poll();
    }
    if (!record.isComplete && record.interruption === undefined) this.#speculate(record, undefined);
    const decision = record.isComplete ? createSeal(this.#records) : record.interruption;
    if (decision === undefined) return this.#decisions.yield();
    log.decide(toStored(decision));
    return this.#decisions.poll();
  }

  #beginEntry(record: EntryRecord): void {
    this.#record = record;
    this.#verdicts = record.verdicts;
    this.#callCount = 0;
    this.#stepCount = 0;
  }

  #recordFor(index: number, verdicts: readonly VerdictCommand[]): EntryRecord {
    const { log } = this.#host;
    const [entry, calls] = [log.entryAt(index)!, log.callsAt(index)];
    const stateHash = stateHashOf(this.#host.getStore());
    const known = this.#records[0];
    const isKnown =
      known?.entry.index === index &&
      known.entry.term === entry.term &&
      known.hashBefore === stateHash &&
      known.verdicts.length === verdicts.length &&
      known.calls.commands.length === calls.commands.length &&
      known.calls.commands.every((command, position) => command === calls.commands[position]);
    if (!isKnown) this.#records = [createRecord(entry, calls, stateHash, verdicts)];
    return this.#records[0]!;
  }

  /** Evaluates `first` and later entries. With a seal, only those that it covers. */
  #speculate(first: EntryRecord, seal: SealCommand | undefined): void {
    const host = this.#host;
    const records = (this.#records = [first]);
    // The leader has finished a sealed step, so only an edit can make it endless.
    const speculation = new Speculation(host, this, seal === undefined ? 1 : blockedFactor);
    const next = (entry: UpcomingEntry | undefined): EntryRecord | undefined => {
      const last = records.at(-1)!;
      last.hashAfter = stateHashOf(speculation.store);
      if (last.addresses.length > 0) last.hashesAfter.push(last.hashAfter);
      if (entry === undefined || speculation.store.logsResults) return undefined;
      const calls = host.log.callsAt(entry.index);
      if (calls.commands.some((command) => storedKindOf(command) === 'upgrade')) return undefined;
      const record = createRecord(entry, calls, last.hashAfter, []);
      if (seal !== undefined && !this.#covers(seal, record)) return undefined;
      records.push(record);
      this.#beginEntry(record);
      return record;
    };
    Object.assign(first, { addresses: [], hashesAfter: [], interruption: undefined });
    this.#beginEntry(first);
    this.#speculation = speculation;
    speculation.run(first, next);
    [this.#speculation, this.#record] = [undefined, undefined];
    if (speculation.error !== undefined && !first.isComplete) throw speculation.error;
    this.#slowSteps.onSpeculated(speculation, first.entry);
    if (speculation.running === undefined) return;
    const last = records.at(-1)!;
    const [step, timeoutMs] = [this.#stepCount - 1, speculation.running.limitMs];
    last.interruption = { kind: 'verdict', index: last.entry.index, step, timeoutMs };
  }
}

function outcomeOf(compute: () => unknown): StepOutcome {
  try {
    return { hasThrown: false, value: compute() };
  } catch (value) {
    return { hasThrown: true, value };
  }
}

function createRecord(
  entry: UpcomingEntry,
  calls: UpcomingCalls<unknown>,
  hashBefore: number,
  verdicts: readonly VerdictCommand[],
): EntryRecord {
  const hashes = { hashBefore, hashAfter: 0, addresses: [], hashesAfter: [] };
  return {
    entry,
    calls,
    verdicts,
    steps: [],
    isComplete: false,
    interruption: undefined,
    ...hashes,
  };
}

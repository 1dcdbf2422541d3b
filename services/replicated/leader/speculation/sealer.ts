/**
 * Decides when the leader evaluates entries, and appends their seal.
 *
 * A leader that has applied all committed entries evaluates new ones before it appends them, so
 * that they share one write with their seal. Otherwise it evaluates an entry once that is next, in
 * an event-loop tick of its own.
 */
import type { UpcomingEntry } from '../../../../actors/applying/logAhead.js';
import { entryKeyOf } from '../../log/results/entryKey.js';
import { callsAt, type EntryStatus, mayStep, type Seals } from '../../log/results/seals.js';
import type { SlowSteps } from '../../log/results/slowSteps.js';
import { toStored } from '../../model/state/commandCodec.js';
import type { Activation } from '../../model/state/storedCharts.js';
import { createRecord, Evaluator, type EvaluatorHost } from './evaluator.js';

export interface SealerHost extends EvaluatorHost {
  /** Returns the charts to activate before the next entry, or `wait` to hold it. */
  plan(): Activation | 'wait' | undefined;
}

/** How many entries without steps an idle leader looks past for one that needs a seal. */
const peekedEntriesMax = 16;

export class Sealer {
  readonly evaluator: Evaluator;
  readonly #host: SealerHost;
  readonly #seals: Seals;
  readonly #slowSteps: SlowSteps;
  /** The index of the latest warning after which this leader has run steps. */
  #usedWarningAt = 0;

  constructor(host: SealerHost, seals: Seals, slowSteps: SlowSteps) {
    this.#host = host;
    this.#seals = seals;
    this.#slowSteps = slowSteps;
    this.evaluator = new Evaluator(host, slowSteps);
  }

  /** Seals the uncommitted entries from `index` on. A log has active charts only with seals. */
  readonly sealEarly = (index: number): void => {
    const host = this.#host;
    const { log } = host;
    if (log.role() !== 'deciding' || !host.hasCodeFor(host.getStore())) return;
    // An entry that has a decision waits until it is next, even if that seal does not cover it.
    if (this.#seals.decisions.on(index)?.length !== 0 || !this.#hasStepsAhead(index)) return;
    const [entry, calls] = [log.entryAt(index)!, callsAt(log, index)];
    if (this.#slowSteps.arePossible(entry) || host.plan() !== undefined) return;
    const key = entryKeyOf(host.getStore(), entry, calls);
    const record = this.evaluator.recordOf(index, key) ?? createRecord(entry, calls, key);
    if (!record.isComplete) this.evaluator.evaluate(record);
    if (record.isComplete) this.#appendSeal();
  };

  /** Call it whenever the next committed entry lacks a seal. */
  requestSeal(): void {
    this.#host.log.runAhead(this.#sealCommitted);
  }

  readonly #sealCommitted = (index: number): void => {
    const { log } = this.#host;
    if (log.role() !== 'deciding' || index > log.commitIndex()) return;
    const status = this.#seals.statusOf(index);
    if (status === 'mustReadOn') return this.requestSeal();
    if (status === 'hasNoSteps' || status.seal !== undefined) return;
    const { entry, calls, key, warning } = status;
    log.onRunAhead(index);
    let record = this.evaluator.recordOf(index, key);
    if (record === undefined) {
      const plan = this.#host.plan();
      if (plan === 'wait') return;
      record = createRecord(entry, calls, key, plan);
    }
    if (!record.isComplete) {
      if (!this.#haveFollowersBeenWarned(entry, warning)) return;
      this.evaluator.evaluate(record);
    }
    if (record.isComplete) this.#appendSeal();
    else this.requestSeal();
  };

  #appendSeal(): void {
    const seal = this.evaluator.createSeal();
    // Recorded steps are plain JSON, but charts may have undefined fields.
    this.#host.log.decide(toStored(seal), seal.activation === undefined);
  }

  /** While slow steps are expected, each speculation needs a committed warning of its own. */
  #haveFollowersBeenWarned(entry: UpcomingEntry, warning: EntryStatus['warning']): boolean {
    const { log } = this.#host;
    if (!this.#slowSteps.areExpected(entry)) return true;
    if (warning === undefined || warning.loggedAt <= this.#usedWarningAt) {
      const silenceMs = this.#slowSteps.silenceMsFor(entry);
      log.decide(toStored({ kind: 'slowSteps', index: entry.index, silenceMs }));
      return false;
    }
    if (warning.loggedAt > log.commitIndex()) return false;
    this.#usedWarningAt = warning.loggedAt;
    return true;
  }

  #hasStepsAhead(from: number): boolean {
    const { log } = this.#host;
    for (let index = from; index < from + peekedEntriesMax; index++) {
      const entry = log.entryAt(index);
      if (entry === undefined) return false;
      const calls = callsAt(log, index);
      if (mayStep(this.#host.getStore(), entry, calls)) return true;
      if (calls.isBarrier === true) return false;
    }
    return false;
  }
}

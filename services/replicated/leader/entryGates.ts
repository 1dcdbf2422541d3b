/**
 * Connects the three parts of an event's path to the log: `speculation/` evaluates entries on the
 * leader, `results/` holds an entry until its seal is committed, and `applying/` applies it.
 */
import { HashSealGate } from '../log/legacy/hashSealGate.js';
import { ResultGate, type ResultGateHost } from '../log/results/resultGate.js';
import { Seals } from '../log/results/seals.js';
import { SlowSteps } from '../log/results/slowSteps.js';
import { directRunner, type StepRunner } from '../step/stepRunner.js';
import type { Evaluator } from './speculation/evaluator.js';
import { Sealer, type SealerHost } from './speculation/sealer.js';

export type GatesHost = SealerHost & ResultGateHost;

export class EntryGates {
  readonly #host: GatesHost;
  readonly #slowSteps: SlowSteps;
  readonly #evaluator: Evaluator;
  readonly #results: ResultGate;
  readonly #hashSeals: HashSealGate;
  /** The gate of the current entry. Undefined below feature level 5. */
  #current: ResultGate | HashSealGate | undefined;

  constructor(host: GatesHost) {
    const [seals, slowSteps] = [new Seals(host), new SlowSteps(host)];
    const sealer = new Sealer(host, seals, slowSteps);
    this.#host = host;
    this.#slowSteps = slowSteps;
    this.#evaluator = sealer.evaluator;
    this.#results = new ResultGate(host, seals, slowSteps, sealer);
    this.#hashSeals = new HashSealGate(host, slowSteps);
    host.log.beforeAppend(sealer.sealEarly);
  }

  /** Returns whether the entry may be applied. If not, arranges for the next try. */
  admit(index: number): boolean {
    const { logsResults, isBounded } = this.#host.getStore();
    const entry = this.#host.log.entryAt(index)!;
    this.#slowSteps.onEntry(entry);
    this.#evaluator.turns.onCommitted(entry);
    const hashSeals = isBounded ? this.#hashSeals : undefined;
    this.#current = logsResults ? this.#results : hashSeals;
    return this.#current?.admit(index) ?? true;
  }

  /** Whether the current entry has a seal, and may make further calls. */
  get expectsCalls(): boolean {
    return this.#results.expectsCalls;
  }

  /** Returns the source of the results for one `apply`, or with undefined for one `tick`. */
  beginCall(command: unknown): StepRunner {
    this.#current?.beginCall(command);
    return this.#current ?? directRunner;
  }

  /** Call it before the store is replaced. The latest speculation still refers to it. */
  releaseStore(): void {
    this.onOtherChange();
    this.#evaluator.dropBefore(Infinity);
    this.#host.view.context.dropStore();
  }

  /** Call it if the state changes other than by `apply` or `tick`. */
  onOtherChange(): void {
    this.#hashSeals.discard();
  }
}

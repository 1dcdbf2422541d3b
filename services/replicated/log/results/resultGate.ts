/**
 * Logged results: only the leader runs the machines, and the log records what each step did.
 *
 * Events stay in the log, because sessions, shard ownership and locks decide during `apply` whether
 * an event counts. The leader evaluates upcoming entries (`evaluator.ts`), and appends a seal
 * with the results of their steps (`loggedStep.ts`). An idle leader appends entries and seal
 * together. Every server, also in a replay, applies an entry once its seal is committed. It does
 * the deterministic bookkeeping itself, and takes each step's result from the seal.
 *
 * A speculation only guesses what later entries of its batch will do: a session may drop one, or a
 * shard may move. So each sealed entry has a key, a hash of the state and the calls that were
 * assumed. An entry whose real key differs is not covered, and the leader evaluates it again.
 *
 * Invariants:
 * - The first seal in the log that covers an entry determines its results, on every server.
 * - An entry without a committed seal has had no effect and no response, so the next leader may
 *   evaluate it with whatever code it has.
 * - A step without a logged result has no effect on any server, and is tried again later.
 */

import type { UpcomingEntry } from '../../../../actors/applying/logAhead.js';
import { invariant } from '../../../../machines/basics/invariant.js';
import type { Activation } from '../../model/state/storedCharts.js';
import type { ResultsCommand } from '../../model/systemCommand.js';
import type { Step, StepRunner } from '../../step/stepRunner.js';
import type { Logged } from './decisions.js';
import {
  belongsTo,
  chargeStep,
  decodeStep,
  type LoggedStep,
  missingResult,
  resultOf,
  type StepOutcome,
} from './loggedStep.js';
import type { EntryStatus, Seals } from './seals.js';
import type { LogHost, SlowSteps } from './slowSteps.js';

export interface ResultGateHost extends LogHost {
  activate(activation: Activation, entry: UpcomingEntry): void;
}

/** The part of this server that writes seals while it leads. */
export interface SealWriter {
  /** Evaluates the next entry in a later tick. */
  requestSeal(): void;
  readonly evaluator: {
    /** Returns this server's outcomes, which have the side effects, if they are in the seal. */
    ownSteps(
      seal: Logged<ResultsCommand>,
      index: number,
      key: string,
    ): readonly StepOutcome[] | undefined;
    dropBefore(index: number): void;
  };
}

/** The entry that is being applied. */
interface Application {
  readonly commands: readonly unknown[];
  logged: readonly LoggedStep[];
  readonly own: readonly StepOutcome[] | undefined;
  readonly turnEnds: readonly number[] | undefined;
  turnCheckCount: number;
  callCount: number;
  stepCount: number;
}

export class ResultGate implements StepRunner {
  readonly #host: ResultGateHost;
  readonly #seals: Seals;
  readonly #slowSteps: SlowSteps;
  readonly #writer: SealWriter;
  #application: Application | undefined;

  constructor(host: ResultGateHost, seals: Seals, slowSteps: SlowSteps, writer: SealWriter) {
    this.#host = host;
    this.#seals = seals;
    this.#slowSteps = slowSteps;
    this.#writer = writer;
  }

  /** Returns whether the entry may be applied. If not, arranges for the next try. */
  admit(index: number): boolean {
    const { log, interrupter } = this.#host;
    this.#application = undefined;
    this.#writer.evaluator.dropBefore(index);
    const status = this.#seals.statusOf(index);
    if (status === 'mustReadOn') return this.#seals.decisions.yield();
    if (status === 'hasNoSteps') return true;
    const { seal, warning } = status;
    if (seal !== undefined) return this.#begin(seal, status);
    if (log.role() === 'deciding') this.#writer.requestSeal();
    else if (log.role() !== 'following' || interrupter === undefined) return false;
    else if (warning) this.#slowSteps.tolerate(warning.loggedAt, warning.command.silenceMs);
    return this.#seals.decisions.poll();
  }

  get expectsCalls(): boolean {
    const application = this.#application;
    return application !== undefined && application.callCount < application.commands.length;
  }

  /** Call it at the start of each `apply`, and with undefined at the start of each `tick`. */
  beginCall(command: unknown): void {
    const application = this.#application;
    if (application === undefined) return;
    const position = application.callCount++;
    if (position >= application.commands.length || application.commands[position] !== command)
      this.#application = undefined;
  }

  runStep<S extends Step>(step: S, compute: (step: S) => unknown): unknown {
    const application = this.#application;
    // A wrapper has made a call that the log does not show, so every server must evaluate it.
    if (application === undefined) return compute(step);
    const position = application.stepCount++;
    const logged = application.logged[position];
    if (logged !== undefined && belongsTo(logged, step)) {
      chargeStep(this.#host.getStore(), logged);
      return resultOf(application.own?.[position] ?? decodeStep(step, logged));
    }
    application.logged = [];
    throw missingResult();
  }

  isTurnOver(): boolean {
    const application = this.#application;
    return application?.turnEnds?.includes(application.turnCheckCount++) === true;
  }

  #begin(seal: Logged<ResultsCommand>, { entry, calls }: EntryStatus): boolean {
    // The gate is asked again when the commit index rises.
    if (seal.loggedAt > this.#host.log.commitIndex()) return false;
    const { index, entries, activation, wasSlow } = seal.command;
    const [key, steps, turnEnds] = entries[entry.index - index]!;
    invariant(index <= entry.index && entry.index < seal.loggedAt, 'SealFollowsItsEntries');
    if (activation !== undefined && index === entry.index) this.#host.activate(activation, entry);
    if (wasSlow === true && index === entry.index) this.#slowSteps.onSlowEntry(entry);
    const own = this.#writer.evaluator.ownSteps(seal, entry.index, key);
    const logged = steps as readonly LoggedStep[];
    this.#application = {
      commands: calls.commands,
      logged,
      own,
      turnEnds,
      turnCheckCount: 0,
      callCount: 0,
      stepCount: 0,
    };
    return true;
  }
}

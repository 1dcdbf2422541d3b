/**
 * The coordinator of one transaction. It sends the commands that its statechart calls for, and
 * feeds the responses back as events. It may start or stop at any point, and other coordinators may
 * run the same transaction concurrently.
 */
import { type Actor, createActor } from 'xstate';
import type { Cancel, Clock } from '../../actors/time/clock.js';
import { own, ownerOf } from '../shards/actorOwner.js';
import { between, eventOf, ordersOf } from './ordersOf.js';
import { type TransactionEvent, transactionMachine } from './transaction.js';
import type {
  Answers,
  OpenTransaction,
  Refusal,
  TransactionAnswer,
  TransactionOrder,
} from './transactionOrder.js';

/** Sends a protocol command to a group. Calls `onResponse` once, asynchronously. */
export type AskGroup<C, R> = (
  group: string,
  order: TransactionOrder<C, R>,
  heard: (answer: TransactionAnswer<R>) => void,
) => void;

/** The outcome of a transaction, as far as this coordinator has observed it. */
export interface TransactionEnd<R> {
  /** Undefined if the transaction has finished and its outcome is no longer recorded. */
  readonly isDone: boolean | undefined;
  readonly answers: Answers<R>;
  /** The reason for an abort, if known. */
  readonly why: Refusal<R> | undefined;
}

export interface TransactionDriverOptions<C, R> {
  readonly transaction: OpenTransaction<C>;
  /** Returns the latest known low watermark of the first participant. */
  readonly floor: () => number;
  readonly ask: AskGroup<C, R>;
  readonly clock: Clock;
  /** True for a recovery coordinator, which stores the results for the original one to fetch. */
  readonly isForAnother: boolean;
  /** An undecided transaction that is still blocked after this time aborts, in ms (2,000). */
  readonly patienceMs?: number | undefined;
  /** Called before each backoff. */
  readonly waits?: (() => void) | undefined;
  /** Called when the commit decision becomes known. Not called for an abort. */
  readonly decided?: () => void;
  /** Called when the transaction has finished in all participants. */
  readonly ended: (end: TransactionEnd<R>) => void;
}

/** Exponential backoff after a busy or missing response, in ms. */
const restMinMs = 1;
const restMaxMs = 64;

/** The effects that the statechart's actions invoke. */
interface Driving {
  ask(): void;
  rest(): void;
}

const ask = ({ self }: { readonly self: object }) => (ownerOf(self) as Driving).ask();
const rest = ({ self }: { readonly self: object }) => (ownerOf(self) as Driving).rest();

/** Shared by all coordinators, because `provide` costs more than running a transaction. */
const machine = transactionMachine.provide({
  actions: { hold: ask, askToDecide: ask, end: ask, close: ask, rest },
});

export class TransactionDriver<C, R> {
  readonly #options: TransactionDriverOptions<C, R>;
  readonly #actor: Actor<typeof transactionMachine>;
  readonly #sinceMs: number;
  #answers: Answers<R> = {};
  #why: Refusal<R> | undefined;
  #isDone: boolean | undefined;
  /** Numbers the rounds of requests, so that responses to earlier rounds can be ignored. */
  #question = 0;
  #rests = 0;
  #cancel: Cancel | undefined;
  #isStopped = false;

  constructor(options: TransactionDriverOptions<C, R>) {
    this.#options = options;
    this.#sinceMs = options.clock.monotonicMs();
    const input = { between: between(options.transaction) };
    this.#actor = createActor(machine, { input });
    const driving: Driving = {
      ask: () => this.#soon(() => this.#ask()),
      rest: () => this.#rest(),
    };
    own(this.#actor, driving);
    this.#actor.start();
  }

  /** Stops this coordinator. If the transaction is unfinished, another one takes over. */
  stop(): void {
    this.#isStopped = true;
    this.#cancel?.();
    this.#actor.stop();
  }

  /** Defers `run`, so that nothing is sent while an entry is applied or the chart is in a step. */
  #soon(run: () => void): void {
    const question = ++this.#question;
    this.#options.clock.defer(() => {
      if (!this.#isStopped && question === this.#question) run();
    });
  }

  #ask(): void {
    const { transaction, floor, ask, isForAnother } = this.#options;
    const question = this.#question;
    for (const [group, order] of ordersOf<C, R>(this.#actor.getSnapshot(), transaction, floor())) {
      const isClose = order.order === 'close' && isForAnother;
      ask(group, isClose ? { ...order, answers: this.#answers } : order, (answer) =>
        this.#hear(question, group, answer),
      );
    }
  }

  #hear(question: number, group: string, answer: TransactionAnswer<R>): void {
    if (this.#isStopped) return;
    this.#note(group, answer);
    const event = eventOf(group, answer);
    // A participant's commit or abort is final, so even a late response counts.
    if (question === this.#question || event.type === 'ended') this.#send(event);
  }

  #note(group: string, answer: TransactionAnswer<R>): void {
    if (answer.verdict === 'refused') this.#why ??= answer.why;
    if (answer.verdict === 'decided' || answer.verdict === 'ended') {
      if (answer.answers !== undefined) {
        this.#answers = { ...this.#answers, [group]: answer.answers };
      }
    }
    if (answer.verdict === 'decided') {
      this.#why ??= answer.why;
      const isNews = this.#isDone === undefined && answer.isDone;
      this.#isDone = answer.isDone;
      if (isNews) this.#options.decided?.();
    }
    if (answer.verdict === 'closed') {
      this.#answers = { ...this.#answers, ...answer.answers };
      this.#isDone ??= answer.isDone;
    }
  }

  #rest(): void {
    const { clock, patienceMs = 2_000, waits } = this.#options;
    waits?.();
    this.#question++;
    this.#cancel?.();
    const ms = Math.min(restMaxMs, restMinMs * 2 ** this.#rests++);
    this.#cancel = clock.schedule(ms, () => {
      const isLate = clock.monotonicMs() - this.#sinceMs > patienceMs;
      if (isLate) this.#send({ type: 'late' });
      this.#send({ type: 'wake' });
    });
  }

  #send(event: TransactionEvent): void {
    if (this.#isStopped) return;
    this.#actor.send(event);
    if (this.#actor.getSnapshot().status !== 'done') return;
    this.stop();
    this.#options.ended({ isDone: this.#isDone, answers: this.#answers, why: this.#why });
  }
}

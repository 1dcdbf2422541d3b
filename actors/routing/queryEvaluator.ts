/** Evaluates queries whose read index is confirmed, with backpressure for slow clients. */

import type { Steps } from '../applying/slicing.js';
import type { ReadCallback } from '../pending/readQueue.js';
import { errorMessageOf } from '../raftError.js';
import type { ServerActor } from '../serverActor.js';
import type { Clock } from '../time/clock.js';
import type { TimeoutClock } from '../time/requestClock.js';
import { TimeSlicer } from '../time/timeSlicer.js';
import { omittedResultAt } from '../transport/forwardFormat.js';
import type { ForwardAnswer, Forwarded, ForwardRequest } from '../transport/transport.js';
import { StepRunner } from './stepRunner.js';

export interface QueryEvaluatorOptions {
  readonly actor: ServerActor;
  readonly clock: Clock;
  readonly encodeValue: (value: unknown) => Uint8Array;
}

/**
 * Largest result that the leader returns to a forwarding server. If the result is larger, the
 * forwarding server computes it from its own state.
 */
export const forwardedResultBytesMax = 64 * 1024;

/** Backpressure: calls `run` when the client can accept a response. */
export type Backpressure = (run: () => void) => void;

export type Respond = (response: ForwardAnswer) => void;

/** A query for which the leader has confirmed a read index. */
export interface ConfirmedQuery {
  readonly payload: { readonly bytes: Uint8Array };
  readonly done: Respond;
  readonly whenWritable: Backpressure;
  /** When this server must have applied the query's read index, in ms of its request clock. */
  readonly deadlineMs: number;
}

export class QueryEvaluator {
  readonly #options: QueryEvaluatorOptions;
  readonly #timeSlicer: TimeSlicer;
  readonly #stepRunner: StepRunner;
  #isStopped = false;

  constructor(options: QueryEvaluatorOptions) {
    this.#options = options;
    this.#timeSlicer = new TimeSlicer(options.clock);
    this.#stepRunner = new StepRunner(options.clock);
  }

  stop(): void {
    this.#isStopped = true;
    this.#stepRunner.stop();
    this.#timeSlicer.flush();
  }

  /** Computes a slow read's result over several event-loop ticks, from the state as of `index`. */
  computeInSlices(steps: Steps<unknown>, index: number, respond: Respond): void {
    this.#stepRunner.run(steps, (outcome) => {
      if (outcome.type === 'done')
        respond({ type: 'done', index, bytes: this.#options.encodeValue(outcome.value) });
      else if (outcome.type === 'threw')
        respond({ type: 'threw', message: errorMessageOf(outcome.error) });
      else respond({ type: 'notDone', reason: 'the server stopped' });
    });
  }

  /** Evaluates a query once `index` has been applied locally. */
  evaluateAt(index: number, { payload, done, whenWritable, deadlineMs }: ConfirmedQuery): void {
    const { actor } = this.#options;
    if (actor.lastApplied >= index) return this.#evaluate(payload.bytes, whenWritable, done);
    whenAppliedLocally(index, { actor, clock: actor.requestClock, deadlineMs }, (rejection) => {
      if (rejection === undefined) this.#evaluate(payload.bytes, whenWritable, done);
      else done({ type: 'notDone', reason: rejection });
    });
  }

  /**
   * Evaluates a forwarded query. If the result exceeds the sender's size limit, responds with only
   * the log index, from which the sender computes the result itself.
   */
  serveForwarded(forwarded: Forwarded): void {
    const { bytes, answerBytesMax = Number.POSITIVE_INFINITY } = forwarded;
    this.#evaluate(bytes, backpressureOf(forwarded), (response) => {
      const isLarge = response.type === 'done' && response.bytes.length > answerBytesMax;
      forwarded.answer(isLarge ? omittedResultAt(response.index) : response);
    });
  }

  /** Evaluates a query once the event loop has time for it and the client can accept a response. */
  #evaluate(query: Uint8Array, whenWritable: Backpressure, respond: Respond): void {
    this.#timeSlicer.run(() => {
      let resultByteCount = 0;
      whenWritable(() => {
        const response = this.#runQuery(query);
        if (!('type' in response)) {
          // Wait for any other slow read to end, and then check for backpressure again.
          if (this.#stepRunner.isBusy)
            this.#stepRunner.whenIdle(() => this.#evaluate(query, whenWritable, respond));
          else this.computeInSlices(response, this.#options.actor.lastApplied, respond);
          return;
        }
        if (response.type === 'done') resultByteCount = response.bytes.length;
        respond(response);
      });
      return resultByteCount;
    });
  }

  #runQuery(query: Uint8Array): ForwardAnswer | Steps<unknown> {
    const { actor, encodeValue } = this.#options;
    if (this.#isStopped) return { type: 'notDone', reason: 'the server stopped' };
    try {
      const steps = actor.stateMachine.slicing?.read(query);
      if (steps !== undefined) return steps;
      const bytes = encodeValue(actor.stateMachine.query?.(query));
      return { type: 'done', index: actor.lastApplied, bytes };
    } catch (error) {
      return { type: 'threw', message: errorMessageOf(error) };
    }
  }
}

/** Returns a request's backpressure hook, or else a hook that calls back immediately. */
export function backpressureOf(request: Forwarded): Backpressure {
  return request.whenWritable === undefined ? (run) => run() : (run) => request.whenWritable!(run);
}

/** Returns a copy of the query with a size limit for the result that the leader sends back. */
export function withResultLimit({ kind, bytes }: ForwardRequest): ForwardRequest {
  const answerBytesMax = forwardedResultBytesMax;
  return { kind, sessionId: 0, sequence: 0, firstUnacknowledged: 0, bytes, answerBytesMax };
}

export interface ApplyWaitOptions {
  readonly actor: ServerActor;
  readonly clock: TimeoutClock;
  readonly deadlineMs: number;
}

/** Calls `done` once `index` is applied locally, or else with the reason why the wait failed. */
export function whenAppliedLocally(
  index: number,
  options: ApplyWaitOptions,
  done: ReadCallback,
): void {
  const { actor, clock, deadlineMs } = options;
  if (actor.lastApplied >= index) return done(undefined);
  // The timer comes first, because a stopped server calls back at once.
  const cancelTimer = clock.schedule(Math.max(0, deadlineMs - clock.monotonicMs()), () => {
    cancelWait();
    done(`this server did not apply index ${index} in time`);
  });
  const cancelWait = actor.whenApplied(index, (rejection) => {
    cancelTimer();
    done(rejection);
  });
}

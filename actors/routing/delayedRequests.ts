/**
 * Backpressure on a leader: delays a command while the state machine wants the entries in flight
 * applied first, because it cannot tell whether all of them fit into memory.
 *
 * Invariants:
 * - Later requests wait behind a delayed one, and are rejected with it, so the order is kept.
 * - A request runs only in the term in which it arrived. `forwardedCommands.ts` relies on that.
 */
import { isCommandKind } from '../../machines/entry.js';
import type { BytesStateMachine } from '../applying/bytesStateMachine.js';
import type { Cancel, Clock } from '../time/clock.js';
import type { ForwardRequest } from '../transport/transport.js';
import type { Respond } from './queryEvaluator.js';

/** The longest delay, in ms. It is well below the timeout of a request. */
const delayMsMax = 2_000;
const checkIntervalMs = 1;

interface Leader {
  readonly term: number;
  readonly isLeader: boolean;
  readonly stateMachine: Pick<BytesStateMachine, 'shouldDelay'>;
}

interface DelayedRequest {
  readonly request: ForwardRequest;
  readonly respond: Respond;
  readonly term: number;
  readonly deadlineMs: number;
}

type Run = (request: ForwardRequest, respond: Respond) => void;

export class DelayedRequests {
  readonly #server: Leader;
  readonly #clock: Clock;
  readonly #run: Run;
  readonly #queue = new Set<DelayedRequest>();
  #cancelCheck: Cancel | undefined;

  constructor(server: Leader, clock: Clock, run: Run) {
    this.#server = server;
    this.#clock = clock;
    this.#run = run;
  }

  /** Queues the request and returns true, unless it may run at once. */
  delay(request: ForwardRequest, respond: Respond): boolean {
    if (this.#queue.size === 0 && !this.#mustWait(request)) return false;
    const deadlineMs = this.#clock.monotonicMs() + delayMsMax;
    this.#queue.add({ request, respond, term: this.#server.term, deadlineMs });
    this.#scheduleCheck();
    return true;
  }

  rejectAll(reason: string): void {
    this.#cancelCheck?.();
    this.#cancelCheck = undefined;
    const rejected = [...this.#queue];
    this.#queue.clear();
    for (const { respond } of rejected) respond({ type: 'notDone', reason });
  }

  #mustWait({ kind, bytes }: ForwardRequest): boolean {
    const server = this.#server;
    return (
      isCommandKind(kind) && server.stateMachine.shouldDelay?.(bytes) === true && server.isLeader
    );
  }

  #scheduleCheck(): void {
    this.#cancelCheck ??= this.#clock.schedule(checkIntervalMs, () => this.#runDue());
  }

  #runDue(): void {
    this.#cancelCheck = undefined;
    const nowMs = this.#clock.monotonicMs();
    for (const delayed of this.#queue) {
      const { request, respond, term, deadlineMs } = delayed;
      if (term !== this.#server.term) return this.rejectAll('the leader has changed');
      if (nowMs < deadlineMs && this.#mustWait(request)) return this.#scheduleCheck();
      this.#queue.delete(delayed);
      this.#run(request, (response) => {
        respond(response);
        if (response.type === 'notDone') this.rejectAll(response.reason);
      });
    }
  }
}

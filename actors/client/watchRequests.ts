/** Sends watches (long polls). They are idempotent, and need neither a leader nor a session. */

import type { CallOutcome } from '../../machines/client/clientContext.js';
import type { Cancel, Clock } from '../time/clock.js';
import { backoffMs, scheduleRetry } from '../time/retry.js';
import type { ForwardAnswer } from '../transport/transport.js';
import { withCancellation } from '../transport/watchCancellation.js';
import { watchLimits } from '../transport/watches.js';
import type { OutcomeCallback, RequestPort } from './sessionClient.js';

interface PendingWatch {
  readonly bytes: Uint8Array;
  readonly done: OutcomeCallback;
  /** The interval of the connection's heartbeats in ms, or 0 if the watch times out by itself. */
  readonly heartbeatMs: number;
  retryCount: number;
  /** When the latest retry was sent. */
  retriedMs?: number;
  /** Cancels the request in flight, or the wait before its retry. */
  cancel: Cancel | undefined;
}

export class WatchRequests {
  readonly #port: RequestPort;
  readonly #clock: Clock;
  readonly #watches = new Set<PendingWatch>();
  #isStopped = false;

  constructor({ port, clock }: { readonly port: RequestPort; readonly clock: Clock }) {
    this.#port = port;
    this.#clock = clock;
  }

  /** Starts a watch and returns a cancel function. Unless cancelled, calls `done` exactly once. */
  add(bytes: Uint8Array, done: OutcomeCallback, keepOpen = false): Cancel {
    const heartbeatMs = keepOpen ? watchLimits.holdMs : 0;
    const watch: PendingWatch = { bytes, done, heartbeatMs, retryCount: 0, cancel: undefined };
    if (this.#isStopped) {
      done(stoppedOutcome);
      return () => {};
    }
    this.#watches.add(watch);
    this.#send(watch);
    return () => this.#finish(watch);
  }

  /** Fails all pending and future watches as `notDone`. */
  stop(): void {
    this.#isStopped = true;
    for (const watch of this.#watches) this.#finish(watch, stoppedOutcome);
  }

  #send(watch: PendingWatch): void {
    const request = withCancellation(
      { kind: 'watch', ...noSession, sequence: watch.heartbeatMs, bytes: watch.bytes },
      (cancel) => {
        if (this.#watches.has(watch)) watch.cancel = cancel;
        else cancel();
      },
    );
    this.#port.request(request, (response) => this.#onResponse(watch, response));
  }

  #onResponse(watch: PendingWatch, response: ForwardAnswer): void {
    if (!this.#watches.has(watch)) return;
    watch.cancel = undefined;
    if (response.type === 'done' || response.type === 'threw') return this.#finish(watch, response);
    // A retry that has outlasted the longest backoff ends the series of failures.
    const heldMs = this.#clock.monotonicMs() - (watch.retriedMs ?? Infinity);
    if (heldMs >= backoffMs('watch', Infinity)) watch.retryCount = 0;
    const retry = (): void => {
      watch.retriedMs = this.#clock.monotonicMs();
      this.#send(watch);
    };
    watch.cancel = scheduleRetry(this.#clock, 'watch', retry, watch.retryCount++);
  }

  #finish(watch: PendingWatch, outcome?: CallOutcome): void {
    if (!this.#watches.delete(watch)) return;
    watch.cancel?.();
    if (outcome !== undefined) watch.done(outcome);
  }
}

const noSession = { sessionId: 0, firstUnacknowledged: 0 } as const;
const stoppedOutcome = {
  type: 'notDone',
  cause: 'stopped',
  reason: 'the client was stopped',
} as const;

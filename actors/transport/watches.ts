/**
 * Server side of watches: long-polling queries that complete when their result changes. Any server
 * serves them from its local state, without the log or a session.
 *
 * After `holdMs` a watch completes with the current result, which shows the client that the server
 * is alive and how far it has applied.
 */

import { errorMessageOf } from '../applying/applier.js';
import type { BytesStateMachine } from '../applying/bytesStateMachine.js';
import { ShortLivedMap } from '../shortLivedMap.js';
import type { Cancel, Clock } from '../time/clock.js';
import type { ForwardAnswer } from './transport.js';

/** Limits on the watches of one server. */
export interface WatchLimits {
  /** How long a watch waits before it returns an unchanged result, in ms (default 25,000). */
  readonly holdMs: number;
  /** Maximum number of pending watches (default 65,536). Further ones are rejected as `notDone`. */
  readonly watchesMax: number;
  /** Maximum total size of the pending watches' queries, in bytes (default 64 MiB). */
  readonly bytesMax: number;
}

export const watchLimits: WatchLimits = {
  holdMs: 25_000,
  watchesMax: 65_536,
  bytesMax: 64 * 1024 * 1024,
};

export interface WatchesOptions {
  readonly stateMachine: Pick<BytesStateMachine, 'query' | 'watch'>;
  readonly clock: Clock;
  readonly lastApplied: () => number;
  readonly encodeValue: (value: unknown) => Uint8Array;
  readonly limits?: Partial<WatchLimits> | undefined;
}

interface PendingWatch {
  readonly query: Uint8Array;
  readonly respond: (response: ForwardAnswer) => void;
  readonly deadlineMs: number;
  cancel: Cancel;
}

export class Watches {
  readonly #options: WatchesOptions;
  readonly #limits: WatchLimits;
  /** Pending watches by id. They are in arrival order, so the first one times out first. */
  readonly #pendingWatches = new ShortLivedMap<number, PendingWatch>();
  #lastId = 0;
  #queryByteCount = 0;
  #cancelTimeoutCheck: Cancel | undefined;
  #isStopped = false;

  constructor(options: WatchesOptions) {
    this.#options = options;
    this.#limits = { ...watchLimits, ...options.limits };
  }

  get size(): number {
    return this.#pendingWatches.size;
  }

  /**
   * Registers a watch and returns an idempotent cancel function. Calls `respond` at most once:
   * synchronously or later, possibly while an entry is being applied.
   */
  add(query: Uint8Array, respond: (response: ForwardAnswer) => void): Cancel {
    const reason = this.#rejectionReason(query);
    if (reason !== undefined) {
      respond({ type: 'notDone', reason });
      return () => {};
    }
    const id = ++this.#lastId;
    const { clock } = this.#options;
    const deadlineMs = clock.monotonicMs() + this.#limits.holdMs;
    const watch: PendingWatch = { query, respond, deadlineMs, cancel: () => {} };
    this.#pendingWatches.set(id, watch);
    this.#queryByteCount += query.length;
    this.#cancelTimeoutCheck ??= clock.schedule(this.#limits.holdMs, () =>
      this.#completeTimedOut(),
    );
    this.#startWatch(id, watch);
    return () => this.#finish(id);
  }

  stop(): void {
    this.#isStopped = true;
    for (const id of this.#pendingWatches.all.keys()) this.#finish(id, stoppedResponse);
  }

  #rejectionReason(query: Uint8Array): string | undefined {
    const { watchesMax, bytesMax } = this.#limits;
    if (this.#isStopped) return stoppedResponse.reason;
    const advice = 'ask another server, or try again later';
    if (this.#pendingWatches.size >= watchesMax) {
      return `${watchesMax} watches are pending at this server, its limit (watchesMax); ${advice}`;
    }
    if (this.#queryByteCount + query.length > bytesMax) {
      return `a watch of ${query.length} bytes is beyond bytesMax, ${bytesMax}; ${advice}`;
    }
    return undefined;
  }

  #startWatch(id: number, watch: PendingWatch): void {
    const { stateMachine } = this.#options;
    if (stateMachine.watch === undefined) {
      return this.#finish(id, { type: 'threw', message: 'the state machine has no watches' });
    }
    const answer = (value: unknown) => this.#finish(id, this.#toResponse(value));
    const fail = (error: unknown) =>
      this.#finish(id, { type: 'threw', message: errorMessageOf(error) });
    try {
      watch.cancel = stateMachine.watch(watch.query, answer, fail);
    } catch (error) {
      fail(error);
    }
  }

  #toResponse(value: unknown): ForwardAnswer {
    try {
      const bytes = this.#options.encodeValue(value);
      return { type: 'done', index: this.#options.lastApplied(), bytes };
    } catch (error) {
      return { type: 'threw', message: errorMessageOf(error) };
    }
  }

  #finish(id: number, response?: ForwardAnswer): void {
    const watch = this.#pendingWatches.get(id);
    if (watch === undefined) return;
    this.#pendingWatches.delete(id);
    this.#queryByteCount -= watch.query.length;
    if (this.#pendingWatches.size === 0) {
      this.#cancelTimeoutCheck?.();
      this.#cancelTimeoutCheck = undefined;
    }
    watch.cancel();
    if (response !== undefined) watch.respond(response);
  }

  /** Completes the watches that have timed out, and schedules the next timeout check. */
  #completeTimedOut(): void {
    this.#cancelTimeoutCheck = undefined;
    const { clock } = this.#options;
    const nowMs = clock.monotonicMs();
    for (const [id, { query, deadlineMs: watchDeadlineMs }] of this.#pendingWatches.all) {
      if (watchDeadlineMs > nowMs) break;
      this.#finish(id, this.#queryNow(query));
    }
    const [next] = this.#pendingWatches.all.values();
    if (next === undefined) return;
    this.#cancelTimeoutCheck ??= clock.schedule(next.deadlineMs - nowMs, () =>
      this.#completeTimedOut(),
    );
  }

  #queryNow(query: Uint8Array): ForwardAnswer {
    try {
      return this.#toResponse(this.#options.stateMachine.query?.(query));
    } catch (error) {
      return { type: 'threw', message: errorMessageOf(error) };
    }
  }
}

const stoppedResponse = { type: 'notDone', reason: 'the server stopped' } as const;

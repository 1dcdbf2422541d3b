/**
 * Server side of watches: long-polling queries that complete when their result changes. Any server
 * serves them from its local state, without the log or a session.
 *
 * After `holdMs` a watch completes with the current result, which shows the client that the server
 * is alive and how far it has applied.
 */

import type { Cancel, Clock } from '../time/clock.js';
import type { ForwardAnswer } from '../transport/transport.js';
import { textOf } from './applier.js';
import type { BytesStateMachine } from './bytesStateMachine.js';

/** Limits on the watches of one server. */
export interface WatchLimits {
  /** Time after which a watch returns the unchanged result, in ms (default 25,000). */
  readonly holdMs: number;
  /** Maximum number of pending watches (default 65,536). More are rejected as `notDone`. */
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
  /** Encodes a result of the state machine. */
  readonly encodeValue: (value: unknown) => Uint8Array;
  readonly limits?: Partial<WatchLimits> | undefined;
}

interface Held {
  readonly query: Uint8Array;
  readonly take: (answer: ForwardAnswer) => void;
  readonly untilMs: number;
  cancel: Cancel;
}

export class Watches {
  readonly #options: WatchesOptions;
  readonly #limits: WatchLimits;
  /** Pending watches by id, in arrival order, which is also deadline order. */
  readonly #held = new Map<number, Held>();
  #number = 0;
  #bytes = 0;
  #cancelSweep: Cancel | undefined;
  #isStopped = false;

  constructor(options: WatchesOptions) {
    this.#options = options;
    this.#limits = { ...watchLimits, ...options.limits };
  }

  /** The number of pending watches. */
  get size(): number {
    return this.#held.size;
  }

  /**
   * Registers a watch and returns an idempotent cancel function. Calls `respond` at most once:
   * synchronously or later, possibly while an entry is being applied.
   */
  ask(query: Uint8Array, take: (answer: ForwardAnswer) => void): Cancel {
    const reason = this.#refusal(query);
    if (reason !== undefined) {
      take({ type: 'notDone', reason });
      return () => {};
    }
    const number = ++this.#number;
    const { clock } = this.#options;
    const untilMs = clock.monotonicMs() + this.#limits.holdMs;
    const held: Held = { query, take, untilMs, cancel: () => {} };
    this.#held.set(number, held);
    this.#bytes += query.length;
    this.#cancelSweep ??= clock.schedule(this.#limits.holdMs, () => this.#sweep());
    this.#begin(number, held);
    return () => this.#end(number);
  }

  /** Rejects all pending and future watches as `notDone`. */
  stop(): void {
    this.#isStopped = true;
    for (const number of this.#held.keys()) this.#end(number, stopped);
  }

  #refusal(query: Uint8Array): string | undefined {
    const { watchesMax, bytesMax } = this.#limits;
    if (this.#isStopped) return stopped.reason;
    const elsewhere = 'ask another server, or try again later';
    if (this.#held.size >= watchesMax) {
      return `${watchesMax} watches wait at this server, the most (watchesMax); ${elsewhere}`;
    }
    if (this.#bytes + query.length > bytesMax) {
      return `a watch of ${query.length} bytes is beyond bytesMax, ${bytesMax}; ${elsewhere}`;
    }
    return undefined;
  }

  #begin(number: number, held: Held): void {
    const { stateMachine } = this.#options;
    if (stateMachine.watch === undefined) {
      return this.#end(number, { type: 'threw', message: 'the state machine has no watches' });
    }
    try {
      held.cancel = stateMachine.watch(held.query, (value) =>
        this.#end(number, this.#answerOf(value)),
      );
    } catch (error) {
      this.#end(number, { type: 'threw', message: textOf(error) });
    }
  }

  #answerOf(value: unknown): ForwardAnswer {
    try {
      const bytes = this.#options.encodeValue(value);
      return { type: 'done', index: this.#options.lastApplied(), bytes };
    } catch (error) {
      return { type: 'threw', message: textOf(error) };
    }
  }

  #end(number: number, answer?: ForwardAnswer): void {
    const held = this.#held.get(number);
    if (held === undefined) return;
    this.#held.delete(number);
    this.#bytes -= held.query.length;
    if (this.#held.size === 0) {
      this.#cancelSweep?.();
      this.#cancelSweep = undefined;
    }
    held.cancel();
    if (answer !== undefined) held.take(answer);
  }

  /** Completes the watches that have timed out, and schedules the next sweep. */
  #sweep(): void {
    this.#cancelSweep = undefined;
    const { clock } = this.#options;
    const nowMs = clock.monotonicMs();
    for (const [number, { query, untilMs }] of this.#held) {
      if (untilMs > nowMs) break;
      this.#end(number, this.#present(query));
    }
    const [next] = this.#held.values();
    if (next === undefined) return;
    this.#cancelSweep ??= clock.schedule(next.untilMs - nowMs, () => this.#sweep());
  }

  #present(query: Uint8Array): ForwardAnswer {
    try {
      return this.#answerOf(this.#options.stateMachine.query?.(query));
    } catch (error) {
      return { type: 'threw', message: textOf(error) };
    }
  }
}

const stopped = { type: 'notDone', reason: 'the server stopped' } as const;

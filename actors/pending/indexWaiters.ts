/** Callbacks that wait for a log index to be reached. */

import type { Cancel } from '../time/clock.js';
import type { ReadCallback } from './readQueue.js';

interface Waiter {
  readonly index: number;
  readonly done: ReadCallback;
}

export class IndexWaiters {
  readonly #waiters = new Set<Waiter>();

  /** Calls `done` once `index` is reached. Returns a cancel function. */
  add(index: number, done: ReadCallback): Cancel {
    const waiter = { index, done };
    this.#waiters.add(waiter);
    return () => this.#waiters.delete(waiter);
  }

  advanceTo(lastApplied: number): void {
    if (this.#waiters.size === 0) return;
    const dueWaiters = [...this.#waiters].filter(({ index }) => index <= lastApplied);
    for (const waiter of dueWaiters) if (this.#waiters.delete(waiter)) waiter.done(undefined);
  }

  rejectAll(reason: string): void {
    const waiters = [...this.#waiters];
    this.#waiters.clear();
    for (const { done } of waiters) done(reason);
  }
}

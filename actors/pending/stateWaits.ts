/** Callbacks that wait for a log index to be reached. */

import type { Cancel } from '../time/clock.js';
import type { ReadDone } from './readQueue.js';

interface Wait {
  readonly index: number;
  readonly done: ReadDone;
}

export class StateWaits {
  readonly #waits = new Set<Wait>();

  /** Calls `done` once `index` is reached. Returns a cancel function. */
  add(index: number, done: ReadDone): Cancel {
    const wait = { index, done };
    this.#waits.add(wait);
    return () => this.#waits.delete(wait);
  }

  /** Completes the waits for indexes up to `lastApplied`. */
  reached(lastApplied: number): void {
    if (this.#waits.size === 0) return;
    const reached = [...this.#waits].filter(({ index }) => index <= lastApplied);
    for (const wait of reached) if (this.#waits.delete(wait)) wait.done(undefined);
  }

  /** Fails all waits. */
  refuse(reason: string): void {
    const waits = [...this.#waits];
    this.#waits.clear();
    for (const { done } of waits) done(reason);
  }
}

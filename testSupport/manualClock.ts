/** A fake clock for tests. Timers and deferred callbacks run only when the test advances it. */
import type { Cancel, Clock } from '../actors/time/clock.js';

interface Timer {
  readonly atMs: number;
  readonly run: () => void;
}

export class ManualClock implements Clock {
  #nowMs = 0;
  /** The offset of the wall clock from the monotonic clock, in ms. */
  wallAheadMs = 0;
  /** The total number of timers ever scheduled. */
  scheduled = 0;
  readonly #timers = new Set<Timer>();
  #deferred: (() => void)[] = [];

  monotonicMs(): number {
    return this.#nowMs;
  }

  wallMs(): number {
    return this.#nowMs + this.wallAheadMs;
  }

  schedule(ms: number, run: () => void): Cancel {
    const timer = { atMs: this.#nowMs + Math.max(0, ms), run };
    this.scheduled++;
    this.#timers.add(timer);
    return () => void this.#timers.delete(timer);
  }

  defer(run: () => void): void {
    this.#deferred.push(run);
  }

  /** The number of pending timers. */
  get timers(): number {
    return this.#timers.size;
  }

  /** The number of callbacks that wait for the next tick. */
  get deferred(): number {
    return this.#deferred.length;
  }

  /** Runs one event-loop tick. Callbacks deferred during it wait for the next. */
  turn(): void {
    for (const run of this.#deferred.splice(0)) run();
  }

  settle(): void {
    while (this.#deferred.length > 0) this.turn();
  }

  /** Advances time without running anything, as in a suspended process. */
  stall(ms: number): void {
    this.#nowMs += ms;
  }

  /** Runs the timers that are due, earliest first, as an event loop does before polling for I/O. */
  wake(): void {
    const due = [...this.#timers].filter(({ atMs }) => atMs <= this.#nowMs);
    for (const timer of due.toSorted((a, b) => a.atMs - b.atMs)) {
      if (this.#timers.delete(timer)) timer.run();
    }
  }

  /** Advances time, and runs all timers and deferred callbacks on the way. */
  advance(ms: number): void {
    const endMs = this.#nowMs + ms;
    for (;;) {
      this.wake();
      this.settle();
      const nextMs = Math.min(...[...this.#timers].map(({ atMs }) => atMs));
      if (nextMs > endMs) break;
      this.#nowMs = Math.max(this.#nowMs, nextMs);
    }
    this.#nowMs = Math.max(this.#nowMs, endMs);
  }
}

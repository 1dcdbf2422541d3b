/**
 * Runs response-building tasks in order, spread over event-loop ticks so that heartbeats are not
 * delayed. The budget is time rather than bytes, because a large response that shares memory with
 * the state is cheap.
 */
import type { Clock } from './time/clock.js';

/** Only responses of at least this many bytes count against the time budget. */
const longBytesMin = 64 * 1024;
/** Time budget per tick, in ms. */
const sliceMsMax = 5;

export class TurnSlices {
  readonly #clock: Pick<Clock, 'defer' | 'monotonicMs'>;
  /** When this tick's first large response was built, in monotonic ms. */
  #sinceMs: number | undefined;
  #isOver = false;
  #waiting: (() => number)[] = [];
  #next = 0;

  constructor(clock: Pick<Clock, 'defer' | 'monotonicMs'>) {
    this.#clock = clock;
  }

  /** Runs `task` now or in a later tick. The task returns the size of its response. */
  run(make: () => number): void {
    if (this.#isOver || this.#next < this.#waiting.length) this.#waiting.push(make);
    else this.#spend(make());
  }

  /** Runs all queued tasks immediately. */
  end(): void {
    const waiting = this.#waiting.slice(this.#next);
    this.#waiting = [];
    this.#next = 0;
    for (const make of waiting) make();
  }

  #spend(bytes: number): void {
    if (bytes < longBytesMin) return;
    const nowMs = this.#clock.monotonicMs();
    if (this.#sinceMs === undefined) {
      this.#sinceMs = nowMs;
      this.#clock.defer(() => this.#goOn());
    } else if (nowMs - this.#sinceMs >= sliceMsMax) this.#isOver = true;
  }

  /** Starts a new slice, and runs queued tasks until its budget is spent. */
  #goOn(): void {
    this.#sinceMs = undefined;
    this.#isOver = false;
    while (this.#next < this.#waiting.length && !this.#isOver) {
      this.#spend(this.#waiting[this.#next++]!());
    }
    if (this.#next < this.#waiting.length) return;
    this.#waiting = [];
    this.#next = 0;
  }
}

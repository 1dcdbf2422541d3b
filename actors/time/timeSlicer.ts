/**
 * Runs response-building tasks in order, spread over event-loop ticks so that heartbeats are not
 * delayed. The budget is time rather than bytes, because a large response that shares memory with
 * the state is cheap.
 */
import type { Clock } from './clock.js';

/** Only responses of at least this many bytes count against the time budget. */
const largeResponseBytesMin = 64 * 1024;
/** Time budget for building responses in one event-loop tick, in ms. */
const sliceMsMax = 5;

export class TimeSlicer {
  readonly #clock: Pick<Clock, 'defer' | 'monotonicMs'>;
  /** When this tick's first large response was built, in monotonic ms. */
  #sliceStartMs: number | undefined;
  #isBudgetSpent = false;
  #queue: (() => number)[] = [];
  #queueHead = 0;

  constructor(clock: Pick<Clock, 'defer' | 'monotonicMs'>) {
    this.#clock = clock;
  }

  /** Runs `task` in this tick or a later one. The task returns its response's size in bytes. */
  run(task: () => number): void {
    if (this.#isBudgetSpent || this.#queueHead < this.#queue.length) this.#queue.push(task);
    else this.#chargeBudget(task());
  }

  flush(): void {
    const queuedTasks = this.#queue.slice(this.#queueHead);
    this.#queue = [];
    this.#queueHead = 0;
    for (const task of queuedTasks) task();
  }

  #chargeBudget(bytes: number): void {
    if (bytes < largeResponseBytesMin) return;
    const nowMs = this.#clock.monotonicMs();
    if (this.#sliceStartMs === undefined) {
      this.#sliceStartMs = nowMs;
      this.#clock.defer(() => this.#startNextSlice());
    } else if (nowMs - this.#sliceStartMs >= sliceMsMax) this.#isBudgetSpent = true;
  }

  #startNextSlice(): void {
    this.#sliceStartMs = undefined;
    this.#isBudgetSpent = false;
    while (this.#queueHead < this.#queue.length && !this.#isBudgetSpent) {
      this.#chargeBudget(this.#queue[this.#queueHead++]!());
    }
    if (this.#queueHead < this.#queue.length) return;
    this.#queue = [];
    this.#queueHead = 0;
  }
}

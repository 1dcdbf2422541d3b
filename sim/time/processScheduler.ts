/**
 * Decides when the work of a simulated process runs. It normally runs at once, but is delayed while
 * the process is slowed, and queued while the process is paused.
 */

import {
  addActiveFault,
  addFaultCallback,
  type Heal,
  type OnFaultEffect,
  reportFaultEffect,
} from '../heal.js';
import type { VirtualClock } from './virtualClock.js';

/** The kinds of queued work, in the order they run after a pause. Outputs are unsent messages. */
const taskKinds = ['outputs', 'timers', 'inputs'] as const;

type TaskKind = (typeof taskKinds)[number];

/** Work that waits for a pause to end. `origin` is the number of the trace event that caused it. */
interface QueuedTask {
  readonly run: () => void;
  readonly origin: number;
}

export class ProcessScheduler {
  readonly #clock: VirtualClock;
  readonly #pauses = new Set<OnFaultEffect>();
  readonly #slowdowns = new Set<{ readonly extraMs: number; readonly mattered: OnFaultEffect }>();
  #queues: Record<TaskKind, QueuedTask[]> = emptyQueues();
  /** The time at which the most recently delayed task runs. Later tasks must not run before it. */
  #delayedUntilMs = 0;
  /** Counts process deaths, so that a new process does not run the tasks of a dead one. */
  #incarnation = 0;

  constructor(clock: VirtualClock) {
    this.#clock = clock;
  }

  get isPaused(): boolean {
    return this.#pauses.size > 0;
  }

  get isSlow(): boolean {
    return this.#slowdowns.size > 0 || this.#clock.nowMs < this.#delayedUntilMs;
  }

  /** Pauses the process until the returned function is called. */
  pause(onEffect: OnFaultEffect): Heal {
    return addFaultCallback(this.#pauses, onEffect, () => this.#resume());
  }

  /** Delays all inputs and timers by `extraMs`. */
  slow(extraMs: number, onEffect: OnFaultEffect): Heal {
    return addActiveFault(this.#slowdowns, { extraMs, mattered: onEffect });
  }

  /** Calls `run` as soon as the active pauses and slowdowns allow. */
  dispatch(kind: TaskKind, run: () => void): void {
    if (this.#pauses.size > 0) return this.#enqueue(kind, run);
    if (this.isSlow && kind !== 'outputs') this.#runDelayed(kind, run);
    else run();
  }

  dropTasks(): void {
    this.#incarnation++;
    this.#queues = emptyQueues();
    this.#delayedUntilMs = 0;
  }

  #enqueue(kind: TaskKind, run: () => void): void {
    reportFaultEffect(this.#pauses);
    this.#queues[kind].push({ run, origin: this.#clock.origin });
  }

  #runDelayed(kind: TaskKind, run: () => void): void {
    const { nowMs } = this.#clock;
    let atMs = nowMs;
    for (const { extraMs, mattered: onEffect } of this.#slowdowns) {
      atMs += extraMs;
      if (extraMs > 0) onEffect();
    }
    atMs = Math.max(atMs, this.#delayedUntilMs);
    if (atMs === nowMs) return run();
    this.#delayedUntilMs = atMs;
    const incarnation = this.#incarnation;
    this.#clock.schedule(atMs - nowMs, () => {
      if (incarnation !== this.#incarnation) return;
      if (this.#pauses.size > 0) this.#enqueue(kind, run);
      else run();
    });
  }

  #resume(): void {
    const queues = this.#queues;
    this.#queues = emptyQueues();
    const incarnation = this.#incarnation;
    for (const kind of taskKinds) {
      for (const { run, origin } of queues[kind]) {
        this.#clock.schedule(0, () => incarnation === this.#incarnation && run(), origin);
      }
    }
  }
}

function emptyQueues(): Record<TaskKind, QueuedTask[]> {
  return { outputs: [], timers: [], inputs: [] };
}

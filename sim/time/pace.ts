/**
 * Decides when a simulated process does its work: immediately, after a delay while it is slowed, or
 * on resumption while it is paused.
 */

import type { Heal } from '../faults/heal.js';
import { lasting, type Mattered, tell, telling } from '../faults/lasting.js';
import type { VirtualClock } from './virtualClock.js';

/**
 * The kinds of work, in the order in which a paused process resumes them: unsent messages, expired
 * timers, then the inputs that arrived meanwhile.
 */
const sorts = ['outputs', 'timers', 'inputs'] as const;

type Sort = (typeof sorts)[number];

/** Work that waits for a pause to end, with the trace event that caused it. */
interface Held {
  readonly run: () => void;
  readonly origin: number;
}

export class Pace {
  readonly #clock: VirtualClock;
  readonly #pauses = new Set<Mattered>();
  readonly #lateness = new Set<{ readonly extraMs: number; readonly mattered: Mattered }>();
  #held: Record<Sort, Held[]> = nothingHeld();
  /** The time of the last delayed task. Later tasks must not overtake it. */
  #lateUntilMs = 0;
  /** Counts processes, so that the tasks of a dead process are not run by its successor. */
  #life = 0;

  constructor(clock: VirtualClock) {
    this.#clock = clock;
  }

  get isPaused(): boolean {
    return this.#pauses.size > 0;
  }

  /** Pauses the process until the returned function is called. */
  pause(mattered: Mattered): Heal {
    return telling(this.#pauses, mattered, () => this.#goOn());
  }

  /** Delays all inputs and timers by `extraMs`. */
  slow(extraMs: number, mattered: Mattered): Heal {
    return lasting(this.#lateness, { extraMs, mattered }, () => {});
  }

  /** Calls `run` as soon as the active pauses and slowdowns allow. */
  when(sort: Sort, run: () => void): void {
    if (this.#pauses.size > 0) return this.#hold(sort, run);
    const isLate = this.#lateness.size > 0 || this.#clock.nowMs < this.#lateUntilMs;
    if (isLate && sort !== 'outputs') this.#late(sort, run);
    else run();
  }

  /** Drops all tasks of a process that has died. */
  end(): void {
    this.#life++;
    this.#held = nothingHeld();
    this.#lateUntilMs = 0;
  }

  #hold(sort: Sort, run: () => void): void {
    tell(this.#pauses);
    this.#held[sort].push({ run, origin: this.#clock.origin });
  }

  #late(sort: Sort, run: () => void): void {
    const { nowMs } = this.#clock;
    let atMs = nowMs;
    for (const { extraMs, mattered } of this.#lateness) {
      atMs += extraMs;
      if (extraMs > 0) mattered();
    }
    atMs = Math.max(atMs, this.#lateUntilMs);
    if (atMs === nowMs) return run();
    this.#lateUntilMs = atMs;
    const life = this.#life;
    this.#clock.schedule(atMs - nowMs, () => {
      if (life !== this.#life) return;
      if (this.#pauses.size > 0) this.#hold(sort, run);
      else run();
    });
  }

  #goOn(): void {
    const held = this.#held;
    this.#held = nothingHeld();
    const life = this.#life;
    for (const sort of sorts) {
      for (const { run, origin } of held[sort]) {
        this.#clock.schedule(0, () => life === this.#life && run(), origin);
      }
    }
  }
}

function nothingHeld(): Record<Sort, Held[]> {
  return { outputs: [], timers: [], inputs: [] };
}

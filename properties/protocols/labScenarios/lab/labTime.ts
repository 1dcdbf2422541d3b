/** Provides virtual time, random numbers and concurrent tasks to the MIT 6.824 lab tests. */
import { draw } from '../../../../sim/random.js';
import type { VirtualClock } from '../../../../sim/time/virtualClock.js';
import { assertThat, ScenarioFailed } from './scenarioAssertions.js';
import { startTask, type Task, type TaskHandle } from './task.js';

/** The purpose id of the lab tests' random draws. It keeps them independent of all other draws. */
const labPurpose = 100;

export abstract class LabTime {
  readonly seed: number;
  readonly clock: VirtualClock;
  #drawCount = 0;

  constructor(seed: number, clock: VirtualClock) {
    this.seed = seed;
    this.clock = clock;
  }

  abstract checkLaws(): void;

  get nowMs(): number {
    return this.clock.nowMs;
  }

  sleep(ms: number): void {
    const { clock } = this;
    const deadlineMs = clock.nowMs + ms;
    while (clock.hasEventBy(deadlineMs)) {
      clock.step();
      this.checkLaws();
    }
    clock.runUntil(deadlineMs);
  }

  /** Returns the next random integer from 0 to `below` - 1. */
  draw(below: number): number {
    return draw(this.seed, labPurpose, 0, ++this.#drawCount) % below;
  }

  spawn(task: Task<unknown>): TaskHandle {
    return startTask(this.clock, task);
  }

  /** Waits for all tasks to finish, which must happen within `withinMs`. */
  join(tasks: readonly TaskHandle[], withinMs: number): void {
    const deadlineMs = this.nowMs + withinMs;
    while (!tasks.every(({ isOver }) => isOver)) {
      assertThat(this.nowMs < deadlineMs, `tasks did not finish within ${withinMs} ms`);
      this.sleep(10);
    }
  }

  /** Runs a task to completion in the foreground. The task may sleep, but not await callbacks. */
  perform<T>(task: Task<T>): T {
    for (let next = task.next(); ; next = task.next()) {
      if (next.done === true) return next.value;
      assertThat(typeof next.value === 'number', 'only tasks that sleep can be performed');
      this.sleep(next.value);
    }
  }

  /** Spawns a task, waits up to `withinMs` for it, and returns its result. */
  finish<T>(task: Task<T>, withinMs = 30_000): T {
    let result: T | undefined;
    const captureResult = function* (): Task {
      result = yield* task;
    };
    this.join([this.spawn(captureResult())], withinMs);
    return result as T;
  }
}

/** The time limit of a test in the MIT 6.824 labs, here in virtual ms. */
const durationMaxMs = 120_000;

/** Runs a test, and returns why it failed; undefined if it passed. */
export function failureOf(run: () => void, lab: LabTime): string | undefined {
  try {
    run();
    lab.sleep(0);
  } catch (error) {
    if (error instanceof ScenarioFailed) return error.message;
    throw error;
  }
  if (lab.nowMs <= durationMaxMs) return undefined;
  return `the test took ${lab.nowMs} virtual ms; the limit is ${durationMaxMs}`;
}

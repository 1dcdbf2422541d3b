/**
 * Defines tasks: coroutines that run concurrently with a scenario in virtual time. A task is a
 * generator that yields whatever it waits for.
 */
import type { VirtualClock } from '../../../../sim/time/virtualClock.js';

/** What a task waits for: a time in virtual ms, or a function that calls `resume` when done. */
export type Pause = number | ((resume: () => void) => void);

export type Task<T = void> = Generator<Pause, T, void>;

export interface TaskHandle {
  readonly isOver: boolean;
}

/** Starts a task. An error that it throws propagates out of the clock's `step`. */
export function startTask(clock: VirtualClock, task: Task<unknown>): TaskHandle {
  const handle = { isOver: false };
  const advance = (): void => {
    const { done, value } = task.next();
    if (done === true) handle.isOver = true;
    else if (typeof value === 'number') clock.schedule(value, advance);
    else (value as Exclude<Pause, number>)(() => clock.schedule(0, advance));
  };
  clock.schedule(0, advance);
  return handle;
}

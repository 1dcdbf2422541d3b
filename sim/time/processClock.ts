/**
 * The `Clock` of one simulated process: its host's local time, with timers that die with the
 * process.
 */
import type { Clock } from '../../actors/time/clock.js';
import type { LocalTime } from './localTime.js';
import type { VirtualClock } from './virtualClock.js';

export interface ClockedProcess {
  /** Timers of a dead process do not fire. */
  readonly isAlive: () => boolean;
  /** Runs a due timer as soon as the process is able to. */
  readonly wake: (run: () => void) => void;
  /** Delay of work deferred to the next event-loop tick, in virtual ms. Default 0. */
  readonly turnMs?: number | undefined;
}

export function processClock(
  clock: VirtualClock,
  time: LocalTime,
  { isAlive, wake, turnMs = 0 }: ClockedProcess,
): Clock {
  const scheduleIfAlive = (ms: number, run: () => void) =>
    clock.schedule(ms, () => {
      if (isAlive()) wake(run);
    });
  return {
    monotonicMs: () => time.monotonicMs,
    wallMs: () => time.wallMs,
    schedule: (ms, run) => {
      let isCancelled = false;
      const timer = scheduleIfAlive(time.virtual(ms), () => isCancelled || run());
      return () => {
        isCancelled = true;
        timer.run = undefined;
      };
    },
    defer: (run) => scheduleIfAlive(turnMs, run),
  };
}

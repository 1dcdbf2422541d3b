/** A `Clock` that reads virtual time directly. */
import type { Clock } from '../../actors/time/clock.js';
import type { VirtualClock } from './virtualClock.js';

/** Returns a clock without drift or jumps, for simulated clients. Its timers have `owner`. */
export function exactClock(clock: VirtualClock, owner?: object): Clock {
  return {
    monotonicMs: () => clock.nowMs,
    wallMs: () => clock.nowMs,
    schedule: (ms, run) => {
      const timer = clock.schedule(ms, run);
      timer.owner = owner;
      return () => {
        timer.run = undefined;
      };
    },
    defer: (run) => {
      clock.schedule(0, run);
    },
  };
}

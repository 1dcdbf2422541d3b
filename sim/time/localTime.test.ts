import { expect, it } from 'vitest';
import { LocalTime, processClock } from './localTime.js';
import { VirtualClock } from './virtualClock.js';

it("skipped time counts for a host's timers, in their order, and for no other event", () => {
  const clock = new VirtualClock();
  const time = new LocalTime(clock);
  const host = processClock(clock, time, { isAlive: () => true, wake: (run) => run() });
  const fired: string[] = [];
  const record = (name: string) => () => void fired.push(`${name} at ${clock.nowMs}`);
  clock.schedule(5, record('other'));
  host.schedule(110, record('later'));
  host.schedule(90, record('second'));
  host.schedule(20, record('first'));
  const cancel = host.schedule(30, record('cancelled'));
  time.skip(100);
  cancel();
  clock.runUntil(200);
  expect(fired).toEqual(['first at 0', 'second at 0', 'other at 5', 'later at 10']);
});

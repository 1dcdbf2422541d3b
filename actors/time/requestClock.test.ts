import { expect, it } from 'vitest';
import { ManualClock } from '../../testSupport/manualClock.js';
import { RequestClock } from './requestClock.js';

it('delays a timer by the length of each pause', () => {
  const base = new ManualClock();
  const clock = new RequestClock(base);
  const startMs = base.monotonicMs();
  const firedMs: number[] = [];
  clock.schedule(5_000, () => firedMs.push(base.monotonicMs() - startMs));
  const cancel = clock.schedule(5_000, () => firedMs.push(-1));
  for (const pauseMs of [20_000, 300]) {
    base.advance(1_000);
    clock.setPaused(true);
    base.advance(pauseMs);
    clock.setPaused(false);
  }
  cancel();
  base.advance(2_999);
  expect(firedMs).toEqual([]);
  base.advance(1);
  expect(firedMs).toEqual([25_300]);
  expect(clock.monotonicMs() - startMs).toBe(5_000);
});

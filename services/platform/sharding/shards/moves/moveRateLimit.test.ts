import { expect, it } from 'vitest';
import { ManualClock } from '../../../../../testSupport/manualClock.js';
import { MoveRateLimit } from './moveRateLimit.js';

it('gives no credit for idle time, and forgets its debt when the limit is lifted', () => {
  const clock = new ManualClock();
  let bytesPerSecond: number | undefined = 1_000;
  const limit = new MoveRateLimit(clock, () => bytesPerSecond);
  clock.advance(9_000);
  limit.record(500);
  const delaysMs = [1_000, undefined, 1_000].map((rate) => {
    bytesPerSecond = rate;
    return limit.delayMs();
  });
  expect(delaysMs).toEqual([500, 0, 0]);
});

import { expect, it, vi } from 'vitest';
import { ManualClock } from '../../testSupport/manualClock.js';
import { RequestTimer } from './requestTimer.js';

it('only the requests that start while there is a listener are timed', () => {
  const [clock, listener, done] = [new ManualClock(), vi.fn(), vi.fn()];
  const timer = new RequestTimer(clock);
  const earlier = timer.time('read', done);
  timer.listen(listener);
  const later = timer.time('write', done);
  clock.advance(7);
  for (const finish of [earlier, later]) finish({ type: 'done' });
  expect(listener.mock.calls).toEqual([['write', 'done', 7]]);
  expect(done).toHaveBeenCalledTimes(2);
});

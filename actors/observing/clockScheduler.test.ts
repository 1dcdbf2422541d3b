import type { SchedulerAction } from 'rxjs';
import { expect, it, vi } from 'vitest';
import { ManualClock } from '../../testSupport/manualClock.js';
import { clockScheduler } from './clockScheduler.js';

it('an action runs only as it was last scheduled, and never after it is unsubscribed', () => {
  const [clock, work] = [new ManualClock(), vi.fn()];
  const action = clockScheduler(clock).schedule(work, 1, 'first') as SchedulerAction<string>;
  action.schedule('second', 2);
  clock.advance(5);
  action.unsubscribe();
  action.schedule('third', 1);
  clock.advance(5);
  expect(work.mock.calls).toEqual([['second']]);
});

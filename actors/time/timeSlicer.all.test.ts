import { expect, it } from 'vitest';
import { ManualClock } from '../../testSupport/manualClock.js';
import { collectGarbage, lend } from '../testSupport/nodeGarbage.fixture.js';
import { TimeSlicer } from './timeSlicer.js';

it('a time slicer keeps no task in memory once its queue is empty', async () => {
  const clock = new ManualClock();
  const slicer = new TimeSlicer(clock);
  const slowTask = () => () => {
    clock.stall(10);
    return 1_000_000;
  };
  const tasks = [1, 2, 3].map(() => lend(slowTask, (task) => slicer.run(task)));
  expect(clock.monotonicMs()).toBe(20);
  clock.settle();
  await collectGarbage();
  expect(tasks.filter((task) => task.deref())).toEqual([]);
  slicer.flush();
  expect(clock.monotonicMs()).toBe(30);
});

import { expect, it } from 'vitest';
import type { Steps } from '../../../actors/applying/slicing.js';
import { GrowingEntries } from './growingEntries.js';

it('only one runaway entry grows while its process is over the limit', () => {
  const entries = new GrowingEntries();
  const mebibytes = [0, 0, 0, 0];
  const total = () => mebibytes.reduce((sum, count) => sum + count);
  let [peak, endCount] = [0, 0];
  function* runaway(group: number): Steps<void> {
    for (; ++mebibytes[group]! < 100; yield) peak = Math.max(peak, total());
    mebibytes[group] = 0;
    endCount++;
  }
  let running = mebibytes.map((_, group) =>
    entries.run(
      runaway(group),
      () => mebibytes[group]! << 20,
      () => total() > 100,
    ),
  );
  while (running.length > 0) running = running.filter((steps) => !steps.next().done);
  expect(endCount).toBe(4);
  expect(peak).toBeLessThan(200);
});

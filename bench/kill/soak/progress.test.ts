/** An excuse covers slow work, but not a standstill. */
import { expect, it, onTestFinished, vi } from 'vitest';
import { requireProgress, standstillMsMax } from './progress.js';
import { Timeline } from './timeline.js';

it.each([
  [[0.9, 0.9, 0.9], 0],
  [[0.1, 1.1, 0.1], 1],
  [[0.1, 0.1, 1.1], 1],
])('steps that take %j of the limit give %i stalls', async (shares, stallCount) => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const timeline = new Timeline(() => {});
  let step = 0;
  const replay = async (): Promise<void> => {
    for (; step < shares.length; step++) vi.advanceTimersByTime(shares[step]! * standstillMsMax);
  };
  await timeline.excusing('all', () => requireProgress(timeline, 'a replay', () => step, replay));
  expect(timeline.violations).toHaveLength(stallCount);
});

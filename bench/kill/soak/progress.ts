/**
 * Bounds the excuses that last until the cluster has done some work, such as a replay. Without a
 * bound, a cluster that stands still would extend its own excuse.
 */
import type { Timeline } from './timeline.js';

export const standstillMsMax = 30_000;
const sampleIntervalMs = 250;

/** Runs `work`, and reports if `progress` keeps one value for over {@link standstillMsMax}. */
export async function requireProgress(
  timeline: Timeline,
  subject: string,
  progress: () => number,
  work: () => Promise<unknown>,
): Promise<void> {
  let [value, changedMs, longestMs] = [progress(), timeline.nowMs(), 0];
  const sample = (): void => {
    longestMs = Math.max(longestMs, timeline.nowMs() - changedMs);
    if (progress() !== value) [value, changedMs] = [progress(), timeline.nowMs()];
  };
  const timer = setInterval(sample, sampleIntervalMs);
  await work().finally(() => clearInterval(timer));
  sample();
  const line = `the longest pause in ${subject} took ${Math.round(longestMs)} ms`;
  if (longestMs > standstillMsMax) timeline.violate(`stall: ${line}`);
  else timeline.note(line);
}

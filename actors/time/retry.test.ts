import { getEventListeners } from 'node:events';
import { describe, expect, it } from 'vitest';
import { ManualClock } from '../../testSupport/manualClock.js';
import { backoffMs, pollUntil, type RetryPolicy, scheduleRetry, sleep } from './retry.js';

const delaysOf = (policy: RetryPolicy, length: number) =>
  Array.from({ length }, (_, retryCount) => backoffMs(policy, retryCount));

/** A clock whose timers fire at once, and which records their delays. */
function hastyClock() {
  const delaysMs: number[] = [];
  return {
    delaysMs,
    monotonicMs: () => delaysMs.reduce((sum, ms) => sum + ms, 0),
    schedule(ms: number, run: () => void) {
      delaysMs.push(ms);
      queueMicrotask(run);
      return () => {};
    },
  };
}

describe('a backoff', () => {
  it('stays the same, or grows by its factor up to its maximum', () => {
    expect(delaysOf('request', 3)).toEqual([20, 20, 20]);
    expect(delaysOf('move', 6)).toEqual([200, 400, 800, 1_600, 3_000, 3_000]);
    expect(delaysOf('planReports', 4)).toEqual([400, 600, 900, 1_350]);
  });

  it('is its maximum after any number of retries', () => {
    expect(backoffMs('planReports', Number.POSITIVE_INFINITY)).toBe(10_000);
    expect(delaysOf({ firstMs: 200, maxMs: 100 }, 3)).toEqual([200, 100, 100]);
  });
});

describe('a scheduled retry', () => {
  it('runs after its backoff, unless it is cancelled', () => {
    const clock = new ManualClock();
    const timesMs: number[] = [];
    const startMs = clock.monotonicMs();
    const record = () => void timesMs.push(clock.monotonicMs() - startMs);
    scheduleRetry(clock, 'watch', record, 2);
    scheduleRetry(clock, 'watch', record)();
    clock.advance(1_000);
    expect(timesMs).toEqual([80]);
  });
});

describe('a sleep', () => {
  it('leaves no listener on its signal', async () => {
    const { signal } = new AbortController();
    await sleep(hastyClock(), 5, signal);
    expect(getEventListeners(signal, 'abort')).toEqual([]);
  });

  it('ends early, and cancels its timer, when it is aborted or woken', async () => {
    let timerCount = 0;
    const clock = {
      schedule() {
        timerCount++;
        return () => {
          timerCount--;
        };
      },
    };
    const controller = new AbortController();
    const sleeping = sleep(clock, 5, controller.signal);
    expect(timerCount).toBe(1);
    controller.abort();
    await sleeping;
    await sleep(clock, 5, controller.signal);
    await sleep(clock, 5, undefined, (wake) => wake());
    expect(timerCount).toBe(0);
  });
});

describe('polling', () => {
  it('backs off between checks, and returns the first value, even a false one', async () => {
    const clock = hastyClock();
    const check = () => (clock.delaysMs.length === 3 ? false : undefined);
    expect(await pollUntil(clock, 'watch', 1_000, check)).toBe(false);
    expect(clock.delaysMs).toEqual([20, 40, 80]);
  });

  it('checks once more at the timeout, and then gives up', async () => {
    const clock = hastyClock();
    const timesMs: number[] = [];
    const check = () => void timesMs.push(clock.monotonicMs());
    expect(await pollUntil(clock, 'request', 40, check)).toBeUndefined();
    expect(timesMs).toEqual([0, 20, 40]);
  });
});

it('a backoff that starts at zero stays there, whatever its factor', () => {
  expect(backoffMs({ firstMs: 0, maxMs: 100, factor: Infinity }, 3)).toBe(0);
});

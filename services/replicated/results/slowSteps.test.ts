import { expect, it, vi } from 'vitest';
import { SlowSteps } from './slowSteps.js';

it('slow steps are expected briefly, and for a minute after two dangerous ones', () => {
  const log = { term: () => 1, hasPeers: () => true, excusePause: vi.fn() };
  const steps = new SlowSteps({ log, interrupter: {}, getStore: () => ({ version: 1 }) } as never);
  const at = (stampMs: number) => ({ index: stampMs, term: 1, stampMs });
  const around = (ms: number) => [ms - 1, ms].map((stampMs) => steps.areExpected(at(stampMs)));
  for (const ms of [0, 1_000]) steps.onEntry(at(ms));
  expect(around(3_000)).toEqual([true, false]);
  steps.onSlowEntry(at(10_000));
  steps.onSlowEntry(at(10_000));
  expect(around(13_000)).toEqual([true, false]);
  steps.onSpeculated({ elapsedMs: 120, lastStepMs: 120 } as never, at(20_000));
  expect(around(23_000)).toEqual([true, false]);
  expect(log.excusePause).toHaveBeenCalledOnce();
  steps.onSpeculated({ elapsedMs: 150, lastStepMs: 150 } as never, at(30_000));
  expect(around(90_000)).toEqual([true, false]);
  steps.onSlowEntry(at(100_000));
  expect(around(103_000)).toEqual([true, false]);
});

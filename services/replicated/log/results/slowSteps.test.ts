import { expect, it, vi } from 'vitest';
import { ManualClock } from '../../../../testSupport/manualClock.js';
import { emptyStore } from '../../testSupport/stores.fixture.js';
import { SlowSteps } from './slowSteps.js';

it('slow steps are expected briefly, and for a minute after two dangerous ones', () => {
  const log = { term: () => 1, hasPeers: () => true, excusePause: vi.fn() };
  const steps = new SlowSteps({ log, interrupter: {}, getStore: () => ({ version: 1 }) } as never);
  const at = (stampMs: number) => ({ index: stampMs, term: 1, stampMs });
  const around = (ms: number) => [ms - 1, ms].map((stampMs) => steps.areExpected(at(stampMs)));
  for (const ms of [0, 1_000]) steps.onEntry(at(ms));
  expect(around(600)).toEqual([true, false]);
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

function setUp(fields: object = {}) {
  const log = {
    term: () => 1,
    hasPeers: () => true,
    excusePause: vi.fn(),
    clock: new ManualClock(),
  };
  return {
    log,
    steps: new SlowSteps({ log, interrupter: {}, getStore: emptyStore, ...fields } as never),
  };
}
const entry = { index: 1, term: 1, stampMs: 0 };

it('after a hand-over, a leader commits entries first for a while, but warns of none', () => {
  const { log, steps } = setUp({ getStore: () => ({ version: 1 }) });
  Object.assign(log, { hasLostLeader: () => false });
  steps.onEntry(entry);
  expect(steps.areExpected(entry)).toBe(false);
  expect([2_999, 3_000].map((stampMs) => steps.arePossible({ ...entry, stampMs }))).toEqual([
    true,
    false,
  ]);
});

it.each([
  [99, 99, undefined, [false, false, 0]],
  [100, 99, undefined, [false, false, 1]],
  [100, 100, undefined, [false, true, 1]],
  [150, 150, undefined, [true, true, 1]],
  [0, 0, {}, [true, true, 1]],
])(
  '%i ms with a step of %i ms and the timeout %j are dangerous, slow and excused: %j',
  (elapsedMs, lastStepMs, running, expected) => {
    const { log, steps } = setUp();
    steps.onEntry(entry);
    const isDangerous = steps.onSpeculated({ elapsedMs, lastStepMs, running }, entry);
    expect([isDangerous, steps.areExpected(entry), log.excusePause.mock.calls.length]).toEqual(
      expected,
    );
  },
);

it.each([
  [[1], 1_000, 4_000],
  [[1, 1, 2], Infinity, 2_000],
  [[1, 3], 1, 2_000],
  [[1, 99], 1, 2_000],
  [[1, 2, 3], 1, 4_000],
  [[1, 4, 4, 7, 9, 9], 1, 8_000],
  [[1, 2, 3, 4, 5, 6, 7, 8], 1, 32_000],
])(
  'after the terms %j, a limit of %d ms allows %i ms of silence',
  (terms, upgradeTimeoutMs, ms) => {
    const { log, steps } = setUp({ codeVersions: { upgradeTimeoutMs } });
    const term = terms.at(-1)!;
    const entries = terms.map((entryTerm) => ({ term: entryTerm }));
    Object.assign(log, {
      term: () => term,
      entryAt: (index: number) => entries[index - entry.index],
    });
    expect([steps.silenceMsFor(entry), steps.areExpected(entry)]).toEqual([ms, term > 1]);
  },
);

it('a follower excuses its leader for a bounded time after each warning', () => {
  const { log, steps } = setUp();
  const counts = [7, 7, 7, 8].map((index) => {
    steps.tolerate(index, 100);
    log.clock.advance(50);
    return log.excusePause.mock.calls.length;
  });
  expect(counts).toEqual([1, 2, 2, 3]);
});

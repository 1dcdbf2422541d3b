import { expect, expectTypeOf, it } from 'vitest';
import { ManualClock } from '../../../../testSupport/manualClock.js';
import { InstancesSnapshotReader, writeInstancesSnapshot } from '../../log/instancesSnapshot.js';
import { InstanceStore } from '../../model/state/instanceStore.js';
import { type ActivityCall, activity, pauseMsOf, retryDelayMs } from '../../step/activity.js';
import { mapEntriesLeftBy } from '../../testSupport/mapEntries.fixture.js';
import { RateLimiter } from './rateLimiter.js';
import { RatePolicy } from './ratePolicy.js';

const rate = { limit: 10, periodMs: 1_000 };
const policy = new RatePolicy(rate, 'm/work', 500);
const charge = { bucket: 'b', keptMs: 1_050 };

it.each([
  [256, { limit: 10, windowMs: 1_050 }],
  [85, { limit: 3, windowMs: 1_050 }],
  [16, { limit: 1, windowMs: 1_650 }],
])('a group with %i shards has the share %j', (count, share) => {
  const store = new InstanceStore();
  store.setServed((shard) => shard < count);
  expect(policy.shareOf(store)).toEqual(share);
});

function sharesAmong(groupCount: number, limit: number) {
  return Array.from({ length: groupCount }, (_, group) => {
    const store = new InstanceStore();
    store.setServed((shard) => shard % groupCount === group);
    return new RatePolicy({ limit, periodMs: 1_000 }, 'm/work', 500).shareOf(store);
  });
}

it.each([
  [3, 2],
  [3, 10],
  [5, 2],
  [6, 3],
])('%i groups each get %i of a limit that they divide evenly', (groupCount, each) => {
  const limits = sharesAmong(groupCount, groupCount * each).map((it) => it.limit);
  expect(limits).toEqual(Array(groupCount).fill(each));
});

it('the shares together exceed the limit neither in a window nor on average', () => {
  const sumOf = (values: number[]): number => values.reduce((sum, it) => sum + it);
  for (let groupCount = 1; groupCount <= 7; groupCount++)
    for (let limit = 1; limit <= 40; limit++) {
      const shares = sharesAmong(groupCount, limit);
      expect(sumOf(shares.map((it) => it.limit))).toBeLessThanOrEqual(Math.max(limit, groupCount));
      expect(sumOf(shares.map((it) => it.limit / it.windowMs))).toBeLessThan(limit / 1_000);
    }
});

it('a backlog starts in tenths, and the ledger drops old starts', () => {
  const store = new InstanceStore();
  const starts = Array.from({ length: 101 }, () => {
    const atMs = policy.readyAtMs(store, 'b');
    store.rates.charge(charge, atMs);
    return atMs;
  });
  expect([1, 9, 10, 100].map((n) => starts[n])).toEqual([50, 450, 1_050, 10_500]);
  expect(store.rates.records.get('b')!.count).toBeLessThanOrEqual(20);
  store.rates.expire(['b'], 11_549);
  expect(store.rates.records.size).toBe(1);
  store.rates.expire(['b'], 11_550);
  expect(store.rates.bytes).toBe(0);
});

it('a snapshot has the starts and pauses up to its moment', () => {
  let store = new InstanceStore();
  store.rates.charge(charge, 7);
  store.rates.pause('b', 9_000);
  const chunks = writeInstancesSnapshot(store.freeze());
  store.rates.charge(charge, 8);
  const reader = new InstancesSnapshotReader(undefined, (restored) => void (store = restored));
  for (const chunk of chunks) reader.push(chunk);
  reader.finish();
  expect(store.rates.records.get('b')).toMatchObject({ startsMs: [7], pausedUntilMs: 9_000 });
});

it('a key without tasks takes no memory in the limiter', () => {
  const store = new InstanceStore();
  const host = { clock: new ManualClock(), getStore: () => store, nowMs: () => 0, onToken() {} };
  const task = { number: 1, key: 'a', rank: '', bucket: 'b' };
  const run = (): void => {
    const limiter = new RateLimiter(policy, host, () => true);
    for (const place of ['queue', 'turn', 'token', undefined] as const) limiter.place(task, place);
  };
  expect(mapEntriesLeftBy(run)).toBe(0);
});

it('a pause is bounded, and ignores what is no delay', () => {
  const errors = [1.5, Infinity, -1, Number.NaN, '5'].map((retryAfterMs) => ({ retryAfterMs }));
  const hostile = new Proxy({}, { get: () => JSON.parse('') });
  expect([...errors, hostile].map((it) => pauseMsOf(rate, it))).toEqual([2, 3_600_000, 0, 0, 0, 0]);
});

it('jitter spreads the delays of jobs reproducibly, but leaves retryAfterMs alone', () => {
  const delaysAfter = (error: object): number[] =>
    Array.from(
      { length: 200 },
      (_, id) => retryDelayMs({ attempts: 2, jitter: 0.2 }, 1, error, undefined, `${id}`)!,
    );
  const delays = delaysAfter({});
  expect(delays.filter((ms) => ms < 800 || ms > 1_000)).toEqual([]);
  expect(new Set(delays).size).toBeGreaterThan(100);
  expect(delaysAfter({})).toEqual(delays);
  expect(new Set(delaysAfter({ retryAfterMs: 70 }))).toEqual(new Set([70]));
});

it.each([
  [{ rate: 10 }, 'rate must be an object'],
  [{ rate: { limit: 1, period: 1 } }, 'has no option "period"; did you mean periodMs?'],
  [{ rate: { limit: 1 } }, 'rate.periodMs: undefined'],
  [{ rate: { ...rate, limit: 0 } }, 'rate.limit: 0'],
  [{ rate: { ...rate, limit: '10' } }, 'rate.limit: "10" is not a number'],
  [{ rate: { ...rate, limit: 1.5 } }, 'not an integer'],
  [{ rate: { ...rate, key: 'tenant' } }, 'rate.key must be a synchronous function'],
  [{ retry: { attempts: 2, jitter: 20 } }, 'retry.jitter: 20'],
])('refuses the options %j', (options, message) => {
  expect(() => activity(async () => {}, options as never)).toThrow(message);
});

it('the key function has the type of the input', () => {
  const work = async ({ input }: ActivityCall<{ tenant: string }>) => input.tenant;
  // @ts-expect-error -- the input has no such field
  activity(work, { rate: { ...rate, key: (input) => input.user } });
  const logic = activity(work, { rate: { ...rate, key: (input) => input.tenant } });
  expectTypeOf(logic).toEqualTypeOf(activity(work));
});

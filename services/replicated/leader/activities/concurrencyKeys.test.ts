import { describe, expect, it, vi } from 'vitest';
import { overrideLimits } from '../../../../testSupport/actorProbes/limitOverrides.js';
import {
  burn,
  SimulatedInterrupter,
} from '../../../../testSupport/actorProbes/simulatedInterrupter.js';
import { slow } from '../../../../testSupport/sampling.js';
import { interrupterOption } from '../../replicate.js';
import { activity } from '../../step/activity.js';
import { Jobs } from '../../testSupport/jobs.fixture.js';
import { mapEntriesLeftBy } from '../../testSupport/mapEntries.fixture.js';
import { keyOf } from './concurrencyKeys.js';
import { FairQueue } from './fairQueue.js';
import { Lane } from './lane.js';

const key = (input: string): string => input[0]!;

describe.each([0, 64])('with %i slots on workers', (slots) => {
  async function serve(concurrency: object) {
    const jobs = new Jobs();
    await jobs.serve(jobs.code({ concurrency: { key, limit: 2, ...concurrency } }));
    if (slots > 0) await jobs.addWorker(slots);
    return jobs;
  }

  it('each key has its limit within the total, and keys take turns', slow, async () => {
    const jobs = await serve({ total: 3 });
    await jobs.start('a1', 'a2', 'a3');
    await jobs.start('b1');
    await jobs.start('c1', 'c2', 'd1');
    expect(jobs.inputs).toBe('a1 a2 b1');
    for (const index of [2, 3, 4, 0]) await jobs.finish(index);
    expect(jobs.inputs).toBe('a1 a2 b1 c1 d1 c2 a3');
  });

  it('a faulty key fails only its own work', async () => {
    const jobs = await serve({ key: JSON.parse });
    await jobs.start('7', '{', '"a"');
    const errors = [await jobs.admin('describe', '7'), await jobs.admin('describe', '{')];
    expect(errors.map(({ context }) => context.error.$error)).toMatchObject([
      { code: 'ACTIVITY_KEY', message: expect.stringContaining('a string, not number') },
      { message: expect.stringContaining('concurrency.key of the activity work threw') },
    ]);
    expect(jobs.inputs).toBe('"a"');
  });
});

it('keys take turns for the slots of a worker', async () => {
  const jobs = new Jobs();
  await (await jobs.serve(jobs.code({ concurrency: { key, limit: 9 } }))).addWorker(1);
  await jobs.start('a1', 'a2', 'a3', 'a4');
  await jobs.start('b1');
  for (const index of [0, 1]) await jobs.finish(index);
  expect(jobs.inputs).toBe('a1 a2 b1');
});

it('a new leader counts the attempts of workers, also for a limit that is new', async () => {
  const jobs = await new Jobs().serve();
  await jobs.addWorker();
  await jobs.start('a1');
  await jobs.deployment.deploy(jobs.code({ concurrency: { key, limit: 1 } }));
  await jobs.start('a2', 'b1');
  await jobs.deployment.wait(2_000);
  expect(jobs.inputs).toBe('a1 b1');
});

it.each([1, { key, limit: 1 }])('the limit %j holds through a switch', async (concurrency) => {
  const jobs = new Jobs();
  const before = jobs.code({ concurrency });
  const next = jobs.code({ concurrency }, { version: 2, before });
  await (await jobs.serve(before)).start('a1');
  await jobs.deployment.deploy(next);
  await jobs.settle(next.upgrade(jobs.deployment.connection));
  await jobs.start('a2');
  expect(jobs.inputs).toBe('a1 a1');
  await jobs.finish(1);
  expect(jobs.inputs).toBe('a1 a1 a2');
});

it('a new key function gets only converted inputs', async () => {
  const jobs = new Jobs();
  const seen = new Set<string>();
  const concurrency = { key: (input: string) => seen.add(input) && key(input), limit: 1 };
  const m = { actors: { work: { input: (old: string) => old.toUpperCase() } } };
  await jobs.serve();
  // A batch of these calls would not replay under the lower limit.
  for (const name of ['a1', 'a2', 'a3']) await jobs.start(name);
  const restoreLimits = overrideLimits({ workPerEntryMax: 500 });
  const next = jobs.code({ concurrency }, { version: 2, migratePayloads: { m } });
  await jobs.deployment.deploy(next).finally(restoreLimits);
  expect([[...seen].sort().join(), jobs.calls.length]).toEqual(['A1,A2,A3', 4]);
});

it('an endless key function fails waiting work, and times out in a new step', async () => {
  const jobs = await new Jobs().serve();
  await jobs.start('x1', 'x2', 'a1');
  const endless = (input: string): string => {
    if (key(input) === 'x') burn(Infinity);
    return input;
  };
  const more = { [interrupterOption]: () => new SimulatedInterrupter() };
  await jobs.deployment.deploy(
    jobs.code({ concurrency: { key: endless, limit: 1 }, retry: { attempts: 1 } }, more),
  );
  for (const [name, ms] of [
    ['x1', 500],
    ['x2', 25],
  ] as const) {
    const { error } = (await jobs.admin('describe', name)).context;
    expect(error.$error.message).toContain(`timed out after ${ms} ms`);
  }
  await expect(jobs.start('x3')).rejects.toThrow('look for an endless loop');
  expect(jobs.inputs).toBe('x1 x2 a1 a1');
});

it('steps reserve slots within both limits', () => {
  const lane = new Lane(activity(async () => {}, { concurrency: { key, limit: 1, total: 2 } }));
  const results = ['a', 'a', 'b', 'c'].map((name, number) => lane.reserve(number, name));
  expect(results).toEqual([true, false, true, false]);
  lane.expireReservations(0);
  expect([lane.reserve(4, 'b'), lane.reserve(5, 'a')]).toEqual([false, true]);
});

it.each([true, false])('a queue yields in turns; while items are taken: %s', (takes) => {
  const queue = new FairQueue<string>((name) => name === 'x');
  for (const item of ['a1', 'a2', 'a3', 'x1', 'b1', 'c1', 'c2']) queue.add(item, key(item), item);
  const order = Array.from(queue.values(), (item) => (!takes || queue.delete(item, true)) && item);
  expect([order.join(' '), queue.hasReady]).toEqual(['a1 b1 c1 a2 c2 a3', !takes]);
});

it('a queue yields the items of a key by rank, in whatever order they come and go', () => {
  const queue = new FairQueue<number>();
  const scattered = Array.from({ length: 2_000 }, (_, n) => (n * 739) % 2_000);
  // Pairs of items share a rank.
  for (const n of scattered) queue.add(n, 'a', `${1_000 + (n >> 1)}`);
  const isKept = (n: number): boolean => n % 2 === 0 && (n < 500 || n > 1_500);
  for (const n of scattered) if (!isKept(n)) queue.delete(n);
  expect([...queue.values()]).toEqual(scattered.filter(isKept).sort((a, b) => a - b));
  expect([queue.firstBefore('a', '1000'), queue.firstBefore('a', '1001')]).toEqual([undefined, 0]);
});

it.each([
  [{ key: 'tenant', limit: 1 }, 'concurrency.key must be a synchronous function'],
  [{ key: async () => '', limit: 1 }, 'concurrency.key must be a synchronous function'],
  [{ key }, 'concurrency.limit: undefined'],
  [{ key, limit: 1, total: 0 }, 'concurrency.total: 0'],
  [{ key, limit: 1, max: 2 }, 'has no option "max"'],
])('refuses the option %j', (concurrency, message) => {
  expect(() => activity(async () => {}, { concurrency } as never)).toThrow(message);
});

it('an asynchronous key function causes no unhandled rejection', () => {
  const promise = Promise.resolve();
  const then = vi.spyOn(promise, 'then');
  expect(keyOf(() => promise as never, { source: 'work' })).toBeInstanceOf(Error);
  expect(then.mock.lastCall![1]).toBeInstanceOf(Function);
});

it('a key without items takes no memory', () => {
  expect(mapEntriesLeftBy(() => new FairQueue().add(1, 'a', '').delete(1))).toBe(0);
});

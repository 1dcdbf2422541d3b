import { describe, expect, it } from 'vitest';
import { slow } from '../../../../properties/evidence/testSupport/sampling.js';
import { attachSearch } from '../../leader/searchHooks.js';
import { exportShards, importShards } from '../../log/sharding/shardTransfer.js';
import { Jobs } from '../../testSupport/jobs.fixture.js';
import type { InstanceStore } from './instanceStore.js';
import { invocationKeyOf, rankOf } from './invocationKey.js';

const storeOf = (jobs: Jobs): InstanceStore => jobs.instances[attachSearch]().store;

async function serve(concurrency = 1): Promise<Jobs> {
  const jobs = new Jobs();
  return jobs.serve(jobs.code({ concurrency, retry: { attempts: 2, delayMs: 0 } }));
}

/** Installs the instances of `from` as a shard move does, which gives activities new numbers. */
async function move(from: InstanceStore, to: Jobs): Promise<void> {
  const request = { shards: { first: 0, last: 255 }, from: undefined, bytesMax: Infinity };
  importShards(storeOf(to), exportShards(from, 100, request).piece, 0);
  to.instances.whenServing(() => true);
  await to.settle();
}

/** Ends the latest attempt until no further one starts. */
async function finishAll(jobs: Jobs): Promise<void> {
  for (let count = 0; count < jobs.calls.length; ) {
    count = jobs.calls.length;
    await jobs.finish(count - 1);
  }
}

it('keys sort by time and then by number, after those of earlier releases', () => {
  const uidOf = (address: string, number: number, atMs: number) => ({
    number: 1,
    uid: invocationKeyOf(address, number, atMs),
  });
  const ranks = [
    { number: 35, uid: 'e1d4ca9e0e3e08bc-z-my8h3rf3' },
    { number: 36 },
    uidOf('m/c', 99, 35),
    uidOf('m/b', 35, 36),
    uidOf('m/a', 36, 36),
    { ...uidOf('m/a', 1, 1), notBeforeMs: 37 },
    uidOf('m/a', 1, Date.UTC(2100)),
  ].map((fields) => rankOf({ id: 'a', source: 'work', ...fields }));
  expect([ranks.toSorted(), new Set(ranks).size]).toEqual([ranks, 7]);
});

it('below feature level 8, the first claim makes the key', async () => {
  const jobs = await serve();
  storeOf(jobs).semanticsLevel = 7;
  await jobs.start('a', 'b');
  expect(jobs.last.id).toMatch(/^[0-9a-f]{16}-1-[0-9a-z]+$/u);
  expect((await jobs.admin('describe', 'b')).activities[0]).not.toHaveProperty('idempotencyKey');
});

it('a copy of the data has the keys of waiting invocations, and makes other new ones', async () => {
  const [original, copy] = [await serve(), await serve()];
  await original.start('a', 'b', 'c');
  await copy.deployment.wait(500);
  await move(storeOf(original), copy);
  for (const jobs of [original, copy]) {
    await finishAll(jobs);
    storeOf(jobs).raiseCounters({ version: 0, lastNumber: 100 });
    await jobs.start('d');
  }
  const [ids, copiedIds] = [original, copy].map(({ calls }) => calls.map(({ id }) => id));
  expect(copiedIds!.slice(0, 3)).toEqual(ids!.slice(0, 3));
  expect(new Set([...ids!, ...copiedIds!]).size).toBe(5);
});

describe.each([
  { name: 'the leader', concurrency: 1, slots: 0 },
  { name: 'a worker that has the only slot', concurrency: 1, slots: 1 },
  { name: 'a worker for which others wait with a slot', concurrency: 3, slots: 1 },
])('on $name', ({ concurrency, slots }) => {
  async function serveOne(): Promise<Jobs> {
    const jobs = await serve(concurrency);
    if (slots > 0) await jobs.addWorker(slots);
    return jobs;
  }

  it(
    'moved activities start in the order of their invocations, among the others',
    slow,
    async () => {
      const [source, jobs] = [await serveOne(), await serveOne()];
      await jobs.start('first');
      await source.deployment.wait(50);
      await source.start('a', 'b', 'c', 'd');
      await jobs.deployment.wait(200);
      await jobs.start('x', 'y');
      await move(storeOf(source), jobs);
      await finishAll(jobs);
      expect(jobs.inputs).toBe('first a b c d x y');
    },
  );

  it('a pause and a repair keep the age of an activity, and a retry does not', slow, async () => {
    const jobs = await serveOne();
    await jobs.start('a', 'b', 'c', 'd', 'e', 'f', 'g');
    jobs.last.reject(new Error('busy'));
    await jobs.settle();
    await jobs.admin('pause', 'b');
    jobs.isBroken = true;
    jobs.last.sendBack({ type: 'token', text: '' }).catch(() => {});
    await jobs.settle();
    jobs.isBroken = false;
    await jobs.admin('retry', 'c');
    await jobs.admin('resume', 'b');
    await finishAll(jobs);
    expect(jobs.inputs).toBe('a b c d b c e f g a');
  });
});

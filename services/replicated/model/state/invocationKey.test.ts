import { describe, expect, it } from 'vitest';
import { type AnyStateMachine, createMachine, spawnChild } from 'xstate';
import { slow } from '../../../../testSupport/sampling.js';
import { attachSearch } from '../../leader/searchHooks.js';
import { exportShards, importShards } from '../../log/sharding/shardTransfer.js';
import { replicate } from '../../replicate.js';
import { activity } from '../../step/activity.js';
import { beginDraft } from '../../step/evaluation/instanceDraft.js';
import { migrateState, versionedStateOf } from '../../step/machineVersions.js';
import { instance } from '../../step/messages/instanceLogic.js';
import type { MessageEvent } from '../../step/messages/sendToInstance.js';
import { atLevel } from '../../testSupport/atLevel.fixture.js';
import { DraftedInstance, versionCodeOf } from '../../testSupport/drafts.fixture.js';
import { Jobs } from '../../testSupport/jobs.fixture.js';
import type { InstanceStore } from './instanceStore.js';
import { rankAt, rankedKeyOf, rankOf } from './invocationKey.js';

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
  for (let count = 0; count < jobs.calls.length;) {
    count = jobs.calls.length;
    await jobs.finish(count - 1);
  }
}

it('invocations sort by time and then by number, after those of earlier releases', () => {
  const uidOf = (address: string, number: number, atMs: number) => ({
    number: 1,
    uid: rankedKeyOf(address, number, atMs),
  });
  const ranks = [
    { number: 35, uid: 'e1d4ca9e0e3e08bc-z-my8h3rf3' },
    { number: 36 },
    uidOf('m/c', 99, 35),
    uidOf('m/b', 35, 36),
    uidOf('m/a', 36, 36),
    { ...uidOf('m/a', 1, 1), notBeforeMs: 37 },
    { number: 1, uid: 'z', rank: rankAt(38, 2) },
    { number: 1, uid: 'a', rank: rankAt(1, 1), notBeforeMs: 39 },
    uidOf('m/a', 1, Date.UTC(2100)),
  ].map((fields) => rankOf({ id: 'a', source: 'work', ...fields }));
  expect([ranks.toSorted(), new Set(ranks).size]).toEqual([ranks, 9]);
});

it('below feature level 8, the first claim makes the key', async () => {
  const jobs = new Jobs();
  await jobs.serve(atLevel(7, jobs.code()));
  await jobs.start('a');
  expect(jobs.last.id).toMatch(/^[0-9a-f]{16}-1-[0-9a-z]+$/u);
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

describe('an instance that counts its invocations', () => {
  const work = activity(async () => {});
  const actors = { pay: work, mail: work, child: instance('m') };
  const spawning = (src: string) => ({
    actions: spawnChild(src, { input: ({ event }: any) => event.cents }),
  });
  const on = { pay: spawning('pay'), mail: spawning('mail'), child: spawning('child') };
  const versionCode = versionCodeOf(
    createMachine(
      { initial: 'a', states: { a: { on: { ...on, end: 'b' } }, b: { type: 'final' } } },
      { actors },
    ),
  );

  /** Returns a later instance with the same stored state, and other seeds and numbers. */
  function restored({ stored }: DraftedInstance): DraftedInstance {
    const copy = new DraftedInstance(versionCode);
    copy.send({ type: 'mail' });
    return Object.assign(copy, { stored, nowMs: 99_000 });
  }

  const keyOf = (from: DraftedInstance, type: string, cents = 1): string =>
    from.send({ type, cents }).activities.at(-1)!.uid!;

  const startOf = (parent: DraftedInstance, cents = 1): MessageEvent =>
    parent.send({ type: 'child', cents }).emitted[0] as MessageEvent;

  it('repeats its keys after a restore, in whichever order it invokes different sources', () => {
    const original = new DraftedInstance(versionCode);
    const copy = restored(original);
    const [first, second, mail] = ['pay', 'pay', 'mail'].map((type) => keyOf(original, type));
    expect(['mail', 'pay', 'pay'].map((type) => keyOf(copy, type))).toEqual([mail, first, second]);
    expect(new Set([first, second, mail]).size).toBe(3);
  });

  it('has another key for another input', () => {
    const original = new DraftedInstance(versionCode);
    expect(keyOf(restored(original), 'pay', 2)).not.toBe(keyOf(original, 'pay', 1));
  });

  it('shares no key with an earlier instance of its address, even in the same millisecond', () => {
    const reused = new DraftedInstance(versionCode);
    const earlier = keyOf(reused, 'pay');
    reused.store(beginDraft(versionCode, 'm/k', undefined, reused.options()));
    expect(keyOf(reused, 'pay')).not.toBe(earlier);
  });

  it('repeats the key and the link of a child, unless its input or its count differs', () => {
    const original = new DraftedInstance(versionCode);
    const [same, other] = [restored(original), restored(original)];
    const first = startOf(original);
    expect(startOf(same)).toEqual(first);
    const links = [first, startOf(same), startOf(other, 2)].map(({ link }) => link!.id);
    expect(new Set(links).size).toBe(3);
  });

  it('keeps its counts in a migration, and drops them at its end', () => {
    const order = new DraftedInstance(versionCode);
    const { invocations } = order.send({ type: 'pay' }).state;
    const next = { ...versionCode, version: 2, migrate: (old: any) => old };
    const migrated = migrateState(next, versionedStateOf(order.stored), { at: 0, seed: 0 });
    expect(migrated.invocations).toEqual([invocations![0], ['pay', 1]]);
    expect(order.send({ type: 'end' }).state).not.toHaveProperty('invocations');
  });

  it('begins to count at feature level 10, and keeps the keys of its earlier activities', () => {
    const order = new DraftedInstance(versionCode, 9);
    const earlier = keyOf(order, 'pay');
    expect(earlier).toBe(rankedKeyOf('m/k', 1, order.nowMs));
    expect(order.draft.state).not.toHaveProperty('invocations');
    order.rules = 10;
    order.send({ type: 'mail' });
    expect(keyOf(restored(order), 'pay')).toBe(keyOf(order, 'pay'));
    expect(order.stored.activities[0]!.uid).toBe(earlier);
  });

  it('stores an origin only if its machine or a child machine has something to invoke', () => {
    const hasOrigin = (child: AnyStateMachine): boolean => {
      const parent = createMachine({}, { actors: { child } });
      return 'invocations' in new DraftedInstance(versionCodeOf(parent)).draft.state;
    };
    expect([createMachine({}), createMachine({}, { actors })].map(hasOrigin)).toEqual([
      false,
      true,
    ]);
  });
});

it('a child that starts again in a copy of the data repeats its keys', slow, async () => {
  async function serveParent(): Promise<Jobs> {
    const jobs = new Jobs();
    const states = { waiting: { after: { 5000: 'paying' } }, paying: { invoke: { src: 'child' } } };
    const m = createMachine(
      { initial: 'waiting', states },
      { actors: { child: instance('child') } },
    );
    return jobs.serve(replicate({ m, child: jobs.machine() }));
  }
  const [original, copy] = [await serveParent(), await serveParent()];
  await original.start('a', 'b');
  await copy.deployment.wait(7_000);
  await move(storeOf(original), copy);
  // A leader looks for new timers only after an entry, as which a real move arrives.
  await copy.settle(copy.deployment.connection.execute({ duty: 'flush' } as never));
  for (const jobs of [original, copy]) await jobs.deployment.wait(6_000);
  const [ids, copiedIds] = [original, copy].map(({ calls }) => new Set(calls.map(({ id }) => id)));
  expect([ids!.size, copiedIds]).toEqual([2, ids]);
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

import { afterAll, beforeAll, expect, it } from 'vitest';
import { createMachine } from 'xstate';
import { createCluster } from '../../../actors/cluster.js';
import { slow } from '../../../testSupport/sampling.js';
import { backup } from '../../platform/operations/backup/backup.js';
import { StoredCharts } from '../model/state/storedCharts.js';
import { definitionOf, replicate } from '../replicate.js';
import { chartSetOf } from '../step/adapting/skeleton.js';
import type { Migrate } from '../step/machineVersions.js';
import { MigrationTimeout } from '../step/timeLimit.js';
import { InstancesLog } from '../testSupport/instancesLog.fixture.js';
import { actorAdmin } from './createActorAdmin.js';
import { findUnfitInstances } from './findUnfitInstances.js';

const order = createMachine({
  initial: 'open',
  states: { open: { on: { pack: 'packing' } }, packing: {} },
});
const simpler = createMachine({ initial: 'open', states: { open: {} } });
const before = replicate({ order, quote: order });
const start = () => createCluster({ servers: 1, stateMachine: before });
let cluster: Awaited<ReturnType<typeof start>>;

beforeAll(async () => {
  cluster = await start();
  await before.actor(cluster, 'order', 'a').start();
  await before.actor(cluster, 'order', 'b').execute({ type: 'pack' });
  await before.actor(cluster, 'quote', 'c').start();
});
afterAll(() => cluster.stop());

const endless: Migrate = (old) => {
  while (old.key === 'b');
  return old;
};

it('lists each instance that could not follow, with the reason', async () => {
  const machines = replicate({ order: simpler }, { version: 2, before });
  expect(await findUnfitInstances(machines, backup(cluster))).toEqual({
    version: 1,
    instanceCount: 3,
    consequences: [
      { machine: 'order', kind: 'lose', subject: 'the state packing', count: 1, keys: ['a'] },
    ],
    unfit: [
      { machine: 'order', key: 'b', state: 'packing', reason: 'the new chart lacks this state' },
      {
        machine: 'quote',
        key: 'c',
        state: 'open',
        reason: expect.stringContaining('lacks the machine'),
      },
    ],
  });
});

it('reads a running cluster in pages', slow, async () => {
  const large = createMachine({ context: { text: 'x'.repeat(200_000) } });
  const first = replicate({ large });
  const other = await createCluster({ servers: 1, stateMachine: first });
  try {
    const keys = ['a', 'b', 'c', 'd', 'e', 'f', 'g'];
    for (const key of keys) await first.actor(other, 'large', key).start();
    expect((await actorAdmin(other).dump()).cursor).toBeDefined();
    const machines = replicate({ order }, { version: 2, before: first });
    const { unfit } = await findUnfitInstances(machines, actorAdmin(other));
    expect(unfit.map(({ key }) => key)).toEqual(keys);
  } finally {
    await other.stop();
  }
});

it('finds none if the instances are migrated', async () => {
  const migrate: Migrate = (old) => ({ ...old, value: 'open' });
  const machines = replicate({ order: simpler, quote: simpler }, { version: 2, before, migrate });
  expect((await findUnfitInstances(machines, backup(cluster))).unfit).toEqual([]);
});

it('needs no earlier code, because the data has its charts', async () => {
  const machines = replicate({ order, quote: order }, { version: 2 });
  const report = await findUnfitInstances(machines, backup(cluster));
  expect(report).toEqual({ version: 1, instanceCount: 3, unfit: [] });
});

it('ends an endless `migrate`, as does a read', slow, async () => {
  const options = { version: 2, before, migrate: endless, stepTimeoutMs: 100 };
  const machines = replicate({ order, quote: order }, options);
  const { unfit } = await findUnfitInstances(machines, backup(cluster));
  expect(unfit).toMatchObject([{ key: 'b', reason: expect.stringContaining('timed out') }]);
  await expect(machines.actor(cluster, 'order', 'b').read()).rejects.toThrow('timed out');
});

it.each([
  [1, 'they need it as `before`'],
  [3, 'they need a higher `version`'],
])('refuses data of version %i without charts, whose code it lacks', async (release, remedy) => {
  const admin = { dump: async () => ({ release, upgradedFrom: 0, lines: [] }) };
  await expect(
    findUnfitInstances(replicate({ order }, { version: 2 }), admin as never),
  ).rejects.toThrow(remedy);
});

it('refuses data in the middle of an upgrade from or to a version that it lacks', async () => {
  const admin = { dump: async () => ({ release: 2, upgradedFrom: 1, lines: [] }) };
  await expect(findUnfitInstances(before, admin as never)).rejects.toThrow('a higher `version`');
  const newer = replicate({ order }, { version: 2 });
  await expect(findUnfitInstances(newer, admin as never)).rejects.toThrow('as `before`');
});

it('gives up after three migrations that time out', async () => {
  const log = new InstancesLog(order);
  for (const key of 'abcde') log.send({ type: 'pack' }, 0, key);
  const admin = actorAdmin({ query: async (query: never) => log.instances.query(query) } as never);
  const migrate = () => {
    throw new MigrationTimeout(1);
  };
  const machines = replicate(
    { m: order },
    { version: 2, before: replicate({ m: order }), migrate },
  );
  expect((await findUnfitInstances(machines, admin)).unfit).toHaveLength(3);
});

/** Returns an admin whose groups each have one instance, and these fields in their dumps. */
async function groupsWith(...groups: object[]) {
  const log = new InstancesLog(order).adoptNewestSemantics();
  log.send({ type: 'look' });
  const dump = await actorAdmin({
    query: async (query: never) => log.instances.query(query),
  } as never).dump();
  const pageAt = (n: number) => ({
    ...dump,
    ...groups[n],
    cursor: n + 1 < groups.length ? `${n + 1}` : undefined,
  });
  return { dump: async ({ cursor = '0' }) => pageAt(Number(cursor)) } as never;
}

const room = { bytes: 1_500, heapBytes: 1e6 };

it.each([
  ['two groups', [{ room }, { release: 0 }, { room }], false],
  ['two pages of one group', [{}, { room }], true],
])('compares the growth of %s with the free memory', async (_, groups, isShort) => {
  const migrate: Migrate = (old) => ({ ...old, context: { text: 'x'.repeat(1_000) } });
  const machines = replicate(
    { m: order },
    { version: 2, before: replicate({ m: order }), migrate },
  );
  const report = await findUnfitInstances(machines, await groupsWith(...groups));
  expect([report.version, 'shortage' in report]).toEqual([1, isShort]);
});

it.each([
  [1, false, 'finish the deploy of version 2'],
  [1, true, 'fits'],
  [2, false, 'fits'],
])('with a group at version %i and a kept conversion (%s): %s', async (version, isKept, ending) => {
  const edition = (n: number, converts: boolean) =>
    replicate(
      { m: order },
      { version: n, ...(converts && { migratePayloads: { m: { input: String } } }) },
    );
  const groupAt = (release: number) => {
    const { newest } = definitionOf(edition(release, release === 2)).codeVersions;
    return { release, lines: [], charts: StoredCharts.first(chartSetOf(newest), true).packed };
  };
  const report = findUnfitInstances(
    edition(3, isKept),
    await groupsWith(groupAt(2), groupAt(version)),
  );
  expect(await report.then(() => 'fits', String)).toContain(ending);
});

it('does not take a conversion that a group has passed for one that it has missed', async () => {
  const converting = (version: number) =>
    replicate({ m: order }, { version, migratePayloads: { m: { input: String } } });
  const groups = [2, 3].map((release) => {
    const { newest } = definitionOf(converting(release)).codeVersions;
    return { release, lines: [], charts: StoredCharts.first(chartSetOf(newest), true).packed };
  });
  const machines = replicate({ m: order }, { version: 4, before: converting(2) });
  await expect(findUnfitInstances(machines, await groupsWith(...groups))).rejects.toThrow(
    'finish the deploy of version 3',
  );
});

it('accepts an ended instance of a removed machine', async () => {
  const m = createMachine({
    initial: 'a',
    states: { a: { on: { end: 'b' } }, b: { type: 'final' } },
  });
  const log = new InstancesLog(m);
  log.send({ type: 'end' });
  const admin = actorAdmin({ query: async (query: never) => log.instances.query(query) } as never);
  const machines = replicate({ order }, { version: 2, before: replicate({ m }) });
  expect(await findUnfitInstances(machines, admin)).toMatchObject({ instanceCount: 1, unfit: [] });
});

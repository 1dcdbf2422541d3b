import { expect, it, onTestFinished, vi } from 'vitest';
import { createActor, createMachine, waitFor } from 'xstate';
import { createCluster } from '../../../actors/cluster.js';
import { eventually } from '../../../testSupport/eventually.js';
import { fromFirstVersion } from '../../../testSupport/runs/programChecks.js';
import { sharded } from '../../platform/sharding/shards/sharded.js';
import { ShardedClient } from '../../platform/sharding/shards/shardedClient.js';
import { actorAdmin } from '../admin/createActorAdmin.js';
import { Upgrader } from '../log/applying/upgrader.js';
import { replicate } from '../replicate.js';
import { patient } from '../server/testSupport/localServer.fixture.js';
import { Deployment } from '../testSupport/deployment.fixture.js';
import { RollingCluster, serverIds } from '../testSupport/rollingCluster.fixture.js';

/** Returns a cluster that has switched to version 2, and whose sweep has reached no instance. */
async function migratingCluster() {
  const sweep = vi.spyOn(Upgrader.prototype, 'isAdapting', 'get').mockReturnValue(false);
  onTestFinished(() => sweep.mockRestore());
  const m = createMachine({ context: { owner: 'ann' } as any });
  const runs = { count: 0 };
  const migrate = (old: any) => ({ ...old, context: { name: old.key, link: ++runs.count } });
  const first = replicate({ m });
  const deployment = new Deployment(first);
  const { connection } = deployment;
  const settle = deployment.settle.bind(deployment);
  for (const key of 'abcd') await settle(first.actor(connection, 'm', key).start());
  await deployment.deploy(replicate({ m }, { version: 2, migrate, indexes: { m: ['owner'] } }));
  runs.count = 0;
  // Like `connect`, this client has no `migrate`.
  return { client: replicate({ m }, { version: 2 }), connection, settle, runs };
}

it('counts, filters and the console run no migration', async () => {
  const { client, connection, settle, runs } = await migratingCluster();
  for (const filter of [{}, { machine: 'm', context: { owner: 'ann' } } as const])
    expect(await settle(client.count(connection, filter))).toMatchObject({
      total: 4,
      isMigrating: true,
    });
  const admin = actorAdmin(connection);
  expect((await settle(admin.machines())).machines).toMatchObject([{ total: 4 }]);
  expect((await settle(admin.list())).instances).toHaveLength(4);
  expect((await settle(admin.deploy!())).groups).toMatchObject([
    { instances: { total: 4, migrated: 0 }, waits: [{ kind: 'migration' }] },
  ]);
  expect(runs.count).toBe(0);
});

it('slow migrations are spread over entries, so that reads are served in between', async () => {
  const m = createMachine({});
  const cell = new Int32Array(new SharedArrayBuffer(4));
  const migrate = (old: any) => {
    Atomics.wait(cell, 0, 0, 55);
    return { ...old, context: { atMs: Date.now() } };
  };
  const first = replicate({ m });
  const cluster = await RollingCluster.start(first);
  onTestFinished(() => cluster.stop());
  const { connection } = cluster;
  for (const key of 'abc') await first.actor(connection, 'm', key).start();
  for (const id of serverIds) await cluster.restart(id, replicate({ m }, { version: 2, migrate }));
  await eventually(async () =>
    expect((await actorAdmin(connection).deploy!()).isComplete).toBe(true),
  );
  const { instances } = await first.list(connection);
  expect(new Set(instances.map(({ snapshot }) => snapshot.context['atMs'])).size).toBeGreaterThan(
    1,
  );
});

it('neither `upgrade` nor a batch of events runs many slow migrations', async () => {
  const m = createMachine({ on: { poke: {} } });
  const cell = new Int32Array(new SharedArrayBuffer(4));
  const migrate = (old: any) => {
    if (old.key.startsWith('idle')) Atomics.wait(cell, 0, 0, 55);
    return { ...old, context: { atMs: Date.now() } };
  };
  const before = replicate({ m });
  const machines = replicate({ m }, { version: 2, before, migrate });
  const stateMachine = sharded(fromFirstVersion(machines) as typeof machines, {
    group: 'west',
    isFirst: true,
    neighbours: { execute: () => Promise.reject(new Error('there is one group')) },
  });
  const west = await createCluster({ servers: 1, stateMachine });
  onTestFinished(() => west.stop());
  const client = new ShardedClient({ groups: { west }, machine: machines, batching: true });
  const poke = (key: string) => before.actor(client, 'm', key).execute({ type: 'poke' }, patient);
  for (let n = 0; n < 16; n++) await poke(`idle${n}`);
  const upgrade = { isOver: false };
  const upgrading = machines.upgrade(client, patient).finally(() => (upgrade.isOver = true));
  while (!upgrade.isOver) await Promise.all(['a', 'b'].map(poke));
  await upgrading;
  const { instances } = await machines.list(client);
  const times = instances.map(({ snapshot }) => snapshot.context['atMs']);
  // Entries that are appended together have the same time.
  for (const time of times) expect(times.filter((it) => it === time).length).toBeLessThan(8);
});

it('a page, a read and an actor get exactly what is stored', async () => {
  const { client, connection, settle, runs } = await migratingCluster();
  const logic = (key: string) => client.actor(connection, 'm', key);
  const page = await settle(client.list(connection, { limit: 1 }));
  expect([runs.count, page.isMigrating]).toEqual([1, true]);
  const actor = createActor(logic('c')).start();
  const watched = await settle(waitFor(actor, ({ context }) => 'name' in context));
  actor.stop();
  for (const { context } of [
    page.instances[0]!.snapshot,
    await settle(logic('b').read()),
    watched,
  ]) {
    expect(context.link).toBeTypeOf('number');
    expect((await settle(logic(context.name).read())).context).toEqual(context);
  }
  const { groups } = await settle(actorAdmin(connection).deploy!());
  expect(groups[0]!.instances).toEqual({ total: 4, migrated: 3 });
});

it('a reader that cannot write gets the new shape, without the values that vary', async () => {
  const { client, connection, settle } = await migratingCluster();
  const readOnly = {
    clock: connection.clock!,
    execute: () => Promise.reject(new Error('read only')),
    query: connection.query.bind(connection),
    watch: connection.watch.bind(connection),
  };
  const logic = client.actor(readOnly, 'm', 'a');
  const actor = createActor(logic).start();
  const snapshots = [
    await settle(waitFor(actor, ({ context }) => 'name' in context)),
    await settle(logic.read()),
    (await settle(client.list(readOnly))).instances[0]!.snapshot,
    (await settle(client.list(connection, { consistency: 'local' }))).instances[0]!.snapshot,
  ];
  actor.stop();
  for (const { context } of snapshots) expect(context).toEqual({ name: 'a' });
});

import { describe, expect, it } from 'vitest';
import { assign, createMachine } from 'xstate';
import {
  burn,
  SimulatedInterrupter,
} from '../../../../testSupport/actorProbes/simulatedInterrupter.js';
import { interrupterOption, type Replicated, replicate } from '../../replicate.js';
import type { Migrate } from '../../step/machineVersions.js';
import { sendToInstance } from '../../step/messages/sendToInstance.js';
import { Deployment } from '../../testSupport/deployment.fixture.js';

const orderIn = (state: string) =>
  createMachine({
    context: { notes: [] as string[] },
    initial: state,
    on: {
      note: { actions: assign({ notes: ({ context }) => [...context.notes, state] }) },
      close: '.closed',
    },
    states: { [state]: {}, closed: { type: 'final' } },
  });

/** Returns a migration that renames the state, and notes the version that it came from. */
const migrateTo =
  (value: string): Migrate =>
  (old, from) => ({ ...old, value, context: { notes: [...old.context.notes, `from ${from}`] } });

const first = replicate({ order: orderIn('open') });
const secondOptions = { version: 2, migrate: migrateTo('pending'), autoUpgrade: true };
const second = replicate({ order: orderIn('pending') }, { ...secondOptions, before: first });
const secondAlone = replicate({ order: orderIn('pending') }, secondOptions);

async function start(machines: Replicated<any> = first, names = ['order'], seed = 1) {
  const deployment = new Deployment(machines, 3, seed);
  await deployment.wait(1_000);
  const send = (code: Replicated<any>, name: string, type: string) =>
    deployment.settle(code.actor(deployment.connection, name, 'a').execute({ type }));
  for (const name of names) {
    await deployment.settle(machines.actor(deployment.connection, name, 'a').start());
    await send(machines, name, 'note');
  }
  return { deployment, send };
}

describe('an automatic upgrade', () => {
  it('waits for the code on all servers, takes snapshots, and releases the old code', async () => {
    const { deployment, send } = await start();
    await deployment.deploy(second, [0]);
    await deployment.deploy(second, [1]);
    while (deployment.leader.id === 's3') await deployment.deploy(first, [2]);
    await deployment.wait(2_000);
    expect(deployment.leader.versions).toMatchObject({
      canRemoveBefore: false,
      summary: 'version 1 is active; version 2 waits for its code on s3',
    });
    await deployment.deploy(second, [2]);
    await deployment.wait(2_000);
    expect(deployment.leader.versions).toMatchObject({
      canRemoveBefore: true,
      summary: 'version 2 is active; `before` can be removed',
    });
    await deployment.deploy(secondAlone);
    // A server that joins must not be sent the entries of version 1.
    for (const status of deployment.statuses())
      expect(status!.baseIndex).toBe(status!.snapshotIndex);
    const { snapshot } = await send(secondAlone, 'order', 'note');
    expect(snapshot.context.notes).toEqual(['open', 'from 1', 'pending']);
    expect(deployment.violations).toEqual([]);
  });

  it.each([1, 2, 3, 4])(
    'never releases the old code early under faults (seed %i)',
    async (seed) => {
      const { deployment, send } = await start(first, ['order'], seed);
      const { simulation, nowMs } = deployment.cluster;
      simulation.inject({ at: nowMs + 1, dur: 4_000, fault: { kind: 'loss', percent: 15 } });
      for (let n = 0; n < 4; n++) {
        const fault = { kind: 'crash', server: n % 2 === 0 ? 'leader' : 'follower' } as const;
        simulation.inject({ at: nowMs + 400 + 37 * seed + 700 * n, dur: 300 * seed, fault });
      }
      deployment.code.fill(second);
      for (const server of [0, 1, 2]) deployment.begin({ kind: 'crash', server })();
      const canRemove = () => deployment.statuses().some((it) => it?.versions?.canRemoveBefore);
      while (!canRemove() && !simulation.isBroken && simulation.nowMs < 30_000)
        await deployment.wait(5);
      expect(canRemove()).toBe(true);
      await deployment.deploy(secondAlone);
      const { snapshot } = await send(secondAlone, 'order', 'note');
      expect(snapshot.context.notes).toEqual(['open', 'from 1', 'pending']);
      await deployment.wait(5_000);
      expect(deployment.violations).toEqual([]);
    },
  );

  it('needs its option', async () => {
    const { deployment } = await start();
    const manual = replicate({ order: orderIn('open') }, { version: 2, before: first });
    await deployment.deploy(manual);
    await deployment.wait(2_000);
    expect(deployment.leader.versions!.summary).toContain('version 2 is ready for upgrade()');
    await deployment.settle(manual.upgrade(deployment.connection));
    await deployment.wait(2_000);
    expect(deployment.leader.versions!.canRemoveBefore).toBe(true);
  });

  it('runs the migrations of the versions that it skips', async () => {
    const { deployment, send } = await start();
    const options = { version: 3, before: second, migrate: migrateTo('due'), autoUpgrade: true };
    const third = replicate({ order: orderIn('due') }, options);
    await deployment.deploy(third);
    await deployment.wait(2_000);
    const { snapshot } = await send(third, 'order', 'note');
    expect(snapshot.context.notes).toEqual(['open', 'from 1', 'from 2', 'due']);
  });

  it('is refused if `migrate` does not end, which is tried only once', async () => {
    const interrupter = new SimulatedInterrupter();
    const migrate: Migrate = (old) => (burn(1e12), old);
    const options = { ...secondOptions, migrate, [interrupterOption]: () => interrupter };
    const { deployment, send } = await start();
    await deployment.deploy(replicate({ order: orderIn('open') }, { ...options, before: first }));
    await deployment.wait(10_000);
    expect(deployment.leader.versions!.blockedBy).toContain('("a"): the migration timed out');
    expect(interrupter.interruptionCount).toBe(1);
    expect((await send(first, 'order', 'note')).snapshot.value).toBe('open');
  });
});

describe('a machine', () => {
  const both = replicate({ order: orderIn('open'), quote: orderIn('open') });
  const options = { version: 2, autoUpgrade: true };
  const rolledBack = replicate({ order: orderIn('open') }, { ...options, before: both });

  it('without instances can be dropped by a rollback', async () => {
    const { deployment } = await start(both);
    await deployment.deploy(rolledBack);
    await deployment.wait(2_000);
    expect(deployment.leader.versions).toMatchObject({ active: 2, canRemoveBefore: true });
  });

  it('is removed once its instances have ended', async () => {
    const { deployment, send } = await start(both, ['order', 'quote']);
    await deployment.deploy(rolledBack);
    await deployment.wait(2_000);
    expect(deployment.leader.versions!.summary).toContain(
      'quote in "open" ("a"): the new version lacks the machine quote',
    );
    await send(both, 'quote', 'close');
    await deployment.wait(10_000);
    await deployment.deploy(replicate({ order: orderIn('open') }, options));
    const { byMachine } = await deployment.settle(both.count(deployment.connection));
    expect([byMachine, deployment.violations]).toEqual([{ order: 1 }, []]);
  });

  it('keeps its instances under a new name', async () => {
    const { deployment, send } = await start();
    const clerk = createMachine({
      on: { tell: { actions: sendToInstance('purchase', 'a', { type: 'note' }) } },
    });
    const renamed = replicate(
      { purchase: orderIn('open'), clerk },
      { storedAs: { purchase: 'order' } },
    );
    await deployment.deploy(renamed);
    await send(renamed, 'clerk', 'tell');
    const { connection } = deployment;
    const { instances } = await deployment.settle(
      renamed.list(connection, { machine: 'purchase' }),
    );
    expect(instances).toMatchObject([
      { machine: 'purchase', key: 'a', snapshot: { context: { notes: ['open', 'open'] } } },
    ]);
    expect((await deployment.settle(renamed.count(connection))).byMachine).toEqual({
      clerk: 1,
      purchase: 1,
    });
    expect(renamed.shardOf('purchase', 'a')).toBe(first.shardOf('order', 'a'));
    expect(() => replicate({ clerk, order: clerk }, { storedAs: { clerk: 'order' } })).toThrow(
      'clerk and order would both be stored as order',
    );
  });
});

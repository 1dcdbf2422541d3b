/** Upgrades servers of machines from the real previous release, and back. */
import { mkdirSync, symlinkSync } from 'node:fs';
import path from 'node:path';
import { expect, it } from 'vitest';
import { ownFeatureLevel } from '../../actors/capabilities.js';
import { buildRelease, historyOf, previousRelease } from '../../bench/harness/release.js';
import { eventually, hangTimeoutMs } from '../../testSupport/eventually.js';
import { needs } from '../../testSupport/programs.js';
import { machineCluster, serverNumbers } from '../testSupport/machineCluster.fixture.js';
import { outputOf } from '../testSupport/processes.fixture.js';
import { projectWith } from '../testSupport/project.fixture.js';

const { version } = previousRelease;
const patient = { timeoutMs: hangTimeoutMs };

/** Each order passes a timer and an activity, and then sends a message. */
const source = `
  import { activity, replicate, sendToInstance } from 'raftchart';
  import { assign, createMachine } from 'xstate';
  const charge = activity(async () => 1, { interruptionsMax: 99 });
  const order = createMachine({
    initial: 'open',
    states: {
      open: { on: { pay: 'waiting' } },
      waiting: { after: { 50: 'charging' } },
      charging: { invoke: { src: charge, onDone: 'paid' } },
      paid: { entry: sendToInstance('total', 'all', { type: 'add' }), on: { pay: 'waiting' } },
    },
  });
  const add = { actions: assign(({ context }) => ({ count: context.count + 1 })) };
  const total = createMachine({ context: { count: 0 }, on: { add } });
  export const machines = replicate({ order, total });
  const view = ({ snapshot: { context } }) => ({ context });
  export const access = { authorize: () => true, view };`;

it(
  `actors work at each step of an upgrade from ${version}`,
  needs(historyOf(version)),
  async () => {
    const release = await buildRelease(version);
    const project = projectWith({ 'machines.js': source, 'old/machines.js': source });
    mkdirSync(path.join(project.folder, 'old/node_modules'));
    symlinkSync(release.folder, path.join(project.folder, 'old/node_modules/raftchart'));
    const env = { RAFTCHART_ELECTION_TIMEOUT_MS: '700' };
    const old = { main: release.mainPath, module: 'old/machines.js', env };
    const held = { env: { ...env, RAFTCHART_HOLD_LEVEL: String(previousRelease.featureLevel) } };
    const cluster = await machineCluster(project, 2, old);
    let count = 0;
    /** Pays a new order through each server, and repeats the first payment, which has no effect. */
    const pay = async (): Promise<void> => {
      for (const client of cluster.clients)
        for (const id of [`order${count++}`, 'order0'])
          await client.actor('order', id).execute({ type: 'pay' }, { id, ...patient });
      const total = cluster.clients[0]!.actor('total', 'all');
      await eventually(async () => expect((await total.read(patient)).context).toEqual({ count }));
    };
    const replace = async (n: number, start: typeof old | typeof held): Promise<void> => {
      await cluster.restart(n, start);
      await cluster.untilReady(n);
      await pay();
    };
    const command = (name: string) =>
      eventually(() => outputOf(project.run(name, cluster.connect)));

    await pay();
    for (const n of serverNumbers) await replace(n, held);
    // The previous release reads the snapshots and the entries of a held upgrade.
    await command('snapshot');
    await pay();
    await replace(0, old);
    await replace(0, held);
    expect(await command('finalize')).toContain(`feature level ${ownFeatureLevel} is active`);
    await pay();
    for (const run of cluster.runs) run.assertRunning();
  },
);

/** Servers of machines whose heap is smaller than their data. */
import { expect, it } from 'vitest';
import { connect } from '../../../services/replicated/server/client/nodeConnect.js';
import {
  patient,
  stoppedLater,
} from '../../../services/replicated/server/testSupport/localServer.fixture.js';
import { eventually } from '../../../testSupport/eventually.js';
import { machineCluster } from '../../testSupport/machineCluster.fixture.js';
import { projectWith } from '../../testSupport/project.fixture.js';

const source = `
  import { replicate } from 'raftchart';
  import { createMachine } from 'xstate';
  export const access = { authorize: () => true };
  const after = Object.fromEntries(Array.from({ length: 200 }, (_, n) => [1e9 + n, {}]));
  export const machines = replicate({
    order: createMachine({ context: { note: '€'.padEnd(50_000) } }),
    alarm: createMachine({ after }),
  });`;

it('a small heap holds wide states through an installation, and never fills up', async () => {
  const workspace = projectWith({ 'machines.js': source });
  const env = { NODE_OPTIONS: '--max-old-space-size=96 --max-semi-space-size=4' };
  const cluster = await machineCluster(workspace, 1, { env });
  const client = stoppedLater(await connect(cluster.layout.members.map((it) => it.split('=')[1]!)));
  let next = 0;
  const start = async (machine: string, count: number): Promise<void> => {
    const one = () => client.actor(machine, `k${next++}`).start(patient);
    for (let n = 0; n < count; n += 10) await Promise.all(Array.from({ length: 10 }, one));
  };
  const expectMetric = (name: string) =>
    eventually(async () => {
      const text = await (await cluster.http(2, '/metrics')).text();
      expect(text).toMatch(new RegExp(`^raftchart_${name}\\{.*\\} [1-9]`, 'mu'));
    });
  await start('order', 500);
  await cluster.runs[2]!.kill();
  await start('order', 300);
  await workspace.run('snapshot', cluster.connect.split(',').slice(0, 2).join()).ended;
  cluster.serve(2, { env });
  await expectMetric('snapshots_installed_total');

  await expect(start('alarm', 1_000)).rejects.toThrow('above maxmemory');
  for (const name of ['memory_full', 'data_memory_bytes', 'data_memory_limit_bytes'])
    await expectMetric(name);
  const remedy = 'forget instances, or raise --max-old-space-size';
  await eventually(() => expect(cluster.runs[0]!.output()).toContain(remedy));
  for (const run of cluster.runs) run.assertRunning();
});

import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { createRequire } from 'node:module';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { expect, it, onTestFinished } from 'vitest';
import { createMachine } from 'xstate';
import { createCluster } from '../../actors/cluster.js';
import { backupToFile } from '../../services/platform/operations/backup/nodeBackupFile.js';
import { createMonitoringHandler } from '../../services/platform/operations/monitoring/nodeMonitoringHandler.js';
import { actorAdmin } from '../../services/replicated/admin/createActorAdmin.js';
import { replicate } from '../../services/replicated/replicate.js';
import { runInProcess } from '../testSupport/inProcess.fixture.js';

const chart = { initial: 'open', states: { open: { on: { pack: 'packing' } }, packing: {} } };

it('lists the instances of a backup or a cluster that could not follow a module', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'raftchart-check-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const xstate = pathToFileURL(createRequire(import.meta.url).resolve('xstate')).href;
  const writeModule = (name: string, config: object) => {
    const text = `export const order = xstate.createMachine(${JSON.stringify(config)});`;
    writeFileSync(join(folder, name), `import xstate from '${xstate}';\n${text}`);
    return join(folder, name);
  };
  const fitting = writeModule('fitting.mjs', chart);
  const states = { ...chart.states, packing: { after: { 500: 'open' } } };
  const edited = writeModule('edited.mjs', { ...chart, states });
  const priced = writeModule('priced.mjs', { ...chart, context: { fee: 0 } });
  const unfit = writeModule('unfit.mjs', { initial: 'open', states: { open: {} } });

  const machines = replicate({ order: createMachine(chart) });
  const cluster = await createCluster({ servers: 1, stateMachine: machines });
  onTestFinished(() => cluster.stop());
  await machines.actor(cluster, 'order', 'a').start();
  await machines.actor(cluster, 'order', 'b').execute({ type: 'pack' });
  const backup = join(folder, 'orders.backup');
  await backupToFile(cluster, backup);
  const liveView = { actors: actorAdmin(cluster) };
  const server = createServer(createMonitoringHandler(cluster, { liveView }).node);
  onTestFinished(() => server.close().closeAllConnections());
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const http = `127.0.0.1:${(server.address() as AddressInfo).port}`;

  expect((await runInProcess('actors', 'list', '--deploy', '--http', http)).stdout).toMatch(
    /2 of 2 instances are up to date.*s1 +leader +version 1, charts.*The deploy is complete/su,
  );
  for (const source of [
    ['--backup', backup],
    ['--http', http],
  ]) {
    expect(await runInProcess('actors', 'check', fitting, ...source)).toMatchObject({
      exitCode: 0,
      stdout: '2 instances can follow version 1\n',
    });
    expect(await runInProcess('actors', 'check', edited, ...source)).toMatchObject({
      exitCode: 0,
      stdout: `+ 1 of order will start the timer after 500 in packing ("b")
the states of these instances will fit a plain rollback
2 instances can follow version 1
`,
    });
    expect(await runInProcess('actors', 'check', priced, ...source)).toMatchObject({
      exitCode: 1,
      stdout: expect.stringMatching(/order\/a in open: it lacks the new context.fee.*fee: 0/u),
    });
    expect(await runInProcess('actors', 'check', unfit, ...source)).toMatchObject({
      exitCode: 1,
      stdout: expect.stringContaining(
        'order/b in packing: the new chart lacks this state\nto convert them',
      ),
      stderr: expect.stringContaining('1 of 2 instances cannot follow'),
    });
  }
  const { stdout } = await runInProcess('actors', 'check', unfit, '--backup', backup, '--json');
  expect(JSON.parse(stdout)).toMatchObject({ instanceCount: 2, unfit: [{ key: 'b' }] });
  expect(await runInProcess('actors', 'check', fitting, '--backup', unfit)).toMatchObject({
    exitCode: 2,
    stderr: expect.stringContaining('not a raftchart backup'),
  });
});

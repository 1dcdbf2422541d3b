/** A starting server warns if the ids in its folder come too fast for its memory. */
import { writeFileSync } from 'node:fs';
import path from 'node:path';
import { expect, it, onTestFinished, vi } from 'vitest';
import { createMachine } from 'xstate';
import { TempWorkspace } from '../../../cli/testSupport/commandRun.fixture.js';
import { eventually } from '../../../testSupport/eventually.js';
import { createMonitoringHandler } from '../../platform/operations/monitoring/nodeMonitoringHandler.js';
import { replicate } from '../replicate.js';
import type { MachineServer } from './machineServer.js';
import { serveMachines } from './nodeServeMachines.js';
import { patient, singleMember, stoppedLater } from './testSupport/localServer.fixture.js';

const hourMs = 3_600_000;
const machines = replicate({ order: createMachine({ on: { pay: {} } }) });

async function waitUntilBalanced(server: MachineServer): Promise<void> {
  const monitoring = createMonitoringHandler(server);
  await eventually(async () =>
    expect((await monitoring.metrics()).match(/^raftchart_shards\{.* 128$/gmu)).toHaveLength(2),
  );
  monitoring.close();
}

/** Leaves 2,400 ids of the past day in two groups. They take 150 kB, and a week takes 1.05 MB. */
async function writeFolder() {
  const realNow = Date.now;
  let hoursAgo = 24;
  const now = vi.spyOn(Date, 'now').mockImplementation(() => realNow() - hoursAgo * hourMs);
  onTestFinished(() => now.mockRestore());
  const options = { ...(await singleMember('shop')), groups: 2, drainMs: 0 };
  // A running server ignores a jump of its clock, so each hour needs a start of its own.
  for (; hoursAgo > 0; hoursAgo--) {
    const bootstrap = hoursAgo === 24;
    const server = stoppedLater(await serveMachines(machines, { ...options, bootstrap }));
    if (bootstrap) await waitUntilBalanced(server);
    const pay = (_: unknown, n: number) =>
      server
        .actor('order', `${n % 20}`)
        .execute({ type: 'pay' }, { id: `${hoursAgo}/${n}`, ...patient });
    await Promise.all(Array.from({ length: 100 }, pay));
    await server.stop();
  }
  now.mockRestore();
  return options;
}

it('warns once under serveMachines and serve --machines', async () => {
  const printed = vi.spyOn(console, 'error').mockImplementation(() => {});
  onTestFinished(() => printed.mockRestore());
  const options = await writeFolder();
  const warning =
    /ids .* 0\.1[45] MB a day, they need (?:1\.0|0\.9)\d MB .* of 0\.60 MB .* idKeptMs/u;

  const warnings = () => printed.mock.calls.flat().filter((line) => line.includes('idKeptMs'));
  const server = stoppedLater(await serveMachines(machines, { ...options, dataBytesMax: 600_000 }));
  await eventually(() => expect(warnings()).not.toEqual([]));
  await server.stop();
  expect(warnings()).toEqual([expect.stringMatching(warning)]);

  const workspace = new TempWorkspace();
  onTestFinished(() => workspace.remove());
  const module = `import { createMachine } from '${import.meta.resolve('xstate')}';
    export const order = createMachine({ on: { pay: {} } });`;
  writeFileSync(path.join(workspace.folder, 'machines.mjs'), module);
  const flags = ['--id=s1', '--cluster=shop', `--data=${options.folder}`, '--maxmemory=600000'];
  const admin = `--admin=127.0.0.1:${options.adminPort}`;
  const run = workspace.run('serve', '--machines=./machines.mjs', admin, ...flags);
  await eventually(() => expect(run.stderr).toMatch(warning));
});

/** Upgrades servers that have a password from the real previous release, and then replaces it. */
import { mkdirSync, symlinkSync } from 'node:fs';
import path from 'node:path';
import { expect, it } from 'vitest';
import { buildRelease, historyOf } from '../../bench/harness/release.js';
import { connect } from '../../services/replicated/server/client/nodeConnect.js';
import { eventually, hangTimeoutMs } from '../../testSupport/eventually.js';
import { needs } from '../../testSupport/programs.js';
import { machineCluster, serverNumbers } from '../testSupport/machineCluster.fixture.js';
import { outputOf } from '../testSupport/processes.fixture.js';
import { projectWith } from '../testSupport/project.fixture.js';

const patient = { timeoutMs: hangTimeoutMs };
const source = `
  import { replicate } from 'raftchart';
  import { createMachine } from 'xstate';
  export const machines = replicate({ cart: createMachine({}) });
  export const access = { authorize: () => false };`;

it('a password closes every port after an upgrade', needs(historyOf('0.8.0')), async () => {
  const release = await buildRelease('0.8.0');
  const project = projectWith({ 'machines.js': source, 'old/machines.js': source, token: 'p €' });
  mkdirSync(path.join(project.folder, 'old/node_modules'));
  symlinkSync(release.folder, path.join(project.folder, 'old/node_modules/raftchart'));
  const env = { RAFTCHART_ELECTION_TIMEOUT_MS: '700', RAFTCHART_PASSWORD: 'p €' };
  // With a token file, the previous release demands the token on loopback too.
  const oldEnv = { ...env, RAFTCHART_CLIENT_TOKEN_FILE: 'token' };
  const old = { main: release.mainPath, module: 'old/machines.js', env: oldEnv };
  const held = { env: { ...env, RAFTCHART_HOLD_LEVEL: '9' } };
  const cluster = await machineCluster(project, 2, old);
  const addresses = cluster.layout.members.map((member) => member.split('=')[1]!);
  let count = 0;
  const write = async (n: number, token: string | undefined): Promise<void> => {
    const client = await connect(addresses[n]!, { token, ...patient });
    const cart = client.actor('cart', `cart${count++}`);
    try {
      await cart.start(patient);
    } finally {
      await client.stop();
    }
  };
  const replace = async (n: number, start: Parameters<typeof cluster.restart>[1]) => {
    await cluster.restart(n, start);
    await cluster.untilReady(n);
    await write(n, 'p €');
  };

  await write(0, 'p €');
  for (const n of serverNumbers) await replace(n, held);
  await replace(0, old);
  await replace(0, held);
  await eventually(() => outputOf(project.run('finalize', cluster.connect, '--password=p €')));

  await expect(write(0, undefined)).rejects.toThrow('a client needs a token');
  await expect(write(0, 'guess')).rejects.toThrow('the client token is wrong');
  expect((await cluster.http(0, '/actors/list', {})).status).toBe(401);
  expect((await cluster.http(0, '/metrics')).status).toBe(200);
  const http = `--http=${new URL((await cluster.http(0, '/live')).url).host}`;
  await outputOf(project.run('actors', 'forget', 'cart', 'cart0', http, '--token=p €'));

  // A server that restarts alone, even with a hold, still refuses a peer without the password.
  await Promise.all(cluster.runs.map((run) => run.kill()));
  cluster.serve(1, held);
  cluster.serve(0, {});
  await eventually(() =>
    expect(cluster.runs[1]!.output()).toContain('" has not proved the secret'),
  );
  await cluster.runs[0]!.kill();
  for (const n of [0, 2]) cluster.serve(n, { env });
  for (const n of serverNumbers) await cluster.untilReady(n);

  const next = { ...env, RAFTCHART_PASSWORD: 'next' };
  for (const n of serverNumbers)
    await replace(n, { env: { ...next, RAFTCHART_PREVIOUS_SECRET: 'p €' } });
  await cluster.restart(0, { env: next });
  await cluster.untilReady(0);
  await write(0, 'next');
  await expect(write(0, 'p €')).rejects.toThrow('the client token is wrong');
});

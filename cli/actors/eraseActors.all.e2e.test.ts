/** Runs `raftchart actors erase` on real servers, and searches all their files. */
import { once } from 'node:events';
import { existsSync, readdirSync, readFileSync, statSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { assign, createMachine } from 'xstate';
import { nodeProgressNote } from '../../actors/store/nodeProgressNote.js';
import { holdsSecret } from '../../properties/evidence/searches/cluster/workloads/operations/nodeSecrets.js';
import { createMonitoringHandler } from '../../services/platform/operations/monitoring/nodeMonitoringHandler.js';
import { actorAdmin } from '../../services/replicated/admin/createActorAdmin.js';
import { replicate } from '../../services/replicated/replicate.js';
import { connect } from '../../services/replicated/server/client/nodeConnect.js';
import { devServer } from '../../services/replicated/server/dev/nodeDevServer.js';
import { serveMachines } from '../../services/replicated/server/nodeServeMachines.js';
import {
  patient,
  stoppedLater,
  temporaryFolder,
} from '../../services/replicated/server/testSupport/localServer.fixture.js';
import { reply } from '../../services/replicated/step/messages/reply.js';
import { sendToInstance } from '../../services/replicated/step/messages/sendToInstance.js';
import { overrideLimits } from '../../testSupport/actorProbes/limitOverrides.js';
import { eventually } from '../../testSupport/eventually.js';
import { freeBasePort } from '../freePorts.js';
import { runInProcess } from '../testSupport/inProcess.fixture.js';
import { redisClient } from '../testSupport/processes.fixture.js';

const secret = 'Zq7-private-4711-address';
const [token, adminToken] = ['a-token-for-reading', 'a-token-for-changing'];

const user = createMachine({
  context: { text: '' },
  on: {
    note: {
      actions: [assign({ text: ({ event }) => event.text }), reply(({ event }) => event.text)],
    },
    tell: { actions: sendToInstance('user', ({ event }: any) => event.to, { type: 'hello' }) },
    hello: {},
    fail: {
      actions: assign(({ event }) => {
        throw Object.assign(new Error(event.text), { detail: event.text });
      }),
    },
  },
});

function filesWith(text: string, folder: string): string[] {
  try {
    return readdirSync(folder, { recursive: true, encoding: 'utf8' }).filter((name) => {
      const path = join(folder, name);
      return statSync(path).isFile() && holdsSecret(readFileSync(path), text);
    });
  } catch (error) {
    // A running server has renamed or deleted a listed file.
    if (Object(error).code === 'ENOENT' && existsSync(folder)) return filesWith(text, folder);
    throw error;
  }
}

it('erases an instance that has moved from three servers with two groups', async () => {
  onTestFinished(overrideLimits({ resultGraceMs: 0 }));
  const [machines, folder, ids] = [replicate({ user }), temporaryFolder(), ['s1', 's2', 's3']];
  const port = await freeBasePort([0, 1, 2, 3, 4, 5, 10, 11, 12]);
  const servers = Object.fromEntries(ids.map((id, n) => [id, `127.0.0.1:${port + n}`]));
  const serve = async (id: string, more = {}) => {
    const own = { id, folder: join(folder, id), adminPort: port + 3 + ids.indexOf(id) };
    return stoppedLater(await serveMachines(machines, { ...own, servers, drainMs: 0, ...more }));
  };
  const running = await Promise.all(ids.map((id) => serve(id, { bootstrap: true, groups: 2 })));
  const first = running[0]!;
  const liveView = { actors: actorAdmin(first), token, adminToken };
  const http = createServer(createMonitoringHandler(new Map(), { liveView }).node).listen(
    0,
    '127.0.0.1',
  );
  onTestFinished(() => http.close().closeAllConnections());
  await once(http, 'listening');
  const address = `127.0.0.1:${(http.address() as AddressInfo).port}`;
  const erase = (key: string, given = adminToken) =>
    runInProcess('actors', 'erase', 'user', key, '--http', address, '--token', given);
  const redis = redisClient(port + 3);
  const expectSlots = (...counts: number[]) =>
    eventually(async () => {
      const { groups } = JSON.parse((await redis.call('RAFTCHART', 'SHARDS')) as string);
      expect(groups).toMatchObject(counts.map((slots) => ({ slots })));
    });
  await expectSlots(128, 128);

  const key = 'abcdefgh'
    .split('')
    .map((it) => secret + it)
    .find((it) => machines.shardOf('user', it) < 128)!;
  const send = (connection: Parameters<typeof actorAdmin>[0], type: string) =>
    machines
      .actor(connection, 'user', key)
      .execute({ type, text: `語${secret}` }, { ...patient, id: type });
  // The session of an idle client keeps its last result.
  const { index, ...result } = await send(stoppedLater(await connect(servers.s1!)), 'note');
  expect(result).toMatchObject({ reply: `語${secret}` });
  await expect(send(first, 'fail')).rejects.toThrow(secret);
  await machines.actor(first, 'user', key).execute({ type: 'tell', to: 'other' }, patient);
  await machines.actor(first, 'user', 'other').execute({ type: 'note', text: 'kept' }, patient);
  const shard = machines.shardOf('user', key);
  const move = { type: 'move', first: shard, last: shard, group: 'main/2' };
  await redis.call('RAFTCHART', 'PLAN', JSON.stringify(move));
  await expectSlots(127, 129);
  await machines.actor(first, 'user', key).forget(patient);

  // The control: an erasure of another key leaves the receipt in new snapshots.
  await eventually(() => expect(filesWith(secret, folder)).toHaveLength(6));
  expect(await erase(key, token)).toMatchObject({ exitCode: 1, stdout: '' });
  expect(await erase('nobody')).toMatchObject({ exitCode: 0 });
  expect(filesWith(secret, folder)).toEqual(Array(3).fill(expect.stringMatching(/\.snap$/u)));
  await send(stoppedLater(await connect(servers.s1!)), 'fail').catch(() => {});

  await running[2]!.stop();
  const partial = await erase(key);
  expect(partial.stdout).toMatch(/^s3 in main: it does not respond.*\ns3 in main\/2: .*\n$/u);
  expect([partial.exitCode, filesWith(secret, folder).length > 0]).toEqual([1, true]);
  running[2] = await serve('s3');
  expect(await erase(key)).toMatchObject({ exitCode: 0 });
  expect(filesWith(secret, folder)).toEqual([]);

  await Promise.all(running.map((server) => server.stop()));
  const [restarted] = await Promise.all(ids.map((id) => serve(id)));
  expect(await send(restarted!, 'note')).toMatchObject({ index });
  await expect(send(restarted!, 'fail')).rejects.toThrow('its error was erased');
  const { snapshot } = await machines.actor(restarted!, 'user', 'other').start(patient);
  expect([snapshot.context.text, (await machines.count(restarted!, patient)).total]).toEqual([
    'kept',
    1,
  ]);
});

it('erases under `dev`', async () => {
  onTestFinished(overrideLimits({ resultGraceMs: 0, purgeWaitMs: 100 }));
  const [machines, folder] = [replicate({ user }), temporaryFolder()];
  const dev = stoppedLater(await devServer(machines, { folder, port: 0 }));
  const run = (verb: string) => runInProcess('actors', verb, 'user', 'k', '--http', dev.url!);
  await machines.actor(dev, 'user', 'k').execute({ type: 'note', text: secret }, patient);
  await run('forget');
  expect(filesWith(secret, folder)).toHaveLength(1);
  expect([(await run('erase')).exitCode, filesWith(secret, folder)]).toEqual([0, []]);
});

it('the progress note keeps no rest of an earlier line', () => {
  const folder = temporaryFolder();
  const note = nodeProgressNote(folder);
  for (const line of ['running', `7 1 command event for instance ${secret}`, 'running'])
    note.write(line);
  expect(filesWith(secret, folder)).toEqual([]);
  note.remove();
});

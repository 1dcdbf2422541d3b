/**
 * Tests single-server groups that are hosted separately: a group joins, is lost, and is abandoned.
 */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { promisify } from 'node:util';
import { Redis } from 'ioredis';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { kvServer } from '../../../services/kv/service/nodeKvServer.js';
import type { KvServer } from '../../../services/platform/host/hostProcess.js';
import { bootstrapGroupFolder } from '../../../services/platform/host/nodeDataFolder.js';
import type { PlanRequest } from '../../../services/platform/sharding/admin/planRequests.js';
import { eventually } from '../../../testSupport/eventually.js';
import { freePorts } from '../../freePorts.js';
import { outputOf } from '../../testSupport/inProcess.fixture.js';
import { changeShards, showShards } from './shards.js';

const host = '127.0.0.1';
const folder = mkdtempSync(path.join(tmpdir(), 'raftchart-'));
const running = new Map<string, KvServer>();
const clients: Redis[] = [];
let ports: readonly number[];

/** Starts a group's only server, and bootstraps it first if `isNew`. */
async function start(cluster: string, isNew = true): Promise<void> {
  const portIndex = 2 * ['main', 'main/2', 'main/3'].indexOf(cluster);
  const servers = { s1: `${host}:${ports[portIndex]}` };
  const serverOptions = {
    id: 's1',
    cluster,
    servers,
    folder: path.join(folder, String(portIndex)),
  };
  if (isNew) await promisify(bootstrapGroupFolder)(serverOptions);
  const server = kvServer({ ...serverOptions, redisPort: ports[portIndex + 1]! });
  running.set(cluster, server);
  await promisify((done: (error?: Error) => void) => server.start(done))();
}

async function stop(cluster: string): Promise<void> {
  const server = running.get(cluster);
  running.delete(cluster);
  await promisify((done: () => void) => server?.stop(done) ?? done())();
}

beforeAll(async () => {
  ports = await freePorts(6);
  await start('main');
  await start('main/2');
  const client = new Redis(ports[1]!);
  client.on('error', () => {});
  clients.push(client);
  await eventually(async () => expect(await client.set('greeting', 'hello')).toBe('OK'));
});

afterAll(async () => {
  for (const client of clients) client.disconnect();
  for (const cluster of running.keys()) await stop(cluster);
  rmSync(folder, { recursive: true, force: true });
});

const options = (portIndex = 1) => ({ connect: [{ host, port: ports[portIndex]! }] });
const applyChange = (event: PlanRequest, portIndex?: number) =>
  outputOf(() => changeShards(event, options(portIndex)));
const statusOutput = () => outputOf(() => showShards(options()));
const joinEvent = (): PlanRequest => ({
  type: 'join',
  groups: { 'main/2': [`${host}:${ports[2]}`] },
});

describe('a separately hosted group', () => {
  it('joins, and receives half of the slots with their keys', async () => {
    const table = await applyChange(joinEvent());
    expect(table).toMatch(/^main +s1 +8192 /mu);
    expect(table).toMatch(/^main\/2 +s1 +8192 /mu);
    const [client] = clients;
    expect(await client!.get('greeting')).toBe('hello');
    // The two keys belong to different groups.
    for (const key of ['b', 'a']) expect(await client!.set(key, key)).toBe('OK');
  });

  it('receives no slots while it is down, and its own slots are unavailable', async () => {
    await stop('main/2');
    const noResponsePattern = /^main\/2 does not answer: a majority of its servers must be up/u;
    expect(await applyChange({ type: 'move', first: 0, last: 9, group: 'main/2' })).toMatch(
      noResponsePattern,
    );
    expect(await applyChange({ type: 'leave', groups: ['main/2'] })).toMatch(/add --accept-loss/u);
    expect(await statusOutput()).toMatch(/; 8,192 slots wait for it$/mu);
    expect(await clients[0]!.get('b')).toBe('b');
  });

  it('ends a command on a signal, which here arrives before anything was submitted', async () => {
    const listeners = process.listenerCount('SIGHUP');
    const waiting = applyChange(joinEvent());
    await eventually(() => expect(process.listenerCount('SIGHUP')).toBe(listeners + 1));
    process.emit('SIGHUP');
    expect(await waiting).toBe('interrupted; the change was not submitted');
    expect(process.listenerCount('SIGHUP')).toBe(listeners);
  });

  it('is abandoned with its keys on --accept-loss, and cannot rejoin', async () => {
    const lost = { type: 'lose', groups: ['main/2'] } as const;
    expect(await applyChange(lost)).toMatch(/^main +s1 +16384 /mu);
    const [client] = clients;
    expect(await client!.mget('b', 'a')).toEqual(['b', null]);
    expect(await client!.set('a', 'again')).toBe('OK');
    await start('main/2', false);
    const other = new Redis(ports[3]!);
    other.on('error', () => {});
    clients.push(other);
    await eventually(async () => expect(await other.get('a')).toBe('again'));
    expect(await applyChange(joinEvent())).toMatch(/main\/2 was given up as lost/u);
  });

  it('takes over the plan if the first group is lost', async () => {
    await start('main/3');
    const joined = await applyChange({
      type: 'join',
      groups: { 'main/3': [`${host}:${ports[4]}`] },
    });
    expect(joined).toMatch(/^main\/3 +s1 +8192 /mu);
    await stop('main');
    const table = await applyChange({ type: 'lose', groups: ['main'] }, 5);
    expect(table).toMatch(/^main\/3 +s1 +16384 /mu);
    const other = new Redis(ports[5]!);
    other.on('error', () => {});
    clients.push(other);
    for (const key of ['b', 'a']) expect(await other.set(key, key)).toBe('OK');
  });
});

/** A sharded cluster in one process, which hosts the only server of each of two groups. */
import { mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { promisify } from 'node:util';
import { Redis } from 'ioredis';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { freePorts } from '../../../cli/freePorts.js';
import { eventually } from '../../../testSupport/eventually.js';
import type { KvServer } from '../../platform/host/hostProcess.js';
import { groupFolder } from '../../platform/host/nodeDataFolder.js';
import type { KvServerOptions } from '../../platform/host/serverOptions.js';
import { kvServer } from './nodeKvServer.js';

const names = ['main', 'main/2'];
const folder = mkdtempSync(path.join(tmpdir(), 'raftchart-'));
let options: KvServerOptions;
let server: KvServer;
let client: Redis;

async function start(firstStart: { readonly bootstrap?: true } = {}): Promise<void> {
  server = kvServer({ ...options, ...firstStart });
  await promisify((done: (error?: Error) => void) => server.start(done))();
  client = new Redis(options.redisPort);
  client.on('error', () => {});
}

async function stop(): Promise<void> {
  client.disconnect();
  await promisify((done: () => void) => server.stop(done))();
}

beforeAll(async () => {
  const [redisPort, ...ports] = await freePorts(3);
  const groups = names.map((cluster, index) => ({
    cluster,
    servers: { s1: `127.0.0.1:${ports[index]}` },
    folder: groupFolder(folder, index + 1),
  }));
  const dataBytesMax = 1_000_000;
  options = {
    id: 's1',
    ...groups[0]!,
    groups: groups.slice(1),
    redisPort: redisPort!,
    dataBytesMax,
  };
  await start({ bootstrap: true });
});

afterAll(async () => {
  await stop();
  rmSync(folder, { recursive: true, force: true });
});

const plan = async () => JSON.parse(String(await client.call('RAFTCHART', 'SHARDS'))) as object;
const halfOfSlots = { slots: 8_192, slotsPlanned: 8_192, leaderId: 's1' };

describe('a process with servers of two groups', () => {
  it('distributes the keys over the groups automatically', async () => {
    await eventually(async () =>
      expect(await plan()).toMatchObject({ groups: [halfOfSlots, halfOfSlots] }),
    );
    for (let i = 0; i < 50; i++) expect(await client.set(`key:${i}`, i)).toBe('OK');
    expect(await client.dbsize()).toBe(50);
  });

  it('reports the status of each group', async () => {
    expect(Object.keys(server.statuses())).toEqual(names);
    const info = await client.info();
    expect(info).toMatch(/^group_main\/2:role=leader,term=\d+,leader=s1,.*keys=\d+\r$/mu);
    expect(info).toMatch(/^db0:keys=50,/mu);
    const report = JSON.parse(String(await client.call('RAFTCHART', 'STATUS')));
    const keys = names.map((name) => report.groups[name].keys as number);
    expect(keys[0]! + keys[1]!).toBe(50);
  });

  it('notices a watched key that is created and deleted, in one group and across two', async () => {
    // `a` is in the upper half of the slots, and `b` in the lower.
    for (const watched of [['a', 'b'], ['a'], ['b']]) {
      for (const changed of ['a', 'b', 'c']) {
        await client.watch(watched);
        await client.set(changed, '1');
        await client.del(changed);
        const replies = await client.multi().del('a', 'b').exec();
        expect(replies, `${watched.join()} ${changed}`).toEqual(
          watched.includes(changed) ? null : [[null, 0]],
        );
      }
    }
  });

  it('takes snapshots of all groups, and restarts from them', async () => {
    await promisify((done: (error?: Error) => void) => server.snapshot(done))();
    for (const number of [1, 2]) {
      const files = readdirSync(groupFolder(folder, number));
      expect(files.filter((name) => name.endsWith('.snap'))).toHaveLength(1);
    }
    await stop();
    await start();
    await eventually(async () => expect(await client.get('key:7')).toBe('7'));
    await eventually(async () =>
      expect(await plan()).toMatchObject({ groups: [halfOfSlots, halfOfSlots] }),
    );
  });

  it('counts the memory of all groups against one limit', async () => {
    const value = 'x'.repeat(100_000);
    const writes = Array.from({ length: 15 }, (_, i) => client.set(`large:${i}`, value));
    await Promise.allSettled(writes);
    await eventually(() => expect(client.set('more', 'x')).rejects.toThrow(/^OOM/u));
    expect(await client.flushall()).toBe('OK');
    await eventually(async () => expect(await client.set('more', 'x')).toBe('OK'));
  });
});

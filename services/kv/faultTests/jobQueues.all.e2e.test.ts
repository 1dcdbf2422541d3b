/** Runs blocking pops and unchanged job queues, and kills the leader under them. */
import { spawn } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { eventually, shortSleep } from '../../../testSupport/eventually.js';
import { needs, probe } from '../../../testSupport/programs.js';
import { runBullmq } from './bullmq.fixture.js';
import { FaultyCluster, redisClient } from './faultyCluster.fixture.js';
import { jobPrograms } from './jobPrograms.fixture.js';

const jobRunners = jobPrograms.map((program) => probe(program.name, program.probe));

describe('while the leader is killed', () => {
  let cluster: FaultyCluster;

  beforeAll(async () => {
    cluster = await FaultyCluster.bootstrap();
  });
  afterAll(() => cluster.end());

  async function killLeader(): Promise<void> {
    const { id } = await cluster.leader();
    // Suspend the leader first, so that every busy client has a request in flight.
    cluster.server(id).signal('SIGSTOP');
    await shortSleep();
    await cluster.kill(id);
    await cluster.leader(cluster.others(id));
    cluster.start(id);
    await cluster.caughtUp();
  }

  it('BLPOP delivers each element once, over connections that stay open', async () => {
    const ports = cluster.others((await cluster.leader()).id).map((id) => cluster.redisPort(id));
    const clients = Array.from({ length: 9 }, (_, index) => redisClient(ports[index % 2]!));
    await Promise.all(clients.map((client) => client.connect()));
    const [producer, ...consumers] = clients;
    const elements = Array.from({ length: 2_000 }, (_, index) => index);
    const received: number[] = [];
    const consuming = consumers.map(async (client) => {
      for (;;) {
        const [key, element] = (await client.blpop('list', 'stop', 0))!;
        if (key === 'stop') return;
        received.push(Number(element));
      }
    });
    await producer!.rpush('list', ...elements);
    await eventually(() => expect(received.length).toBeGreaterThan(50));
    await killLeader();
    await eventually(async () => expect(await producer!.llen('list')).toBe(0));
    await producer!.rpush('stop', ...consumers.map(() => ''));
    await Promise.all(consuming);
    for (const client of clients) client.disconnect();
    expect(received.toSorted((a, b) => a - b)).toEqual(elements);
  });

  it('a consumer group gives each entry to one consumer, and keeps it pending', async () => {
    const ports = cluster.others((await cluster.leader()).id).map((id) => cluster.redisPort(id));
    const clients = Array.from({ length: 5 }, (_, index) => redisClient(ports[index % 2]!));
    await Promise.all(clients.map((client) => client.connect()));
    const [producer, ...consumers] = clients;
    await producer!.xgroup('CREATE', 'events', 'g', '$', 'MKSTREAM');
    const received: string[] = [];
    const consuming = consumers.map(async (client, index) => {
      for (;;) {
        const options = ['GROUP', 'g', `c${index}`, 'COUNT', 1, 'BLOCK', 0] as const;
        const reply = await client.xreadgroup(...options, 'STREAMS', 'events', '>');
        const [, id, , value] = (reply as unknown[]).flat(4) as string[];
        if (value === 'stop') return;
        received.push(id!);
        expect(await client.xack('events', 'g', id!)).toBe(1);
      }
    });
    const add = (value: string) => producer!.xadd('events', '*', 'f', value);
    const added = await Promise.all(Array.from({ length: 500 }, () => add('work')));
    await eventually(() => expect(received.length).toBeGreaterThan(20));
    await killLeader();
    const stops = await Promise.all(consumers.map(() => add('stop')));
    await Promise.all(consuming);
    const [, claimed] = await producer!.xautoclaim('events', 'g', 'heir', 0, 0, 'JUSTID');
    for (const client of clients) client.disconnect();
    expect(received).toHaveLength(added.length);
    expect(new Set(received)).toEqual(new Set(added));
    expect(claimed).toEqual(stops);
  });

  it('BullMQ loses no job', () =>
    runBullmq(
      cluster.ids.map((id) => cluster.redisPort(id)),
      'bull',
      killLeader,
    ));

  it('Celery, RQ and Sidekiq run each job once', needs(...jobRunners), async () => {
    const [port] = cluster.others((await cluster.leader()).id).map((id) => cluster.redisPort(id));
    const cwd = mkdtempSync(join(tmpdir(), 'raftchart-jobs-'));
    onTestFinished(() => rmSync(cwd, { recursive: true, force: true }));
    const options = { cwd, env: { ...process.env, REDIS_URL: `redis://127.0.0.1:${port}/0` } };
    for (const { file, source, command } of jobPrograms) {
      writeFileSync(join(cwd, file), source);
      const worker = spawn(command[0]!, command.slice(1), { ...options, stdio: 'ignore' });
      onTestFinished(() => void worker.kill('SIGKILL'));
    }
    const client = redisClient(port!);
    onTestFinished(() => client.disconnect());
    await client.connect();
    const awaitJobs = async (countMin: number) => {
      for (const { name } of jobPrograms)
        await eventually(async () =>
          expect(await client.llen(`${name}:done`), name).toBeGreaterThanOrEqual(countMin),
        );
    };

    await awaitJobs(1);
    await client.set('start', '');
    await awaitJobs(10);
    await killLeader();
    await client.set('stop', '');
    for (const { name } of jobPrograms) {
      await eventually(async () => expect(await client.exists(`${name}:last`), name).toBe(1));
      const length = Number(await client.get(`${name}:last`)) + 1;
      const numbers = Array.from({ length }, (_, number) => String(number));
      expect(await client.lrange(`${name}:done`, 0, -1), name).toEqual(numbers);
    }
  });
});

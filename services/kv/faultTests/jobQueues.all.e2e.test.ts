/** Runs blocking pops and unchanged job queues, and kills the leader under them. */
import { execFile, spawn } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { eventually } from '../../../properties/support/eventually.js';
import { triesAll } from '../../../properties/support/sampling.js';
import { runBullmq } from './bullmq.fixture.js';
import { FaultyCluster, redisClient, retryingClient } from './faultyCluster.fixture.js';
import { jobPrograms } from './jobPrograms.fixture.js';

describe.runIf(triesAll)('while the leader is killed', () => {
  let cluster: FaultyCluster;

  beforeAll(async () => {
    cluster = await FaultyCluster.bootstrap();
  });
  afterAll(() => cluster.end());

  async function killLeader(): Promise<void> {
    const { id } = await cluster.leader();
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

  it('BullMQ loses no job', () =>
    runBullmq(
      cluster.ids.map((id) => cluster.redisPort(id)),
      'bull',
      killLeader,
    ));

  it.for(jobPrograms)('$name runs the jobs of before and after', async (program, { skip }) => {
    const port = cluster.redisPort(cluster.others((await cluster.leader()).id)[0]!);
    const cwd = mkdtempSync(join(tmpdir(), 'raftchart-jobs-'));
    onTestFinished(() => rmSync(cwd, { recursive: true, force: true }));
    const options = { cwd, env: { ...process.env, REDIS_URL: `redis://127.0.0.1:${port}/0` } };
    const run = ([command, ...args]: readonly string[]) =>
      promisify(execFile)(command!, args, options);
    await run(program.probe).catch(() => skip());
    writeFileSync(join(cwd, program.file), program.source);
    const client = retryingClient(port);
    onTestFinished(() => client.disconnect());
    await client.flushall();
    const [command, ...args] = program.worker;
    const worker = spawn(command!, args, { ...options, stdio: 'ignore' });
    onTestFinished(() => void worker.kill('SIGKILL'));
    const expectDone = (count: number) =>
      eventually(async () => expect(await client.scard('done')).toBe(count));

    await run([...program.producer, '0', '40']);
    await eventually(async () => expect(await client.scard('done')).toBeGreaterThan(0));
    if (program.dropsJobOnDisconnect) {
      await expectDone(40);
      await eventually(async () => expect(await client.info()).toContain('blocked_clients:1'));
    }
    await killLeader();
    await run([...program.producer, '40', '50']);
    await expectDone(50);
  });
});

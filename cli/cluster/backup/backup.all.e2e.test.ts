/** Tests `backup` and `restore` on real processes. */
import { createHash } from 'node:crypto';
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { connect, createServer } from 'node:net';
import { join } from 'node:path';
import process from 'node:process';
import { fileURLToPath } from 'node:url';
import { gzipSync } from 'node:zlib';
import type { Redis } from 'ioredis';
import { describe, expect, it, onTestFinished } from 'vitest';
import { eventually, shortSleep } from '../../../testSupport/eventually.js';
import { freePorts } from '../../freePorts.js';
import { mainPath } from '../../testSupport/commandRun.fixture.js';
import {
  outputOf,
  Processes,
  redisClient,
  testWorkspace,
} from '../../testSupport/processes.fixture.js';

const raftchart = `"${process.execPath}" "${mainPath}"`;
const fixture = fileURLToPath(new URL('../../../fixtures/backups/groups.backup', import.meta.url));

/**
 * A module that prints the most memory that its process has retained. Resident memory would also
 * count garbage, which can reach 100 MB whatever the size of a backup. Node frees the buffers of
 * one collection in the background, so the module collects twice.
 */
const printPeakOfLiveMemory = `
  let peak = 0;
  const sample = () => {
    gc();
    gc();
    const { heapUsed, external } = process.memoryUsage();
    peak = Math.max(peak, heapUsed + external);
  };
  setInterval(sample, 250).unref();
  process.on("exit", () => {
    sample();
    console.log("peak", peak);
  });`.replaceAll('\n', '');

/** Repeats the steps side by side, through failures. Returns the function that stops them. */
function keepBusy(steps: readonly ((round: number) => Promise<unknown>)[]): () => Promise<unknown> {
  let isRunning = true;
  const loops = steps.map(async (step) => {
    for (let round = 0; isRunning; round++) await step(round).catch(shortSleep);
  });
  return () => {
    isRunning = false;
    return Promise.all(loops);
  };
}

/** Starts a proxy that fails in the middle of a backup, as a dying process would. */
async function dyingProxy(targetPort: number): Promise<string> {
  const [port] = await freePorts(1);
  const proxy = createServer((client) => {
    const target = connect(targetPort, '127.0.0.1').on('error', () => {});
    target.pipe(client.on('error', () => {}));
    client.on('data', (request) =>
      request.toString().endsWith('\n0\r\n') ? target.write(request) : target.end(),
    );
  }).listen(port, '127.0.0.1');
  onTestFinished(() => void proxy.close());
  return `127.0.0.1:${port}`;
}

const numbersAt = async (client: Redis, keys: readonly string[]): Promise<number[]> =>
  (await eventually(() => client.mget([...keys]))).map(Number);

describe('a backup', () => {
  it('of a bank under transfers, moves and a crash is one instant', async () => {
    const workspace = testWorkspace();
    const original = await Processes.reserve(workspace, 3);
    const client = await original.bootstrap(3);
    const accounts = Array.from({ length: 40 }, (_, number) => `account:${number}`);
    const counters = accounts.slice(0, 6).map((name) => `counter:${name}`);
    await eventually(() => client.mset(Object.fromEntries(accounts.map((name) => [name, 100]))));
    const transfers = [1, 7, 13, 21].map((distance) => {
      const teller = redisClient(original.port + (distance % 3));
      return (round: number) => {
        const [from, to] = [accounts[round % 40]!, accounts[(round * 3 + distance) % 40]!];
        return teller.multi().decrby(from, distance).incrby(to, distance).exec();
      };
    });
    // Each counter is written after the one before it, so no instant has a later one ahead.
    const count = async (round: number) => {
      for (const key of counters) await eventually(() => client.set(key, round + 1));
    };
    const operator = redisClient(original.port);
    const move = async (round: number) => {
      const group = ['main/2', 'main/3', 'main'][round % 3];
      const event = { type: 'move', first: 0, last: 9_000, group };
      await operator.call('RAFTCHART', 'PLAN', JSON.stringify(event));
      for (let wait = 0; wait < 30; wait++) await shortSleep();
    };
    const stop = keepBusy([...transfers, count, move]);
    await eventually(async () => expect(await client.get(counters.at(-1)!)).not.toBeNull());
    await outputOf(workspace.run('backup', 'first', original.connect));
    await original.runs[2]!.kill();
    await outputOf(workspace.run('backup', 'second', original.connect));
    await stop();
    const { plan } = JSON.parse((await client.call('RAFTCHART', 'SHARDS')) as string);
    expect(plan).toBeGreaterThan(3);
    await original.kill();

    for (const file of ['first', 'second']) {
      const copy = await Processes.reserve(workspace, file === 'first' ? 3 : 1);
      const restored = await copy.restore(file, '--cluster=copy');
      const balances = await numbersAt(restored, accounts);
      expect(balances.reduce((sum, balance) => sum + balance)).toBe(4_000);
      expect(new Set(balances).size).toBeGreaterThan(1);
      const counts = await numbersAt(restored, counters);
      expect(counts).toEqual(counts.toSorted((a, b) => b - a));
      expect(counts[0]! - counts.at(-1)!).toBeLessThanOrEqual(1);
      expect(await eventually(() => restored.dbsize())).toBe(46);
      await eventually(() => outputOf(workspace.run('shards', 'check', copy.connect)));
      await copy.kill();
    }
  });

  it('of a million keys outlasts its client, and needs little memory', async () => {
    const workspace = testWorkspace();
    const original = await Processes.reserve(workspace, 1);
    const client = await original.bootstrap(1);
    const batches = Array.from({ length: 200 }, (_, batch) => batch * 5_000);
    const keysFrom = (first: number) => Array.from({ length: 5_000 }, (_, n) => `k${first + n}`);
    const valueOf = (key: string) => key.padEnd(100, '.');
    for (const first of batches)
      await client.mset(keysFrom(first).flatMap((key) => [key, valueOf(key)]));

    // Clients that vanish must give up their views, of which a server allows eight.
    for (let count = 0; count < 10; count++) {
      const vanishing = redisClient(original.port);
      await eventually(() => vanishing.callBuffer('RAFTCHART', 'BACKUP', '0'));
      vanishing.disconnect();
    }
    const stop = keepBusy([(round) => client.set(`k${round}`, valueOf(`k${round}`))]);
    const copy = await Processes.reserve(workspace, 1);
    const peakOf = async (args: string): Promise<number> => {
      const hook = `--expose-gc --import 'data:text/javascript,${printPeakOfLiveMemory}'`;
      const line = `"${process.execPath}" ${hook} "${mainPath}" ${args}`;
      return Number(/peak (\d+)/u.exec(await outputOf(workspace.runLine(line, {})))![1]);
    };
    const idlePeak = await peakOf(`backup --verify ${fixture}`);
    const backupPeak = await peakOf(`backup large ${original.connect}`);
    await stop();
    await original.kill();
    const restorePeak = await peakOf(`restore large ${copy.identity(0).join(' ')} ${copy.servers}`);
    const { length } = readFileSync(join(workspace.folder, 'large'));
    expect(Math.max(backupPeak, restorePeak) - idlePeak).toBeLessThan(0.2 * length);

    copy.serve(0);
    const restored = redisClient(copy.port);
    expect(await eventually(() => restored.dbsize())).toBe(1_000_000);
    const [expected, found] = [createHash('sha256'), createHash('sha256')];
    for (const first of batches) {
      expected.update(keysFrom(first).map(valueOf).join());
      found.update((await restored.mget(keysFrom(first))).join());
    }
    expect(found.digest('hex')).toBe(expected.digest('hex'));
  });

  it('goes through pipes, and gives a cluster that rejects the original', async () => {
    const workspace = testWorkspace();
    const cluster = await Processes.reserve(workspace, 3);
    for (const number of [0, 1]) cluster.serve(number, '--bootstrap', cluster.servers);
    const client = redisClient(cluster.port);
    await eventually(() => client.set('key', 'old'));
    // The third server is restored with the names and addresses of the original.
    const restore = `restore - ${cluster.identity(2).join(' ')} ${cluster.servers}`;
    const line = `${raftchart} backup - ${cluster.connect} | ${raftchart} ${restore}`;
    expect(await outputOf(workspace.runLine(line, {}))).toMatch(/received .*SHA-256 \w{64}/su);
    const stranger = cluster.serve(2);
    await eventually(() => expect(stranger.output()).toContain('(restored as'));
    const status = await redisClient(cluster.port + 2).call('RAFTCHART', 'STATUS');
    expect(JSON.parse(status as string)).toMatchObject({ leaderId: null, keys: 1 });
  });

  it('is restored with each group on servers of its own, and backed up from there', async () => {
    const workspace = testWorkspace();
    const copy = await Processes.reserve(workspace, 2);
    const placement = [`--servers=${copy.member(0)}`, `--place=main/2:${copy.member(1)}`];
    for (const number of [0, 1])
      await outputOf(workspace.run('restore', fixture, ...copy.identity(number), ...placement));
    copy.serve(0);
    copy.serve(1, '--cluster=main/2');
    const client = redisClient(copy.port + 1);
    await eventually(() => client.mset({ ann: 1, zoe: 2, bob: 3 }));
    await outputOf(workspace.run('backup', 'next', copy.connect));
    await copy.runs[1]!.kill();
    const restored = await (await Processes.reserve(workspace, 1)).restore('next');
    expect(await numbersAt(restored, ['ann', 'zoe', 'bob'])).toEqual([1, 2, 3]);

    const before = readFileSync(join(workspace.folder, 'next'));
    const output = await outputOf(workspace.run('backup', 'next', copy.connect), 1);
    expect(output).toContain('no backup is possible: group main/2');
    expect(readFileSync(join(workspace.folder, 'next'))).toEqual(before);
    expect(readdirSync(workspace.folder).filter((name) => name.endsWith('.part'))).toEqual([]);
  });

  it('of release 0.3.0 is restored, unless it is damaged', async () => {
    const workspace = testWorkspace();
    const copy = await Processes.reserve(workspace, 1);
    const bytes = readFileSync(fixture);
    writeFileSync(join(workspace.folder, 'short'), bytes.subarray(0, -1));
    writeFileSync(join(workspace.folder, 'changed'), bytes.with(500, bytes[500]! ^ 1));
    writeFileSync(join(workspace.folder, 'short.gz'), gzipSync(bytes).subarray(0, -1));
    const restore = (file: string) =>
      outputOf(workspace.run('restore', file, ...copy.identity(0), copy.servers), 1);
    expect(await restore('short')).toContain('short: the backup is truncated');
    expect(await restore('changed')).toContain('the checksum is wrong; nothing was written');
    expect(await restore('short.gz')).toContain('its gzip data is damaged or truncated');
    expect(readdirSync(workspace.folder).sort()).toEqual(['changed', 'short', 'short.gz']);

    writeFileSync(join(workspace.folder, 'whole'), gzipSync(bytes));
    const hash = createHash('sha256').update(bytes).digest('hex');
    expect(await outputOf(workspace.run('backup', 'whole', '--verify'))).toContain(hash);

    const restored = await copy.restore(fixture);
    const keys = Array.from({ length: 100 }, (_, number) => `key:${number}`);
    expect(await numbersAt(restored, keys)).toEqual(keys.map((_, number) => number));
    expect(await restored.pexpiretime('expiring')).toBe(4_102_444_800_000);
    expect(await restore(fixture)).toContain('is not empty');
  });

  it('starts over if its process dies, or fails if it has written to a pipe', async () => {
    const workspace = testWorkspace();
    const cluster = await Processes.reserve(workspace, 1);
    await cluster.bootstrap(1);
    const addresses = `--connect=${await dyingProxy(cluster.port)},127.0.0.1:${cluster.port}`;
    expect(await outputOf(workspace.run('backup', 'file', addresses))).toContain('starting over');
    expect(await outputOf(workspace.run('backup', 'file', '--verify'))).toContain('is intact');
    expect(await outputOf(workspace.run('backup', '-', addresses), 1)).toContain('interrupted');
  });
});

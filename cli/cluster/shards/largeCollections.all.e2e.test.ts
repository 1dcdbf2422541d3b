/** Large collections in real processes. `COLLECTION_ELEMENTS` sets their size. */
import type { Redis } from 'ioredis';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { fetchStatus, type ServerStatus } from '../../../bench/harness/clusterPolling.js';
import { eventually } from '../../../testSupport/eventually.js';
import { TempWorkspace } from '../../testSupport/commandRun.fixture.js';
import { runInProcess } from '../../testSupport/inProcess.fixture.js';
import { outputOf, Processes } from '../../testSupport/processes.fixture.js';
import { ServeCluster, type ServeClusterMember } from '../../testSupport/serveCluster.fixture.js';

const size = Number(process.env.COLLECTION_ELEMENTS ?? 50_000);
/** The default is long enough that a busy machine causes no elections. */
const timeoutArg = `--election-timeout-ms=${process.env.ELECTION_TIMEOUT_MS ?? 1_500}`;
const elementsPerCommand = 10_000;

describe(`collections of ${size} elements`, () => {
  let workspace: TempWorkspace;
  let source: ServeCluster;
  let target: ServeCluster;
  let leaders: ServeClusterMember[];
  let client: Redis;
  let initialTerms: unknown;

  const statusOf = async ({ redisPort }: ServeClusterMember) =>
    (await fetchStatus(redisPort)) as ServerStatus & Record<'snapshotIndex' | 'keys', number>;
  const terms = () => Promise.all(leaders.map(async (server) => (await statusOf(server)).term));

  async function shards(...args: readonly string[]): Promise<void> {
    const { exitCode, stderr } = await runInProcess('shards', ...args, '--connect', source.connect);
    expect(exitCode, stderr).toBe(0);
  }

  async function expectIntact(reader: Redis): Promise<void> {
    const last = size - 1;
    const lengths = [reader.hlen('{t}h'), reader.llen('{t}l'), reader.zcard('{t}z')];
    expect(await Promise.all(lengths)).toEqual([size, size, size]);
    const elements = [
      reader.hget('{t}h', `m${last}`),
      reader.lindex('{t}l', -1),
      reader.zrank('{t}z', `m${last}`),
    ];
    expect(await Promise.all(elements)).toEqual([String(last), `m${last}`, last]);
    expect(await terms()).toEqual(initialTerms);
  }

  beforeAll(async () => {
    workspace = new TempWorkspace();
    source = await ServeCluster.create(workspace, 3);
    target = await ServeCluster.create(workspace, 2);
    for (const server of source.servers) source.serve(server, timeoutArg);
    for (const server of target.servers)
      target.serve(server, '--cluster=main/2', `--data=target-${server.id}`, timeoutArg);
    leaders = [await source.leader(), await target.leader()];
    initialTerms = await terms();
    client = source.client(leaders[0]!);
    for (let first = 0; first < size; first += elementsPerCommand) {
      const length = Math.min(elementsPerCommand, size - first);
      const numbers = Array.from({ length }, (_, offset) => first + offset);
      await client.call('HSET', ['{t}h', ...numbers.flatMap((n) => [`m${n}`, n])]);
      await client.call('RPUSH', ['{t}l', ...numbers.map((n) => `m${n}`)]);
      await client.call('ZADD', ['{t}z', ...numbers.flatMap((n) => [n, `m${n}`])]);
    }
  });

  afterAll(async () => {
    source.closeClients();
    target.closeClients();
    await workspace.remove();
  });

  it('are snapshotted everywhere, and restored after a kill, without an election', async () => {
    const { lastApplied } = await statusOf(leaders[0]!);
    for (const server of source.servers) {
      const admin = source.client(server);
      await eventually(async () => {
        await admin.call('RAFTCHART', 'SNAPSHOT');
        expect((await statusOf(server)).snapshotIndex).toBeGreaterThanOrEqual(lastApplied);
      });
    }
    const follower = source.servers.find((server) => server !== leaders[0])!;
    const { id, redisPort, run } = follower;
    await run!.kill('SIGKILL');
    await run!.ended;
    const serverArgs = [`--id=${id}`, `--data=${id}`, `--redis=127.0.0.1:${redisPort}`];
    workspace.run('serve', `--servers=${source.addresses}`, ...serverArgs, timeoutArg);
    await eventually(async () => expect((await statusOf(follower)).keys).toBe(3));
    await expectIntact(source.client(follower));
  });

  it('are backed up without an election, and restored from the backup', async () => {
    await outputOf(workspace.run('backup', 'file', '--connect', source.connect));
    const copy = await Processes.reserve(workspace, 1);
    await expectIntact(await copy.restore('file'));
    await copy.kill();
  });

  it('are read and combined as a whole without an election', async () => {
    expect(await client.lrange('{t}l', 0, -1)).toHaveLength(size);
    // The reply may time out, and the write must complete all the same.
    const writer = source.client(leaders[0]!);
    await writer.zunionstore('{t}copy', 1, '{t}z').catch(() => {});
    await eventually(async () => {
      const { lastApplied } = await statusOf(leaders[0]!);
      for (const server of source.servers)
        expect(await statusOf(server)).toMatchObject({ keys: 4, lastApplied });
    });
    expect(await client.zcard('{t}copy')).toBe(size);
    await expectIntact(client);
  });

  it('move to another group without an election', async () => {
    // The new group gets the upper half of the slots, which has the tag `t` but not the key `b`.
    const addresses = target.servers.map(({ raftPort }) => `127.0.0.1:${raftPort}`);
    await shards('add', `main/2=${addresses.join(',')}`);
    await eventually(async () => expect((await statusOf(leaders[1]!)).keys).toBe(4));
    await expectIntact(target.client(leaders[1]!));
  });

  it('are changed by a transaction across both groups, which WATCH guards', async () => {
    expect(await client.watch('{t}l')).toBe('OK');
    await target.client(leaders[1]!).lset('{t}l', 0, 'first');
    const transfer = () => client.multi().lpop('{t}l').sadd('b', 'member').exec();
    expect(await transfer()).toBeNull();
    expect(await transfer()).toEqual([
      [null, 'first'],
      [null, 1],
    ]);
    await eventually(async () => expect((await statusOf(leaders[0]!)).keys).toBe(1));
  });
});

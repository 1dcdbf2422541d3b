import { existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:net';
import path from 'node:path';
import { Redis } from 'ioredis';
import { afterEach, beforeEach, describe, expect, it, onTestFinished } from 'vitest';
import { eventually, hangTimeoutMs } from '../../../testSupport/eventually.js';
import { freeBasePort, probePort } from '../../freePorts.js';
import { liveViewPortOffset, raftPortOffset } from '../../optionValues.js';
import { type CommandRun, TempWorkspace } from '../../testSupport/commandRun.fixture.js';
import { sendRedisCommands } from '../client/redisClient.js';
import { clusterPlan } from '../config/localClusterLayout.js';
import { bootstrapCluster } from './bootstrapCluster.js';

/** The ports that `start` needs for three servers, as offsets from `--port`. */
const neededPorts = [0, 1, 2].flatMap((i) => [i, i + raftPortOffset, i + liveViewPortOffset]);

let workspace: TempWorkspace;
let port: number;
const clients: Redis[] = [];

beforeEach(async () => {
  workspace = new TempWorkspace();
  port = await freeBasePort(neededPorts);
});

afterEach(async () => {
  for (const client of clients.splice(0)) client.disconnect();
  await workspace.remove();
});

/** Returns a client that resends after an election, which is harmless in these tests. */
function client(server: number): Redis {
  const redis = new Redis(port + server - 1);
  redis.on('error', () => {});
  clients.push(redis);
  return redis;
}

const start = (...args: string[]) => workspace.run('start', '--port', String(port), ...args);

/** Returns the last leader printed. A busy machine may cause extra elections. */
const leaderOf = ({ stdout }: CommandRun): string =>
  [...stdout.matchAll(/(s\d) leads in term \d+/gu)].at(-1)?.[1] ?? '';

/** Waits until all servers are up, and returns the leader and the process ids. */
async function waitUntilUp(run: CommandRun) {
  const [, list = ''] = await run.printed(/all servers are up: (.*); s\d leads in term \d+/u);
  const leader = leaderOf(run);
  const pids = new Map<string, number>();
  for (const [, id = '', pid] of list.matchAll(/(s\d) is process (\d+)/gu)) {
    pids.set(id, Number(pid));
  }
  return { leader, pids };
}

function isRunning(pid: number): boolean {
  try {
    process.kill(pid, 0);
    // A zombie process has an empty command line.
    return process.platform !== 'linux' || readFileSync(`/proc/${pid}/cmdline`, 'utf8') !== '';
  } catch {
    return false;
  }
}

describe('raftchart start', () => {
  it('bootstraps a cluster, serves every port, stops on Ctrl-C, and keeps the data', async () => {
    const first = start();
    const { pids } = await waitUntilUp(first);
    expect(pids.size).toBe(3);
    expect(first.stdout).toContain(`redis-cli -p ${port} SET greeting hello`);
    expect(await client(1).set('greeting', 'hello')).toBe('OK');
    expect(await client(2).get('greeting')).toBe('hello');
    expect(await client(3).get('greeting')).toBe('hello');

    first.signalGroup('SIGINT');
    // npm forwards a signal that its children already received from the terminal.
    first.signal('SIGINT');
    expect(await first.ended).toBe(0);
    expect(first.stderr).toBe('');
    const stopped = [...first.stdout.matchAll(/^stopped (s\d)(, the leader)?$/gmu)];
    expect(new Set(stopped.map(([, id]) => id))).toEqual(new Set(['s1', 's2', 's3']));
    expect(stopped.at(-1)?.slice(1)).toEqual([leaderOf(first), ', the leader']);
    expect([...pids.values()].filter(isRunning)).toEqual([]);

    const second = start();
    await waitUntilUp(second);
    expect(second.stdout).not.toContain('new cluster');
    expect(await client(2).get('greeting')).toBe('hello');
    second.signal('SIGTERM');
    expect(await second.ended).toBe(0);
  });

  it('suggests commands as soon as every server accepts them, even without a leader', async () => {
    await start().printed(new RegExp(`redis-cli -p ${port} SET greeting hello`, 'u'));
    const set = [['SET', 'greeting', 'hello']];
    const replies = [0, 1, 2].map((i) =>
      sendRedisCommands({ host: '127.0.0.1', port: port + i }, set, undefined, hangTimeoutMs),
    );
    for (const [reply] of await Promise.all(replies)) {
      // On a busy machine, the first election may outlast a command's timeout.
      expect(reply).toMatchObject({ text: expect.stringMatching(/^(OK$|CLUSTERDOWN )/u) });
    }
  });

  it('continues with two servers if the leader is killed, and prints the new leader', async () => {
    const run = start();
    const { leader, pids } = await waitUntilUp(run);
    const other = leader === 's1' ? 2 : 1;
    await client(other).set('key', 'before');
    process.kill(pids.get(leader)!, 'SIGKILL');
    await run.printed(new RegExp(`${leader} is down: ended by SIGKILL; the others continue`, 'u'));
    await eventually(() => expect(leaderOf(run)).not.toBe(leader));
    expect(await client(other).get('key')).toBe('before');
    await client(other).set('key', 'after');
    run.signalGroup('SIGINT');
    expect(await run.ended).toBe(0);
    const restarted = start();
    await waitUntilUp(restarted);
    expect(await client(Number(leader.slice(1))).get('key')).toBe('after');
  });

  it('recovers from an interrupted bootstrap, and leaves no server when killed', async () => {
    const first = start();
    await eventually(() =>
      expect(existsSync(path.join(workspace.folder, 'data', 's1'))).toBe(true),
    );
    first.signalGroup('SIGINT');
    await first.ended;
    const second = start();
    const { pids } = await waitUntilUp(second);
    second.signal('SIGKILL');
    await eventually(() => expect([...pids.values()].filter(isRunning)).toEqual([]));
  });

  it('kills a server that does not stop in time, and reports it', async () => {
    const run = start();
    const { leader, pids } = await waitUntilUp(run);
    const stuck = leader === 's3' ? 's2' : 's3';
    process.kill(pids.get(stuck) ?? 0, 'SIGSTOP');
    run.signalGroup('SIGINT');
    expect(await run.ended).toBe(1);
    expect(run.stdout).toContain(`killed ${stuck}`);
    expect(run.stderr).toBe(`raftchart: server ${stuck} did not stop in time\n`);
    expect([...pids.values()].filter(isRunning)).toEqual([]);
  });

  it('passes the password to all servers, and never prints it', async () => {
    const run = start('--password', 'secret');
    await waitUntilUp(run);
    await expect(client(1).get('key')).rejects.toThrow('NOAUTH');
    const allowed = new Redis(port, { password: 'secret' });
    clients.push(allowed);
    expect(await allowed.set('key', 'value')).toBe('OK');
    expect(run.stdout).not.toContain('secret');
  });
});

describe('the live view of raftchart start', () => {
  const urlOf = (server: number) => `http://127.0.0.1:${port + liveViewPortOffset + server - 1}/`;
  const firstLineOf = ({ stdout }: CommandRun) => stdout.split('\n', 1)[0]!;
  const isListening = async (offset: number) => (await probePort(port + offset)) !== undefined;

  it('is printed first, is served by every server, and accepts no changes', async () => {
    const run = start();
    await waitUntilUp(run);
    expect(firstLineOf(run)).toBe(`raftchart: live view at ${urlOf(1)}`);
    for (const server of [1, 2, 3])
      expect(await (await fetch(urlOf(server))).text()).toContain('raftchart live view');
    expect((await fetch(`${urlOf(1)}actors/send`, { method: 'POST' })).status).toBe(404);
  });

  it('is left out, in one line, if one of its ports is taken', async () => {
    const takenPort = port + liveViewPortOffset + 1;
    const blocker = createServer();
    onTestFinished(() => void blocker.close());
    await new Promise<void>((resolve) => blocker.listen(takenPort, '127.0.0.1', resolve));
    const run = start();
    await waitUntilUp(run);
    expect(run.stdout.match(/^.*(?:view|http).*$/gmu)).toEqual([
      `raftchart: no live view, as port ${takenPort} is not free; choose another with --http`,
    ]);
    expect(await client(1).set('key', 'value')).toBe('OK');
    expect(await isListening(liveViewPortOffset)).toBe(false);
  });

  it.each([
    '--password=secret',
    '--password=secret --http-token=a-token-of-the-tests',
    '--acl-file=users.acl --client-token-file=token',
  ])('opens no port with %s', async (flags) => {
    writeFileSync(path.join(workspace.folder, 'users.acl'), 'user ann on >secret ~* +@all\n');
    writeFileSync(path.join(workspace.folder, 'token'), 'a-client-token-of-the-tests');
    const run = start('--servers=1', ...flags.split(' '));
    await waitUntilUp(run);
    expect(run.stdout).not.toMatch(/view|http/u);
    expect(await isListening(liveViewPortOffset)).toBe(false);
  });

  it('is a log line like any other with --log-format json', async () => {
    const run = start('--servers=1', '--log-format=json');
    await run.printed(/leader in term.*\n/u);
    const records = run.stdout.match(/.*\n/gu)!.map((line) => JSON.parse(line));
    expect(records[0].message).toBe(`raftchart: live view at ${urlOf(1)}`);
  });

  it.each([10, 200])('leaves room for a cluster %i ports higher', async (distance) => {
    const offsets = [0, distance];
    const ownPorts = [0, raftPortOffset, liveViewPortOffset];
    port = await freeBasePort(offsets.flatMap((offset) => ownPorts.map((it) => offset + it)));
    for (const offset of offsets) {
      const flags = ['--servers=1', `--port=${port + offset}`, `--data=data${offset}`];
      const run = workspace.run('start', ...flags);
      await waitUntilUp(run);
      expect(firstLineOf(run)).toContain(`:${port + offset + liveViewPortOffset}/`);
    }
  });
});

describe('raftchart start fails in one line, and leaves nothing running, when', () => {
  async function expectError(run: CommandRun): Promise<string> {
    expect(await run.ended).toBe(1);
    expect(run.stderr.trimEnd().split('\n')).toHaveLength(1);
    expect(run.stderr).toMatch(/^raftchart: /u);
    return run.stderr;
  }

  async function bootstrap(): Promise<void> {
    const data = path.join(workspace.folder, 'data');
    await bootstrapCluster(clusterPlan({ cluster: 'main', data, port, servers: 3 }));
  }

  it.each([1, 100])('a port is taken (%i above the first)', async (offset) => {
    const blocker = createServer();
    await new Promise<void>((resolve) => blocker.listen(port + offset, '127.0.0.1', resolve));
    try {
      const line = await expectError(start());
      expect(line).toContain(`port ${port + offset} on 127.0.0.1`);
      expect(line).toContain('choose others with --port');
    } finally {
      blocker.close();
    }
    expect(existsSync(path.join(workspace.folder, 'data')), 'nothing was bootstrapped').toBe(false);
  });

  it('the data path is a file', async () => {
    writeFileSync(path.join(workspace.folder, 'data'), 'a file');
    const line = await expectError(start());
    expect(line).toContain('data/s1');
    expect(line).toContain('choose another folder with --data');
  });

  it('the path of one server is a file, and bootstraps all once the file is removed', async () => {
    mkdirSync(path.join(workspace.folder, 'data'));
    writeFileSync(path.join(workspace.folder, 'data', 's3'), 'a file');
    expect(await expectError(start())).toContain('data/s3');
    rmSync(path.join(workspace.folder, 'data', 's3'));
    await waitUntilUp(start());
  });

  it('the data belongs to another cluster', async () => {
    await bootstrap();
    const line = await expectError(start('--cluster', 'other'));
    expect(line).toContain('data/s1 belongs to server s1 of cluster main');
  });

  it('a majority has lost its folders', async () => {
    await bootstrap();
    const folders = ['s2', 's3'].map((id) => path.join(workspace.folder, 'data', id));
    for (const folder of folders) rmSync(folder, { recursive: true });
    const line = await expectError(start());
    expect(line).toContain(
      'data/s2 and data/s3 are empty, and the other servers are not a majority',
    );
    expect(line).toContain('raftchart recover --data data/s1');
    expect(folders.filter(existsSync), 'the folders were not bootstrapped').toEqual([]);
  });

  it('the cluster has more servers than requested', async () => {
    await bootstrap();
    expect(await expectError(start('--servers', '1'))).toContain('data also has a server s2');
  });

  it.runIf(process.platform === 'linux')('another process uses its folders', async () => {
    await waitUntilUp(start());
    const otherPort = await freeBasePort(neededPorts);
    const line = await expectError(workspace.run('start', '--port', String(otherPort)));
    expect(line).toContain('a server is running on data/s');
  });

  it('a server does not start, and gives the reason', async () => {
    await bootstrap();
    writeFileSync(path.join(workspace.folder, 'data', 's2', 'wal-0000000001.log'), 'rotten');
    const line = await expectError(start());
    expect(line).toContain('server s2 did not start');
    expect(line).toContain('wal-0000000001.log');
  });
});

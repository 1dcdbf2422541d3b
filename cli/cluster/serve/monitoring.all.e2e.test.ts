import { spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { connect } from 'node:net';
import { Redis } from 'ioredis';
import { afterEach, beforeEach, describe, expect, it, onTestFinished } from 'vitest';
import { eventually } from '../../../testSupport/eventually.js';
import { skipRestWithout } from '../../../testSupport/programs.js';
import { freeBasePort, freePorts } from '../../freePorts.js';
import { TempWorkspace } from '../../testSupport/commandRun.fixture.js';
import { connectionsMax } from './httpPort.js';

let workspace: TempWorkspace;
beforeEach(() => void (workspace = new TempWorkspace()));
afterEach(() => workspace.remove());

async function get(port: number, path: string): Promise<string> {
  const response = await fetch(`http://127.0.0.1:${port}${path}`);
  return `${response.status} ${await response.text()}`;
}

const responds = (port: number, path: string, pattern: RegExp) =>
  eventually(async () => expect(await get(port, path)).toMatch(pattern));

describe('--http', () => {
  it('reports on a server of serve from its start until it has drained', async () => {
    const [redis, raft, http] = (await freePorts(3)) as [number, number, number];
    const args = ['serve', '--id=s1', `--redis=127.0.0.1:${redis}`, `--http=127.0.0.1:${http}`];
    const bootstrap = ['--bootstrap', `--servers=s1=127.0.0.1:${raft}`, '--drain-ms=600000'];
    const run = workspace.run(...args, ...bootstrap, '--data=s1');
    await responds(http, '/ready', /^200 /u);
    await run.printed(
      /^\d{4}-\S+Z info server s1 of cluster main \(Redis clients on \S+\): leader in/mu,
    );

    await once(connect(raft, '127.0.0.1').end().resume(), 'close');
    const stranger = connect(raft, '127.0.0.1').on('error', () => {});
    stranger.end('GET / HTTP/1.1\r\n\r\n').resume();
    await responds(http, '/metrics', /reason="raft_handshake"\} 1\n/u);
    await eventually(() => expect(run.stderr).toContain('its data cannot be read'));
    expect(run.stderr).not.toContain('closed by the other side');

    const idleSockets = Array.from({ length: connectionsMax + 1 }, () =>
      connect(http, '127.0.0.1'),
    );
    await Promise.race(idleSockets.map((socket) => once(socket.resume(), 'close')));
    await responds(http, '/live', /^200 /u);
    for (const socket of idleSockets) socket.destroy();

    // A client that does not close its side keeps the server draining.
    const slowClient = connect({ port: redis, host: '127.0.0.1', allowHalfOpen: true });
    slowClient.write('PING\r\n');
    await once(slowClient, 'data');
    run.signal('SIGTERM');
    await responds(http, '/ready', /^503 server s1 of main is draining/u);
    expect(await get(http, '/live')).toMatch(/^200 /u);
    slowClient.destroy();
    expect(await run.ended).toBe(0);
  });

  it('reports on each server and group of start', async (test) => {
    const port = await freeBasePort(
      [0, 100, 110, 200].flatMap((base) => [base, base + 1, base + 2]),
    );
    const ports = [port + 200, port + 201, port + 202];
    const args = [`--port=${port}`, '--groups=2', `--http=127.0.0.1:${ports[0]}`, '--password=p'];
    const run = workspace.run('start', ...args, '--log-format=json');
    for (const http of ports) await responds(http, '/ready', /^200 .*\n.*main\/2 is ready/u);
    await responds(ports[0]!, '/metrics', /_shards\{server="s1",group="main\/2"\} 8192/u);

    const redis = new Redis(port, { password: 'p' }).on('error', () => {});
    onTestFinished(() => redis.disconnect());
    await expect(redis.auth('wrong')).rejects.toThrow('WRONGPASS');
    await eventually(() => redis.mset('a', 1, 'b', 2));
    const sum = async (pattern: RegExp) => {
      const texts = await Promise.all(ports.map((http) => get(http, '/metrics')));
      const lines = texts
        .join('')
        .split('\n')
        .filter((line) => pattern.test(line));
      return lines.reduce((total, line) => total + Number(line.split(' ')[1]), 0);
    };
    for (const pattern of [
      /^raftchart_transactions_total.*committed/u,
      /^raftchart_moves_total.*committed/u,
      /^raftchart_rejected_clients_total.*redis_login/u,
      /^raftchart_command_duration_seconds_count.*write/u,
      /^raftchart_sync_duration_seconds_sum/u,
      /^raftchart_disk_free_bytes/u,
    ])
      await eventually(async () => expect(await sum(pattern), String(pattern)).toBeGreaterThan(0));
    await eventually(async () => expect(await sum(/^raftchart_is_leader/u)).toBe(2));
    await eventually(async () => expect(await sum(/^raftchart_keys/u)).toBe(6));

    const texts = await Promise.all(ports.map((http) => get(http, '/metrics')));

    const second = workspace.run('serve', '--id=x', '--data=x', args[2]!, '--log-format=json');
    expect(await second.ended).toBe(1);
    const message = expect.stringContaining('that port is already in use');
    expect(JSON.parse(second.stderr)).toMatchObject({ level: 'error', server: 'x', message });

    await run.kill('SIGTERM');
    const records = run.stdout
      .trim()
      .split('\n')
      .map((line) => JSON.parse(line));
    const state = { level: 'info', server: 's2', group: 'main/2', time: expect.any(String) };
    expect(records).toContainEqual(expect.objectContaining(state));

    skipRestWithout(test, 'promtool');
    for (const text of texts) {
      const input = text.slice('200 '.length);
      const check = spawnSync('promtool', ['check', 'metrics'], { input, encoding: 'utf8' });
      expect([check.status, check.stderr]).toEqual([0, '']);
    }
  });
});

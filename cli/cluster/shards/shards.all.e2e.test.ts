/** Tests the `shards` commands and their errors on three processes with three groups. */
import { Redis } from 'ioredis';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import type { ShardsReport } from '../../../services/platform/sharding/admin/shardsReport.js';
import { eventually } from '../../../testSupport/eventually.js';
import { freeBasePort, freePorts } from '../../freePorts.js';
import { liveViewPortOffset, raftPortOffset } from '../../optionValues.js';
import { type CommandRun, TempWorkspace } from '../../testSupport/commandRun.fixture.js';
import { type CommandResult, runInProcess } from '../../testSupport/inProcess.fixture.js';
import { groupPortOffset } from '../client/groupPorts.js';

let workspace: TempWorkspace;
let port: number;
let client: Redis;
let run: CommandRun;

beforeAll(async () => {
  workspace = new TempWorkspace();
  const raftOffsets = [0, 1, 2].map((number) => raftPortOffset + number * groupPortOffset);
  // Reserves ports for a fourth server, which joins later.
  port = await freeBasePort(
    [0, 1, 2, 3].flatMap((i) => [
      i,
      i + liveViewPortOffset,
      ...raftOffsets.map((offset) => i + offset),
    ]),
  );
  run = workspace.run('start', '--groups', '3', '--port', String(port));
  client = new Redis(port);
  client.on('error', () => {});
  await eventually(async () => {
    const { groups } = await report();
    expect(groups.map(({ slots }) => slots)).toEqual([5_462, 5_461, 5_461]);
  });
});

afterAll(async () => {
  client.disconnect();
  await workspace.remove();
});

const connect = () => [0, 1, 2].map((i) => `127.0.0.1:${port + i}`).join(',');
const shards = (...args: readonly string[]): Promise<CommandResult> =>
  runInProcess('shards', ...args, '--connect', connect());

/** Retries, because the command fails while a group elects a leader. */
function report(): Promise<ShardsReport> {
  return eventually(async () => {
    const { exitCode, stdout, stderr } = await shards('status', '--json');
    expect(exitCode, stderr).toBe(0);
    return JSON.parse(stdout) as ShardsReport;
  });
}

describe('three processes with three groups', () => {
  it('serve every key at every process', async () => {
    const keys = Array.from({ length: 100 }, (_, i) => `key:${i}`);
    await eventually(async () => {
      const written = await Promise.all(keys.map((key) => client.set(key, key)));
      expect(written).toEqual(keys.map(() => 'OK'));
    });
    const other = new Redis(port + 2);
    try {
      await eventually(async () => {
        expect(await Promise.all(keys.map((key) => other.get(key)))).toEqual(keys);
      });
    } finally {
      other.disconnect();
    }
    const { groups } = await report();
    expect(groups.reduce((sum, { keys: groupKeys }) => sum + groupKeys!, 0)).toBe(100);
  });

  it('each lead one group eventually', async () => {
    await eventually(async () => {
      const { groups } = await report();
      expect(new Set(groups.map(({ leaderId }) => leaderId))).toEqual(new Set(['s1', 's2', 's3']));
    });
  });

  it('move slots with their keys on request', async () => {
    const run = workspace.run('shards', 'move', '0-99', 'main/2', '--connect', connect());
    expect(await run.ended, run.stderr).toBe(0);
    const { groups } = await report();
    expect(groups[1]).toMatchObject({ name: 'main/2', slots: 5_561 });
  });
});

describe('an invalid change', () => {
  it.each([
    [['move', '7', 'main/9'], /^main\/9 is no group here; these are: main, main\/2, main\/3$/u],
    [['remove', 'main/9'], /^main\/9 is no group here/u],
    [
      ['remove', 'main/2', '--accept-loss'],
      /^main\/2 responds, so remove it without --accept-loss$/u,
    ],
  ])('is rejected in one line, and changes nothing: %j', async (args, reason) => {
    const { plan } = await report();
    const { exitCode, stderr } = await shards(...args);
    expect(exitCode).toBe(1);
    expect(stderr).toMatch(/^raftchart: [^\n]+\n$/u);
    expect(stderr.slice('raftchart: '.length, -1)).toMatch(reason);
    expect((await report()).plan).toBe(plan);
  });

  it('is rejected if the new group is not running', async () => {
    const [unusedPort] = await freePorts(1);
    const { exitCode, stderr } = await shards('add', `main/4=127.0.0.1:${unusedPort}`);
    expect(exitCode).toBe(1);
    expect(stderr).toMatch(
      /main\/4 at .* does not answer: start its servers first, under that name\n$/u,
    );
  });

  it('is a usage error if the slot does not exist', async () => {
    const run = workspace.run('shards', 'move', '16384', 'main/2', '--connect', connect());
    expect(await run.ended).toBe(2);
    expect(run.stderr).toContain('Give a slot from 0 to 16383');
  });
});

describe('commands about servers', () => {
  const runOnCluster = async (...args: readonly string[]): Promise<string> => {
    const { exitCode, stdout, stderr } = await runInProcess(...args, '--connect', connect());
    expect(exitCode, stderr).toBe(0);
    return stdout;
  };

  it('apply to each group of a server', async () => {
    const table = await runOnCluster('status');
    for (const name of ['main', 'main/2', 'main/3']) {
      expect(table.match(new RegExp(`^${name} +127.*s[123]`, 'gmu'))).toHaveLength(3);
    }
    const snapshots = await runOnCluster('snapshot');
    expect(snapshots.match(/^s[123] in main(?:\/[23])?: a snapshot up to index/gmu)).toHaveLength(
      9,
    );
    await eventually(async () => {
      const { groups } = await report();
      const other = groups[1]!.leaderId === 's1' ? 's2' : 's1';
      const line = await runOnCluster('transfer', '--group', 'main/2', '--to', other);
      expect(line).toMatch(new RegExp(`^${other} leads in term`, 'u'));
    });
  });

  it('replace a server in all groups at once', async () => {
    const [, pid = ''] = await run.printed(/s3 is process (\d+)/u);
    process.kill(Number(pid), 'SIGKILL');
    const addressOf = (i: number, offset = 0) => `127.0.0.1:${port + i + offset}`;
    const serverArgs = [
      '--id=s4',
      '--data=s4',
      `--redis=${addressOf(3)}`,
      `--listen=${addressOf(3, raftPortOffset)}`,
    ];
    const joining = workspace.run('serve', `--join=${addressOf(0, raftPortOffset)}`, ...serverArgs);
    await joining.printed(/Waiting to be added/u);
    const args = ['member', 'replace', 's3', `s4=${addressOf(3, raftPortOffset)}`];
    const lines = await runOnCluster(...args);
    const done = /^main(?:\/[23])?: done: the members are s1, s2, s4$/gmu;
    expect(lines.match(done)).toHaveLength(3);
    const newServerClient = new Redis(port + 3);
    newServerClient.on('error', () => {});
    try {
      await eventually(async () => expect(await newServerClient.get('key:7')).toBe('key:7'));
    } finally {
      newServerClient.disconnect();
    }
  });

  it('remove a server from one group, whose keys it then serves by forwarding', async () => {
    const line = await runOnCluster('member', 'remove', 's2', '--group', 'main/2');
    expect(line).toMatch(/^done: the members are s1, s4$/mu);
    const removedServerClient = new Redis(port + 1);
    removedServerClient.on('error', () => {});
    try {
      const keys = Array.from({ length: 100 }, (_, i) => `key:${i}`);
      await eventually(async () => {
        expect(await Promise.all(keys.map((key) => removedServerClient.get(key)))).toEqual(keys);
      });
    } finally {
      removedServerClient.disconnect();
    }
  });
});

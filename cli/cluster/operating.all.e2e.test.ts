import { readdirSync } from 'node:fs';
import path from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { eventually } from '../../testSupport/eventually.js';
import { type CommandRun, mainPath, TempWorkspace } from '../testSupport/commandRun.fixture.js';
import { runInProcess } from '../testSupport/inProcess.fixture.js';
import { ServeCluster, type ServeClusterMember } from '../testSupport/serveCluster.fixture.js';

// The tests share one cluster and run in order, because processes are slow to start.
let workspace: TempWorkspace;
let cluster: ServeCluster;

beforeAll(async () => {
  workspace = new TempWorkspace();
  cluster = await ServeCluster.create(workspace, 3);
  for (const server of cluster.servers) cluster.serve(server);
  await cluster.leader();
});

afterAll(async () => {
  cluster.closeClients();
  await workspace.remove();
});

async function resultOf(run: CommandRun) {
  const exitCode = await run.ended;
  return { exitCode, stdout: run.stdout, stderr: run.stderr };
}

const runOnCluster = (...args: string[]) => runInProcess(...args, '--connect', cluster.connect);

async function statusDocument() {
  const { exitCode, stdout } = await runOnCluster('status', '--json');
  return { exitCode, document: JSON.parse(stdout) };
}

describe('operating a cluster', () => {
  it('shows how far each follower is behind', async () => {
    const follower = /^127\.0\.0\.1:\d+ +s\d +follower .* +\d+ +\d+ +ok +\d+ +0% +[\d.]+ +10$/gmu;
    await eventually(async () => {
      const { exitCode, stdout } = await runOnCluster('status');
      expect(exitCode).toBe(0);
      expect(stdout).toMatch(/LAG +LAG MS/u);
      expect(stdout.match(follower)).toHaveLength(2);
    });
  });

  it('transfers leadership to the requested server, and reports it', async () => {
    // A transfer that exceeds an election timeout is aborted, so it is retried.
    await eventually(async () => {
      const leader = await cluster.leader();
      const other = cluster.servers.find((server) => server !== leader) as ServeClusterMember;
      const { exitCode, stdout } = await runOnCluster('transfer', '--to', other.id);
      expect(stdout).toMatch(
        new RegExp(
          `^${other.id} leads in term \\d+, after \\d+ ms; previous leader: ${leader.id}\n$`,
          'u',
        ),
      );
      expect(exitCode).toBe(0);
      const repeated = await runOnCluster('transfer', '--to', other.id);
      expect(repeated).toMatchObject({ exitCode: 0 });
      expect(repeated.stdout).toContain(`${other.id} leads already`);
    });
  });

  it('reports a transfer to a server that is not in --connect', async () => {
    await eventually(async () => {
      const { id, redisPort } = await cluster.leader();
      const { stdout } = await runInProcess('transfer', '--connect', `127.0.0.1:${redisPort}`);
      expect(stdout).toContain(`previous leader: ${id}`);
    });
  });

  it('rejects MapReduce commands in one line', async () => {
    const { raftPort } = cluster.servers[0]!;
    const run = ['run', '--app=wordCount', `--out=${path.join(workspace.folder, 'none')}`];
    const args = [['status'], ['worker'], [...run, path.join(workspace.folder, 's1', 'identity')]];
    const address = `--cluster=127.0.0.1:${raftPort}`;
    const runs = args.map((subcommand) =>
      resultOf(workspace.run('mapreduce', ...subcommand, address)),
    );
    for (const { exitCode, stderr } of await Promise.all(runs)) {
      expect(stderr).toMatch(/^raftchart: [^\n]* runs no jobs: use one from "mapreduce serve"\n$/u);
      expect(exitCode).toBe(1);
    }
  });

  it('rejects a transfer to an unknown server in one line', async () => {
    const { exitCode, stderr } = await runOnCluster('transfer', '--to', 's9');
    expect(exitCode).toBe(1);
    expect(stderr).toMatch(/^raftchart: [^\n]*server s9 is not another voter[^\n]*\n$/u);
  });

  it('makes every server take a snapshot', async () => {
    await eventually(() => cluster.client(cluster.servers[0]!).set('key', 'value'));
    const { exitCode, stdout } = await runOnCluster('snapshot');
    expect(exitCode).toBe(0);
    expect(stdout.match(/^s\d: a snapshot up to index \d+ is in place/gmu)).toHaveLength(3);
    for (const { id } of cluster.servers) {
      const names = readdirSync(path.join(workspace.folder, id));
      expect(names.filter((name) => name.endsWith('.snap'))).toHaveLength(1);
    }
  });

  it('has monitoring metrics in INFO', async () => {
    const expectedFields = ['snapshot_index', 'base_index', 'sessions', 'disk', 'transfer_to'];
    const follower =
      /^follower_s\d:state=replicating,match=\d+,lag_entries=\d+,lag_bytes=\d+,lag_ms=\d+/gmu;
    await eventually(async () => {
      const text = await cluster.client(await cluster.leader()).info('raftchart');
      const names = [...text.matchAll(/^(\w+):/gmu)].map(([, name]) => name);
      expect(names).toEqual(expect.arrayContaining(expectedFields));
      expect(text.match(follower)).toHaveLength(2);
    });
  });

  it('stops watching silently when its output is closed', async () => {
    const watchCommand = `"${process.execPath}" "${mainPath}" status --watch --connect`;
    const run = workspace.runLine(`${watchCommand} ${cluster.connect} | head -n 2`, {});
    expect(await run.ended).toBe(0);
    expect(run.stdout.split('\n')).toHaveLength(3);
    expect(run.stderr).toBe('');
  });

  it('watches until it is interrupted, and exits with 0', async () => {
    const run = workspace.run('status', '--watch', '--connect', cluster.connect);
    await eventually(() => {
      expect(run.stdout.match(/ leader /gu)?.length).toBeGreaterThan(1);
    });
    run.signal('SIGINT');
    expect(await run.ended).toBe(0);
    expect(run.stdout.match(/^ADDRESS/gmu)).toHaveLength(1);
    expect(run.stderr).toBe('');
  });

  it('prints the status as JSON, including a server that does not respond', async () => {
    const [first] = cluster.servers as [ServeClusterMember];
    first.run!.signal('SIGTERM');
    expect(await first.run!.ended).toBe(0);
    await eventually(async () => {
      const { document, exitCode } = await statusDocument();
      expect(document.leaderId).not.toBe(null);
      expect(exitCode).toBe(1);
      const [down, ...up] = document.servers;
      expect(down).toMatchObject({ address: `127.0.0.1:${first.redisPort}`, status: null });
      expect(down.error).toContain('no server at');
      for (const { status, error } of up) {
        expect(error).toBe(null);
        expect(status).toMatchObject({ leaderId: document.leaderId, term: document.term, keys: 1 });
        expect(status).toHaveProperty('transferTo', null);
      }
    });
  });
});

describe('raftchart init', () => {
  const folder = () => path.join(workspace.folder, 'new');
  const init = (...args: string[]) =>
    runInProcess('init', '--id=s1', '--servers=s1=127.0.0.1:1', `--data=${folder()}`, ...args);

  it('bootstraps a folder once, and starts nothing', async () => {
    expect(await init('--cluster=north')).toEqual({
      exitCode: 0,
      stdout: `bootstrapped server s1 of cluster north in ${folder()}\n`,
      stderr: '',
    });
    const repeated = await init('--cluster=north');
    expect(repeated.exitCode).toBe(1);
    expect(repeated.stderr).toMatch(
      /^raftchart: \S+new holds server s1 of cluster north[^\n]+\n$/u,
    );
  });
});

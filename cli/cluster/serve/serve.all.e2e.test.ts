import { existsSync, mkdirSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:net';
import path from 'node:path';
import process from 'node:process';
import { pathToFileURL } from 'node:url';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { eventually } from '../../../testSupport/eventually.js';
import { freePorts } from '../../freePorts.js';
import { ManagedProcess } from '../../managedProcess.js';
import { type CommandRun, mainPath, TempWorkspace } from '../../testSupport/commandRun.fixture.js';
import { runInProcess } from '../../testSupport/inProcess.fixture.js';

let workspace: TempWorkspace;
let ports: { redis: number; raft: number };

beforeEach(async () => {
  workspace = new TempWorkspace();
  const [redis = 0, raft = 0] = await freePorts(2);
  ports = { redis, raft };
});

afterEach(() => workspace.remove());

/** Starts a single-server cluster, which elects itself. */
function serve(...args: string[]): CommandRun {
  return workspace.run(
    'serve',
    '--id=s1',
    `--servers=s1=127.0.0.1:${ports.raft}`,
    '--data=folder',
    `--redis=127.0.0.1:${ports.redis}`,
    ...args,
  );
}

const connectArgs = () => ['--connect', `127.0.0.1:${ports.redis}`];

async function resultOf(run: CommandRun) {
  const exitCode = await run.ended;
  return { exitCode, stdout: run.stdout, stderr: run.stderr };
}

const runOnServer = (...args: string[]) => runInProcess(...args, ...connectArgs());

async function expectError(run: CommandRun): Promise<string> {
  const { exitCode, stderr } = await resultOf(run);
  expect(exitCode).toBe(1);
  expect(stderr).toMatch(/^raftchart: [^\n]+\n$/u);
  return stderr;
}

describe('raftchart serve', () => {
  it('bootstraps on request, serves get, set and status, and stops on a signal', async () => {
    const first = serve('--bootstrap');
    await first.printed(/leader in term/u);
    expect(await runOnServer('set', 'key', 'vålue')).toEqual({
      exitCode: 0,
      stdout: 'OK\n',
      stderr: '',
    });
    const getResult = await resultOf(workspace.run('get', 'key', ...connectArgs()));
    expect(getResult).toEqual({ exitCode: 0, stdout: 'vålue\n', stderr: '' });
    const missing = await resultOf(workspace.run('get', 'other', ...connectArgs()));
    expect(missing).toMatchObject({ exitCode: 1, stdout: '' });
    expect(missing.stderr).toBe('raftchart: there is no key "other"\n');
    const status = await runOnServer('status');
    expect(status.exitCode).toBe(0);
    expect(status.stdout).toMatch(
      /s1 +leader +\d+ +s1 +\d+ +\d+ +- +- +- +ok +1 +0% +[\d.]+ +10\n/u,
    );
    first.signal('SIGINT');
    expect(await first.ended).toBe(0);

    const second = serve();
    await second.printed(/leader in term/u);
    expect((await runOnServer('get', 'key')).stdout).toBe('vålue\n');
  });

  it('rejects a folder that was never bootstrapped, and leaves it alone', async () => {
    const line = await expectError(serve());
    expect(line).toContain('server s1 was never bootstrapped in folder');
    expect(line).toContain('--bootstrap');
    expect(existsSync(path.join(workspace.folder, 'folder'))).toBe(false);
  });

  it('rejects the folder of another server or cluster, and a second bootstrap', async () => {
    const run = serve('--bootstrap');
    await run.printed(/leader in term/u);
    run.signal('SIGINT');
    await run.ended;
    const other = serve('--id=s2', `--servers=s2=127.0.0.1:${ports.raft}`);
    expect(await expectError(other)).toContain('folder belongs to server s1 of cluster main');
    expect(await expectError(serve('--cluster=c'))).toContain('not to server s1 of cluster c');
    expect(await expectError(serve('--bootstrap'))).toContain('without --bootstrap');
  });

  it.each(['redis', 'raft'] as const)('fails if a port is taken (%s)', async (portName) => {
    const blocker = createServer();
    await new Promise<void>((resolve) => blocker.listen(ports[portName], '127.0.0.1', resolve));
    try {
      expect(await expectError(serve('--bootstrap'))).toMatch(
        new RegExp(`\\b${ports[portName]}\\b`, 'u'),
      );
    } finally {
      blocker.close();
    }
  });

  it('fails if the data path is a file', async () => {
    writeFileSync(path.join(workspace.folder, 'folder'), 'a file');
    expect(await expectError(serve('--bootstrap'))).toContain('choose another folder with --data');
  });

  it.runIf(process.platform === 'linux')('fails if the folder is not writable', async () => {
    const locked = path.join(workspace.folder, 'locked');
    mkdirSync(locked, { mode: 0o555 });
    // Even root cannot create folders in /sys.
    const folder = process.getuid?.() === 0 ? '/sys/raftchart' : path.join(locked, 'folder');
    const line = await expectError(serve('--bootstrap', `--data=${folder}`));
    expect(line).toContain(`${folder}: permission denied; choose another folder with --data`);
  });

  it.runIf(process.platform === 'linux')('fails if another server uses the folder', async () => {
    await serve('--bootstrap').printed(/leader in term/u);
    const [redis, raft] = await freePorts(2);
    const second = serve(`--servers=s1=127.0.0.1:${raft}`, `--redis=127.0.0.1:${redis}`);
    expect(await expectError(second)).toContain('a server is running on folder already');
  });

  it('completes an interrupted bootstrap', async () => {
    mkdirSync(path.join(workspace.folder, 'folder'));
    writeFileSync(
      path.join(workspace.folder, 'folder', 'wal-0000000001.log'),
      new Uint8Array(4096),
    );
    await serve('--bootstrap').printed(/leader in term/u);
  });
});

describe('raftchart get, set and status', () => {
  it('report an unreachable server in one line', async () => {
    const address = `127.0.0.1:${ports.redis}`;
    for (const args of [['get', 'key'], ['set', 'key', 'value'], ['status']]) {
      const { exitCode, stderr } = await runOnServer(...args);
      expect(exitCode).toBe(1);
      expect(stderr).toContain(`no server at ${address}`);
      expect(stderr).toContain('raftchart start');
    }
  });

  it.each(['', '-UNKNOWN maybe\r\n'])(
    'warn that a set may have taken effect after %j',
    async (reply) => {
      const disconnecting = createServer((socket) => socket.once('data', () => socket.end(reply)));
      await new Promise<void>((resolve) => disconnecting.listen(ports.redis, '127.0.0.1', resolve));
      try {
        const { exitCode, stderr } = await runOnServer('set', 'key', 'value');
        expect(exitCode).toBe(1);
        expect(stderr).toContain('may have been set anyway');
      } finally {
        disconnecting.close();
      }
    },
  );

  it('print the error replies of the server', async () => {
    await serve('--bootstrap', '--password=secret').printed(/leader in term/u);
    const { exitCode, stderr } = await runOnServer('get', 'key');
    expect(exitCode).toBe(1);
    expect(stderr).toContain('NOAUTH');
    expect((await runOnServer('set', 'key', 'value', '--password=secret')).stdout).toBe('OK\n');
    expect((await runOnServer('get', 'key', '--password=wrong')).stderr).toContain('WRONGPASS');
  });
});

describe('bad usage', () => {
  it('exits with 2, and suggests the intended option', async () => {
    const { exitCode, stdout, stderr } = await resultOf(workspace.run('start', '--dta', 'x'));
    expect({ exitCode, stdout }).toEqual({ exitCode: 2, stdout: '' });
    expect(stderr).toContain('Did you mean --data?');
    expect(await workspace.run().ended).toBe(2);
    expect(await workspace.run('--help').ended).toBe(0);
  });
});

describe('every exit of serve logs its reason', () => {
  /** Starts a server whose process runs `code` on SIGUSR2, and returns how it ends. */
  async function endingAfter(code: string, signal: NodeJS.Signals = 'SIGUSR2') {
    const script = path.join(workspace.folder, 'main.mjs');
    const main = JSON.stringify(pathToFileURL(mainPath));
    writeFileSync(script, `process.on('SIGUSR2', () => { ${code} }); await import(${main});`);
    const flags = ['--data=folder', '--wait-for-init', '--log-format=json', '--log-level=warn'];
    const run = workspace.runScript(script, 'serve', ...flags);
    await eventually(() => expect(run.stderr).toContain('waits for'));
    await run.kill(signal);
    const records = `${run.stderr}${run.stdout}`.match(/^\{.*/gmu)!;
    return `${run.exitStatus} ${JSON.parse(records.at(-1)!).message}`;
  }

  it('at any log level', async () => {
    expect(await endingAfter('', 'SIGHUP')).toBe('0 stopped, because it received SIGHUP');
  });

  it.each([
    ['process.exit(0)', /^1 exiting unexpectedly, because code in the process called/u],
    ['throw new RangeError("bug")', /^1 exiting unexpectedly, .* RangeError: bug/u],
    [
      'globalThis.setTimeout = () => ({ unref() {} })',
      /^1 exiting unexpectedly, .* event loop ran empty/u,
    ],
  ])('and fails after %s', async (code, ending) => {
    expect(await endingAfter(code)).toMatch(ending);
  });

  it('and fails under start if it cannot begin', async () => {
    const args = ['serve', '--id=s1', '--data=folder', '--supervised'];
    const options = { cwd: workspace.folder, ipc: true };
    const child = new ManagedProcess([process.execPath, mainPath, ...args], options);
    expect([await child.ended, child.stderr]).toEqual([1, expect.stringContaining('never boot')]);
  });
});

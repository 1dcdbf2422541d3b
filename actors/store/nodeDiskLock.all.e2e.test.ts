import { spawn, spawnSync } from 'node:child_process';
import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, describe, expect, it, onTestFinished, vi } from 'vitest';
import { needs, probe } from '../../testSupport/programs.js';
import { type Done, type Release, StoreLocked } from './disk.js';
import { nodeDisk } from './nodeDisk.js';
import { lockByFile, lockFolder } from './nodeDiskLock.js';
import { lockFileName } from './nodeLockFile.js';
import { createLockSocket } from './nodeLockSocket.js';

const root = mkdtempSync(join(tmpdir(), 'raftchart-lock-'));
afterAll(() => rmSync(root, { recursive: true }));
const newFolder = (): string => mkdtempSync(join(root, 'folder-'));

type Lock = (path: string, done: Done<Release>) => void;

function acquire(lock: Lock, path: string): Promise<Release | Error> {
  return new Promise((resolve) => {
    lock(path, (error, release) => resolve(error ?? release));
  });
}

const releaseLock = (held: Release | Error): Promise<void> =>
  new Promise((resolve) => (held as Release)(resolve));

/** Returns the PID of a process that has exited. */
function exitedPid(): number {
  return spawnSync(process.execPath, ['-e', '']).pid;
}

for (const [name, lock] of [
  ['of this platform', lockFolder],
  ['by PID file', lockByFile],
] as const)
  describe(`the lock ${name}`, () => {
    it('has one holder at a time', async () => {
      const [firstFolder, secondFolder] = [newFolder(), newFolder()];
      const held = await acquire(lock, firstFolder);
      expect(held).toBeInstanceOf(Function);
      expect(await acquire(lock, firstFolder)).toBeInstanceOf(StoreLocked);
      expect(
        await acquire(lock, join(firstFolder, '..', firstFolder.slice(root.length + 1))),
      ).toBeInstanceOf(StoreLocked);
      expect(await acquire(lock, secondFolder)).toBeInstanceOf(Function);
      await releaseLock(held);
      const next = await acquire(lock, firstFolder);
      expect(next).toBeInstanceOf(Function);
      await releaseLock(held);
      expect(await acquire(lock, firstFolder)).toBeInstanceOf(StoreLocked);
    });

    it('reports a missing folder', async () => {
      const error = (await acquire(lock, join(root, 'absent'))) as Error;
      expect(error.message).toMatch(/^cannot .+ in .+absent: there is no such file or folder; /);
    });
  });

const isLinux = process.platform === 'linux';
const unshare = probe('unshare with network namespaces', ['unshare', '-n', 'true']);

const diskModule = new URL('../../.build/actors/store/nodeDisk.js', import.meta.url).href;

/** Returns a script that locks `folder` and prints the outcome. */
const lockScript = (folder: string): string => `
  import { nodeDisk } from ${JSON.stringify(diskModule)};
  nodeDisk(${JSON.stringify(folder)}).prepare((error) => {
    console.log(error?.code ?? 'claimed');
    if (error === undefined) setInterval(() => {}, 1_000);
  });`;

describe('the lock across network namespaces', () => {
  /** Locks `folder` from a child process in a new namespace. The child is killed after the test. */
  function lockInChild(folder: string) {
    const node = [process.execPath, '--input-type=module', '-e', lockScript(folder)];
    const child = spawn('unshare', ['-n', ...node], { stdio: ['ignore', 'pipe', 'inherit'] });
    const ended = new Promise<void>((resolve) => child.once('close', () => resolve()));
    const kill = (): Promise<void> => {
      child.kill('SIGKILL');
      return ended;
    };
    onTestFinished(kill);
    const firstLine = new Promise<string>((resolve) => {
      child.stdout.once('data', (text: Buffer) => resolve(text.toString().trim()));
    });
    return { firstLine, kill };
  }

  it(
    'excludes the other namespace until its holder is killed, even under a long path',
    needs(unshare),
    async () => {
      const deep = join(newFolder(), 'x'.repeat(100), 'y'.repeat(100));
      mkdirSync(deep, { recursive: true });
      for (const folder of [newFolder(), deep]) {
        const child = lockInChild(folder);
        expect(await child.firstLine).toBe('claimed');
        expect(await acquire(lockFolder, folder)).toBeInstanceOf(StoreLocked);
        await child.kill();
        const held = await acquire(lockFolder, folder);
        expect(held).toBeInstanceOf(Function);
        expect(await lockInChild(folder).firstLine).toBe('RAFT_STORE_LOCKED');
        await releaseLock(held);
        expect(readdirSync(folder)).toEqual([]);
      }
    },
  );

  it('goes to exactly one of several processes that find it stale', needs(unshare), async () => {
    const folder = newFolder();
    const stale = lockInChild(folder);
    await stale.firstLine;
    await stale.kill();
    const children = Array.from({ length: 4 }, () => lockInChild(folder));
    const outcomes = await Promise.all(children.map(({ firstLine }) => firstLine));
    expect(outcomes.sort()).toEqual([...Array(3).fill('RAFT_STORE_LOCKED'), 'claimed']);
  });

  it.runIf(isLinux)('goes to exactly one of several competing lock sockets', async () => {
    const folder = newFolder();
    for (let round = 0; round < 5; round++) {
      const attempts = await Promise.all(Array.from({ length: 8 }, () => createLockSocket(folder)));
      const winners = attempts.filter((attempt) => attempt !== undefined);
      expect(winners.length).toBe(1);
      await winners[0]!();
    }
    expect(readdirSync(folder)).toEqual([]);
  });
});

describe('the PID file lock', () => {
  const lockPathOf = (folder: string): string => join(folder, lockFileName);

  it('contains the PID, and is removed on release', async () => {
    const folder = newFolder();
    const held = await acquire(lockByFile, folder);
    expect(readFileSync(lockPathOf(folder), 'utf8')).toMatch(new RegExp(`^${process.pid}\n`));
    await releaseLock(held);
    expect(existsSync(lockPathOf(folder))).toBe(false);
  });

  it('is taken over if its process is gone or it holds no valid PID', async () => {
    for (const owner of [`${exitedPid()}\n`, '', 'nonsense', '-1', '0']) {
      const folder = newFolder();
      writeFileSync(lockPathOf(folder), owner);
      expect(await acquire(lockByFile, folder), owner).toBeInstanceOf(Function);
      expect(readFileSync(lockPathOf(folder), 'utf8')).toMatch(new RegExp(`^${process.pid}\n`));
    }
  });

  it('is taken over from an earlier process with the same PID', async () => {
    const folder = newFolder();
    writeFileSync(lockPathOf(folder), `${process.pid}\n`);
    expect(await acquire(lockByFile, folder)).toBeInstanceOf(Function);
  });

  it('is not taken from a running process', async () => {
    const folder = newFolder();
    writeFileSync(lockPathOf(folder), `${process.ppid}\n`);
    expect(await acquire(lockByFile, folder)).toBeInstanceOf(StoreLocked);
    expect(readFileSync(lockPathOf(folder), 'utf8')).toBe(`${process.ppid}\n`);
  });

  it('is not listed among the files of the disk', async () => {
    const folder = newFolder();
    await acquire(lockByFile, folder);
    const names = await new Promise((resolve) => {
      nodeDisk(folder).list((_error, list) => resolve(list));
    });
    expect(names).toEqual([]);
  });
});

describe.runIf(isLinux)('the socket of another container', () => {
  it.each([
    ['f', 'held', false],
    ['0', 'wanted', false],
    ['f', 'wanted', true],
  ])(
    'named %s… that says "%s" and then leaves, lets the lock be taken: %s',
    async (digit, state, isTaken) => {
      const folder = newFolder();
      const other = createServer((socket) => socket.end(state, () => other.close()));
      await new Promise<void>((done) =>
        other.listen(join(folder, `lock.${digit.repeat(16)}`), done),
      );
      const held = await acquire(lockFolder, folder);
      expect(held).toBeInstanceOf(isTaken ? Function : StoreLocked);
      await releaseLock(isTaken ? held : await acquire(lockFolder, folder));
      expect(readdirSync(folder)).toEqual([]);
    },
  );
});

it('a stale PID file that another process takes over first stays with that process', async () => {
  const folder = newFolder();
  const path = join(folder, lockFileName);
  writeFileSync(path, `${exitedPid()}\n`);
  const kill = vi.spyOn(process, 'kill').mockImplementationOnce(() => {
    writeFileSync(path, `${process.ppid}\n`);
    throw Object.assign(new Error('gone'), { code: 'ESRCH' });
  });
  onTestFinished(() => kill.mockRestore());
  expect(await acquire(lockByFile, folder)).toBeInstanceOf(StoreLocked);
  expect([readdirSync(folder), readFileSync(path, 'utf8')]).toEqual([
    [lockFileName],
    `${process.ppid}\n`,
  ]);
});

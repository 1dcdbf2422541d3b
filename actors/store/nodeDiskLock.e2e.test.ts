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
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, describe, expect, it, onTestFinished } from 'vitest';
import { type Done, type Release, StoreLocked } from './disk.js';
import { nodeDisk } from './nodeDisk.js';
import { lockByFile, lockFolder, lockName } from './nodeDiskLock.js';
import { putUpSign } from './nodeLockSocket.js';

const root = mkdtempSync(join(tmpdir(), 'raftchart-lock-'));
afterAll(() => rmSync(root, { recursive: true }));
const newFolder = (): string => mkdtempSync(join(root, 'folder-'));

type Lock = (path: string, done: Done<Release>) => void;

function claim(lock: Lock, path: string): Promise<Release | Error> {
  return new Promise((resolve) => {
    lock(path, (error, release) => resolve(error ?? release));
  });
}

const giveUp = (held: Release | Error): Promise<void> =>
  new Promise((resolve) => (held as Release)(resolve));

/** Returns the PID of a process that has exited. */
function goneProcess(): number {
  return spawnSync(process.execPath, ['-e', '']).pid;
}

for (const [name, lock] of [
  ['of this platform', lockFolder],
  ['by PID file', lockByFile],
] as const)
  describe(`the lock ${name}`, () => {
    it('has one holder at a time', async () => {
      const [one, other] = [newFolder(), newFolder()];
      const held = await claim(lock, one);
      expect(held).toBeInstanceOf(Function);
      expect(await claim(lock, one)).toBeInstanceOf(StoreLocked);
      expect(await claim(lock, join(one, '..', one.slice(root.length + 1)))).toBeInstanceOf(
        StoreLocked,
      );
      expect(await claim(lock, other)).toBeInstanceOf(Function);
      await giveUp(held);
      const next = await claim(lock, one);
      expect(next).toBeInstanceOf(Function);
      await giveUp(held);
      expect(await claim(lock, one)).toBeInstanceOf(StoreLocked);
    });

    it('reports a missing folder', async () => {
      const error = (await claim(lock, join(root, 'absent'))) as Error;
      expect(error.message).toMatch(/^cannot .+ in .+absent: there is no such file or folder; /);
    });
  });

const isLinux = process.platform === 'linux';
const mayUnshare = isLinux && spawnSync('unshare', ['-n', 'true']).status === 0;

const diskModule = new URL('../../dist/actors/store/nodeDisk.js', import.meta.url).href;

/** Returns a script that locks `folder` and prints the outcome. */
const claimer = (folder: string): string => `
  import { nodeDisk } from ${JSON.stringify(diskModule)};
  nodeDisk(${JSON.stringify(folder)}).prepare((error) => {
    console.log(error?.code ?? 'claimed');
    if (error === undefined) setInterval(() => {}, 1_000);
  });`;

describe('lockFolder', () => {
  const hasSignIn = (folder: string): Promise<boolean> =>
    new Promise((resolve, reject) => {
      lockFolder(folder, (error, release, hasSign) => {
        release(() => (error === undefined ? resolve(hasSign) : reject(error)));
      });
    });

  it('reports that other containers can see the lock', async () => {
    expect(await hasSignIn(newFolder())).toBe(true);
  });

  it.runIf(isLinux)('reports a file system without sockets', async () => {
    expect(await hasSignIn('/proc/self/fdinfo')).toBe(false);
  });
});

describe('the lock across network namespaces', () => {
  /** Locks `folder` from a child process in a new namespace. The child is killed after the test. */
  function claimElsewhere(folder: string) {
    const node = [process.execPath, '--input-type=module', '-e', claimer(folder)];
    const child = spawn('unshare', ['-n', ...node], { stdio: ['ignore', 'pipe', 'inherit'] });
    const ended = new Promise<void>((resolve) => child.once('close', () => resolve()));
    const kill = (): Promise<void> => {
      child.kill('SIGKILL');
      return ended;
    };
    onTestFinished(kill);
    const word = new Promise<string>((resolve) => {
      child.stdout.once('data', (text: Buffer) => resolve(text.toString().trim()));
    });
    return { word, kill };
  }

  it.runIf(mayUnshare)(
    'excludes the other namespace until its holder is killed, even under a long path',
    async () => {
      const deep = join(newFolder(), 'x'.repeat(100), 'y'.repeat(100));
      mkdirSync(deep, { recursive: true });
      for (const folder of [newFolder(), deep]) {
        const elsewhere = claimElsewhere(folder);
        expect(await elsewhere.word).toBe('claimed');
        expect(await claim(lockFolder, folder)).toBeInstanceOf(StoreLocked);
        await elsewhere.kill();
        const held = await claim(lockFolder, folder);
        expect(held).toBeInstanceOf(Function);
        expect(await claimElsewhere(folder).word).toBe('RAFT_STORE_LOCKED');
        await giveUp(held);
        expect(readdirSync(folder)).toEqual([]);
      }
    },
  );

  it.runIf(mayUnshare)('goes to exactly one of several processes that find it stale', async () => {
    const folder = newFolder();
    const stale = claimElsewhere(folder);
    await stale.word;
    await stale.kill();
    const words = await Promise.all(Array.from({ length: 4 }, () => claimElsewhere(folder).word));
    expect(words.sort()).toEqual([...Array(3).fill('RAFT_STORE_LOCKED'), 'claimed']);
  });

  it.runIf(isLinux)('goes to exactly one of several competing lock sockets', async () => {
    const folder = newFolder();
    for (let round = 0; round < 5; round++) {
      const signs = await Promise.all(Array.from({ length: 8 }, () => putUpSign(folder)));
      const up = signs.filter((sign) => sign !== undefined);
      expect(up.length).toBe(1);
      await up[0]!();
    }
    expect(readdirSync(folder)).toEqual([]);
  });
});

describe('the PID file lock', () => {
  const lockOf = (folder: string): string => join(folder, lockName);

  it('contains the PID, and is removed on release', async () => {
    const folder = newFolder();
    const held = await claim(lockByFile, folder);
    expect(readFileSync(lockOf(folder), 'utf8')).toBe(`${process.pid}\n`);
    await giveUp(held);
    expect(existsSync(lockOf(folder))).toBe(false);
  });

  it('is taken over if its process is gone or it holds no valid PID', async () => {
    for (const owner of [`${goneProcess()}\n`, '', 'nonsense', '-1', '0']) {
      const folder = newFolder();
      writeFileSync(lockOf(folder), owner);
      expect(await claim(lockByFile, folder), owner).toBeInstanceOf(Function);
      expect(readFileSync(lockOf(folder), 'utf8')).toBe(`${process.pid}\n`);
    }
  });

  it('is taken over from an earlier process with the same PID', async () => {
    const folder = newFolder();
    writeFileSync(lockOf(folder), `${process.pid}\n`);
    expect(await claim(lockByFile, folder)).toBeInstanceOf(Function);
  });

  it('is not taken from a running process', async () => {
    const folder = newFolder();
    writeFileSync(lockOf(folder), `${process.ppid}\n`);
    expect(await claim(lockByFile, folder)).toBeInstanceOf(StoreLocked);
    expect(readFileSync(lockOf(folder), 'utf8')).toBe(`${process.ppid}\n`);
  });

  it('is not listed among the files of the disk', async () => {
    const folder = newFolder();
    await claim(lockByFile, folder);
    const names = await new Promise((resolve) => {
      nodeDisk(folder).list((_error, list) => resolve(list));
    });
    expect(names).toEqual([]);
  });
});

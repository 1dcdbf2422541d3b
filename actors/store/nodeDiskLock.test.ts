import fs from 'node:fs';
import net from 'node:net';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { resultOf } from '../../testing/contracts/contractHelpers.js';
import {
  errorWith,
  failListening,
  spyOnBuiltin,
  temporaryFolder,
} from '../testSupport/nodeBuiltins.fixture.js';
import type { Release } from './disk.js';
import { lockByFile, lockFolder } from './nodeDiskLock.js';
import { lockFileName } from './nodeLockFile.js';
import { createLockSocket } from './nodeLockSocket.js';

const locked = { name: 'StoreLocked', code: 'RAFT_STORE_LOCKED' };

describe.runIf(process.platform === 'linux')('the lock of a folder', () => {
  const lock = (folder: string) => resultOf<Release>((done) => lockFolder(folder, done));

  it('fails for a missing folder', async () => {
    await expect(lock(join(temporaryFolder(), 'missing'))).rejects.toMatchObject({
      code: 'ENOENT',
    });
  });

  it.each([
    ['EADDRINUSE', locked],
    ['EMFILE', { code: 'EMFILE' }],
  ])('whose socket reports %s fails with %j', async (code, expected) => {
    failListening(() => true, code);
    await expect(lock(temporaryFolder())).rejects.toMatchObject(expected);
  });

  it.each(['ENOSPC', 'EMFILE'])(
    'fails and holds nothing if the socket in the folder reports %s',
    async (code) => {
      const folder = temporaryFolder();
      let isFailing = true;
      failListening((path) => isFailing && !path.startsWith('\0'), code);
      await expect(lock(folder)).rejects.toMatchObject({
        code,
        message: expect.stringMatching(/^cannot take the lock in .+: .+; .+/u),
      });
      isFailing = false;
      await new Promise<void>(await lock(folder));
    },
  );

  it('fails for a folder in which it can create nothing', async () => {
    await expect(lock('/proc/self/fdinfo')).rejects.toThrow(/^cannot take the lock in /u);
  });

  it('is refused while another container holds it, and keeps no process alive', async () => {
    const folder = temporaryFolder();
    const remove = await createLockSocket(folder);
    await expect(lock(folder)).rejects.toMatchObject(locked);
    await remove!();
    const [servers, unref] = [
      spyOnBuiltin(net, 'createServer'),
      spyOnBuiltin(net.Server.prototype, 'unref'),
    ];
    await new Promise<void>(await lock(folder));
    expect(new Set(unref.mock.contexts).size).toBe(servers.mock.calls.length);
  });
});

describe('a PID file', () => {
  const lock = (folder: string) => resultOf<Release>((done) => lockByFile(folder, done));

  it('stays with its next holder if it is released twice', async () => {
    const folder = temporaryFolder();
    const release = await lock(folder);
    await new Promise<void>(release);
    const releaseNext = await lock(folder);
    await new Promise<void>(release);
    await expect(lock(folder)).rejects.toMatchObject(locked);
    await new Promise<void>(releaseNext);
  });

  it('reports a file system without links', async () => {
    spyOnBuiltin(fs, 'linkSync', () => {
      throw errorWith('EPERM');
    });
    await expect(lock(temporaryFolder())).rejects.toMatchObject({ code: 'EPERM' });
  });

  it('fails if it cannot be read, and stays', async () => {
    const folder = temporaryFolder();
    fs.writeFileSync(join(folder, lockFileName), '');
    spyOnBuiltin(fs, 'readFileSync').mockImplementationOnce(() => {
      throw errorWith('EACCES');
    });
    await expect(lock(folder)).rejects.toMatchObject({ code: 'EACCES' });
    expect(fs.readdirSync(folder)).toEqual([lockFileName]);
  });

  it('excludes a second path to the same folder', async () => {
    const [folder, link] = [temporaryFolder(), join(temporaryFolder(), 'link')];
    fs.symlinkSync(folder, link);
    const release = await lock(folder);
    await expect(lock(link)).rejects.toMatchObject(locked);
    await new Promise<void>(release);
  });

  it.each([false, true])(
    'stays with a running process (which has just taken it: %s)',
    async (isRace) => {
      const [folder, owner] = [temporaryFolder(), `${process.pid + 1}\n`];
      fs.writeFileSync(join(folder, lockFileName), owner);
      spyOnBuiltin(process, 'kill', () => true);
      if (isRace) spyOnBuiltin(fs, 'readFileSync').mockReturnValueOnce('');
      await expect(lock(folder)).rejects.toMatchObject(locked);
      expect(fs.readFileSync(join(folder, lockFileName), 'utf8')).toBe(owner);
    },
  );

  it('that is stale is left to the process that takes it over, until that one dies', async () => {
    const folder = temporaryFolder();
    fs.writeFileSync(join(folder, lockFileName), '');
    fs.writeFileSync(join(folder, `${lockFileName}.takeover`), `${process.pid + 1}\n`);
    const kill = spyOnBuiltin(process, 'kill', () => true);
    await expect(lock(folder)).rejects.toMatchObject(locked);
    kill.mockImplementation(() => {
      throw errorWith('ESRCH');
    });
    await new Promise<void>(await lock(folder));
    expect(fs.readdirSync(folder)).toEqual([]);
  });
});

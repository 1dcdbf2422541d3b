/** Contract tests for the folder of a disk. */
import type { DiskFile, Release } from '../../actors/store/disk.js';
import { ask, codeOf, errorOf } from './ask.js';
import { decodeUtf8, encodeUtf8 } from './bytesOf.js';
import { check } from './check.js';
import { type DiskUnderTest, fileContent, fileNames } from './diskUnderTest.js';
import type { ContractTests } from './runner.js';

export const wholeFileTests: ContractTests<DiskUnderTest> = {
  async 'lists its files sorted by name'({ disk }) {
    check((await fileNames(disk)).length === 0, 'a new disk has no files');
    for (const name of ['c', 'a', 'b'])
      await ask((done) => disk.replace(name, encodeUtf8(name), done));
    check(String(await fileNames(disk)) === 'a,b,c', 'sorted');
  },

  async 'replaces the whole content of a file'({ disk, reopen }) {
    await ask((done) => disk.replace('identity', encodeUtf8('a long first text'), done));
    await ask((done) => disk.replace('identity', encodeUtf8('second'), done));
    const reopened = await reopen();
    check(
      decodeUtf8(await fileContent(reopened, 'identity')) === 'second',
      'the content is replaced',
    );
    check(String(await fileNames(reopened)) === 'identity', 'no temporary file remains');
  },

  async 'replaces a file with empty content'({ disk, reopen }) {
    await ask((done) => disk.replace('empty', new Uint8Array(0), done));
    check(
      (await fileContent(await reopen(), 'empty')).length === 0,
      'the file exists and is empty',
    );
  },

  async 'removes a file durably'({ disk, reopen }) {
    await ask<DiskFile>((done) => disk.create('log', 10, done));
    await ask((done) => disk.remove('log', done));
    check((await fileNames(disk)).length === 0, 'the file is gone immediately');
    const reopened = await reopen();
    check((await fileNames(reopened)).length === 0, 'the file is gone after a crash');
  },
};

/** The lock that gives one owner write access to the folder. */
export const folderLockTests: ContractTests<DiskUnderTest> = {
  async 'is held by one owner at a time'({ disk }) {
    const error = await errorOf<Release>((done) => disk.prepare(done));
    check(
      codeOf(error) === 'RAFT_STORE_LOCKED',
      `rejected with RAFT_STORE_LOCKED, not ${String(error)}`,
    );
    check(error?.message.includes(disk.place) === true, 'the message names the folder');
    check(!error!.message.includes('\n'), 'the message is one line');
  },

  async 'can be acquired again after release, with the files intact'({ disk, release }) {
    await ask((done) => disk.replace('identity', encodeUtf8('kept'), done));
    await new Promise<void>((resolve) => release(resolve));
    await ask<Release>((done) => disk.prepare(done));
    check(decodeUtf8(await fileContent(disk, 'identity')) === 'kept', 'the file is intact');
  },

  async 'stays with its new owner if a former owner releases it again'({ disk, release }) {
    await new Promise<void>((resolve) => release(resolve));
    await ask<Release>((done) => disk.prepare(done));
    await new Promise<void>((resolve) => release(resolve));
    const error = await errorOf<Release>((done) => disk.prepare(done));
    check(error !== undefined, 'the second owner still holds the lock');
  },

  async 'does not prevent listing the folder'({ disk }) {
    await errorOf<Release>((done) => disk.prepare(done));
    check((await fileNames(disk)).length === 0, 'the folder can be listed');
  },
};

export const errorCodeTests: ContractTests<DiskUnderTest> = {
  async 'fails with ENOENT for a missing file'({ disk }) {
    const codes = [
      codeOf(await errorOf((done) => disk.read('absent', done))),
      codeOf(await errorOf((done) => disk.open('absent', done))),
      codeOf(await errorOf((done) => disk.remove('absent', done))),
    ];
    check(String(codes) === 'ENOENT,ENOENT,ENOENT', `ENOENT, not ${String(codes)}`);
  },

  async 'fails with EEXIST when creating an existing file'({ disk }) {
    await ask((done) => disk.replace('log', encodeUtf8('dear'), done));
    const code = codeOf(await errorOf((done) => disk.create('log', 100, done)));
    check(code === 'EEXIST', `EEXIST, not ${code}`);
    check(decodeUtf8(await fileContent(disk, 'log')) === 'dear', 'the file is intact');
  },
};

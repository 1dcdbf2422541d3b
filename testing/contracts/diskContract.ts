/** The contract tests that any `Disk` implementation must pass. They work with any test runner. */
import type {
  Disk,
  DiskFile,
  GrowingFile,
  ReadableFile,
  Release,
} from '../../actors/store/disk.js';
import {
  check,
  checkAll,
  codeOf,
  decodeUtf8,
  encodeUtf8,
  errorOf,
  resultOf,
} from './contractHelpers.js';
import { type ContractTests, type Runner, registerTests } from './runner.js';

/** A prepared, empty disk, and a way to reopen it after a crash. */
export interface DiskUnderTest {
  /** The disk. {@link Disk.prepare} has completed, and the test has exclusive use of it. */
  readonly disk: Disk;
  /** The function that `prepare` returned, which releases the lock on the folder. */
  readonly release: Release;
  /**
   * Simulates a machine crash that loses all unsynced data, and returns a newly prepared disk on
   * the same folder. If a crash cannot be simulated, end the process or close all handles instead;
   * the tests then prove less. The previous disk is not used again. May be called several times.
   */
  readonly reopen: () => Promise<Disk>;
  /** Cleans up after a test, whether it passed or failed. */
  readonly close?: () => Promise<void>;
}

const wholeFileTests: ContractTests<DiskUnderTest> = {
  async 'lists its files sorted by name'({ disk }) {
    check((await fileNames(disk)).length === 0, 'a new disk has no files');
    for (const name of ['c', 'a', 'b'])
      await resultOf((done) => disk.replace(name, encodeUtf8(name), done));
    check(String(await fileNames(disk)) === 'a,b,c', 'sorted');
  },

  async 'replaces the whole content of a file'({ disk, reopen }) {
    await resultOf((done) => disk.replace('identity', encodeUtf8('a long first text'), done));
    await resultOf((done) => disk.replace('identity', encodeUtf8('second'), done));
    const reopened = await reopen();
    check((await fileText(reopened, 'identity')) === 'second', 'the content is replaced');
    check(String(await fileNames(reopened)) === 'identity', 'no temporary file remains');
  },

  async 'replaces a file with empty content'({ disk, reopen }) {
    await resultOf((done) => disk.replace('empty', new Uint8Array(0), done));
    const bytes = await fileContent(await reopen(), 'empty');
    check(bytes.length === 0, 'the file exists and is empty');
  },

  async 'removes a file durably'({ disk, reopen }) {
    await resultOf<DiskFile>((done) => disk.create('log', 10, done));
    await resultOf((done) => disk.remove('log', done));
    check((await fileNames(disk)).length === 0, 'the file is gone immediately');
    const reopened = await reopen();
    check((await fileNames(reopened)).length === 0, 'the file is gone after a crash');
  },
};

/** Tests of the lock that gives one owner write access to the folder. */
const folderLockTests: ContractTests<DiskUnderTest> = {
  async 'is held by one owner at a time'({ disk }) {
    const error = await errorOf<Release>((done) => disk.prepare(done));
    const isLocked = codeOf(error) === 'RAFT_STORE_LOCKED';
    check(isLocked, `rejected with RAFT_STORE_LOCKED, not ${String(error)}`);
    check(error?.message.includes(disk.place) === true, 'the message names the folder');
    check(!error!.message.includes('\n'), 'the message is one line');
  },

  async 'can be acquired again after release, with the files intact'({ disk, release }) {
    await resultOf((done) => disk.replace('identity', encodeUtf8('kept'), done));
    await new Promise<void>((resolve) => release(resolve));
    await resultOf<Release>((done) => disk.prepare(done));
    check((await fileText(disk, 'identity')) === 'kept', 'the file is intact');
  },

  async 'stays with its new owner if a former owner releases it again'({ disk, release }) {
    await new Promise<void>((resolve) => release(resolve));
    await resultOf<Release>((done) => disk.prepare(done));
    await new Promise<void>((resolve) => release(resolve));
    const error = await errorOf<Release>((done) => disk.prepare(done));
    check(error !== undefined, 'the second owner still holds the lock');
  },

  async 'does not prevent listing the folder'({ disk }) {
    await errorOf<Release>((done) => disk.prepare(done));
    check((await fileNames(disk)).length === 0, 'the folder can be listed');
  },
};

const errorCodeTests: ContractTests<DiskUnderTest> = {
  async 'fails with ENOENT for a missing file'({ disk }) {
    const codes = [
      codeOf(await errorOf((done) => disk.read('absent', done))),
      codeOf(await errorOf((done) => disk.open('absent', done))),
      codeOf(await errorOf((done) => disk.remove('absent', done))),
    ];
    check(String(codes) === 'ENOENT,ENOENT,ENOENT', `ENOENT, not ${String(codes)}`);
  },

  async 'fails with EEXIST when creating an existing file'({ disk }) {
    await resultOf((done) => disk.replace('log', encodeUtf8('dear'), done));
    const code = codeOf(await errorOf((done) => disk.create('log', 100, done)));
    check(code === 'EEXIST', `EEXIST, not ${code}`);
    check((await fileText(disk, 'log')) === 'dear', 'the file is intact');
  },
};

const randomAccessTests: ContractTests<DiskUnderTest> = {
  async 'creates a file filled with zeros'({ disk, reopen }) {
    const file = await resultOf<DiskFile>((done) => disk.create('log', 1_000, done));
    check(file.name === 'log', 'the file has the given name');
    const bytes = await fileContent(await reopen(), 'log');
    const isZeroed = bytes.length === 1_000 && bytes.every((byte) => byte === 0);
    check(isZeroed, 'the file contains only zeros');
  },

  async 'keeps synced data across a crash'({ disk, reopen }) {
    const file = await resultOf<DiskFile>((done) => disk.create('log', 2_000, done));
    await resultOf((done) => file.write(500, encodeUtf8('synced'), done));
    await resultOf((done) => file.sync(done));
    const bytes = await fileContent(await reopen(), 'log');
    check(bytes.length === 2_000, 'the length is unchanged');
    check(decodeUtf8(bytes.subarray(500, 506)) === 'synced', 'the bytes are at the given offset');
    check(bytes.filter((byte) => byte !== 0).length === 6, 'all other bytes are zero');
  },

  async 'makes a write visible as soon as it completes'({ disk }) {
    const file = await resultOf<DiskFile>((done) => disk.create('log', 100, done));
    await resultOf((done) => file.write(10, encodeUtf8('seen'), done));
    const bytes = await fileContent(disk, 'log');
    check(decodeUtf8(bytes.subarray(10, 14)) === 'seen', 'the write can be read');
  },

  async 'overwrites a range without changing the bytes around it'({ disk, reopen }) {
    const file = await resultOf<DiskFile>((done) => disk.create('log', 10, done));
    for (const text of ['0123456789', 'abc']) {
      await resultOf((done) => file.write(0, encodeUtf8(text), done));
      await resultOf((done) => file.sync(done));
    }
    check((await fileText(await reopen(), 'log')) === 'abc3456789', 'the tail is intact');
  },

  async 'extends a file on a write past its end'({ disk, reopen }) {
    const file = await resultOf<DiskFile>((done) => disk.create('log', 10, done));
    await resultOf((done) => file.write(8, encodeUtf8('grown'), done));
    await resultOf((done) => file.sync(done));
    const bytes = await fileContent(await reopen(), 'log');
    const isExtended = bytes.length === 13 && decodeUtf8(bytes.subarray(8)) === 'grown';
    check(isExtended, 'the file ends where the write ends');
  },

  async 'writes a megabyte'({ disk, reopen }) {
    const largeBytes = new Uint8Array(1024 * 1024).map((_, i) => i % 251);
    const file = await resultOf<DiskFile>((done) => disk.create('log', 4_096, done));
    await resultOf((done) => file.write(100, largeBytes, done));
    await resultOf((done) => file.sync(done));
    const bytes = await fileContent(await reopen(), 'log');
    check(bytes.length === 100 + largeBytes.length, 'the file has the full length');
    checkAll(largeBytes, (byte, i) => byte === bytes[100 + i], 'every byte matches');
  },

  async 'opens an existing file for writing'({ disk, reopen }) {
    await resultOf<DiskFile>((done) => disk.create('log', 100, done));
    const file = await resultOf<DiskFile>((done) => disk.open('log', done));
    await resultOf((done) => file.write(0, encodeUtf8('again'), done));
    await resultOf((done) => file.sync(done));
    await resultOf((done) => file.close(done));
    const bytes = await fileContent(await reopen(), 'log');
    check(decodeUtf8(bytes.subarray(0, 5)) === 'again', 'it is saved');
  },
};

/** Tests of files that are appended to under a temporary name and then committed. */
const growingFileTests: ContractTests<DiskUnderTest> = {
  async 'appear under their final name on commit'({ disk, reopen }) {
    const file = await growFile(disk, 'part', 'one ', '', 'two');
    await resultOf((done) => file.commit('whole', done));
    check(String(await fileNames(disk)) === 'whole', 'only the final name exists');
    const reopened = await reopen();
    check((await fileText(reopened, 'whole')) === 'one two', 'the content survives a crash');
    check(String(await fileNames(reopened)) === 'whole', 'no other file exists');
  },

  async 'replace an existing file on commit'({ disk, reopen }) {
    await resultOf((done) => disk.replace('whole', encodeUtf8('a longer text than that'), done));
    const file = await growFile(disk, 'part', 'new');
    await resultOf((done) => file.commit('whole', done));
    check((await fileText(await reopen(), 'whole')) === 'new', 'replaced');
  },

  async 'do not replace a file before they are committed'({ disk, reopen }) {
    await resultOf((done) => disk.replace('whole', encodeUtf8('old'), done));
    await growFile(disk, 'part', 'new');
    check((await fileText(await reopen(), 'whole')) === 'old', 'the old file remains');
  },

  async 'leave nothing behind when abandoned'({ disk, reopen }) {
    const file = await growFile(disk, 'part', 'some');
    await new Promise<void>((resolve) => file.abandon(resolve));
    check((await fileNames(disk)).length === 0, 'no file remains');
    check((await fileNames(await reopen())).length === 0, 'no file remains after a crash');
  },

  async 'may be empty or large'({ disk, reopen }) {
    const empty = await growFile(disk, 'a.part');
    await resultOf((done) => empty.commit('a', done));
    const chunk = new Uint8Array(700_000).map((_, i) => i % 251);
    const file = await resultOf<GrowingFile>((done) => disk.grow('b.part', done));
    for (let i = 0; i < 4; i++) await resultOf((done) => file.write(chunk, done));
    await resultOf((done) => file.commit('b', done));
    const reopened = await reopen();
    check((await fileContent(reopened, 'a')).length === 0, 'the empty file is empty');
    const bytes = await fileContent(reopened, 'b');
    check(bytes.length === 2_800_000, 'the large file is complete');
    checkAll(bytes, (byte, i) => byte === (i % 700_000) % 251, 'every byte matches');
  },

  async 'fail with EEXIST if their temporary name exists'({ disk }) {
    await resultOf((done) => disk.replace('dear', encodeUtf8('dear'), done));
    const code = codeOf(await errorOf<GrowingFile>((done) => disk.grow('dear', done)));
    check(code === 'EEXIST', `EEXIST, not ${code}`);
  },
};

const partialReadTests: ContractTests<DiskUnderTest> = {
  async 'return the requested range, truncated at the end of the file'({ disk }) {
    await resultOf((done) => disk.replace('text', encodeUtf8('0123456789'), done));
    const file = await resultOf<ReadableFile>((done) => disk.openToRead('text', done));
    check(file.length === 10, 'the file reports its length');
    const parts = [
      await readPart(file, 0, 4),
      await readPart(file, 4, 1),
      await readPart(file, 8, 2 ** 40),
    ];
    check(String(parts) === '0123,4,89', `not ${String(parts)}`);
    for (const offset of [10, 99])
      check((await readPart(file, offset, 5)) === '', 'empty past end');
    await new Promise<void>((resolve) => file.close(resolve));
  },

  async 'keep working after the file is removed or replaced'({ disk }) {
    for (const name of ['removed', 'replaced'])
      await resultOf((done) => disk.replace(name, encodeUtf8('before'), done));
    const removedFile = await resultOf<ReadableFile>((done) => disk.openToRead('removed', done));
    const replacedFile = await resultOf<ReadableFile>((done) => disk.openToRead('replaced', done));
    await resultOf((done) => disk.remove('removed', done));
    await resultOf((done) => disk.replace('replaced', encodeUtf8('after!'), done));
    check((await readPart(removedFile, 0, 6)) === 'before', 'the removed file is readable');
    check((await readPart(replacedFile, 0, 6)) === 'before', 'the replaced file is readable');
    for (const file of [removedFile, replacedFile])
      await new Promise<void>((resolve) => file.close(resolve));
  },

  async 'fail with ENOENT for a missing file'({ disk }) {
    const code = codeOf(await errorOf<ReadableFile>((done) => disk.openToRead('absent', done)));
    check(code === 'ENOENT', `ENOENT, not ${code}`);
  },
};

function fileContent(disk: Disk, name: string): Promise<Uint8Array> {
  return resultOf((done) => disk.read(name, done));
}

function fileNames(disk: Disk): Promise<readonly string[]> {
  return resultOf((done) => disk.list(done));
}

async function fileText(disk: Disk, name: string): Promise<string> {
  return decodeUtf8(await fileContent(disk, name));
}

async function growFile(disk: Disk, name: string, ...texts: string[]): Promise<GrowingFile> {
  const file = await resultOf<GrowingFile>((done) => disk.grow(name, done));
  for (const text of texts) await resultOf((done) => file.write(encodeUtf8(text), done));
  return file;
}

async function readPart(file: ReadableFile, offset: number, length: number): Promise<string> {
  return decodeUtf8(await resultOf<Uint8Array>((done) => file.read(offset, length, done)));
}

/**
 * Registers one test with `runner` for each guarantee of a {@link Disk}. Every test runs on a fresh
 * disk from `make`.
 *
 * @example
 * ```ts
 * import { describe, it } from 'node:test';
 * import { type DiskUnderTest, diskContract } from 'raftchart/testing';
 *
 * // Registers the tests of a disk. `make` returns a prepared, empty one.
 * export function testDisk(make: () => Promise<DiskUnderTest>) {
 *   describe('my disk', () => diskContract(make, { describe, it }));
 * }
 * ```
 */
export function diskContract(make: () => Promise<DiskUnderTest>, runner: Runner): void {
  const end = async (subject: DiskUnderTest): Promise<void> => subject.close?.();
  const groups = {
    'random-access files': randomAccessTests,
    'whole files': wholeFileTests,
    'growing files': growingFileTests,
    'partial reads': partialReadTests,
    'the folder lock': folderLockTests,
    errors: errorCodeTests,
  };
  registerTests(runner, { make, end }, groups);
}

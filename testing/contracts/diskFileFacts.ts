/** Contract tests for the files of a disk. */
import type { Disk, DiskFile, GrowingFile, ReadableFile } from '../../actors/store/disk.js';
import { ask, codeOf, refusal } from './ask.js';
import { bytesOf, textOf } from './bytesOf.js';
import { check } from './check.js';
import { content, type DiskUnderTest, names } from './diskUnderTest.js';
import type { Facts } from './runner.js';

export const fileFacts: Facts<DiskUnderTest> = {
  async 'creates a file filled with zeros'({ disk, reopen }) {
    const file = await ask<DiskFile>((done) => disk.create('log', 1_000, done));
    check(file.name === 'log', 'the file has the given name');
    const found = await content(await reopen(), 'log');
    check(
      found.length === 1_000 && found.every((byte) => byte === 0),
      'the file contains only zeros',
    );
  },

  async 'keeps synced data across a crash'({ disk, reopen }) {
    const file = await ask<DiskFile>((done) => disk.create('log', 2_000, done));
    await ask((done) => file.write(500, bytesOf('synced'), done));
    await ask((done) => file.sync(done));
    const found = await content(await reopen(), 'log');
    check(found.length === 2_000, 'the length is unchanged');
    check(textOf(found.subarray(500, 506)) === 'synced', 'the bytes are at the given offset');
    check(found.filter((byte) => byte !== 0).length === 6, 'all other bytes are zero');
  },

  async 'makes a write visible as soon as it completes'({ disk }) {
    const file = await ask<DiskFile>((done) => disk.create('log', 100, done));
    await ask((done) => file.write(10, bytesOf('seen'), done));
    check(
      textOf((await content(disk, 'log')).subarray(10, 14)) === 'seen',
      'the write can be read',
    );
  },

  async 'overwrites a range without changing the bytes around it'({ disk, reopen }) {
    const file = await ask<DiskFile>((done) => disk.create('log', 10, done));
    for (const text of ['0123456789', 'abc']) {
      await ask((done) => file.write(0, bytesOf(text), done));
      await ask((done) => file.sync(done));
    }
    check(textOf(await content(await reopen(), 'log')) === 'abc3456789', 'the tail is intact');
  },

  async 'extends a file on a write past its end'({ disk, reopen }) {
    const file = await ask<DiskFile>((done) => disk.create('log', 10, done));
    await ask((done) => file.write(8, bytesOf('grown'), done));
    await ask((done) => file.sync(done));
    const found = await content(await reopen(), 'log');
    check(
      found.length === 13 && textOf(found.subarray(8)) === 'grown',
      'the file ends where the write ends',
    );
  },

  async 'writes a megabyte'({ disk, reopen }) {
    const large = new Uint8Array(1024 * 1024).map((_, i) => i % 251);
    const file = await ask<DiskFile>((done) => disk.create('log', 4_096, done));
    await ask((done) => file.write(100, large, done));
    await ask((done) => file.sync(done));
    const found = await content(await reopen(), 'log');
    check(found.length === 100 + large.length, 'the file has the full length');
    check(
      large.every((byte, i) => byte === found[100 + i]),
      'every byte matches',
    );
  },

  async 'opens an existing file for writing'({ disk, reopen }) {
    await ask<DiskFile>((done) => disk.create('log', 100, done));
    const file = await ask<DiskFile>((done) => disk.open('log', done));
    await ask((done) => file.write(0, bytesOf('again'), done));
    await ask((done) => file.sync(done));
    await ask((done) => file.close(done));
    check(textOf((await content(await reopen(), 'log')).subarray(0, 5)) === 'again', 'it is saved');
  },
};

/** Files that are appended to under a temporary name and then committed. */
export const growingFacts: Facts<DiskUnderTest> = {
  async 'appear under their final name on commit'({ disk, reopen }) {
    const file = await grown(disk, 'part', 'one ', '', 'two');
    await ask((done) => file.commit('whole', done));
    check(String(await names(disk)) === 'whole', 'only the final name exists');
    const again = await reopen();
    check(textOf(await content(again, 'whole')) === 'one two', 'the content survives a crash');
    check(String(await names(again)) === 'whole', 'no other file exists');
  },

  async 'replace an existing file on commit'({ disk, reopen }) {
    await ask((done) => disk.replace('whole', bytesOf('a longer text than that'), done));
    const file = await grown(disk, 'part', 'new');
    await ask((done) => file.commit('whole', done));
    check(textOf(await content(await reopen(), 'whole')) === 'new', 'replaced');
  },

  async 'do not replace a file before they are committed'({ disk, reopen }) {
    await ask((done) => disk.replace('whole', bytesOf('old'), done));
    await grown(disk, 'part', 'new');
    check(textOf(await content(await reopen(), 'whole')) === 'old', 'the old file remains');
  },

  async 'leave nothing behind when abandoned'({ disk, reopen }) {
    const file = await grown(disk, 'part', 'some');
    await new Promise<void>((resolve) => file.abandon(resolve));
    check((await names(disk)).length === 0, 'no file remains');
    check((await names(await reopen())).length === 0, 'no file remains after a crash');
  },

  async 'may be empty or large'({ disk, reopen }) {
    const empty = await grown(disk, 'a.part');
    await ask((done) => empty.commit('a', done));
    const piece = new Uint8Array(700_000).map((_, i) => i % 251);
    const file = await ask<GrowingFile>((done) => disk.grow('b.part', done));
    for (let i = 0; i < 4; i++) await ask((done) => file.write(piece, done));
    await ask((done) => file.commit('b', done));
    const again = await reopen();
    check((await content(again, 'a')).length === 0, 'the empty file is empty');
    const found = await content(again, 'b');
    check(found.length === 2_800_000, 'the large file is complete');
    check(
      found.every((byte, i) => byte === (i % 700_000) % 251),
      'every byte matches',
    );
  },

  async 'fail with EEXIST if their temporary name exists'({ disk }) {
    await ask((done) => disk.replace('dear', bytesOf('dear'), done));
    const code = codeOf(await refusal<GrowingFile>((done) => disk.grow('dear', done)));
    check(code === 'EEXIST', `EEXIST, not ${code}`);
  },
};

export const readingFacts: Facts<DiskUnderTest> = {
  async 'return the requested range, truncated at the end of the file'({ disk }) {
    await ask((done) => disk.replace('text', bytesOf('0123456789'), done));
    const file = await ask<ReadableFile>((done) => disk.openToRead('text', done));
    check(file.length === 10, 'the file reports its length');
    const parts = [await part(file, 0, 4), await part(file, 4, 1), await part(file, 8, 2 ** 40)];
    check(String(parts) === '0123,4,89', `not ${String(parts)}`);
    check((await part(file, 10, 5)) === '' && (await part(file, 99, 5)) === '', 'empty past end');
    await new Promise<void>((resolve) => file.close(resolve));
  },

  async 'keep working after the file is removed or replaced'({ disk }) {
    for (const name of ['removed', 'replaced'])
      await ask((done) => disk.replace(name, bytesOf('before'), done));
    const removed = await ask<ReadableFile>((done) => disk.openToRead('removed', done));
    const replaced = await ask<ReadableFile>((done) => disk.openToRead('replaced', done));
    await ask((done) => disk.remove('removed', done));
    await ask((done) => disk.replace('replaced', bytesOf('after!'), done));
    check((await part(removed, 0, 6)) === 'before', 'the removed file is readable');
    check((await part(replaced, 0, 6)) === 'before', 'the replaced file is readable');
    for (const file of [removed, replaced])
      await new Promise<void>((resolve) => file.close(resolve));
  },

  async 'fail with ENOENT for a missing file'({ disk }) {
    const code = codeOf(await refusal<ReadableFile>((done) => disk.openToRead('absent', done)));
    check(code === 'ENOENT', `ENOENT, not ${code}`);
  },
};

async function grown(disk: Disk, name: string, ...texts: string[]): Promise<GrowingFile> {
  const file = await ask<GrowingFile>((done) => disk.grow(name, done));
  for (const text of texts) await ask((done) => file.write(bytesOf(text), done));
  return file;
}

async function part(file: ReadableFile, offset: number, length: number): Promise<string> {
  return textOf(await ask<Uint8Array>((done) => file.read(offset, length, done)));
}

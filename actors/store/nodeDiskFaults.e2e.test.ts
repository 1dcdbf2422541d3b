import fs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeEach, describe, expect, it } from 'vitest';
import type { DiskFile, Done, GrowingFile } from './disk.js';
import { nodeDisk } from './nodeDisk.js';

/** Bytes that the fake file system accepts per write, and in total. */
const limits = { pieceBytes: Number.POSITIVE_INFINITY, leftBytes: Number.POSITIVE_INFINITY };

/** The original `fs` functions, which the fakes below replace for all importers. */
const real = { read: fs.read, write: fs.write };
type Answer = (error: Error | null, written: number) => void;
type Words = [file: number, bytes: Uint8Array, from: number, length: number, position: number];

function write(...[file, bytes, from, length, position, answer]: [...Words, Answer]): void {
  const taken = Math.min(length, limits.pieceBytes, limits.leftBytes);
  limits.leftBytes -= taken;
  if (taken > 0) real.write(file, bytes, from, taken, position, answer);
  else answer(Object.assign(new Error('full'), { code: 'ENOSPC' }), 0);
}

/** Skips very large reads to save time, leaving the buffer zeroed. */
function read(...[file, bytes, from, length, position, answer]: [...Words, Answer]): void {
  if (length > 2 ** 31 - 1) throw new RangeError('Node reads less than 2 GiB at a time');
  if (length > 2 ** 29) setImmediate(answer, null, length);
  else real.read(file, bytes, from, length, position, answer);
}

Object.assign(fs, { read, write });
syncBuiltinESMExports();

const folder = fs.mkdtempSync(join(tmpdir(), 'raftchart-faults-'));
afterAll(() => {
  Object.assign(fs, real);
  syncBuiltinESMExports();
  fs.rmSync(folder, { recursive: true });
});
beforeEach(() => {
  limits.pieceBytes = Number.POSITIVE_INFINITY;
  limits.leftBytes = Number.POSITIVE_INFINITY;
});

function ask<T = void>(operation: (done: Done<T>) => void): Promise<T> {
  return new Promise((resolve, reject) => {
    operation((error, result) => (error === undefined ? resolve(result) : reject(error)));
  });
}

describe('nodeDisk with short reads, short writes and a full disk', () => {
  const disk = nodeDisk(folder);

  it('continues a short write', async () => {
    limits.pieceBytes = 7;
    const text = 'what does not go into one write goes into several';
    const file = await ask<DiskFile>((done) => disk.create('short', 100, done));
    await ask((done) => file.write(3, new TextEncoder().encode(text), done));
    await ask((done) => file.close(done));
    const found = fs.readFileSync(join(folder, 'short'), 'utf8');
    expect([found.length, found.replaceAll('\0', '')]).toEqual([100, text]);
  });

  it('reads 2 GiB or more in chunks', async () => {
    const size = 2 ** 31 + 5;
    fs.writeFileSync(join(folder, 'huge'), '');
    fs.truncateSync(join(folder, 'huge'), size);
    const bytes = await ask<Uint8Array>((done) => disk.read('huge', done));
    expect(bytes.length).toBe(size);
  });

  it('removes a new file if its preallocation runs out of space', async () => {
    limits.leftBytes = 3 * 1024 * 1024;
    const creating = ask<DiskFile>((done) => disk.create('large', 5 * 1024 * 1024, done));
    await expect(creating).rejects.toMatchObject({ code: 'ENOSPC' });
    expect(fs.existsSync(join(folder, 'large'))).toBe(false);
  });

  it('removes an abandoned growing file that ran out of space', async () => {
    const file = await ask<GrowingFile>((done) => disk.grow('snapshot.part', done));
    await ask((done) => file.write(new Uint8Array(1_000), done));
    limits.leftBytes = 500;
    const writing = ask((done) => file.write(new Uint8Array(1_000), done));
    await expect(writing).rejects.toMatchObject({ code: 'ENOSPC' });
    await new Promise<void>((resolve) => file.abandon(resolve));
    expect(fs.existsSync(join(folder, 'snapshot.part'))).toBe(false);
  });

  it('removes a growing file that cannot be renamed', async () => {
    const file = await ask<GrowingFile>((done) => disk.grow('snapshot.part', done));
    fs.mkdirSync(join(folder, 'taken'));
    await expect(ask((done) => file.commit('taken', done))).rejects.toThrow(
      `cannot write taken in ${folder}: `,
    );
    expect(fs.existsSync(join(folder, 'snapshot.part'))).toBe(false);
  });

  it('keeps the old file if its replacement runs out of space', async () => {
    await ask((done) => disk.replace('identity', new Uint8Array([1]), done));
    limits.leftBytes = 1;
    const replacing = ask((done) => disk.replace('identity', new Uint8Array([2, 2]), done));
    await expect(replacing).rejects.toMatchObject({ code: 'ENOSPC' });
    expect([...fs.readFileSync(join(folder, 'identity'))]).toEqual([1]);
  });
});

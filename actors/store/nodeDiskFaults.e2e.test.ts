import fs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeEach, describe, expect, it, onTestFinished } from 'vitest';
import { eventually } from '../../testSupport/eventually.js';
import { slow } from '../../testSupport/sampling.js';
import { entry, identity } from '../testSupport/walHistory.fixture.js';
import type { Disk, DiskFile, Done, GrowingFile, ReadableFile, Release } from './disk.js';
import type { Recovered, SnapshotWriter } from './logStore.js';
import { nodeDisk } from './nodeDisk.js';
import { segmentName } from './wal/walFormat.js';
import { walStore } from './wal/walStore.js';

/** Bytes that the fake file system accepts per write, and in total. */
const limits = { bytesPerWrite: Number.POSITIVE_INFINITY, freeBytes: Number.POSITIVE_INFINITY };

/** The original `fs` functions, which the fakes below replace for all importers. */
const originalFs = { read: fs.read, write: fs.write };
type IoCallback = (error: Error | null, written: number) => void;
type IoArguments = [
  file: number,
  bytes: Uint8Array,
  from: number,
  length: number,
  position: number,
];

function write(
  ...[file, bytes, from, length, position, callback]: [...IoArguments, IoCallback]
): void {
  const acceptedBytes = Math.min(length, limits.bytesPerWrite, limits.freeBytes);
  limits.freeBytes -= acceptedBytes;
  if (acceptedBytes > 0) originalFs.write(file, bytes, from, acceptedBytes, position, callback);
  else callback(Object.assign(new Error('full'), { code: 'ENOSPC' }), 0);
}

/** Skips very large reads to save time, leaving the buffer zeroed. */
function read(
  ...[file, bytes, from, length, position, callback]: [...IoArguments, IoCallback]
): void {
  if (length > 2 ** 31 - 1) throw new RangeError('Node reads less than 2 GiB at a time');
  if (length > 2 ** 29) setImmediate(callback, null, length);
  else originalFs.read(file, bytes, from, length, position, callback);
}

Object.assign(fs, { read, write });
syncBuiltinESMExports();

const folder = fs.mkdtempSync(join(tmpdir(), 'raftchart-faults-'));
afterAll(() => {
  Object.assign(fs, originalFs);
  syncBuiltinESMExports();
  fs.rmSync(folder, { recursive: true });
});
beforeEach(() => {
  limits.bytesPerWrite = Number.POSITIVE_INFINITY;
  limits.freeBytes = Number.POSITIVE_INFINITY;
});

function promisify<T = void>(operation: (done: Done<T>) => void): Promise<T> {
  return new Promise((resolve, reject) => {
    operation((error, result) => (error === undefined ? resolve(result) : reject(error)));
  });
}

describe('nodeDisk with short reads, short writes and a full disk', () => {
  const disk = nodeDisk(folder);

  it('continues a short write', async () => {
    limits.bytesPerWrite = 7;
    const text = 'what does not go into one write goes into several';
    const file = await promisify<DiskFile>((done) => disk.create('short', 100, done));
    await promisify((done) => file.write(3, new TextEncoder().encode(text), done));
    await promisify((done) => file.close(done));
    const content = fs.readFileSync(join(folder, 'short'), 'utf8');
    expect([content.length, content.replaceAll('\0', '')]).toEqual([100, text]);
  });

  it('reads 2 GiB or more in chunks', slow, async () => {
    const size = 2 ** 31 + 5;
    fs.writeFileSync(join(folder, 'huge'), '');
    fs.truncateSync(join(folder, 'huge'), size);
    const bytes = await promisify<Uint8Array>((done) => disk.read('huge', done));
    expect(bytes.length).toBe(size);
  });

  it('removes a new file if its preallocation runs out of space', async () => {
    limits.freeBytes = 3 * 1024 * 1024;
    const creating = promisify<DiskFile>((done) => disk.create('large', 5 * 1024 * 1024, done));
    await expect(creating).rejects.toMatchObject({ code: 'ENOSPC' });
    expect(fs.existsSync(join(folder, 'large'))).toBe(false);
  });

  it('removes an abandoned growing file that ran out of space', async () => {
    const file = await promisify<GrowingFile>((done) => disk.grow('snapshot.part', done));
    await promisify((done) => file.write(new Uint8Array(1_000), done));
    limits.freeBytes = 500;
    const writing = promisify((done) => file.write(new Uint8Array(1_000), done));
    await expect(writing).rejects.toMatchObject({ code: 'ENOSPC' });
    await new Promise<void>((resolve) => file.abandon(resolve));
    expect(fs.existsSync(join(folder, 'snapshot.part'))).toBe(false);
  });

  it('removes a growing file that cannot be renamed', async () => {
    const file = await promisify<GrowingFile>((done) => disk.grow('snapshot.part', done));
    fs.mkdirSync(join(folder, 'taken'));
    await expect(promisify((done) => file.commit('taken', done))).rejects.toThrow(
      `cannot write taken in ${folder}: `,
    );
    expect(fs.existsSync(join(folder, 'snapshot.part'))).toBe(false);
  });

  it('keeps the old file if its replacement runs out of space', async () => {
    await promisify((done) => disk.replace('identity', new Uint8Array([1]), done));
    limits.freeBytes = 1;
    const replacing = promisify((done) => disk.replace('identity', new Uint8Array([2, 2]), done));
    await expect(replacing).rejects.toMatchObject({ code: 'ENOSPC' });
    expect([...fs.readFileSync(join(folder, 'identity'))]).toEqual([1]);
  });
});

describe('nodeDisk reports each failure of a call that makes data durable', () => {
  const bytes = Uint8Array.of(1);
  const operations: Record<string, (disk: Disk) => Promise<unknown>> = {
    async create(disk) {
      const file = await promisify<DiskFile>((done) => disk.create('new', 100, done));
      await promisify((done) => file.close(done));
    },
    async open(disk) {
      const file = await promisify<DiskFile>((done) => disk.open('old', done));
      await promisify((done) => file.close(done));
    },
    async grow(disk) {
      const file = await promisify<GrowingFile>((done) => disk.grow('part', done));
      await promisify((done) => file.write(bytes, done));
      await promisify((done) => file.commit('new', done));
    },
    async prepare({ place }) {
      const release = await promisify<Release>((done) => nodeDisk(join(place, 'a')).prepare(done));
      await new Promise<void>(release);
    },
    replace: (disk) => promisify((done) => disk.replace('old', bytes, done)),
    remove: (disk) => promisify((done) => disk.remove('old', done)),
  };

  it.each([
    ['create', 'fdatasync fsync fsync'],
    ['open', 'fsync'],
    ['grow', 'fsync rename fsync'],
    ['prepare', 'fsync'],
    ['replace', 'fsync fsync rename fsync'],
    ['remove', 'fsync'],
  ])('%s: %s', async (name, expected) => {
    const originals = { fsync: fs.fsync, fdatasync: fs.fdatasync, rename: fs.rename };
    onTestFinished(() => {
      Object.assign(fs, originals);
      syncBuiltinESMExports();
    });
    const calls: string[] = [];
    let failingCall = 0;
    for (const [call, original] of Object.entries(originals)) {
      const fake = (...args: any[]) =>
        calls.push(call) === failingCall
          ? args.at(-1)(Object.assign(new Error('broken'), { code: 'EIO' }))
          : Reflect.apply(original, fs, args);
      Object.assign(fs, { [call]: fake });
    }
    syncBuiltinESMExports();
    const run = () => {
      const place = fs.mkdtempSync(join(folder, name));
      fs.writeFileSync(join(place, 'old'), bytes);
      calls.length = 0;
      return operations[name]!(nodeDisk(place));
    };
    await run();
    expect(calls.join(' ')).toBe(expected);
    for (failingCall = calls.length; failingCall > 0; failingCall--)
      await expect(run()).rejects.toMatchObject({ code: 'EIO' });
  });
});

it('a folder that is gone has no space and no files, and cannot be synced', async () => {
  const disk = nodeDisk(join(folder, 'gone'));
  const spaces = [disk, nodeDisk(folder)].map((it) => new Promise((done) => it.space!(done)));
  expect(await Promise.all(spaces)).toMatchObject([undefined, { freeBytes: expect.any(Number) }]);
  await expect(promisify<readonly string[]>((done) => disk.list(done))).rejects.toThrow(
    'list the files',
  );
  await expect(promisify<DiskFile>((done) => disk.open('x', done))).rejects.toThrow(
    'sync the folder',
  );
});

it('a read reports an error, and invents no bytes for a file that has shrunk', async () => {
  const [disk, path] = [nodeDisk(folder), join(folder, 'shrinking')];
  fs.writeFileSync(path, Uint8Array.of(1, 2, 3));
  const file = await promisify<ReadableFile>((done) => disk.openToRead('shrinking', done));
  fs.truncateSync(path, 1);
  expect(await promisify<Uint8Array>((done) => file.read(0, 3, done))).toEqual(Uint8Array.of(1));
  await new Promise<void>((done) => file.close(done));
  await expect(promisify<Uint8Array>((done) => disk.read('.', done))).rejects.toThrow(
    'cannot read',
  );
});

/** Returns a new store, which is closed when the test ends. */
async function bootstrapStore(options: Parameters<typeof walStore>[0]) {
  const store = walStore(options);
  await promisify<Recovered>((done) => store.open(done));
  await promisify((done) => store.found(identity, 1, [], done));
  onTestFinished(() => new Promise<void>((done) => store.close(done)));
  return store;
}

/** Until the test ends, each `open` that `shouldFail` selects gets EMFILE. */
function exhaustDescriptors(shouldFail: (path: string, flags: unknown) => boolean): void {
  const { open } = fs;
  const fake = (path: string, flags: unknown, ...rest: any[]): void => {
    if (!shouldFail(path, flags)) return Reflect.apply(open, fs, [path, flags, ...rest]);
    setImmediate(() => rest.at(-1)(Object.assign(new Error('too many files'), { code: 'EMFILE' })));
  };
  Object.assign(fs, { open: fake });
  syncBuiltinESMExports();
  onTestFinished(() => {
    Object.assign(fs, { open });
    syncBuiltinESMExports();
  });
}

it.each(['creates', 'deletes'])('a store survives EMFILE while it %s a segment', async (verb) => {
  const place = fs.mkdtempSync(join(folder, verb));
  const pathOf = (segment: number) => join(place, segmentName(segment));
  const store = await bootstrapStore({
    disk: nodeDisk(place),
    segmentBytes: 2_048,
    segmentRecordsMax: 1,
  });
  let hasStruck = false;
  exhaustDescriptors((path, flags) => {
    if (hasStruck) return false;
    hasStruck =
      verb === 'creates' ? path === pathOf(3) && flags !== 'wx' : !fs.existsSync(pathOf(1));
    return hasStruck;
  });
  const entries = [1, 2, 3].map((index) => entry(index, 1, Uint8Array.of(1)));
  const failures: Error[] = [];
  let [isDurable, hasRoom] = [false, false];
  store.listen({
    persisted: () => (isDurable = true),
    failed: (error) => failures.push(error),
    room: (isTrue) => (hasRoom = isTrue && isDurable),
  });
  store.append({ number: 1, currentTerm: 1, votedFor: undefined, isVote: false, entries });
  await eventually(() => {
    store.findRoom();
    expect(hasRoom || failures.length > 0).toBe(true);
  });
  const writer = await promisify<SnapshotWriter>((done) => store.createSnapshot(entries[2]!, done));
  await promisify((done) => writer.commit(done));
  await eventually(() => {
    store.compact(3);
    expect(!fs.existsSync(pathOf(verb === 'creates' ? 1 : 2)) || failures.length > 0).toBe(true);
  });
  expect([hasStruck, failures]).toEqual([true, []]);
});

it('a purge deletes a snapshot whose commit has failed after the rename', async () => {
  const place = fs.mkdtempSync(join(folder, 'purge'));
  const store = await bootstrapStore({ disk: nodeDisk(place), segmentBytes: 4_096 });
  const entries = [1, 2, 3].map((index) => entry(index, 1, Uint8Array.of(1)));
  store.listen({ persisted: () => {}, failed: () => {}, room: () => {} });
  store.append({ number: 1, currentTerm: 1, votedFor: undefined, isVote: false, entries });
  const snapshotFiles = () => fs.readdirSync(place).filter((name) => name.endsWith('.snap'));
  const takeSnapshot = async (n: number) => {
    const writer = await promisify<SnapshotWriter>((done) =>
      store.createSnapshot(entries[n]!, done),
    );
    await promisify((done) => writer.commit(done));
  };
  let isExhausted = true;
  exhaustDescriptors(() => isExhausted && snapshotFiles().length > 0);
  await expect(takeSnapshot(0)).rejects.toMatchObject({ code: 'EMFILE' });
  isExhausted = false;
  await takeSnapshot(2);
  expect(snapshotFiles()).toHaveLength(2);
  const progress = store.purge!(2);
  await eventually(() => {
    store.findRoom();
    expect(progress(3).isDone).toBe(true);
  });
  expect(snapshotFiles()).toHaveLength(1);
});

it('a compaction repeats a failed update of the identity', async () => {
  const place = fs.mkdtempSync(join(folder, 'identity'));
  const store = await bootstrapStore({ disk: nodeDisk(place), segmentBytes: 4_096 });
  let attempts = 0;
  exhaustDescriptors((path) => path.startsWith(join(place, 'identity')) && ++attempts === 1);
  store.membersChanged!();
  await eventually(() => {
    store.compact(0);
    expect(fs.readFileSync(join(place, 'identity'), 'utf8')).toContain('"formatVersion":2');
  });
  expect(attempts).toBe(2);
});

import { mkdtempSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, describe, expect, it } from 'vitest';
import { resultOf } from '../../testing/contracts/contractHelpers.js';
import { diskContract } from '../../testing/contracts/diskContract.js';
import { logStoreContract } from '../../testing/contracts/logStoreContract.js';
import type { LogStoreUnderTest } from '../../testing/contracts/logStoreUnderTest.js';
import type { Disk, DiskFile, GrowingFile, Release } from './disk.js';
import type { LogStore } from './logStore.js';
import { nodeDisk } from './nodeDisk.js';
import { walStore } from './wal/walStore.js';

const root = mkdtempSync(join(tmpdir(), 'raftchart-disk-'));
afterAll(() => rmSync(root, { recursive: true }));

let folderCount = 0;
const newFolder = () => join(root, `${++folderCount}`, 'deep', 'folder');
const runner = { describe, it };

async function prepareDisk(path: string): Promise<{ disk: Disk; release: Release }> {
  const disk = nodeDisk(path);
  return { disk, release: await resultOf<Release>((done) => disk.prepare(done)) };
}

describe('nodeDisk', () => {
  diskContract(async () => {
    const path = newFolder();
    let { disk, release } = await prepareDisk(path);
    const reopen = async (): Promise<Disk> => {
      await new Promise<void>((resolve) => release(resolve));
      ({ disk, release } = await prepareDisk(path));
      return disk;
    };
    return { disk, release, reopen };
  }, runner);

  it('preallocates in small chunks while throttled, and in large chunks otherwise', async () => {
    const path = newFolder();
    const { disk } = await prepareDisk(path);
    const allocatedKiB: number[] = [];
    const hasTime = (bytes: number) => allocatedKiB.push(bytes / 1024) !== 3;
    const file = await resultOf<DiskFile>((done) => disk.create('a', 2_000_000, done, hasTime));
    await resultOf((done) => file.close(done));
    expect(allocatedKiB).toEqual([0, 256, 512, 1_536, 1_792]);
    expect(statSync(join(path, 'a')).size).toBe(2_000_000);
  });

  it('allocates blocks for the whole of a new file', async () => {
    const path = newFolder();
    const { disk } = await prepareDisk(path);
    const file = await resultOf<DiskFile>((done) => disk.create('log', 3_000_000, done));
    const { size, blocks } = statSync(join(path, 'log'));
    expect(size).toBe(3_000_000);
    expect(blocks * 512).toBeGreaterThanOrEqual(size);
    await resultOf((done) => file.close(done));
  });

  it('creates folders and files that only their owner can read', async () => {
    const path = newFolder();
    const { disk } = await prepareDisk(path);
    const file = await resultOf<DiskFile>((done) => disk.create('log', 4_096, done));
    await resultOf((done) => file.close(done));
    await resultOf((done) => disk.replace('identity', new Uint8Array(1), done));
    const growingFile = await resultOf<GrowingFile>((done) => disk.grow('snapshot.new', done));
    await resultOf((done) => growingFile.commit('snapshot', done));
    const modes = ['.', 'log', 'identity', 'snapshot'].map(
      (name) => statSync(join(path, name)).mode,
    );
    expect(modes.map((mode) => mode & 0o077)).toEqual([0, 0, 0, 0]);
  });

  it('names the operation, the folder and the reason in its errors', async () => {
    const path = newFolder();
    await prepareDisk(path);
    writeFileSync(join(path, 'file'), '');
    const diskUnderFile = nodeDisk(join(path, 'file', 'folder'));
    await expect(resultOf<Release>((done) => diskUnderFile.prepare(done))).rejects.toThrow(
      `cannot make the folder in ${path}/file/folder: part of the path is not a folder; ` +
        'choose another folder with --data',
    );
    await expect(
      resultOf<Uint8Array>((done) => nodeDisk(path).read('absent', done)),
    ).rejects.toThrow(
      `cannot read absent in ${path}: there is no such file or folder; check the folder given`,
    );
  });

  it.runIf(process.platform === 'linux')(
    'reports a full disk as an error with its code',
    async () => {
      const file = await resultOf<DiskFile>((done) => nodeDisk('/dev').open('full', done));
      const writing = resultOf((done) => file.write(0, new Uint8Array(10), done));
      await expect(writing).rejects.toMatchObject({
        code: 'ENOSPC',
        message: expect.stringMatching(
          /^cannot write full in \/dev: no space is left; make room on that disk and start/,
        ),
      });
      await resultOf((done) => file.close(done));
    },
  );
});

describe('the write-ahead log on nodeDisk', () => {
  const segmentBytes = 4 * 1024;
  const close = (store: LogStore) => new Promise<void>((resolve) => store.close(resolve));

  async function createStore(): Promise<LogStoreUnderTest> {
    const path = newFolder();
    let store = walStore({ disk: nodeDisk(path), segmentBytes });
    const initialStore = store;
    const reopen = async () => {
      await close(store);
      store = walStore({ disk: nodeDisk(path), segmentBytes });
      return store;
    };
    const another = () => walStore({ disk: nodeDisk(path), segmentBytes });
    return { store: initialStore, reopen, another };
  }

  logStoreContract(createStore, runner);
});

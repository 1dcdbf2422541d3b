import { describe, expect, it } from 'vitest';
import type { Disk, GrowingFile, ReadableFile, Release } from '../../actors/store/disk.js';
import { SectorDisk } from '../../sim/disks/disk.js';
import { type ContractFault, failureOf, faulty } from '../testSupport/faultInjection.fixture.js';
import { resultOf } from './contractHelpers.js';
import { type DiskUnderTest, diskContract } from './diskContract.js';

/** A correct disk with an injected fault that persists across crashes. */
async function diskWith(fault: ContractFault<Disk>[2]): Promise<DiskUnderTest> {
  const original = new SectorDisk((_kind, _file, run) => queueMicrotask(run));
  const disk = faulty<Disk>(original, fault(original));
  const reopen = async (): Promise<Disk> => {
    original.crash(() => false);
    await resultOf<Release>((done) => disk.prepare(done));
    return disk;
  };
  return { disk, release: await resultOf<Release>((done) => disk.prepare(done)), reopen };
}

const faults: readonly ContractFault<Disk>[] = [
  [
    'loses synced data',
    'keeps synced data across a crash',
    (original) => ({
      create: (name, size, done) =>
        original.create(name, size, (error, file) =>
          done(error, faulty(file, { sync: (synced) => synced(undefined) })),
        ),
    }),
  ],
  [
    'lists files unsorted',
    'lists its files sorted by name',
    (original) => ({
      list: (done) => original.list((error, names) => done(error, names.toReversed())),
    }),
  ],
  [
    'ignores the folder lock',
    'is held by one owner at a time',
    (original) => ({
      prepare: (done) => original.prepare((_, release) => done(undefined, release)),
    }),
  ],
  [
    'overwrites a file on create',
    'fails with EEXIST when creating an existing file',
    (original) => ({
      create: (name, size, done) => original.remove(name, () => original.create(name, size, done)),
    }),
  ],
  [
    'leaves the temporary file behind',
    'appear under their final name on commit',
    (original) => ({
      grow(name, done) {
        const parts: number[] = [];
        const file: GrowingFile = {
          write(bytes, written) {
            parts.push(...bytes);
            written(undefined);
          },
          commit: (wanted, committed) =>
            original.replace(wanted, Uint8Array.from(parts), committed),
          abandon: (abandoned) => abandoned(),
        };
        original.create(name, 0, (error) => done(error, file));
      },
    }),
  ],
  [
    'reopens a file for each read',
    'keep working after the file is removed or replaced',
    (original) => ({
      openToRead(name, done) {
        const file = (length: number): ReadableFile => ({
          length,
          read: (offset, count, onRead) =>
            original.read(name, (error, bytes) => {
              const content = error === undefined ? bytes : new Uint8Array(0);
              onRead(undefined, content.slice(offset, offset + count));
            }),
          close: (closed) => closed(),
        });
        original.read(name, (error, bytes) => done(error, file(bytes?.length ?? 0)));
      },
    }),
  ],
  [
    'omits the error code',
    'fails with ENOENT for a missing file',
    (original) => ({
      read: (name, done) =>
        original.read(name, (error, bytes) => done(error && new Error('it failed'), bytes)),
    }),
  ],
];

describe('the contract fails for a disk that', () => {
  it.each(faults)('%s', async (_, title, fault) => {
    const failure = await failureOf(title, (runner) => diskContract(() => diskWith(fault), runner));
    expect(failure).toMatch(/^does not hold: /u);
  });
});

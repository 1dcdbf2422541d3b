import { describe, expect, it } from 'vitest';
import type { Disk, GrowingFile, ReadableFile, Release } from '../../actors/store/disk.js';
import { SectorDisk } from '../../sim/disks/disk.js';
import { ask } from './ask.js';
import { breach, type Fault, faulty } from './breaks.fixture.js';
import { diskContract } from './diskContract.js';
import type { DiskUnderTest } from './diskUnderTest.js';

/** A correct disk with an injected fault that persists across crashes. */
async function diskWith(fault: Fault<Disk>[2]): Promise<DiskUnderTest> {
  const honest = new SectorDisk((_kind, _file, run) => queueMicrotask(run));
  const disk = faulty<Disk>(honest, fault(honest));
  const reopen = async (): Promise<Disk> => {
    honest.crash(() => false);
    await ask<Release>((done) => disk.prepare(done));
    return disk;
  };
  return { disk, release: await ask<Release>((done) => disk.prepare(done)), reopen };
}

const faults: readonly Fault<Disk>[] = [
  [
    'loses synced data',
    'keeps synced data across a crash',
    (honest) => ({
      create: (name, size, done) =>
        honest.create(name, size, (error, file) =>
          done(error, faulty(file, { sync: (synced) => synced(undefined) })),
        ),
    }),
  ],
  [
    'lists files unsorted',
    'lists its files sorted by name',
    (honest) => ({
      list: (done) => honest.list((error, names) => done(error, names.toReversed())),
    }),
  ],
  [
    'ignores the folder lock',
    'is held by one owner at a time',
    (honest) => ({
      prepare: (done) => honest.prepare((_, release) => done(undefined, release)),
    }),
  ],
  [
    'overwrites a file on create',
    'fails with EEXIST when creating an existing file',
    (honest) => ({
      create: (name, size, done) => honest.remove(name, () => honest.create(name, size, done)),
    }),
  ],
  [
    'leaves the temporary file behind',
    'appear under their final name on commit',
    (honest) => ({
      grow(name, done) {
        const parts: number[] = [];
        const file: GrowingFile = {
          write(bytes, written) {
            parts.push(...bytes);
            written(undefined);
          },
          commit: (wanted, committed) => honest.replace(wanted, Uint8Array.from(parts), committed),
          abandon: (abandoned) => abandoned(),
        };
        honest.create(name, 0, (error) => done(error, file));
      },
    }),
  ],
  [
    'reopens a file for each read',
    'keep working after the file is removed or replaced',
    (honest) => ({
      openToRead(name, done) {
        const file = (length: number): ReadableFile => ({
          length,
          read: (offset, count, taken) =>
            honest.read(name, (error, bytes) => {
              const found = error === undefined ? bytes : new Uint8Array(0);
              taken(undefined, found.slice(offset, offset + count));
            }),
          close: (closed) => closed(),
        });
        honest.read(name, (error, bytes) => done(error, file(bytes?.length ?? 0)));
      },
    }),
  ],
  [
    'omits the error code',
    'fails with ENOENT for a missing file',
    (honest) => ({
      read: (name, done) =>
        honest.read(name, (error, bytes) => done(error && new Error('it failed'), bytes)),
    }),
  ],
];

describe('the contract fails for a disk that', () => {
  it.each(faults)('%s', async (_, promise, fault) => {
    const why = await breach(promise, (runner) => diskContract(() => diskWith(fault), runner));
    expect(why).toMatch(/^does not hold: /u);
  });
});

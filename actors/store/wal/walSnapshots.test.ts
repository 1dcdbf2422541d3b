/** Tests a store that closes, or whose disk fails, in the middle of an operation on a snapshot. */
import { expect, it, vi } from 'vitest';
import { SectorDisk } from '../../../sim/disks/disk.js';
import type { GrowingFile } from '../disk.js';
import { SnapshotFiles } from './walSnapshots.js';

const baseAt = (index: number) => ({ index, term: 1, stampMs: 0 });

/** Returns the snapshots 1 and 2 on a disk whose operations wait for `settle`. */
function start() {
  const waiting: (() => void)[] = [];
  const disk = new SectorDisk((_kind, _file, run) => void waiting.push(run), 'disk');
  const settle = () => {
    while (waiting.length > 0) waiting.shift()!();
  };
  const snapshots = new SnapshotFiles(disk, []);
  for (const index of [1, 2])
    snapshots.create(baseAt(index), (_, writer) => writer.commit(() => {}));
  settle();
  return { disk, snapshots, settle };
}

it.each(['create', 'open'] as const)(
  '`close` waits for `%s`, which fails and leaves no file',
  (method) => {
    const { disk, snapshots, settle } = start();
    const seen: unknown[] = [];
    const call = () => snapshots[method](baseAt(2), (error) => seen.push(error?.message));
    call();
    snapshots.close(() => disk.list((_, names) => seen.push(names.length)));
    settle();
    call();
    expect(seen).toEqual(['disk: the store was closed', 2, 'disk: the store was closed']);
  },
);

it('a snapshot that could not be removed stays obsolete', () => {
  const { disk, snapshots } = start();
  const errors: unknown[] = [];
  disk.remove = (_name, done) => done(new Error('broken'));
  snapshots.remove(snapshots.obsoleteSnapshot!, (error) => errors.push(error?.message));
  expect(errors).toEqual(['broken']);
  expect([snapshots.obsoleteSnapshot?.base, snapshots.newest]).toEqual([baseAt(1), baseAt(2)]);
});

it('a reader closes its file once', () => {
  const { disk, snapshots } = start();
  let count = 0;
  disk.openToRead = (_name, done) =>
    done(undefined, {
      length: 0,
      read() {},
      close: () => {
        count++;
      },
    });
  snapshots.open(baseAt(2), (_, reader) => {
    reader.close();
    expect(count).toBe(1);
    reader.close();
  });
  expect(count).toBe(1);
});

it('reports a snapshot that cannot be opened, and still closes', () => {
  const { disk, snapshots, settle } = start();
  const [error, done] = [new Error('EIO'), vi.fn()];
  disk.openToRead = (_, onOpened) => onOpened(error, undefined as never);
  snapshots.open(baseAt(2), done);
  snapshots.close(done);
  settle();
  expect(done.mock.calls).toEqual([[error, undefined], []]);
});

it('refuses overlapping writes, and any use after the store has closed', () => {
  const { disk, snapshots, settle } = start();
  const [opened, done] = [vi.fn(), vi.fn()];
  snapshots.create(baseAt(3), opened);
  settle();
  snapshots.open(baseAt(2), opened);
  settle();
  const [writer, reader] = opened.mock.calls.map(([, handle]) => handle);
  writer.write(Uint8Array.of(1), done);
  writer.write(Uint8Array.of(2), done);
  writer.commit(done);
  snapshots.close(() => disk.list(opened));
  settle();
  writer.write(Uint8Array.of(3), done);
  reader.read(0, 1, done);
  expect(done.mock.calls.map(([error]) => error.message.split(' ').at(-1))).toEqual([
    'overlap',
    'overlap',
    'closed',
    'closed',
    'closed',
  ]);
  expect([opened.mock.lastCall![1].length, snapshots.newest]).toEqual([2, baseAt(2)]);
});

it('a snapshot that could not be created does not hold up an erasure', () => {
  const [{ disk, snapshots }, done] = [start(), vi.fn()];
  disk.grow = (_, onCreated) => onCreated(new Error('full'), undefined as never);
  snapshots.create(baseAt(0), done);
  snapshots.open(baseAt(0), done);
  expect(done.mock.calls.join()).toMatch(/full.*does not exist/u);
  expect([1, 2].map((index) => snapshots.hasFileBefore(index))).toEqual([false, true]);
});

it.each(['failed', 'cancelled'])('a newer snapshot deletes the file of a %s writer', (end) => {
  const { disk, snapshots, settle } = start();
  const grow = disk.grow.bind(disk);
  // A full copy-on-write disk can neither write nor delete.
  const full: GrowingFile = {
    write: (_, done) => done(new Error('full')),
    commit: () => {},
    abandon: (done) => done(),
  };
  vi.spyOn(disk, 'grow').mockImplementationOnce((name, done) =>
    grow(name, () => done(undefined, full)),
  );
  snapshots.create(baseAt(3), (_, writer) =>
    end === 'failed' ? writer.write(Uint8Array.of(1), () => {}) : writer.abandon(),
  );
  snapshots.create(baseAt(4), (_, writer) => writer.commit(() => {}));
  settle();
  while (snapshots.hasFileBefore(4)) snapshots.remove(snapshots.obsoleteSnapshot!, () => {});
  let files: readonly string[] = [];
  disk.list((_, names) => (files = names));
  settle();
  expect(files).toHaveLength(1);
});

it('a partial file that could not be removed stays obsolete, and is no snapshot', () => {
  const { disk, snapshots, settle } = start();
  snapshots.remove(snapshots.obsoleteSnapshot!, () => {});
  snapshots.create(baseAt(1), (_, writer) => writer.abandon());
  settle();
  disk.remove = (_name, done) => done(new Error('broken'));
  snapshots.remove(snapshots.obsoleteSnapshot!, () => {});
  expect(snapshots.obsoleteSnapshot?.name).toMatch(/\.part$/u);
});

it('a commit that has begun cannot be abandoned, and releases its writer', () => {
  const { disk, snapshots } = start();
  const [file, opened, done] = [
    { write: vi.fn(), commit: vi.fn(), abandon: vi.fn() },
    vi.fn(),
    vi.fn(),
  ];
  disk.grow = (_, onCreated) => onCreated(undefined, file);
  snapshots.create(baseAt(3), opened);
  const [, writer] = opened.mock.lastCall!;
  writer.commit(done);
  writer.abandon();
  file.commit.mock.lastCall![1](undefined);
  writer.commit(done);
  const end = vi.spyOn(writer, 'end');
  snapshots.close(() => {});
  expect([file.abandon.mock.calls, end.mock.calls, snapshots.newest]).toEqual([[], [], baseAt(3)]);
  expect(done.mock.calls.join()).toMatch(/^,.*is closed$/u);
});

it('removes a snapshot whose commit failed after the rename, once a newer one exists', () => {
  const { disk, snapshots, settle } = start();
  const [grow, listed] = [disk.grow.bind(disk), vi.fn()];
  vi.spyOn(disk, 'grow').mockImplementationOnce((tempName, onOpened) =>
    grow(tempName, (error, file) => {
      const commit = file.commit.bind(file);
      file.commit = (name, done) => commit(name, () => done(new Error('EIO')));
      onOpened(error, file);
    }),
  );
  for (const index of [3, 4])
    snapshots.create(baseAt(index), (_, writer) => writer.commit(() => {}));
  settle();
  while (snapshots.obsoleteSnapshot) snapshots.remove(snapshots.obsoleteSnapshot, () => {});
  settle();
  disk.list(listed);
  settle();
  expect(listed.mock.lastCall![1]).toHaveLength(1);
});

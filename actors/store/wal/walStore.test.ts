import { describe, expect, it } from 'vitest';
import { SectorDisk } from '../../../sim/disks/disk.js';
import { logStoreContract } from '../../../testing/contracts/logStoreContract.js';
import { slow } from '../../../testSupport/sampling.js';
import {
  firstSegment,
  secondSegment,
  segmentBytes,
  WalHarness,
} from '../../testSupport/walHarness.fixture.js';
import { entry, identity, nonZeroBytes } from '../../testSupport/walHistory.fixture.js';
import { type Recovered, StoreDamaged } from '../logStore.js';
import type { WalLimits } from './walLimits.js';
import { walStore } from './walStore.js';

describe('the write-ahead log on a sector disk', () => {
  const limits: readonly Partial<WalLimits>[] = [
    { segmentBytes: 2048 },
    { segmentBytes: 64 * 1024 },
    { segmentBytes: 2048, segmentRecordsMax: 1 },
    { segmentBytes: 8192, segmentRecordsMax: 3 },
  ];
  for (const limit of limits) {
    describe(`with ${JSON.stringify(limit)}`, () => {
      const createStore = async () => {
        const disk = new SectorDisk((_kind, _file, run) => queueMicrotask(run));
        const store = walStore({ disk, ...limit });
        const reopen = async () => {
          disk.crash(() => false);
          return walStore({ disk, ...limit });
        };
        const another = () => walStore({ disk, ...limit });
        return { store, reopen, another };
      };
      logStoreContract(createStore, { describe, it });
    });
  }
});

describe('a store that was closed', () => {
  it('writes again once it is opened again', slow, async () => {
    const store = walStore({ disk: new SectorDisk((_kind, _file, run) => queueMicrotask(run)) });
    const open = () =>
      new Promise<Recovered>((resolve, reject) =>
        store.open((error, recovered) => (error ? reject(error) : resolve(recovered))),
      );
    await open();
    await new Promise((resolve) => store.found(identity, 1, [], resolve));
    for (const currentTerm of [2, 3]) {
      await new Promise<void>((resolve) => store.close(resolve));
      expect((await open()).currentTerm).toBe(currentTerm - 1);
      const write = { number: 1, currentTerm, votedFor: 's1', isVote: true, entries: [] };
      const persisted = new Promise((resolve) => {
        store.listen({ persisted: resolve, failed: () => {}, room: () => {} });
      });
      store.append(write);
      expect(await persisted).toBe(1);
    }
  });
});

describe('a log written with a group number', () => {
  const snapshot = { index: 4, term: 1, stampMs: 9 };
  const content = nonZeroBytes(100);

  /** Writes 8 entries and a snapshot of 4 in group 7, on a synchronous disk. */
  function writeLog(compactIndex: number): SectorDisk {
    const disk = new SectorDisk((_kind, _file, run) => run());
    const store = walStore({ disk, group: 7, segmentBytes });
    store.open(() => store.found(identity, 1, [], () => {}));
    store.remember('s2', 'store-2');
    for (let index = 1; index <= 8; index++) {
      const entries = [entry(index, 1, nonZeroBytes(1_500))];
      store.append({ number: index, currentTerm: 1, votedFor: 's1', isVote: true, entries });
    }
    store.committed!(8);
    store.createSnapshot(snapshot, (_error, writer) =>
      writer.write(content, () => writer.commit(() => {})),
    );
    store.compact(compactIndex);
    store.close(() => {});
    return disk;
  }

  function open(disk: SectorDisk, options: { group?: number }) {
    const store = walStore({ disk, segmentBytes, ...options });
    let result: Recovered | Error | undefined;
    store.open((error, recovered) => {
      result = error ?? recovered;
    });
    return { store, result };
  }

  it.each([0, 4])('reopens with that number, when compacted up to %i', (compactIndex) => {
    const disk = writeLog(compactIndex);
    const { store, result } = open(disk, { group: 7 });
    const knownStores = { s2: 'store-2' };
    expect(result).toMatchObject({ snapshot, votedFor: 's1', commitIndex: 8, knownStores });
    const { base, entries } = result as Recovered;
    expect([base.index, entries.at(-1)?.index]).toEqual([compactIndex, 8]);
    const seen: unknown[] = [];
    store.openSnapshot(snapshot, (_error, reader) =>
      reader.read(0, 1_000, (_failure, bytes) => seen.push(bytes)),
    );
    disk.list((_error, names) => seen.push(names.filter((name) => name.endsWith('.snap'))));
    expect(seen).toEqual([content, ['snapshot-7-0000000000000004-1-9.snap']]);
  });

  it.each([0, 4])('is rejected with another number, when compacted up to %i', (compactIndex) => {
    const disk = writeLog(compactIndex);
    for (const options of [{}, { group: 8 }]) {
      const { result } = open(disk, options);
      expect(result).toBeInstanceOf(StoreDamaged);
      expect((result as Error).message).toContain(
        `group 7 in the log of group ${options.group ?? 0}`,
      );
    }
    expect(open(disk, { group: 7 }).result).toMatchObject({ snapshot });
  });
});

describe('group commit', () => {
  it('uses one write and one sync for all writes queued during a sync', () => {
    const harness = new WalHarness();
    harness.append(10);
    for (let i = 0; i < 20; i++) harness.append(10);
    expect(harness.operations).toEqual([`write ${firstSegment}`]);
    harness.run();
    const batch = [`write ${firstSegment}`, `sync ${firstSegment}`];
    expect(harness.operations).toEqual([...batch, ...batch]);
    expect(harness.events).toEqual([1, 21]);
  });

  it('starts the next write before it notifies the listener', () => {
    const harness = new WalHarness();
    let operations = 0;
    harness.store.listen({
      persisted: () => {
        operations ||= harness.operations.length;
      },
      failed: () => {},
      room: () => {},
    });
    harness.append(10);
    harness.append(10);
    harness.run();
    expect(operations).toBe(3);
  });

  it('splits batches at the segment size, and extends a segment for a larger entry', () => {
    const harness = new WalHarness();
    harness.append(10);
    harness.append(...Array.from({ length: 40 }, () => 400));
    harness.append(3 * segmentBytes);
    harness.append(10);
    harness.run();
    expect(harness.events.at(-1)).toBe(4);
    const grown = harness.fileSizes().filter((size) => size > segmentBytes);
    expect(grown.length).toBe(1);
    expect(Math.floor(grown[0]! / segmentBytes)).toBe(3);
    harness.crash();
    expect(harness.recoveredIndexes).toEqual(Array.from({ length: 43 }, (_, i) => i + 1));
  });
});

describe('a write larger than a segment', () => {
  it('is reported as durable without a further write', () => {
    const harness = new WalHarness();
    harness.append(10);
    harness.append(3 * segmentBytes);
    harness.run();
    expect(harness.events).toEqual([1, 2]);
  });
});

describe('segments', () => {
  it('are preallocated, so rotation does not wait for file creation', () => {
    const harness = new WalHarness();
    harness.append(3_300);
    harness.run();
    harness.operations.length = 0;
    harness.append(1_000);
    for (let i = 0; i < 3; i++) harness.step();
    expect(harness.events).toEqual([1, 2]);
    expect(harness.operations.slice(0, 3)).toEqual([
      `read ${firstSegment}`,
      `write ${secondSegment}`,
      `sync ${secondSegment}`,
    ]);
    expect(harness.operations.slice(3)).toEqual(['sync wal-0000000003.log']);
  });
});

describe('closing', () => {
  it('closes files only after the queued writes are durable', () => {
    const harness = new WalHarness();
    let isClosed = false;
    harness.append(10);
    harness.append(10);
    harness.store.close(() => {
      isClosed = true;
    });
    harness.append(10);
    expect([harness.operations, isClosed]).toEqual([[`write ${firstSegment}`], false]);
    harness.run();
    const batch = [`write ${firstSegment}`, `sync ${firstSegment}`];
    const closing = [`read ${firstSegment}`, `read ${secondSegment}`];
    expect([harness.operations, isClosed]).toEqual([[...batch, ...batch, ...closing], true]);
    expect(harness.events).toEqual([1, 2]);
  });

  it('waits for a pending open and for the creation of a segment', () => {
    const harness = new WalHarness({ isSpareUnsynced: true });
    let closed = 0;
    harness.store.close(() => closed++);
    expect(closed).toBe(0);
    harness.run();
    expect(closed).toBe(1);
    const store = walStore({ disk: harness.disk, segmentBytes });
    store.open(() => {});
    store.close(() => closed++);
    expect(closed).toBe(1);
    harness.run();
    expect(closed).toBe(2);
    expect(harness.operations.slice(-2)).toEqual([`read ${firstSegment}`, `read ${secondSegment}`]);
  });
});

import { describe, expect, it } from 'vitest';
import { SectorDisk } from '../../../sim/disks/disk.js';
import { logStoreContract } from '../../../testing/contracts/logStoreContract.js';
import type { Recovered } from '../logStore.js';
import { Bench, first, second, segmentBytes } from './walBench.fixture.js';
import type { WalLimits } from './walLimits.js';
import { walStore } from './walStore.js';

describe('the write-ahead log on a sector disk', () => {
  const limits: readonly Partial<WalLimits>[] = [
    { segmentBytes: 2048 },
    { segmentBytes: 64 * 1024 },
    { segmentBytes: 2048, segmentRecordsMax: 1 },
    { segmentBytes: 8192, segmentRecordsMax: 3 },
  ];
  for (const one of limits) {
    describe(`with ${JSON.stringify(one)}`, () => {
      const make = async () => {
        const disk = new SectorDisk((_kind, _file, run) => queueMicrotask(run));
        const store = walStore({ disk, ...one });
        const reopen = async () => {
          disk.crash(() => false);
          return walStore({ disk, ...one });
        };
        const another = () => walStore({ disk, ...one });
        return { store, reopen, another };
      };
      logStoreContract(make, { describe, it });
    });
  }
});

describe('a store that was closed', () => {
  it('writes again once it is opened again', async () => {
    const store = walStore({ disk: new SectorDisk((_kind, _file, run) => queueMicrotask(run)) });
    const open = () =>
      new Promise<Recovered>((resolve, reject) =>
        store.open((error, recovered) => (error ? reject(error) : resolve(recovered))),
      );
    await open();
    const identity = { clusterId: 'c', serverId: 's1', storeId: 'x' };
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

describe('group commit', () => {
  it('uses one write and one sync for all writes queued during a sync', () => {
    const bench = new Bench();
    bench.append(10);
    for (let i = 0; i < 20; i++) bench.append(10);
    expect(bench.operations).toEqual([`write ${first}`]);
    bench.run();
    const batch = [`write ${first}`, `sync ${first}`];
    expect(bench.operations).toEqual([...batch, ...batch]);
    expect(bench.told).toEqual([1, 21]);
  });

  it('starts the next write before it notifies the listener', () => {
    const bench = new Bench();
    let operations = 0;
    bench.store.listen({
      persisted: () => {
        operations ||= bench.operations.length;
      },
      failed: () => {},
      room: () => {},
    });
    bench.append(10);
    bench.append(10);
    bench.run();
    expect(operations).toBe(3);
  });

  it('splits batches at the segment size, and extends a segment for a larger entry', () => {
    const bench = new Bench();
    bench.append(10);
    bench.append(...Array.from({ length: 40 }, () => 400));
    bench.append(3 * segmentBytes);
    bench.append(10);
    bench.run();
    expect(bench.told.at(-1)).toBe(4);
    const grown = bench.sizes().filter((size) => size > segmentBytes);
    expect(grown.length).toBe(1);
    expect(Math.floor(grown[0]! / segmentBytes)).toBe(3);
    bench.crash();
    expect(bench.indexes).toEqual(Array.from({ length: 43 }, (_, i) => i + 1));
  });
});

describe('a write larger than a segment', () => {
  it('is reported as durable without a further write', () => {
    const bench = new Bench();
    bench.append(10);
    bench.append(3 * segmentBytes);
    bench.run();
    expect(bench.told).toEqual([1, 2]);
  });
});

describe('segments', () => {
  it('are preallocated, so rotation does not wait for file creation', () => {
    const bench = new Bench();
    bench.append(3_300);
    bench.run();
    bench.operations.length = 0;
    bench.append(1_000);
    for (let i = 0; i < 3; i++) bench.step();
    expect(bench.told).toEqual([1, 2]);
    expect(bench.operations.slice(0, 3)).toEqual([
      `read ${first}`,
      `write ${second}`,
      `sync ${second}`,
    ]);
    expect(bench.operations.slice(3)).toEqual(['sync wal-0000000003.log']);
  });
});

describe('closing', () => {
  it('closes files only after the queued writes are durable', () => {
    const bench = new Bench();
    let isClosed = false;
    bench.append(10);
    bench.append(10);
    bench.store.close(() => {
      isClosed = true;
    });
    bench.append(10);
    expect([bench.operations, isClosed]).toEqual([[`write ${first}`], false]);
    bench.run();
    const batch = [`write ${first}`, `sync ${first}`];
    const closing = [`read ${first}`, `read ${second}`];
    expect([bench.operations, isClosed]).toEqual([[...batch, ...batch, ...closing], true]);
    expect(bench.told).toEqual([1, 2]);
  });

  it('waits for a pending open and for the creation of a segment', () => {
    const bench = new Bench({ isSpareUnsynced: true });
    let closed = 0;
    bench.store.close(() => closed++);
    expect(closed).toBe(0);
    bench.run();
    expect(closed).toBe(1);
    const store = walStore({ disk: bench.disk, segmentBytes });
    store.open(() => {});
    store.close(() => closed++);
    expect(closed).toBe(1);
    bench.run();
    expect(closed).toBe(2);
    expect(bench.operations.slice(-2)).toEqual([`read ${first}`, `read ${second}`]);
  });
});

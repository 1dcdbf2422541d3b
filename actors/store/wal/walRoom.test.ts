import { describe, expect, it } from 'vitest';
import type { Recovered } from '../logStore.js';
import { Bench, first, second } from './walBench.fixture.js';

const third = 'wal-0000000003.log';
const full = (code = 'ENOSPC'): Error => Object.assign(new Error('no space is left'), { code });

/** Returns a harness that is filling its second segment and has no space for a third. */
function benchWithoutRoom(code?: string): Bench {
  const bench = new Bench();
  bench.append(3_300);
  bench.run();
  bench.fault = (_kind, file) => (file > second ? full(code) : undefined);
  bench.append(1_000);
  bench.run();
  return bench;
}

describe('a disk without space for another segment', () => {
  for (const code of ['ENOSPC', 'EDQUOT', 'EFBIG', 'EMFILE'])
    it(`is reported at once, while term and vote are still writable: ${code}`, () => {
      const bench = benchWithoutRoom(code);
      expect(bench.told).toEqual([1, 2, 'no room']);
      bench.append(10);
      bench.run();
      expect(bench.told).toEqual([1, 2, 'no room', 3]);
    });

  it('is not retried until findRoom is called', () => {
    const bench = benchWithoutRoom();
    for (let i = 0; i < 5; i++) bench.append(10);
    bench.run();
    expect(bench.operations.filter((name) => name.endsWith(third)).length).toBe(1);
  });

  it('queues the writes that do not fit, in order, until there is space', () => {
    const bench = benchWithoutRoom();
    for (const length of [3_000, 10, 3_000, 10]) bench.append(length);
    bench.run();
    expect(bench.told).toEqual([1, 2, 'no room']);
    bench.fault = () => undefined;
    bench.store.findRoom();
    bench.run();
    expect(bench.told.slice(3)).toEqual(['room', 4, 6]);
    expect(bench.indexes).toEqual([1, 2, 3, 4, 5, 6]);
  });

  it('is reported once for each call of findRoom', () => {
    const bench = benchWithoutRoom();
    bench.told.length = 0;
    for (let i = 0; i < 2; i++) {
      bench.store.findRoom();
      bench.run();
    }
    expect(bench.told).toEqual(['no room', 'no room']);
    bench.fault = () => undefined;
    for (let i = 0; i < 2; i++) {
      bench.store.findRoom();
      bench.run();
    }
    expect(bench.told).toEqual(['no room', 'no room', 'room', 'room']);
  });

  it('is reported to a listener that is set later', () => {
    const bench = benchWithoutRoom();
    const told: boolean[] = [];
    bench.store.listen({ persisted: () => {}, failed: () => {}, room: (has) => told.push(has) });
    expect(told).toEqual([false]);
  });

  it('does not block closing, and keeps the acknowledged writes', () => {
    const bench = benchWithoutRoom();
    for (let i = 0; i < 3; i++) bench.append(2_000);
    bench.run();
    let isClosed = false;
    bench.store.close(() => {
      isClosed = true;
    });
    bench.run();
    expect([isClosed, bench.told]).toEqual([true, [1, 2, 'no room', 3]]);
    bench.fault = () => undefined;
    expect(bench.indexes).toEqual([1, 2, 3]);
  });

  it('is not assumed while the spare is being created: closing waits for queued writes', () => {
    const bench = new Bench({ isSpareUnsynced: true });
    for (let i = 0; i < 2; i++) bench.append(2_000);
    bench.store.close(() => bench.told.push('closed'));
    bench.run();
    expect(bench.told).toEqual([1, 2, 'closed']);
  });

  it('is detected when the store is opened', () => {
    const bench = benchWithoutRoom();
    bench.reopen();
    bench.run();
    expect(bench.told.at(-1)).toBe('no room');
  });

  it('has space again after compaction', () => {
    const bench = benchWithoutRoom();
    bench.fault = (_kind, file) => (file === third ? full() : undefined);
    bench.snapshot(2);
    bench.fault = () => undefined;
    bench.store.compact(2);
    bench.run();
    expect(bench.told.at(-1)).toBe('room');
    expect(bench.operations).toContain(`sync ${first}`);
  });
});

/** Returns a harness on a full copy-on-write file system, where even overwrites fail. */
function benchWithoutAnyRoom(kind = 'write', code?: string): Bench {
  const bench = new Bench();
  bench.append(10);
  bench.run();
  bench.fault = (operation) => (operation === kind ? full(code) : undefined);
  return bench;
}

describe('a disk that runs out of space in a preallocated segment', () => {
  for (const kind of ['write', 'sync'])
    it(`queues all writes until there is space, after a failed ${kind}`, () => {
      const bench = benchWithoutAnyRoom(kind);
      for (let i = 0; i < 3; i++) bench.append(10);
      bench.vote(7);
      bench.run();
      for (let i = 0; i < 2; i++) {
        bench.store.findRoom();
        bench.run();
      }
      expect(bench.told).toEqual([1, 'no room', 'no room', 'no room']);
      bench.fault = () => undefined;
      bench.store.findRoom();
      bench.run();
      expect(bench.told.slice(4)).toEqual([2, 'room', 5]);
      const recovered = bench.reopen() as Recovered;
      expect([recovered.currentTerm, recovered.entries.length]).toEqual([7, 4]);
    });

  it('rewrites the data that a failed sync may have dropped', () => {
    const bench = benchWithoutAnyRoom('sync');
    bench.append(10);
    bench.run();
    bench.fault = () => undefined;
    bench.operations.length = 0;
    bench.store.findRoom();
    bench.run();
    expect(bench.operations).toEqual([`write ${first}`, `sync ${first}`]);
  });

  it('is reported as full even if a spare segment was created meanwhile', () => {
    const bench = new Bench({ isSpareUnsynced: true });
    bench.fault = (_kind, file) => (file === first ? full() : undefined);
    bench.append(10);
    bench.run();
    expect(bench.told).toEqual(['no room']);
  });

  it('does not block closing, and reopens with the acknowledged writes', () => {
    for (const kind of ['write', 'sync']) {
      const bench = benchWithoutAnyRoom(kind);
      for (let i = 0; i < 2; i++) bench.append(10);
      bench.run();
      bench.store.close(() => bench.told.push('closed'));
      bench.run();
      expect(bench.told).toEqual([1, 'no room', 'closed']);
      bench.fault = () => undefined;
      bench.crash();
      expect(bench.indexes).toEqual([1]);
    }
  });

  it('stops the store if the retry fails with another error', () => {
    const bench = benchWithoutAnyRoom();
    bench.append(10);
    bench.run();
    bench.fault = () => full('EIO');
    bench.store.findRoom();
    bench.run();
    expect(bench.told).toEqual([1, 'no room', 'no space is left']);
  });
});

describe('a disk that fails when a segment is created', () => {
  it('stops the store at once', () => {
    const bench = benchWithoutRoom('EIO');
    expect(bench.told).toEqual([1, 2, 'no space is left']);
  });

  it('leaves no file behind if there is no space for the header', () => {
    const bench = new Bench();
    bench.append(3_300);
    bench.run();
    bench.fault = (kind, file) => (kind === 'write' && file > second ? full() : undefined);
    bench.append(1_000);
    bench.run();
    bench.fault = () => undefined;
    bench.store.findRoom();
    bench.append(3_000);
    bench.run();
    expect(bench.told).toEqual([1, 2, 'no room', 'room', 3]);
  });
});

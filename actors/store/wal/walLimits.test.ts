import { describe, expect, it } from 'vitest';
import { ByteWriter } from '../../wire/bytes.js';
import { Bench } from './walBench.fixture.js';
import { batchHeaderBytes, segmentHeaderBytes, segmentName } from './walFormat.js';
import { walLimits } from './walLimits.js';
import { writeCheckpointRecord, writeVoteRecord } from './walRecords.js';

const noRoom = Object.assign(new Error('no space is left'), { code: 'ENOSPC' });

/** The segments on the disk that hold anything, and the spare behind them. */
function segmentsOf(bench: Bench): string[] {
  let files: readonly string[] = [];
  bench.disk.list((_error, names) => {
    files = names;
  });
  bench.run();
  return files.filter((name) => name.startsWith('wal-'));
}

/** A bench that appends short entries, each when the one before it is durable. */
function benchWith(count: number, segmentRecordsMax: number): Bench {
  const bench = new Bench({ segmentRecordsMax });
  for (let i = 0; i < count; i++) {
    bench.append(10);
    bench.run();
  }
  return bench;
}

describe('the limits of a segment', () => {
  it('are 16 MiB, and as many records as fit, unless others are given', () => {
    const usual = { segmentBytes: 16_777_216, segmentRecordsMax: Number.POSITIVE_INFINITY };
    expect(walLimits({})).toEqual(usual);
    expect(walLimits({ segmentRecordsMax: 1 })).toEqual({ ...usual, segmentRecordsMax: 1 });
  });

  it('leave room for a vote in the smallest segment, behind a checkpoint of twelve servers', () => {
    const votedFor = '\u{1F680}'.repeat(64);
    const storeId = '0'.repeat(36);
    const names = Array.from({ length: 12 }, (_, n): [string, string] => [`server-${n}`, storeId]);
    const entry = { lastIndex: 1, lastTerm: 1 };
    const checkpoint = { currentTerm: 1, votedFor, ...entry, knownStores: new Map(names) };
    const writer = new ByteWriter();
    writeCheckpointRecord(writer, 0, checkpoint);
    writeVoteRecord(writer, 0, 2, votedFor);
    expect(segmentHeaderBytes + batchHeaderBytes + writer.length).toBeLessThanOrEqual(2_048);
    expect(walLimits({ segmentBytes: 2_048 }).segmentBytes).toBe(2_048);
  });

  it('are refused where nothing would fit', () => {
    for (const segmentBytes of [0, -1, 2_047, 4_096.5, Number.NaN])
      expect(() => walLimits({ segmentBytes })).toThrow(/segmentBytes: .* is not 2048 or more/);
    expect(walLimits({ segmentBytes: 2 ** 31 }).segmentBytes).toBe(2 ** 31);
    expect(() => walLimits({ segmentBytes: 2 ** 31 + 1 })).toThrow(/is more than .* \(2 GiB\)/);
    for (const segmentRecordsMax of [0, -1, 1.5, Number.NaN])
      expect(() => walLimits({ segmentRecordsMax })).toThrow(
        /segmentRecordsMax: .* is not 1 or more/,
      );
  });
});

describe('a segment of so many records', () => {
  it('is followed by the next one, where each holds one', () => {
    const bench = benchWith(3, 1);
    // The founding, three entries, and a spare.
    expect(segmentsOf(bench)).toEqual([1, 2, 3, 4, 5].map(segmentName));
    expect(bench.told).toEqual([1, 2, 3]);
    bench.crash();
    expect(bench.indexes).toEqual([1, 2, 3]);
  });

  it('takes what has gathered in parts, and in its order', () => {
    const bench = new Bench({ segmentRecordsMax: 2 });
    bench.append(10, 10, 10, 10, 10);
    bench.vote(2);
    bench.run();
    // The founding holds one record and takes one more; three hold two each, and one is spare.
    expect(segmentsOf(bench)).toEqual([1, 2, 3, 4, 5].map(segmentName));
    expect(bench.told.at(-1)).toBe(2);
    bench.crash();
    expect(bench.indexes).toEqual([1, 2, 3, 4, 5]);
  });

  it('is as full after a restart as it was', () => {
    const bench = benchWith(3, 2);
    const before = segmentsOf(bench);
    expect(before).toEqual([1, 2, 3].map(segmentName));
    bench.reopen();
    bench.append(10);
    bench.run();
    expect(segmentsOf(bench)).toEqual([1, 2, 3, 4].map(segmentName));
    bench.reopen();
    bench.append(10);
    bench.run();
    expect(segmentsOf(bench)).toEqual([1, 2, 3, 4].map(segmentName));
  });

  it('is left as it is by a store that wants fewer, and filled by one that wants more', () => {
    const bench = benchWith(3, Number.POSITIVE_INFINITY);
    bench.segmentRecordsMax = 2;
    bench.reopen();
    bench.append(10);
    bench.run();
    expect(segmentsOf(bench)).toEqual([1, 2, 3].map(segmentName));
    bench.segmentRecordsMax = 3;
    bench.reopen();
    bench.append(10, 10);
    bench.run();
    expect(segmentsOf(bench)).toEqual([1, 2, 3].map(segmentName));
    expect(bench.indexes).toEqual([1, 2, 3, 4, 5, 6]);
  });

  it('begins anew with its size, though it is not filled with bytes', () => {
    const bench = benchWith(4, 1);
    expect(new Set(bench.sizes().slice(1))).toEqual(new Set([4096]));
  });
});

describe('a disk that has no room for another segment of so many records', () => {
  it('keeps term and vote writable all the same', () => {
    const bench = benchWith(1, 1);
    bench.fault = (_kind, file) => (file > segmentName(3) ? noRoom : undefined);
    bench.append(10);
    bench.run();
    expect(bench.told).toEqual([1, 2, 'no room']);
    for (const term of [2, 3, 4]) bench.vote(term);
    bench.run();
    expect(bench.told.slice(3)).toEqual([3, 4, 5]);
    bench.crash();
    bench.fault = () => undefined;
    expect(bench.reopen()).toMatchObject({ currentTerm: 4, votedFor: 's2' });
  });

  it('says so before it writes what waited for that segment, and writes it then', () => {
    const bench = new Bench({ segmentRecordsMax: 1 });
    bench.fault = (_kind, file) => (file > segmentName(2) ? noRoom : undefined);
    bench.append(10);
    bench.vote(2);
    bench.append(10);
    bench.run();
    expect(bench.told).toEqual([1, 'no room', 2, 3]);
    bench.fault = () => undefined;
    expect(bench.indexes).toEqual([1, 2]);
  });

  it('goes on with one segment after the other when there is room', () => {
    const bench = benchWith(1, 1);
    bench.fault = (_kind, file) => (file > segmentName(3) ? noRoom : undefined);
    for (let i = 0; i < 3; i++) bench.append(10);
    bench.run();
    expect(segmentsOf(bench)).toEqual([1, 2, 3].map(segmentName));
    bench.fault = () => undefined;
    bench.store.findRoom();
    bench.run();
    bench.append(10);
    bench.run();
    expect(segmentsOf(bench)).toEqual([1, 2, 3, 4, 5].map(segmentName));
    expect(bench.indexes).toEqual([1, 2, 3, 4, 5]);
  });

  it('is closed when what waited for that segment is written', () => {
    const bench = new Bench({ segmentRecordsMax: 1 });
    bench.fault = (_kind, file) => (file > segmentName(2) ? noRoom : undefined);
    for (let i = 0; i < 2; i++) bench.append(10);
    bench.store.close(() => bench.told.push('closed'));
    bench.run();
    expect(bench.told.at(-1)).toBe('closed');
    bench.fault = () => undefined;
    expect(bench.indexes).toEqual([1, 2]);
  });
});

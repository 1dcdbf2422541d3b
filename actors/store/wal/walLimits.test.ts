import { describe, expect, it } from 'vitest';
import { ByteWriter } from '../../wire/bytes.js';
import { Bench } from './walBench.fixture.js';
import { batchHeaderBytes, segmentHeaderBytes, segmentName } from './walFormat.js';
import { walLimits } from './walLimits.js';
import { writeCheckpointRecord, writeVoteRecord } from './walRecords.js';

const noRoom = Object.assign(new Error('no space is left'), { code: 'ENOSPC' });

/** Returns the names of all segments, including the spare. */
function segmentsOf(bench: Bench): string[] {
  let files: readonly string[] = [];
  bench.disk.list((_error, names) => {
    files = names;
  });
  bench.run();
  return files.filter((name) => name.startsWith('wal-'));
}

/** Returns a harness with `count` short entries, each in its own batch. */
function benchWith(count: number, segmentRecordsMax: number): Bench {
  const bench = new Bench({ segmentRecordsMax });
  for (let i = 0; i < count; i++) {
    bench.append(10);
    bench.run();
  }
  return bench;
}

describe('the limits of a segment', () => {
  it('default to 16 MiB and unlimited records', () => {
    const usual = { segmentBytes: 16_777_216, segmentRecordsMax: Number.POSITIVE_INFINITY };
    expect(walLimits({})).toEqual(usual);
    expect(walLimits({ segmentRecordsMax: 1 })).toEqual({ ...usual, segmentRecordsMax: 1 });
  });

  it('fit a vote and a checkpoint of twelve servers in the smallest segment', () => {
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

  it('are rejected if they are out of range', () => {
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

describe('a segment with a record limit', () => {
  it('is rotated after every record if the limit is 1', () => {
    const bench = benchWith(3, 1);
    // The bootstrap segment, three entries, and a spare.
    expect(segmentsOf(bench)).toEqual([1, 2, 3, 4, 5].map(segmentName));
    expect(bench.told).toEqual([1, 2, 3]);
    bench.crash();
    expect(bench.indexes).toEqual([1, 2, 3]);
  });

  it('splits queued records across segments, in order', () => {
    const bench = new Bench({ segmentRecordsMax: 2 });
    bench.append(10, 10, 10, 10, 10);
    bench.vote(2);
    bench.run();
    // The bootstrap segment has one record, three segments have two each, and one is the spare.
    expect(segmentsOf(bench)).toEqual([1, 2, 3, 4, 5].map(segmentName));
    expect(bench.told.at(-1)).toBe(2);
    bench.crash();
    expect(bench.indexes).toEqual([1, 2, 3, 4, 5]);
  });

  it('keeps its record count across a restart', () => {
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

  it('follows the new limit after a restart, whether lower or higher', () => {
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

  it('is preallocated at full size', () => {
    const bench = benchWith(4, 1);
    expect(new Set(bench.sizes().slice(1))).toEqual(new Set([4096]));
  });
});

describe('a record limit on a disk without space for another segment', () => {
  it('keeps term and vote writable', () => {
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

  it('reports the lack of space, then writes the queued records to the current segment', () => {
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

  it('resumes segment rotation once there is space', () => {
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

  it('writes the queued records before closing', () => {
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

import { describe, expect, it } from 'vitest';
import { WalHarness } from '../../testSupport/walHarness.fixture.js';
import { ByteWriter } from '../../wire/bytes.js';
import { batchHeaderBytes, segmentHeaderBytes, segmentName } from './walFormat.js';
import { walLimits } from './walLimits.js';
import { writeCheckpointRecord, writeVoteRecord } from './walRecords.js';

const noSpaceError = Object.assign(new Error('no space is left'), { code: 'ENOSPC' });

/** Returns the names of all segments, including the spare. */
function segmentNames(harness: WalHarness): string[] {
  let files: readonly string[] = [];
  harness.disk.list((_error, names) => {
    files = names;
  });
  harness.run();
  return files.filter((name) => name.startsWith('wal-'));
}

/** Returns a harness with `count` short entries, each in its own batch. */
function harnessWith(count: number, segmentRecordsMax: number): WalHarness {
  const harness = new WalHarness({ segmentRecordsMax });
  for (let i = 0; i < count; i++) {
    harness.append(10);
    harness.run();
  }
  return harness;
}

describe('the limits of a segment', () => {
  it('default to 16 MiB and unlimited records', () => {
    const defaults = { segmentBytes: 16_777_216, segmentRecordsMax: Number.POSITIVE_INFINITY };
    expect(walLimits({})).toEqual(defaults);
    expect(walLimits({ segmentRecordsMax: 1 })).toEqual({ ...defaults, segmentRecordsMax: 1 });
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
    const harness = harnessWith(3, 1);
    // The bootstrap segment, three entries, and a spare.
    expect(segmentNames(harness)).toEqual([1, 2, 3, 4, 5].map(segmentName));
    expect(harness.events).toEqual([1, 2, 3]);
    harness.crash();
    expect(harness.recoveredIndexes).toEqual([1, 2, 3]);
  });

  it('splits queued records across segments, in order', () => {
    const harness = new WalHarness({ segmentRecordsMax: 2 });
    harness.append(10, 10, 10, 10, 10);
    harness.vote(2);
    harness.run();
    // The bootstrap segment has one record, three segments have two each, and one is the spare.
    expect(segmentNames(harness)).toEqual([1, 2, 3, 4, 5].map(segmentName));
    expect(harness.events.at(-1)).toBe(2);
    harness.crash();
    expect(harness.recoveredIndexes).toEqual([1, 2, 3, 4, 5]);
  });

  it('keeps its record count across a restart', () => {
    const harness = harnessWith(3, 2);
    const before = segmentNames(harness);
    expect(before).toEqual([1, 2, 3].map(segmentName));
    harness.reopen();
    harness.append(10);
    harness.run();
    expect(segmentNames(harness)).toEqual([1, 2, 3, 4].map(segmentName));
    harness.reopen();
    harness.append(10);
    harness.run();
    expect(segmentNames(harness)).toEqual([1, 2, 3, 4].map(segmentName));
  });

  it('follows the new limit after a restart, whether lower or higher', () => {
    const harness = harnessWith(3, Number.POSITIVE_INFINITY);
    harness.segmentRecordsMax = 2;
    harness.reopen();
    harness.append(10);
    harness.run();
    expect(segmentNames(harness)).toEqual([1, 2, 3].map(segmentName));
    harness.segmentRecordsMax = 3;
    harness.reopen();
    harness.append(10, 10);
    harness.run();
    expect(segmentNames(harness)).toEqual([1, 2, 3].map(segmentName));
    expect(harness.recoveredIndexes).toEqual([1, 2, 3, 4, 5, 6]);
  });

  it('is preallocated at full size', () => {
    const harness = harnessWith(4, 1);
    expect(new Set(harness.fileSizes().slice(1))).toEqual(new Set([4096]));
  });
});

describe('a record limit on a disk without space for another segment', () => {
  it('keeps term and vote writable', () => {
    const harness = harnessWith(1, 1);
    harness.fault = (_kind, file) => (file > segmentName(3) ? noSpaceError : undefined);
    harness.append(10);
    harness.run();
    expect(harness.events).toEqual([1, 2, 'no room']);
    for (const term of [2, 3, 4]) harness.vote(term);
    harness.run();
    expect(harness.events.slice(3)).toEqual([3, 4, 5]);
    harness.crash();
    harness.fault = () => undefined;
    expect(harness.reopen()).toMatchObject({ currentTerm: 4, votedFor: 's2' });
  });

  it('reports the lack of space, then writes the queued records to the current segment', () => {
    const harness = new WalHarness({ segmentRecordsMax: 1 });
    harness.fault = (_kind, file) => (file > segmentName(2) ? noSpaceError : undefined);
    harness.append(10);
    harness.vote(2);
    harness.append(10);
    harness.run();
    expect(harness.events).toEqual([1, 'no room', 2, 3]);
    harness.fault = () => undefined;
    expect(harness.recoveredIndexes).toEqual([1, 2]);
  });

  it('resumes segment rotation once there is space', () => {
    const harness = harnessWith(1, 1);
    harness.fault = (_kind, file) => (file > segmentName(3) ? noSpaceError : undefined);
    for (let i = 0; i < 3; i++) harness.append(10);
    harness.run();
    expect(segmentNames(harness)).toEqual([1, 2, 3].map(segmentName));
    harness.fault = () => undefined;
    harness.store.findRoom();
    harness.run();
    harness.append(10);
    harness.run();
    expect(segmentNames(harness)).toEqual([1, 2, 3, 4, 5].map(segmentName));
    expect(harness.recoveredIndexes).toEqual([1, 2, 3, 4, 5]);
  });

  it('writes the queued records before closing', () => {
    const harness = new WalHarness({ segmentRecordsMax: 1 });
    harness.fault = (_kind, file) => (file > segmentName(2) ? noSpaceError : undefined);
    for (let i = 0; i < 2; i++) harness.append(10);
    harness.store.close(() => harness.events.push('closed'));
    harness.run();
    expect(harness.events.at(-1)).toBe('closed');
    harness.fault = () => undefined;
    expect(harness.recoveredIndexes).toEqual([1, 2]);
  });
});

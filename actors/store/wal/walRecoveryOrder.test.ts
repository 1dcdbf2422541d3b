import { describe, expect, it } from 'vitest';
import { slow } from '../../../testSupport/sampling.js';
import {
  identity,
  nonZeroBytes,
  recordHistory,
  smallLog,
} from '../../testSupport/walHistory.fixture.js';
import {
  batches,
  folder,
  fullyRecovered,
  lastBatch,
  recoveryError,
  recoveryOutcome,
  segmentBytes,
  segments,
  withChangedSegment,
} from '../../testSupport/walRecovery.fixture.js';
import { loadU32 } from '../../wire/bytes.js';
import { sectorBytes } from '../sectors.js';
import {
  type BatchEnd,
  batchHeaderBytes,
  checksumSeed,
  sealBatch,
  segmentName,
} from './walFormat.js';
import { recoverLog, type SegmentContents } from './walRecovery.js';

/** A vote record for group 0 and term 9, without a candidate. */
const smallVote = new Uint8Array([1, 0, 0, 0, 0, 9, 0, 0, 0, 0, 0, 0, 0, 0]);

describe('batches and segments out of order', () => {
  it('are rejected when two batches are swapped', () => {
    const [a, b] = [batches[3]!, batches[4]!];
    const images = withChangedSegment(a.segment, (bytes) => {
      const swapped = bytes.slice();
      swapped.set(b.bytes, a.start);
      swapped.set(a.bytes, a.start + b.bytes.length);
      return swapped;
    });
    expect(recoveryError(images)).toContain(
      `${segmentName(1)}, byte ${a.start}: batch 5 does not follow`,
    );
  });

  it('are rejected when a batch is duplicated', () => {
    const { segment, end } = lastBatch;
    for (const batch of batches) {
      const images = withChangedSegment(segment, (bytes) => {
        const doubled = new Uint8Array(bytes.length + batch.bytes.length);
        doubled.set(bytes);
        doubled.set(batch.bytes, end);
        return doubled;
      });
      expect(recoveryError(images)).toContain(`${segmentName(segment)}, byte ${end}: batch `);
    }
  });

  it('are rejected when a batch comes from a divergent history', slow, () => {
    const divergentSteps = [
      ...smallLog.slice(0, -1),
      { vote: [9, 's9'] },
      { vote: [10, 's9'] },
    ] as const;
    const stale = recordHistory(divergentSteps, segmentBytes).batches.at(-1)!;
    for (let gap = 0; gap < sectorBytes + batchHeaderBytes; gap++) {
      const images = withChangedSegment(lastBatch.segment, (bytes) => {
        const followed = new Uint8Array(bytes.length + sectorBytes);
        followed.set(bytes);
        followed.set(stale.bytes, lastBatch.end + gap);
        return followed;
      });
      expect(recoveryOutcome(images), `gap of ${gap}`).toBe('refused');
    }
  });

  it('are rejected when a batch names the wrong predecessor', () => {
    const { segment, end, bytes } = lastBatch;
    const previous = { number: batches.length, segment, end, crc: loadU32(bytes, 36) };
    const followedBy = (overrides: Partial<BatchEnd>) =>
      withChangedSegment(segment, (content) => {
        const next = nonZeroBytes(batchHeaderBytes + smallVote.length);
        next.set(smallVote, batchHeaderBytes);
        sealBatch(next, { ...previous, ...overrides }, end, checksumSeed('proof', 'store-1'));
        const followed = content.slice();
        followed.set(next, end);
        return followed;
      });
    expect(recoveryError(followedBy({}))).toBe('none');
    const { number, crc } = previous;
    for (const overrides of [
      { number: number + 1 },
      { number: number - 1 },
      { segment: 1 },
      { end: end - 1 },
      { crc: crc ^ 1 },
    ])
      expect(recoveryError(followedBy(overrides)), JSON.stringify(overrides)).toContain(
        'does not follow',
      );
  });

  it('are rejected when two segments appear torn', () => {
    const withStrayByte = (number: number, { bytes }: SegmentContents) => ({
      number,
      bytes: bytes.with(segmentBytes - 1, 1),
    });
    const [first, second, third] = segments as [SegmentContents, SegmentContents, SegmentContents];
    expect(recoveryOutcome([first, withStrayByte(2, second), third])).toContain('cut at 2:');
    expect(recoveryOutcome([first, second, withStrayByte(3, third)])).toContain('cut at 3:');
    expect(recoveryOutcome([first, withStrayByte(2, second), withStrayByte(3, third)])).toBe(
      'refused',
    );
  });

  it('are rejected when segments are swapped, missing, or from another store', () => {
    const [first, second, third] = segments as [SegmentContents, SegmentContents, SegmentContents];
    const renumber = (number: number, { bytes }: SegmentContents) => ({ number, bytes });
    expect(recoveryError([renumber(1, second), renumber(2, first), third])).toContain(
      'under a wrong name',
    );
    expect(recoveryError([first, third])).toContain(
      `${segmentName(2)}, byte 0: the file is missing`,
    );
    expect(recoveryError([second, third])).toContain(
      `${segmentName(1)}, byte 0: the file is missing`,
    );
    expect(recoveryError([])).toContain(
      `${segmentName(1)}, byte 0: the bootstrap batch is missing`,
    );
    for (const length of [0, 100, segmentBytes])
      expect(recoveryOutcome([{ number: 1, bytes: new Uint8Array(length) }])).toBe('refused');
    expect(recoveryError([first, renumber(2, third)])).toContain('under a wrong name');
    const otherStore = { ...identity, storeId: 'store-2' };
    expect(() => recoverLog(folder, otherStore, segments)).toThrow(/belongs to store store-1/);
    const otherCluster = { ...identity, clusterId: 'other' };
    expect(() => recoverLog(folder, otherCluster, segments)).toThrow(/of proof, the folder to/);
  });

  it('are rejected when the records belong to another group', () => {
    expect(() => recoverLog(folder, identity, segments, undefined, 7)).toThrow(
      /group 0 in the log of group 7/,
    );
  });

  it('do not include a missing, empty or unwritten spare', () => {
    const [first, second] = segments as [SegmentContents, SegmentContents];
    for (const length of [0, 100, sectorBytes, segmentBytes])
      expect(recoveryOutcome([first, second, { number: 3, bytes: new Uint8Array(length) }])).toBe(
        fullyRecovered,
      );
    expect(recoveryOutcome([first, second])).toBe(fullyRecovered);
  });
});

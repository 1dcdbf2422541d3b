import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { slow } from '../../../testSupport/sampling.js';
import {
  entry,
  type History,
  identity,
  nonZeroBytes,
  recordHistory,
} from '../../testSupport/walHistory.fixture.js';
import {
  batches,
  folder,
  fullyRecovered,
  history,
  lastBatch,
  Mismatches,
  recoveryError,
  recoveryOutcome,
  segmentBytes,
  segments,
  withChangedSegment,
} from '../../testSupport/walRecovery.fixture.js';
import { countZeroSectors, isZero, sectorBytes, sectorEnd } from '../sectors.js';
import { isInterruptedBootstrap } from './walBootstrap.js';
import {
  batchHeaderBytes,
  checksumSeed,
  readBatchHeader,
  sealBatch,
  segmentHeaderBytes,
} from './walFormat.js';
import { recoverLog, type SegmentContents } from './walRecovery.js';
import { WalReplay } from './walReplay.js';

it('reports an intact batch with an unknown code as the data of a newer release', () => {
  const { segment, start } = lastBatch;
  const seed = checksumSeed(identity.clusterId, identity.storeId);
  const images = withChangedSegment(segment, (original) => {
    const bytes = original.slice();
    const { previous, number } = readBatchHeader(bytes, start, seed)!;
    bytes[start + batchHeaderBytes] = 99;
    sealBatch(
      bytes.subarray(start, lastBatch.end),
      { ...previous, number: number - 1 },
      start,
      seed,
    );
    return bytes;
  });
  expect(recoveryError(images)).toMatch(/was written by a newer release .* or a later one$/u);
});

describe('the sample log', () => {
  it('contains the difficult cases for recovery', () => {
    const straddling = batches.filter(({ start }) => sectorEnd(start) < start + batchHeaderBytes);
    const unused = batches.findLast(({ segment }) => segment === 1)!.end;
    expect(straddling.length).toBeGreaterThan(0);
    expect(sectorEnd(unused)).toBeLessThan(segmentBytes);
    const { bytes, start } = lastBatch;
    expect(countZeroSectors(bytes, 0, bytes.length, start)).toBeGreaterThan(0);
    expect(segments.length).toBe(3);
    expect(new Set(batches.map(({ segment }) => segment))).toEqual(new Set([1, 2]));
    expect(isZero(segments[2]!.bytes, segmentHeaderBytes, segmentBytes)).toBe(true);
    expect(new Set(batches.map(({ state }) => state)).size).toBe(batches.length);
  });

  it('is recovered as it was written', () => {
    expect(recoveryOutcome(segments)).toBe(fullyRecovered);
    expect(recoveryOutcome(segments.slice(0, 2))).toBe(fullyRecovered);
  });
});

describe('a truncated segment file', () => {
  for (const { number, bytes } of segments) {
    it(`is cut back or rejected, at every length of segment ${number}`, slow, () => {
      const mismatches = new Mismatches();
      for (let length = 0; length < bytes.length; length++) {
        const images = withChangedSegment(number, (content) => content.subarray(0, length));
        mismatches.compare(
          recoveryOutcome(images),
          expectedAfterCut(number, length),
          `cut at ${length}`,
        );
      }
      expect(mismatches.messages).toEqual([]);
    });
  }

  it('is rejected if it has no batch left although a later segment exists', () => {
    const cut = withChangedSegment(2, (content) => content.subarray(0, segmentHeaderBytes));
    const inFirst = batches.filter(({ segment }) => segment === 1).length;
    expect(recoveryOutcome(cut)).toBe('refused');
    expect(recoveryOutcome(cut.slice(0, 2))).toBe(`${inFirst} batches`);
  });

  function expectedAfterCut(number: number, length: number): string {
    const position = batches.findIndex((b) => b.segment === number && b.end > length);
    if (number === 1 && length < segmentHeaderBytes) return 'refused';
    if (position < 0) return fullyRecovered;
    const last = batches[position - 1];
    if (number < lastBatch.segment || last?.segment !== number) return 'refused';
    const kept = `${position} batches`;
    return length === last.end ? kept : `${kept}, cut at ${number}:${last.end}`;
  }
});

describe('a torn batch', () => {
  for (const position of batches.keys())
    it(`is discarded if it is the last: batch ${position + 1}`, () => {
      const mismatches = new Mismatches();
      checkAllTears(history, position, mismatches);
      expect(mismatches.messages).toEqual([]);
    });

  it('is discarded wherever in a sector it starts', slow, () => {
    const mismatches = new Mismatches();
    for (let shift = 0; shift < sectorBytes; shift++) {
      const torn = [entry(3, 1, nonZeroBytes(500)), entry(4, 1, new Uint8Array(600))];
      const shifted = recordHistory(
        [{ entries: [entry(2, 1, nonZeroBytes(shift))] }, { entries: torn }],
        4096,
      );
      checkAllTears(shifted, 2, mismatches);
    }
    expect(mismatches.messages).toEqual([]);
  });

  it.each([-1, 0, 1])('explains a bad header only across sectors: %i bytes beyond', (excess) => {
    const logWith = (padding: number) =>
      recordHistory(
        [padding, 9].map((length, n) => ({ entries: [entry(2 + n, 1, nonZeroBytes(length))] })),
        4096,
      );
    const start = 3 * sectorBytes - batchHeaderBytes + excess;
    const log = logWith(sectorBytes + start - logWith(sectorBytes).batches[2]!.start);
    expect(log.batches[2]).toMatchObject({ segment: 1, start });
    const images = log.segments.map(({ number, bytes }) => ({
      number,
      bytes: number > 1 ? bytes : bytes.with(start, ~bytes[start]!).fill(0, sectorEnd(start)),
    }));
    expect(recoveryOutcome(images) === 'refused').toBe(excess <= 0);
  });

  it('is rejected if anything was written after it', () => {
    for (const batch of batches.slice(0, -1)) {
      for (const [from, to] of sectorsOf(batch)) {
        const images = withChangedSegment(batch.segment, (bytes) =>
          bytes.slice().fill(0, from, to),
        );
        const isSame = isZero(batch.bytes, from - batch.start, to - batch.start);
        expect(recoveryOutcome(images), `${from} to ${to}`).toBe(
          isSame ? fullyRecovered : 'refused',
        );
      }
    }
  });

  /** Checks recovery for every subset of the sectors of a batch, with nothing written after it. */
  function checkAllTears(log: History, position: number, mismatches: Mismatches): void {
    const { segment, start, end, bytes } = log.batches[position]!;
    const before = imagesBefore(log, position);
    const file = before.find(({ number }) => number === segment)!.bytes;
    const sectors = sectorsOf({ start, end });
    for (let subset = 0; subset < 2 ** sectors.length; subset++) {
      file.fill(0, start);
      for (const [i, [from, to]] of sectors.entries())
        if (subset & (1 << i)) file.set(bytes.subarray(from - start, to - start), from);
      const isIntact = file.subarray(start, end).every((byte, i) => byte === bytes[i]);
      const isAbsent = isZero(file, start, end);
      const cut = isAbsent ? '' : `, cut at ${segment}:${start}`;
      const kept = isIntact ? `${position + 1} batches` : `${position} batches${cut}`;
      const label = `batch at ${segment}:${start}, sectors ${subset.toString(2)}`;
      mismatches.compare(
        recoveryOutcome(before, log),
        position === 0 && !isIntact ? 'refused' : kept,
        label,
      );
      if (position === 0 && !isInterruptedBootstrap(folder, before))
        mismatches.compare('lost', 'an interrupted bootstrap', label);
    }
  }

  function sectorsOf({ start, end }: { start: number; end: number }): [from: number, to: number][] {
    const sectors: [number, number][] = [];
    for (let offset = start; offset < end; offset = sectorEnd(offset))
      sectors.push([offset, Math.min(end, sectorEnd(offset))]);
    return sectors;
  }

  /** Returns the segment files as they were just before a batch was written. */
  function imagesBefore(log: History, position: number): SegmentContents[] {
    const { segment, start } = log.batches[position]!;
    const newest = start === segmentHeaderBytes ? segment : segment + 1;
    return log.segments
      .filter(({ number }) => number <= newest)
      .map(({ number, bytes }) => {
        const end = number === segment ? start : segmentHeaderBytes;
        return { number, bytes: number < segment ? bytes : bytes.slice().fill(0, end) };
      });
  }
});

describe('a corrupted byte', () => {
  for (const { number, bytes } of segments) {
    it(`is detected or harmless at every offset of segment ${number}`, slow, () => {
      const mismatches = new Mismatches();
      for (let offset = 0; offset < bytes.length; offset++) {
        const isInHeader = batches.some(({ segment, start }) => {
          return segment === number && offset >= start && offset < start + batchHeaderBytes;
        });
        for (const mask of isInHeader ? [0xff, 1, 2, 4, 8, 16, 32, 64, 128] : [0xff, 1]) {
          const images = withChangedSegment(number, (content) =>
            content.with(offset, content[offset]! ^ mask),
          );
          const label = `byte ${offset} of segment ${number}, xor ${mask}`;
          mismatches.compare(recoveryOutcome(images), expectedAfterFlip(number, offset), label);
        }
      }
      expect(mismatches.messages).toEqual([]);
    });
  }

  /** Only in unused space, past the first sector, can a changed byte look like a torn batch. */
  function expectedAfterFlip(number: number, offset: number): string {
    if (number < lastBatch.segment) return 'refused';
    const used = number === lastBatch.segment ? lastBatch.end : segmentHeaderBytes;
    return offset < sectorEnd(used) ? 'refused' : `${fullyRecovered}, cut at ${number}:${used}`;
  }
});

it.each([1, 5, 100])(
  'refuses a foreign sector that has zeros in place of the last %i bytes of a batch',
  (tailBytes) => {
    const logWith = (padding: number) =>
      recordHistory(
        [padding, 9].map((length, n) => ({ entries: [entry(2 + n, 1, nonZeroBytes(length))] })),
        4096,
      );
    const sectorStart = 3 * sectorBytes;
    const end = sectorStart + tailBytes;
    const log = logWith(sectorBytes + end - logWith(sectorBytes).batches[1]!.end);
    // The sector holds the end of one batch, and the whole of the only later batch.
    expect(log.batches[1]!.end).toBe(end);
    expect(log.batches[2]!.end).toBeLessThan(sectorEnd(end));
    const withSector = (sector: Uint8Array) => {
      const bytes = log.segments[0]!.bytes.slice();
      bytes.set(sector, sectorStart);
      return [{ number: 1, bytes }];
    };
    const unwritten = new Uint8Array(sectorBytes);
    expect(recoveryOutcome(withSector(unwritten), log)).toMatch(/^1 batches, cut at /u);
    for (const offset of [tailBytes, sectorBytes - 1])
      expect(recoveryOutcome(withSector(unwritten.with(offset, 3)), log)).toBe('refused');
  },
);

it.each([
  ['the header of the segment is damaged', 1],
  ['batch checksum mismatch', lastBatch.end - 1],
])('refuses one changed byte in the newest data: %s', (problem, offset) => {
  const images = withChangedSegment(lastBatch.segment, (bytes) =>
    bytes.with(offset, bytes[offset]! ^ 0x55),
  );
  expect(recoveryError(images)).toContain(problem);
});

it('refuses stray bytes at the end of a segment that a later batch follows', () => {
  const images = withChangedSegment(1, (bytes) =>
    Uint8Array.from([...bytes, ...new Uint8Array(2 * sectorBytes), 1]),
  );
  expect(recoveryError(images)).toContain('corrupt data, followed by later writes');
});

it.each([
  ['the header of the segment is damaged', 3, segmentHeaderBytes],
  ['expected a batch or unused space', lastBatch.segment, lastBatch.start + batchHeaderBytes],
  ['batch checksum mismatch', lastBatch.segment, lastBatch.end],
])('does not take a changed last byte for a truncation: %s', (problem, segment, length) => {
  const images = withChangedSegment(segment, (bytes) =>
    bytes.subarray(0, length).with(length - 1, bytes[length - 1]! ^ 0x55),
  );
  expect(recoveryError(images)).toContain(problem);
});

it('does not take a damaged header for an interrupted bootstrap', () => {
  const bytes = nonZeroBytes(segmentHeaderBytes);
  expect(isInterruptedBootstrap(folder, [{ number: 1, bytes }])).toBe(false);
});

it('has only the last batch and the torn bytes rewritten', () => {
  const { segment, start, end } = lastBatch;
  const images = withChangedSegment(segment, (bytes) => bytes.with(sectorEnd(end), 1));
  expect(recoverLog(folder, identity, images)).toMatchObject({
    lastBatchStart: start,
    tornRange: { segment, from: end, to: sectorEnd(end) + 1 },
  });
});

it('refuses a first segment that does not start with the first batch', () => {
  const { start, end } = batches[0]!;
  const bytes = segments[0]!.bytes.slice(0, end);
  const seed = checksumSeed(identity.clusterId, identity.storeId);
  sealBatch(bytes.subarray(start), { number: 4, segment: 0, end: 0, crc: 0 }, start, seed);
  expect(recoveryError([{ number: 1, bytes }])).toContain('batch 5 does not follow batch 0');
});

it('does not report an unexpected error as damage', () => {
  const read = vi.spyOn(WalReplay.prototype, 'read').mockImplementation(() => {
    throw new TypeError('unexpected');
  });
  onTestFinished(() => read.mockRestore());
  expect(recoveryError(segments)).toBe('unexpected');
});

import { describe, expect, it } from 'vitest';
import { slow } from '../../../testSupport/sampling.js';
import { storeU32 } from '../../wire/bytes.js';
import { crc32 } from '../../wire/crc32.js';
import {
  batchHeaderBytes,
  checksumSeed,
  decodeSegmentHeader,
  encodeSegmentHeader,
  FormatTooNew,
  findBatch,
  noBatch,
  readBatchHeader,
  sealBatch,
  segmentHeaderBytes,
  segmentName,
  segmentNumber,
} from './walFormat.js';

const header = { number: 3, clusterId: 'cluster', storeId: 'store' };
const seed = checksumSeed('cluster', 'store');

function batchWithPayload(payload: Uint8Array): Uint8Array {
  const bytes = new Uint8Array(batchHeaderBytes + payload.length);
  bytes.set(payload, batchHeaderBytes);
  return bytes;
}

describe('the name of a segment', () => {
  it('contains the zero-padded number, so that names sort numerically', () => {
    expect(segmentName(1)).toBe('wal-0000000001.log');
    expect(segmentName(4_294_967_295)).toBe('wal-4294967295.log');
    expect(segmentNumber(segmentName(12))).toBe(12);
  });

  it('is distinguished from other file names', () => {
    for (const name of ['identity', 'wal-1.log', 'wal-0000000001.log.new', 'xwal-0000000001.log'])
      expect(segmentNumber(name)).toBeUndefined();
  });
});

describe('the header of a segment', () => {
  const sector = encodeSegmentHeader(header);

  it('fills one sector and round-trips', () => {
    expect(sector.length).toBe(512);
    expect(decodeSegmentHeader('file', sector)).toEqual(header);
  });

  it('is rejected if any bit is flipped', slow, () => {
    for (let bit = 0; bit < segmentHeaderBytes * 8; bit++) {
      const offset = bit >> 3;
      const flipped = sector.with(offset, sector[offset]! ^ (1 << (bit & 7)));
      expect(decodeSegmentHeader('file', flipped), `bit ${bit}`).toBeUndefined();
    }
  });

  it('is rejected with a clear message if a newer release wrote it', () => {
    const newer = sector.slice();
    storeU32(newer, 8, 2);
    storeU32(newer, 508, crc32(newer, 0, 508));
    expect(() => decodeSegmentHeader('data/wal', newer)).toThrow(FormatTooNew);
    expect(new FormatTooNew('file', 2, 1).name).toBe('FormatTooNew');
    expect(() => decodeSegmentHeader('data/wal', newer)).toThrow(
      /^data\/wal: format version 2, but this release knows versions up to 1\. Start it with /,
    );
  });
});

describe('a batch', () => {
  it('records its predecessor and its payload in its header', () => {
    const bytes = batchWithPayload(new Uint8Array([1, 2, 3]));
    const previous = { number: 2 ** 33, segment: 7, end: 1_000, crc: 0xfedcba98 };
    const crc = sealBatch(bytes, previous, 512, seed);
    expect(readBatchHeader(bytes, 0, seed)).toEqual({
      payloadBytes: 3,
      number: 2 ** 33 + 1,
      previous: { segment: 7, end: 1_000, crc: 0xfedcba98 },
      zeroSectorCount: 0,
      payloadCrc: crc32(new Uint8Array([1, 2, 3])),
      crc,
    });
  });

  it('is not recognized with the seed of another store', () => {
    const bytes = batchWithPayload(new Uint8Array([1]));
    sealBatch(bytes, noBatch, 512, seed);
    for (const otherSeed of [checksumSeed('cluster', 'other'), checksumSeed('other', 'store'), 0])
      expect(readBatchHeader(bytes, 0, otherSeed)).toBeUndefined();
  });

  it('counts its zero sectors relative to its file offset', () => {
    const bytes = batchWithPayload(new Uint8Array([1, ...new Uint8Array(1_200), 2]));
    for (const [offset, count] of [
      [512, 1],
      [1_023 - batchHeaderBytes, 2],
      [1_000, 1],
    ] as const) {
      sealBatch(bytes, noBatch, offset, seed);
      expect(readBatchHeader(bytes, 0, seed)!.zeroSectorCount, `at ${offset}`).toBe(count);
    }
  });

  it('is found at any byte offset', () => {
    const bytes = batchWithPayload(new Uint8Array([9, 9]));
    sealBatch(bytes, { ...noBatch, number: 4 }, 0, seed);
    for (let offset = 0; offset < 100; offset++) {
      const file = new Uint8Array(200).fill(bytes[0]!);
      file.set(bytes, offset);
      expect(findBatch(file, 0, 5, seed)).toBe(offset);
      expect(findBatch(file, offset + 1, 5, seed)).toBeUndefined();
      expect(findBatch(file, 0, 6, seed)).toBeUndefined();
    }
  });
});

it('the ids of a segment may fill its header up to the checksum', () => {
  // Magic, version, number, two lengths and the checksum take 28 bytes.
  const full = { number: 1, clusterId: 'c'.repeat(segmentHeaderBytes - 28), storeId: '' };
  expect(decodeSegmentHeader('file', encodeSegmentHeader(full))).toEqual(full);
  expect(() => encodeSegmentHeader({ ...full, storeId: 's' })).toThrow('too long');
});

it('a header needs its magic bytes, even if its checksum is right', () => {
  const [sector, batch] = [encodeSegmentHeader(header), new Uint8Array(batchHeaderBytes)];
  sealBatch(batch, noBatch, 512, seed);
  expect(readBatchHeader(batch, 0, seed)).toMatchObject({ number: 1 });
  sector[0] = batch[0] = 0;
  storeU32(sector, 508, crc32(sector, 0, 508));
  storeU32(batch, 36, crc32(batch, 0, 36, seed));
  expect([decodeSegmentHeader('file', sector), readBatchHeader(batch, 0, seed)]).toEqual([
    undefined,
    undefined,
  ]);
});

it('a truncated header is rejected, even if only a zero is missing', () => {
  let sector = encodeSegmentHeader(header);
  for (let number = 0; sector.at(-1) !== 0; number++)
    sector = encodeSegmentHeader({ ...header, number });
  expect(decodeSegmentHeader('file', sector.subarray(0, -1))).toBeUndefined();
});

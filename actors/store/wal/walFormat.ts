/**
 * On-disk layout of the write-ahead log: segments that contain batches, one batch per sync.
 *
 * A segment is a file preallocated with zeros. Its first sector is the header: magic, format
 * version, segment number, cluster id, store id, and a checksum in the last four bytes. Batches
 * follow without gaps.
 *
 * | batch header                              | length  |
 * | ----------------------------------------- | ------- |
 * | magic                                     | u32     |
 * | payload length                            | u32     |
 * | batch number, from 1 across all segments  | u53     |
 * | previous batch: segment, end, checksum    | u32 x 3 |
 * | number of all-zero sectors in this batch  | u32     |
 * | payload checksum                          | u32     |
 * | header checksum                           | u32     |
 *
 * A batch is written only after its predecessor is durable. An intact header therefore proves that
 * any damage before it is corruption, not a torn write. Batch header checksums are seeded with the
 * cluster id and store id, so a batch from another store is never accepted, even if it is embedded
 * in a user's value.
 */

import { ByteReader, ByteWriter, loadU32, storeU32 } from '../../wire/bytes.js';
import { crc32 } from '../../wire/crc32.js';
import { encoder } from '../../wire/utf8.js';
import { countZeroSectors, sectorBytes } from '../sectors.js';

/** The segment format that this release writes, and the newest that it reads. */
const formatVersion = 1;
export const segmentHeaderBytes = sectorBytes;
export const batchHeaderBytes = 40;
/** Maximum length of a cluster id or store id in UTF-8 bytes, so that both fit in the header. */
export const idBytesMax = 200;

const segmentMagic = encoder.encode('raftwal\n');
/** Marks a batch's start. Its first byte, 0xC1, never occurs in UTF-8, so it is rare in data. */
const batchMagic = 0x5e_7a_b7_c1;
const batchMagicFirstByte = batchMagic & 0xff;
const segmentCrcOffset = segmentHeaderBytes - 4;
const batchCrcOffset = batchHeaderBytes - 4;

export interface SegmentHeader {
  readonly number: number;
  readonly clusterId: string;
  readonly storeId: string;
}

/** Position and checksum of a batch, as recorded in the header of the next batch. */
export interface BatchEnd {
  readonly number: number;
  readonly segment: number;
  /** Offset just past the batch in the segment file. */
  readonly end: number;
  /** Checksum of the batch header, which includes the payload checksum. */
  readonly crc: number;
}

/** A placeholder that stands for the predecessor of the very first batch. */
export const noBatch: BatchEnd = { number: 0, segment: 0, end: 0, crc: 0 };

export interface BatchHeader {
  readonly payloadBytes: number;
  readonly number: number;
  readonly previous: Omit<BatchEnd, 'number'>;
  readonly zeroSectorCount: number;
  readonly payloadCrc: number;
  readonly crc: number;
}

/** A file was written by a newer release, in a format that this release cannot read. */
export class FormatTooNew extends Error {
  readonly code = 'RAFT_VERSION';
  /** `supportedVersion` is the newest version of this kind of file that this release reads. */
  constructor(file: string, version: number, supportedVersion: number) {
    super(
      `${file}: format version ${version}, but this release knows versions up to ` +
        `${supportedVersion}. Start it with the release that wrote it, or a newer one`,
    );
    this.name = 'FormatTooNew';
  }
}

export function segmentName(segmentNumber: number): string {
  return `wal-${String(segmentNumber).padStart(10, '0')}.log`;
}

/** The inverse of {@link segmentName}. Returns undefined for any other file name. */
export function segmentNumber(name: string): number | undefined {
  const digits = /^wal-(\d{10})\.log$/.exec(name)?.[1];
  return digits === undefined ? undefined : Number(digits);
}

export function checksumSeed(clusterId: string, storeId: string): number {
  return crc32(new TextEncoder().encode(JSON.stringify([clusterId, storeId])));
}

export function encodeSegmentHeader(header: SegmentHeader): Uint8Array {
  const writer = new ByteWriter(segmentHeaderBytes);
  writer.bytes(segmentMagic);
  writer.u32(formatVersion);
  writer.u32(header.number);
  writer.text(header.clusterId);
  writer.text(header.storeId);
  if (writer.length > segmentCrcOffset) throw new RangeError('cluster id or store id is too long');
  const sector = new Uint8Array(segmentHeaderBytes);
  sector.set(writer.finish());
  storeU32(sector, segmentCrcOffset, crc32(sector, 0, segmentCrcOffset));
  return sector;
}

/**
 * Decodes a segment header. Returns undefined if it is missing or damaged. Throws {@link
 * FormatTooNew} if its format version is newer than this release can read.
 */
export function decodeSegmentHeader(file: string, bytes: Uint8Array): SegmentHeader | undefined {
  if (bytes.length < segmentHeaderBytes) return undefined;
  if (segmentMagic.some((byte, i) => byte !== bytes[i])) return undefined;
  if (loadU32(bytes, segmentCrcOffset) !== crc32(bytes, 0, segmentCrcOffset)) return undefined;
  const reader = new ByteReader(bytes, segmentMagic.length, segmentCrcOffset);
  const version = reader.u32();
  if (version > formatVersion) throw new FormatTooNew(file, version, formatVersion);
  return { number: reader.u32(), clusterId: reader.text(), storeId: reader.text() };
}

/**
 * Fills in the header of `batch`, which will be written at `offset` of a segment, and returns the
 * header checksum. The first {@link batchHeaderBytes} of `batch` are reserved for the header.
 */
export function sealBatch(
  batch: Uint8Array,
  previous: BatchEnd,
  offset: number,
  seed: number,
): number {
  const batchNumber = previous.number + 1;
  storeU32(batch, 0, batchMagic);
  storeU32(batch, 4, batch.length - batchHeaderBytes);
  storeU32(batch, 8, batchNumber);
  storeU32(batch, 12, Math.floor(batchNumber / 2 ** 32));
  storeU32(batch, 16, previous.segment);
  storeU32(batch, 20, previous.end);
  storeU32(batch, 24, previous.crc);
  storeU32(batch, 28, countZeroSectors(batch, 0, batch.length, offset));
  storeU32(batch, 32, crc32(batch, batchHeaderBytes));
  const crc = crc32(batch, 0, batchCrcOffset, seed);
  storeU32(batch, batchCrcOffset, crc);
  return crc;
}

/** Reads the batch header at `offset`. Returns undefined if there is no intact header. */
export function readBatchHeader(
  bytes: Uint8Array,
  offset: number,
  seed: number,
): BatchHeader | undefined {
  if (offset + batchHeaderBytes > bytes.length || loadU32(bytes, offset) !== batchMagic)
    return undefined;
  const crc = crc32(bytes, offset, offset + batchCrcOffset, seed);
  if (crc !== loadU32(bytes, offset + batchCrcOffset)) return undefined;
  const reader = new ByteReader(bytes, offset + 4);
  return {
    payloadBytes: reader.u32(),
    number: reader.u53(),
    previous: { segment: reader.u32(), end: reader.u32(), crc: reader.u32() },
    zeroSectorCount: reader.u32(),
    payloadCrc: reader.u32(),
    crc,
  };
}

/** Finds the next intact header at or after `startOffset` with a batch number >= `numberMin`. */
export function findBatch(
  bytes: Uint8Array,
  startOffset: number,
  numberMin: number,
  seed: number,
): number | undefined {
  let offset = bytes.indexOf(batchMagicFirstByte, startOffset);
  while (offset >= 0) {
    const header = readBatchHeader(bytes, offset, seed);
    if (header !== undefined && header.number >= numberMin) return offset;
    offset = bytes.indexOf(batchMagicFirstByte, offset + 1);
  }
  return undefined;
}

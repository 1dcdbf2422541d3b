/**
 * Bootstraps a data folder: writes the first batch durably, and only then the identity file. A
 * folder with an identity therefore always has a log. A folder without an identity has never been
 * used by a server, so it can safely be bootstrapped again.
 */

import type { Entry } from '../../../machines/state/entry.js';
import { encoder } from '../../wire/utf8.js';
import type { Disk, Done } from '../disk.js';
import type { Identity } from '../logStore.js';
import { isZero } from '../sectors.js';
import type { WalBatches } from './walBatches.js';
import {
  type BatchEnd,
  checksumSeed,
  decodeSegmentHeader,
  encodeSegmentHeader,
  findBatch,
  idBytesMax,
  noBatch,
  sealBatch,
  segmentHeaderBytes,
  segmentName,
  segmentNumber,
} from './walFormat.js';
import { encodeIdentity, identityName } from './walIdentity.js';
import type { WalLimits } from './walLimits.js';
import type { Checkpoint } from './walRecords.js';
import type { SegmentContents } from './walRecovery.js';
import { createSegment, removeAll, type Segment, writeDurably } from './walSegments.js';

export interface WalBootstrapOptions {
  readonly disk: Disk;
  /** The store's write queue. Bootstrap encodes its first batch in a separate queue. */
  readonly batches: WalBatches;
  readonly segmentBytes: number;
  readonly identity: Identity;
  readonly currentTerm: number;
  readonly entries: readonly Entry[];
}

/** The write position and log state of a folder after bootstrap. */
export interface BootstrappedLog {
  readonly current: Segment;
  readonly lastBatch: BatchEnd;
  readonly state: Checkpoint;
}

/** Limits that never split a batch: the bootstrap data must be one batch, whatever its size. */
const noLimits: WalLimits = {
  segmentBytes: Number.POSITIVE_INFINITY,
  segmentRecordsMax: Number.POSITIVE_INFINITY,
};

type BootstrapCallback = (error: Error | undefined, log?: BootstrappedLog) => void;

/** Returns a function that encodes the header of a given segment for the store `identity`. */
export function segmentHeaderEncoder({
  clusterId,
  storeId,
}: Identity): (number: number) => Uint8Array {
  return (number) => encodeSegmentHeader({ number, clusterId, storeId });
}

/** Bootstraps a folder with a single batch. Leaves no file open on failure. */
export function bootstrapWal(options: WalBootstrapOptions, done: BootstrapCallback): void {
  const { disk, identity, segmentBytes } = options;
  const validationError = validateIdentity(identity);
  if (validationError !== undefined) return done(new Error(`${disk.place}: ${validationError}`));
  removeLeftovers(disk, (removeError) => {
    if (removeError !== undefined) return done(removeError);
    createSegment(disk, 1, segmentBytes, segmentHeaderEncoder(identity), (error, segment) => {
      if (error === undefined) writeFirstBatch(options, segment!, done);
      else done(error);
    });
  });
}

function validateIdentity({ clusterId, storeId }: Identity): string | undefined {
  const isTooLong = [clusterId, storeId].some((id) => encoder.encode(id).length > idBytesMax);
  return isTooLong
    ? `cluster id and store id have at most ${idBytesMax} bytes; choose shorter ones`
    : undefined;
}

/** Removes the segments of an interrupted bootstrap, newest first. */
function removeLeftovers(disk: Disk, done: Done): void {
  disk.list((error, names) => {
    if (error !== undefined) return done(error);
    const leftoverSegments = names.filter((name) => segmentNumber(name) !== undefined);
    removeAll(disk, leftoverSegments.toReversed(), done);
  });
}

function writeFirstBatch(
  options: WalBootstrapOptions,
  segment: Segment,
  done: BootstrapCallback,
): void {
  const { disk, identity, currentTerm, entries } = options;
  const batches = options.batches.emptyCopy(noLimits);
  batches.addVote(currentTerm, undefined);
  for (const entry of entries) batches.addEntry(entry);
  const { writer, recordCount, indexMax } = batches.take();
  const batch = writer.finish();
  const fail = (error: Error): void => segment.file.close(() => done(error));
  const seed = checksumSeed(identity.clusterId, identity.storeId);
  const { number, file, offset } = segment;
  const crc = sealBatch(batch, noBatch, offset, seed);
  writeDurably(file, offset, batch, (error) => {
    if (error !== undefined) return fail(error);
    disk.replace(identityName, encodeIdentity(identity), (failure) => {
      if (failure !== undefined) return fail(failure);
      const end = offset + batch.length;
      const lastBatch = { number: 1, segment: number, end, crc };
      done(undefined, {
        current: { ...segment, offset: end, recordCount, indexMax },
        lastBatch,
        state: batches.state,
      });
    });
  });
}

/** Whether a folder that lacks an identity file holds only the batch that a bootstrap writes. */
export function isInterruptedBootstrap(
  folder: string,
  segments: readonly SegmentContents[],
): boolean {
  return segments.every(({ number, bytes }) => {
    const header = decodeSegmentHeader(`${folder}/${segmentName(number)}`, bytes);
    if (header === undefined)
      return bytes.length < segmentHeaderBytes || isZero(bytes, 0, bytes.length);
    const seed = checksumSeed(header.clusterId, header.storeId);
    return findBatch(bytes, segmentHeaderBytes, 2, seed) === undefined;
  });
}

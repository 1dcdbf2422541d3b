/**
 * The snapshot format of a keyspace. Servers that have applied the same entries write identical
 * bytes, in slices of about 64 KiB.
 *
 * A snapshot is a sequence of frames, each prefixed with its length as a big-endian u32. The header
 * frame holds `KV`, the format version, the log time and the number of keys. One frame per record
 * follows, in hash order. A large collection has several records (`collections/fragments.ts`).
 *
 * If key creations are tracked, the snapshot has format 2. Its header also holds `firstVersion` and
 * `time` of the `KeyCreations` filter. Frames with the filter's cells, as varints, come before the
 * records.
 *
 * If the group has scripts or subscriptions, the format is 3 instead of 1, or 4 instead of 2. Their
 * frames (`groupState/groupState.ts`) come directly before the records. From feature level 6 on,
 * the format is 5 or 6, so that an earlier release asks for a newer one.
 */
import type { IncrementalRestore } from '../../../actors/applying/stateMachine.js';
import {
  FieldReader,
  MalformedDataError,
  putVarint,
} from '../../platform/redis/protocol/fields.js';
import { IncomingBytes } from '../../platform/redis/protocol/incomingBytes.js';
import { Fragment } from './collections/fragments.js';
import { GroupStateReader, groupStateFrames, isEmptyGroupState } from './groupState/groupState.js';
import { KeyCreations } from './keyCreations.js';
import type { FrozenKeyspace } from './keyspace.js';
import { Keyspace } from './keyspace.js';
import type { Leaf } from './leaf.js';
import { RecordReader, readValue } from './record.js';
import { structureLimits } from './structureLimits.js';

const frameHeaderBytes = 4;
const magic = [0x4b, 0x56] as const; // "KV" in ASCII
const plainFormat = 1;
const creationsFormat = 2;
/** Added to the format version if the snapshot contains scripts or subscriptions. */
const groupStateFormatOffset = 2;
const level6FormatOffset = 4;
/**
 * The number of cells of the `KeyCreations` filter in one frame. A cell's varint has at most 8
 * bytes, so such a frame fits in a slice.
 */
const cellsPerFrame = 4096;

/**
 * Returns a snapshot whose slices are encoded lazily. The snapshot can be iterated more than once.
 * A record that exceeds the normal slice size gets a longer slice. A large value is yielded without
 * being copied.
 */
export function writeKvSnapshot(view: FrozenKeyspace): Iterable<Uint8Array> {
  return { [Symbol.iterator]: () => encodeSlices(view) };
}

function* encodeSlices(view: FrozenKeyspace): Generator<Uint8Array> {
  const sliceBytes = structureLimits.snapshotSliceBytes;
  let slice = new Uint8Array(sliceBytes);
  let offset = putHeader(slice, view);
  const hasCapacity = (frameBytes: number): boolean =>
    offset + frameHeaderBytes + frameBytes <= slice.length;
  /** Starts a new output slice with room for `frameBytes`, and returns the finished slice. */
  const replaceSlice = (frameBytes: number): Uint8Array => {
    const finishedSlice = slice.subarray(0, offset);
    slice = new Uint8Array(Math.max(sliceBytes, frameHeaderBytes + frameBytes));
    offset = 0;
    return finishedSlice;
  };
  const cells = view.creations?.cells ?? new Float64Array(0);
  for (let first = 0; first < cells.length; first += cellsPerFrame) {
    if (!hasCapacity(8 * cellsPerFrame)) yield replaceSlice(8 * cellsPerFrame);
    offset = putFrame(slice, offset, cells.subarray(first, first + cellsPerFrame));
  }
  for (const frame of isEmptyGroupState(view.groupState) ? [] : groupStateFrames(view.groupState)) {
    if (!hasCapacity(frame.length)) yield replaceSlice(frame.length);
    slice.set(frame, putLength(slice, offset, frame.length));
    offset += frameHeaderBytes + frame.length;
  }
  for (const leaf of leavesOf(view)) {
    for (let index = 0; index < leaf.size; index++) {
      const size = leaf.recordSize(index);
      const largeValue = leaf.outOfLineValue(index);
      if (largeValue?.tree !== undefined) {
        for (let rank: number | undefined = 0; rank !== undefined;) {
          const fragment: Fragment = new Fragment(leaf.keyAt(index), leaf.item(index), rank);
          if (!hasCapacity(fragment.size)) yield replaceSlice(fragment.size);
          offset = fragment.put(slice, putLength(slice, offset, fragment.size));
          rank = fragment.nextRank;
        }
        continue;
      }
      if (largeValue !== undefined && size > sliceBytes) {
        if (offset > 0) yield slice.subarray(0, offset);
        slice = new Uint8Array(frameHeaderBytes + size - (largeValue.end - largeValue.start));
        yield slice.subarray(0, leaf.putRecordHeader(index, slice, putLength(slice, 0, size)));
        yield largeValue.bytes.subarray(largeValue.start, largeValue.end);
        slice = new Uint8Array(sliceBytes);
        offset = 0;
        continue;
      }
      if (!hasCapacity(size)) yield replaceSlice(size);
      offset = leaf.putRecord(index, size, slice, putLength(slice, offset, size));
    }
  }
  if (offset > 0) yield slice.subarray(0, offset);
}

function* leavesOf(view: FrozenKeyspace): Generator<Leaf> {
  for (const region of view.regions) if (region !== undefined) yield* region.leaves;
}

function putHeader(target: Uint8Array, view: FrozenKeyspace): number {
  const { now, size, creations, groupState } = view;
  const stateOffset = groupState.settings ? level6FormatOffset : groupStateFormatOffset;
  const offset = isEmptyGroupState(groupState) ? 0 : stateOffset;
  const headerNumbers =
    creations === undefined
      ? [plainFormat + offset, now, size]
      : [creationsFormat + offset, now, size, creations.firstVersion, creations.time];
  // The magic bytes are below 128, so writing them as varints does not change them.
  return putFrame(target, 0, [...magic, ...headerNumbers]);
}

/** Writes a frame of varints, and returns its end offset. */
function putFrame(target: Uint8Array, offset: number, numbers: ArrayLike<number>): number {
  const start = offset + frameHeaderBytes;
  let end = start;
  for (let i = 0; i < numbers.length; i++) end = putVarint(target, end, numbers[i]!);
  putLength(target, offset, end - start);
  return end;
}

function putLength(target: Uint8Array, offset: number, length: number): number {
  target[offset] = length >>> 24;
  target[offset + 1] = length >>> 16;
  target[offset + 2] = length >>> 8;
  target[offset + 3] = length;
  return offset + frameHeaderBytes;
}

/**
 * Builds a keyspace from snapshot chunks of any size. A chunk is not retained after `push`. After
 * an error, every further call throws the same error. Every call after `finish` throws too.
 */
export class KvSnapshotReader implements IncrementalRestore {
  readonly #onFinish: (keyspace: Keyspace) => void;
  readonly #keyspace = new Keyspace();
  readonly #incoming = new IncomingBytes();
  #offset = 0;
  /** Expected number of keys. Undefined until the header has been read. */
  #expectedKeyCount: number | undefined;
  /**
   * The restored record of key creations. It is attached to the keyspace only after all keys are
   * restored, so that a restored key does not count as newly created.
   */
  #creations: KeyCreations | undefined;
  /** How many cells of `#creations` are still to be read. */
  #missingCellCount = 0;
  /** Set until the group state has been read, if the snapshot has one. */
  #groupStateReader: GroupStateReader | undefined;
  #error: Error | undefined;

  /** `onFinish` receives the complete keyspace. */
  constructor(onFinish: (keyspace: Keyspace) => void) {
    this.#onFinish = onFinish;
  }

  push(chunk: Uint8Array): void {
    this.runOrFail(() => {
      this.#offset -= this.#incoming.push(new Uint8Array(chunk), this.#offset);
      for (let end = this.#frameEnd(); end <= this.#incoming.end; end = this.#frameEnd()) {
        this.#readFrame(this.#incoming.bytes, this.#offset + frameHeaderBytes, end);
        this.#offset = end;
      }
    });
  }

  finish(): void {
    this.runOrFail(() => {
      const isIncomplete =
        this.#missingCellCount > 0 ||
        this.#groupStateReader !== undefined ||
        this.#keyspace.hasPartialCollection;
      if (this.#offset < this.#incoming.end || isIncomplete)
        throw new MalformedDataError('it is truncated');
      if (this.#expectedKeyCount === undefined) throw new MalformedDataError('it is empty');
      const { size } = this.#keyspace;
      if (size !== this.#expectedKeyCount) {
        throw new MalformedDataError(
          `it has ${size} keys where ${this.#expectedKeyCount} were written`,
        );
      }
    });
    this.#error = new Error('The restore is finished.');
    this.#keyspace.creations = this.#creations;
    this.#onFinish(this.#keyspace);
  }

  runOrFail(step: () => void): void {
    if (this.#error !== undefined) throw this.#error;
    try {
      step();
    } catch (error) {
      if (!(error instanceof MalformedDataError)) throw error;
      const message = `The snapshot of the key-value service cannot be read: ${error.message}.`;
      this.#error = new Error(message, { cause: error });
      throw this.#error;
    }
  }

  /** Returns the end offset of the current frame, or infinity if its length is incomplete. */
  #frameEnd(): number {
    const { bytes, end } = this.#incoming;
    const offset = this.#offset;
    if (offset + frameHeaderBytes > end) return Number.POSITIVE_INFINITY;
    const highBytesValue = bytes[offset]! * 0x1000000 + bytes[offset + 1]! * 0x10000;
    return (
      offset + frameHeaderBytes + highBytesValue + bytes[offset + 2]! * 0x100 + bytes[offset + 3]!
    );
  }

  #readFrame(bytes: Uint8Array, start: number, end: number): void {
    const frame = bytes.subarray(start, end);
    if (this.#expectedKeyCount === undefined) this.#readHeader(frame);
    else if (this.#missingCellCount > 0) this.#readCells(frame);
    else if (this.#groupStateReader !== undefined) this.#readGroupState(frame);
    else putRecord(this.#keyspace, frame);
  }

  #readGroupState(frame: Uint8Array): void {
    const groupState = this.#groupStateReader!.read(frame);
    if (groupState === undefined) return;
    this.#keyspace.groupState = groupState;
    this.#groupStateReader = undefined;
  }

  #readHeader(frame: Uint8Array): void {
    if (frame[0] !== magic[0] || frame[1] !== magic[1]) {
      throw new MalformedDataError('it was not written by this service');
    }
    const hasGroupState = frame[2]! > creationsFormat;
    const stateOffset =
      frame[2]! > level6FormatOffset ? level6FormatOffset : groupStateFormatOffset;
    const format = frame[2]! - (hasGroupState ? stateOffset : 0);
    if (format !== plainFormat && format !== creationsFormat) {
      throw new MalformedDataError(
        `its format is ${frame[2]}, and this release reads 1 to 6; use a newer release`,
      );
    }
    const reader = new FieldReader(frame, magic.length + 1);
    this.#keyspace.advance(reader.varint());
    this.#expectedKeyCount = reader.varint();
    if (hasGroupState) this.#groupStateReader = new GroupStateReader();
    if (format === plainFormat) return;
    this.#creations = new KeyCreations(reader.varint(), reader.varint());
    this.#missingCellCount = this.#creations.cells.length;
  }

  #readCells(frame: Uint8Array): void {
    const { cells } = this.#creations!;
    for (const reader = new FieldReader(frame); reader.hasMore; this.#missingCellCount--) {
      if (this.#missingCellCount === 0) throw new MalformedDataError('it has too many cells');
      cells[cells.length - this.#missingCellCount] = reader.varint();
    }
  }
}

function putRecord(keyspace: Keyspace, frame: Uint8Array): void {
  const reader = new RecordReader(frame);
  readValue(reader);
  if (reader.hasMore) throw new MalformedDataError('a record has trailing bytes');
  const key = { bytes: frame, start: reader.keyStart, end: reader.keyEnd };
  const value = keyspace.joinRecord(key, reader);
  if (value !== undefined) keyspace.put(key, value, reader.version, reader.expiresAt);
}

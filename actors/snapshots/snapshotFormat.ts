/**
 * The snapshot format: a checksummed byte stream, identical on disk and in InstallSnapshot (§7).
 * Readers detect truncation, corruption, duplication, and streams spliced from two snapshots.
 *
 * | field          | length   | value                       |
 * | -------------- | -------- | --------------------------- |
 * | magic          | 4        | the bytes `RSNP`            |
 * | format version | u32      | 1                           |
 * | _then frames:_ |          |                             |
 * | length         | u32      | of the body: at most 65,536 |
 * | section        | u8       | see below                   |
 * | CRC-32         | u32      | see below                   |
 * | body           | variable |                             |
 *
 * Sections appear in this order. Those marked * span any number of frames, including none.
 *
 * | section           | body                                                                      |
 * | ----------------- | ------------------------------------------------------------------------- |
 * | 1 head            | reserved u32; index, term, stampMs of the base u53; config. index u53     |
 * | 2 configuration * | as in a configuration entry; at most 1 MiB                                |
 * | 3 sessions *      | see `sessionsFormat.ts`                                                   |
 * | 4 state *         | the output of the state machine                                           |
 * | 5 end             | number of bytes before this frame, u53; nothing may follow                |
 *
 * A frame's CRC covers its length, section and body, and is seeded with the previous frame's CRC
 * (for the first frame, the CRC of magic and version). The chain detects missing, duplicated and
 * reordered frames.
 */
import { encodeConfiguration } from '../../machines/state/configuration.js';
import { encodeSessions } from '../applying/sessionsFormat.js';
import type { SnapshotContent, SnapshotHead } from '../applying/snapshotContent.js';
import { ByteWriter, storeU32 } from '../wire/bytes.js';
import { crc32 } from '../wire/crc32.js';

export const snapshotFormat = {
  magic: [0x52, 0x53, 0x4e, 0x50], // "RSNP" in ASCII
  version: 1,
  prologueBytes: 8,
  frameHeaderBytes: 4 + 1 + 4,
  bodyBytesMax: 64 * 1024,
  configurationBytesMax: 1024 * 1024,
} as const;

export const sectionCodes = { head: 1, configuration: 2, sessions: 3, state: 4, end: 5 } as const;

const { prologueBytes, frameHeaderBytes, bodyBytesMax } = snapshotFormat;

/** Encodes a snapshot lazily, in frames of at most 64 KiB of state, each in its own buffer. */
export function* encodeSnapshot(content: SnapshotContent): Generator<Uint8Array> {
  const frames = new FrameWriter();
  yield* encodeSnapshotHead(frames, content);
  yield* frames.section(sectionCodes.state, content.state);
  yield* frames.end(sectionCodes.end);
}

/** Yields the start of a snapshot, up to its state. */
export function* encodeSnapshotHead(
  frames: FrameWriter,
  content: SnapshotHead,
): Generator<Uint8Array> {
  yield frames.prologue(snapshotFormat);
  yield* frames.section(sectionCodes.head, [encodeHead(content)]);
  yield* frames.section(sectionCodes.configuration, [encodeConfiguration(content.configuration)]);
  yield* frames.section(sectionCodes.sessions, encodeSessions(content.sessions));
}

function encodeHead({ base, configuration }: SnapshotHead): Uint8Array {
  const writer = new ByteWriter(64);
  writer.u32(0); // This field is reserved for a Raft group id.
  writer.u53(base.index);
  writer.u53(base.term);
  writer.u53(base.stampMs);
  writer.u53(configuration.index);
  return writer.finish();
}

/** Splits sections into checksummed frames. Backups use the same frames. */
export class FrameWriter {
  readonly #frame = new Uint8Array(frameHeaderBytes + bodyBytesMax);
  #crc = 0;
  bytesWritten = 0;

  prologue({ magic, version }: { magic: readonly number[]; version: number }): Uint8Array {
    const prologue = new Uint8Array(prologueBytes);
    prologue.set(magic);
    storeU32(prologue, magic.length, version);
    this.#crc = crc32(prologue);
    this.bytesWritten = prologueBytes;
    return prologue;
  }

  /** Yields the frames of a section. Small chunks are coalesced, and large ones are split. */
  *section(code: number, chunks: Iterable<Uint8Array>): Generator<Uint8Array> {
    const frame = this.#frame;
    let end = frameHeaderBytes;
    for (const chunk of chunks) {
      for (let from = 0; from < chunk.length;) {
        const to = Math.min(chunk.length, from + frame.length - end);
        frame.set(chunk.subarray(from, to), end);
        end += to - from;
        from = to;
        if (end < frame.length) break;
        yield this.#sealFrame(code, end);
        end = frameHeaderBytes;
      }
    }
    if (end > frameHeaderBytes) yield this.#sealFrame(code, end);
  }

  /** Yields the last frame, which holds the number of bytes before it. */
  *end(code: number): Generator<Uint8Array> {
    const body = new ByteWriter(8);
    body.u53(this.bytesWritten);
    yield* this.section(code, [body.finish()]);
  }

  #sealFrame(code: number, end: number): Uint8Array {
    const frame = this.#frame.slice(0, end);
    storeU32(frame, 0, end - frameHeaderBytes);
    frame[4] = code;
    this.#crc = frameCrc(frame, frame.subarray(frameHeaderBytes), this.#crc);
    storeU32(frame, 5, this.#crc);
    this.bytesWritten += end;
    return frame;
  }
}

/** Returns the CRC of a frame, seeded with the CRC of the previous frame. */
export function frameCrc(header: Uint8Array, body: Uint8Array, previousCrc: number): number {
  return crc32(body, 0, body.length, crc32(header, 0, 5, previousCrc));
}

/** Streaming decoder for the format in `snapshotFormat.ts`. Verifies each frame before using it. */
import { decodeConfiguration } from '../../machines/state/configuration.js';
import { decodeSessions } from '../applying/sessionsFormat.js';
import type { SnapshotHead } from '../applying/snapshotContent.js';
import { newerDataError } from '../store/recoveryAdvice.js';
import { ByteReader, ByteWriter, loadU32 } from '../wire/bytes.js';
import { crc32 } from '../wire/crc32.js';
import { ByteFeed, type ByteParser } from '../wire/incrementalParser.js';
import { frameCrc, sectionCodes, snapshotFormat } from './snapshotFormat.js';

const { magic, version, prologueBytes, frameHeaderBytes } = snapshotFormat;
const { bodyBytesMax, configurationBytesMax } = snapshotFormat;

/** The decoder's callbacks, listed in call order. Errors that they throw propagate from `push`. */
export interface SnapshotListener {
  /** Receives the snapshot's metadata. Called once, before the first call of `state`. */
  head(head: SnapshotHead): void;
  /** Receives a chunk of the state, as a view that is valid only during the call. */
  state(chunk: Uint8Array): void;
}

/** The snapshot is corrupt or truncated. The message gives the offset and the problem. */
export class SnapshotDamaged extends Error {
  readonly code = 'RAFT_STORE_DAMAGED';
  /** Byte offset in the stream. */
  readonly offset: number;
  /** Description of the problem, without the offset. */
  readonly problem: string;
  constructor(offset: number, problem: string) {
    super(`the snapshot is damaged: byte ${offset}: ${problem}`);
    this.name = 'SnapshotDamaged';
    this.offset = offset;
    this.problem = problem;
  }
}

/**
 * Decodes a snapshot from chunks of any size. Buffers only the metadata and one frame, and
 * validates every length before allocating. The snapshot is known to be complete only after
 * `finish`.
 */
export class SnapshotDecoder {
  readonly #listener: SnapshotListener;
  readonly #feed: ByteFeed<never>;
  #frameOffset = 0;
  #crc = 0;
  #formatVersion = 0;
  #isComplete = false;
  #failure: Error | undefined;
  #base: SnapshotHead['base'] | undefined;
  #configurationIndex = 0;
  readonly #configuration = new ByteWriter();
  readonly #sessions = new ByteFeed(decodeSessions());
  #isHeadEmitted = false;

  constructor(listener: SnapshotListener) {
    this.#listener = listener;
    this.#feed = new ByteFeed(this.#parse());
  }

  /**
   * Decodes the next chunk. Throws {@link SnapshotDamaged} or a listener's error. Later calls
   * rethrow the same error.
   */
  push(bytes: Uint8Array): void {
    if (this.#failure !== undefined) throw this.#failure;
    try {
      this.#feed.push(bytes);
    } catch (error) {
      this.#failure = error as Error;
      throw error;
    }
  }

  /** Call after the last chunk. Throws {@link SnapshotDamaged} if the snapshot is truncated. */
  finish(): void {
    if (this.#failure !== undefined) throw this.#failure;
    if (!this.#isComplete) throw this.#damagedError('its end is missing');
  }

  #damagedError(problem: string, offset = this.#frameOffset): SnapshotDamaged {
    return new SnapshotDamaged(offset, problem);
  }

  *#parse(): ByteParser<never> {
    this.#readPrologue(yield prologueBytes);
    for (let previousCode = 0; previousCode !== sectionCodes.end;) {
      this.#frameOffset = this.#feed.offset;
      const frameHeader = yield frameHeaderBytes;
      const length = loadU32(frameHeader, 0);
      const code = frameHeader[4]!;
      const crc = loadU32(frameHeader, 5);
      this.#checkFrameHeader(length, code, previousCode);
      // Copy the header: it may be a view of a chunk that is reused before the body arrives.
      const headerCopy = new Uint8Array(frameHeader);
      const body = yield length;
      this.#crc = frameCrc(headerCopy, body, this.#crc);
      if (this.#crc !== crc) throw this.#damagedError(`section ${code}: its CRC-32 is wrong`);
      this.#checkVersion();
      this.#readBody(code, body);
      previousCode = code;
    }
    yield 1;
    throw this.#damagedError('more bytes follow the end', this.#feed.offset - 1);
  }

  #readPrologue(prologue: Uint8Array): void {
    if (magic.some((byte, index) => prologue[index] !== byte))
      throw this.#damagedError('this is not a snapshot');
    this.#formatVersion = loadU32(prologue, magic.length);
    this.#crc = crc32(prologue);
  }

  /** The first frame's checksum covers the version, which tells a newer format from damage. */
  #checkVersion(): void {
    if (this.#formatVersion === version) return;
    const formats = `its format is ${this.#formatVersion}, and this release reads ${version}`;
    throw this.#formatVersion > version
      ? newerDataError('the snapshot', formats)
      : this.#damagedError(formats, 0);
  }

  #checkFrameHeader(length: number, code: number, previousCode: number): void {
    if (length > bodyBytesMax)
      throw this.#damagedError(`a frame of ${length} bytes, where ${bodyBytesMax} are allowed`);
    const isSingleFrameSection = code === sectionCodes.head || code === sectionCodes.end;
    const isInOrder = isSingleFrameSection ? code > previousCode : code >= previousCode;
    if (
      !isInOrder ||
      (previousCode === 0) !== (code === sectionCodes.head) ||
      code > sectionCodes.end
    )
      throw this.#damagedError(`section ${code} cannot follow section ${previousCode}`);
  }

  #readBody(code: number, body: Uint8Array): void {
    switch (code) {
      case sectionCodes.head:
        return this.#reportErrorsAsDamage(() => this.#readHead(new ByteReader(body)));
      case sectionCodes.configuration:
        if (this.#configuration.length + body.length > configurationBytesMax)
          throw this.#damagedError(`a configuration of more than ${configurationBytesMax} bytes`);
        return this.#configuration.bytes(body);
      case sectionCodes.sessions:
        return this.#reportErrorsAsDamage(() => this.#sessions.push(body));
      case sectionCodes.state:
        this.#emitHead();
        return this.#listener.state(body);
      default:
        this.#emitHead();
        return this.#reportErrorsAsDamage(() => this.#readEnd(new ByteReader(body)));
    }
  }

  #readHead(reader: ByteReader): void {
    reader.u32(); // Skip the field that is reserved for a Raft group id.
    this.#base = { index: reader.u53(), term: reader.u53(), stampMs: reader.u53() };
    this.#configurationIndex = reader.u53();
    if (reader.remaining > 0) throw new RangeError(`${reader.remaining} bytes after the head`);
  }

  #readEnd(reader: ByteReader): void {
    const totalBytes = reader.u53();
    if (totalBytes !== this.#frameOffset || reader.remaining > 0)
      throw new RangeError(`${this.#frameOffset} bytes, where ${totalBytes} were written`);
    this.#isComplete = true;
  }

  #emitHead(): void {
    if (this.#isHeadEmitted) return;
    this.#isHeadEmitted = true;
    const configuration = this.#reportErrorsAsDamage(() =>
      decodeConfiguration(this.#configurationIndex, this.#configuration.finish()),
    );
    const sessions = this.#sessions.result;
    if (sessions === undefined) throw this.#damagedError('the end of the sessions is missing');
    this.#listener.head({ base: this.#base!, configuration, sessions });
  }

  /** Runs `read`, and converts any error to a {@link SnapshotDamaged} at the current frame. */
  #reportErrorsAsDamage<T>(read: () => T): T {
    try {
      return read();
    } catch (error) {
      throw this.#damagedError(error instanceof Error ? error.message : String(error));
    }
  }
}

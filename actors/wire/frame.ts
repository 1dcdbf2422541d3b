/**
 * Framing of a byte stream. A frame is a 3-byte length, one byte for its kind (a whole message or a
 * fragment), and the body.
 *
 * A frame that lies within one chunk is delivered as a view. A whole message that spans chunks is
 * copied once. Fragments are delivered as they arrive, since the receiver reassembles them anyway.
 */
import { type ByteWriter, loadU32 } from './bytes.js';
import { WireError } from './wireError.js';

export const frameHeaderBytes = 4;

/** Maximum size of a frame body, in bytes. Longer messages are fragmented. */
export const frameBytesMax = 256 * 1024;

/** Default maximum message size: 16 MiB, twice the largest command. */
export const messageBytesMaxDefault = 16 * 1024 * 1024;

/** The kinds of frame. The index in this list is the code on the wire. */
export const frameParts = [
  'whole', // a complete message
  'fragment', // a fragment of a long message, with more to follow
  'lastFragment', // the final fragment
] as const;

export type FramePart = (typeof frameParts)[number];

/** Receives a frame body. A fragment that spans chunks is delivered as several smaller ones. */
export type FrameHandler = (body: Uint8Array, part: FramePart) => void;

/** The header word holds the length in its low 24 bits and the frame kind above them. */
const lengthBits = 24;

/** Reserves a frame header, and returns its offset for {@link endFrame}. */
export function beginFrame(writer: ByteWriter): number {
  const start = writer.length;
  writer.u32(0);
  return start;
}

/**
 * Completes the frame at `start` as a whole message by writing its length, and returns the body
 * size. A frame larger than {@link frameBytesMax} must not be sent.
 */
export function endFrame(writer: ByteWriter, start: number): number {
  const bodyBytes = writer.length - start - frameHeaderBytes;
  writer.u32At(start, bodyBytes);
  return bodyBytes;
}

export function encodeFrameHeader(bodyBytes: number, part: FramePart): number {
  return bodyBytes + frameParts.indexOf(part) * 2 ** lengthBits;
}

export class FrameReader {
  /** Maximum accepted body size, in bytes. A change applies from the next frame on. */
  bodyBytesMax: number;
  readonly #header = new Uint8Array(frameHeaderBytes);
  #headerBytesRead = 0;
  #part: FramePart = 'whole';
  #body: Uint8Array | undefined;
  #bodyBytesRead = 0;
  /** Bytes of the current fragment that have not arrived yet. */
  #fragmentBytesLeft = 0;

  constructor(bodyBytesMax = frameBytesMax) {
    this.bodyBytesMax = bodyBytesMax;
  }

  /**
   * Calls `onFrame` for each frame that `chunk` completes, in order. Throws a WireError for a
   * length above `bodyBytesMax` or an unknown frame kind, and propagates errors from `onFrame`. The
   * reader is unusable after an error.
   */
  push(chunk: Uint8Array, onFrame: FrameHandler): void {
    let offset = 0;
    while (offset < chunk.length) {
      if (this.#fragmentBytesLeft > 0) offset = this.#continueFragment(chunk, offset, onFrame);
      else if (this.#body !== undefined) offset = this.#continueBody(chunk, offset, onFrame);
      else if (this.#headerBytesRead > 0 || chunk.length - offset < frameHeaderBytes)
        offset = this.#continueHeader(chunk, offset, onFrame);
      else offset = this.#readFrame(chunk, offset, onFrame);
    }
  }

  /** Reads a frame whose header lies within the chunk. Copies the body only if it spans chunks. */
  #readFrame(chunk: Uint8Array, offset: number, onFrame: FrameHandler): number {
    const bodyBytes = this.#parseHeader(loadU32(chunk, offset));
    const start = offset + frameHeaderBytes;
    const end = start + bodyBytes;
    if (end > chunk.length) {
      this.#beginBody(bodyBytes);
      return start;
    }
    onFrame(chunk.subarray(start, end), this.#part);
    return end;
  }

  #continueHeader(chunk: Uint8Array, offset: number, onFrame: FrameHandler): number {
    this.#header[this.#headerBytesRead++] = chunk[offset]!;
    if (this.#headerBytesRead < frameHeaderBytes) return offset + 1;
    this.#headerBytesRead = 0;
    const bodyBytes = this.#parseHeader(loadU32(this.#header, 0));
    if (bodyBytes === 0) onFrame(new Uint8Array(0), this.#part);
    else this.#beginBody(bodyBytes);
    return offset + 1;
  }

  #beginBody(bodyBytes: number): void {
    if (this.#part !== 'whole') {
      this.#fragmentBytesLeft = bodyBytes;
      return;
    }
    this.#body = new Uint8Array(bodyBytes);
    this.#bodyBytesRead = 0;
  }

  #continueFragment(chunk: Uint8Array, offset: number, onFrame: FrameHandler): number {
    const end = Math.min(chunk.length, offset + this.#fragmentBytesLeft);
    this.#fragmentBytesLeft -= end - offset;
    onFrame(chunk.subarray(offset, end), this.#fragmentBytesLeft > 0 ? 'fragment' : this.#part);
    return end;
  }

  #continueBody(chunk: Uint8Array, offset: number, onFrame: FrameHandler): number {
    const body = this.#body!;
    const end = Math.min(chunk.length, offset + body.length - this.#bodyBytesRead);
    body.set(chunk.subarray(offset, end), this.#bodyBytesRead);
    this.#bodyBytesRead += end - offset;
    if (this.#bodyBytesRead === body.length) {
      this.#body = undefined;
      onFrame(body, this.#part);
    }
    return end;
  }

  /** Validates a header word, stores its frame kind and returns the body length. */
  #parseHeader(headerWord: number): number {
    const code = headerWord >>> lengthBits;
    const part = frameParts[code];
    if (part === undefined) throw new WireError(`unknown frame kind ${code}`);
    const bodyBytes = headerWord & (2 ** lengthBits - 1);
    if (bodyBytes > this.bodyBytesMax)
      throw new WireError(`a frame of ${bodyBytes} bytes, above the ${this.bodyBytesMax} allowed`);
    this.#part = part;
    return bodyBytes;
  }
}

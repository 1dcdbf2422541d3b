/**
 * Reads sorted runs (files of key-value pairs) through small buffers. Values that do not fit into
 * the buffer are read on demand.
 */
import { closeSync, openSync, readSync } from 'node:fs';
import { collectAfterReading, retainForJit } from './nodeGarbageCollection.js';
import { type KeyValues, parsePairLine } from './pairLine.js';

const bufferBytes = 64 * 1024;
const lineBytesMax = 256 * 1024 * 1024;

const [newlineByte, tabByte] = [10, 9];

/** A file or pipe from which the bytes of sorted key-value pairs are read synchronously. */
export interface ByteSource {
  /** The source's name, for error messages. */
  readonly name: string;
  /** Reads into `bytes` from `offset` on. Returns the byte count, or 0 at the end. */
  read(bytes: Buffer, offset: number): number;
  close(): void;
}

/** Yields the pairs in a sorted file (run). The file is open only during the iteration. */
export function readRun(path: string): Generator<KeyValues> {
  return readPairs(() => {
    const descriptor = openSync(path, 'r');
    return {
      name: path,
      read: (bytes, offset) => readSync(descriptor, bytes, offset, bytes.length - offset, null),
      close: () => closeSync(descriptor),
    };
  });
}

/**
 * Yields each line's key and values, which stay valid until the next line is requested. Throws if
 * the last line has no newline.
 */
export function* readPairs(open: () => ByteSource): Generator<KeyValues> {
  const buffer = retainForJit(new ReadBuffer(open()));
  try {
    for (let hasMore = true; hasMore;) {
      hasMore = buffer.read();
      // Consume complete lines even at the end of the input, because the lines that follow a very
      // long line may still be in the buffer.
      const text = buffer.takeThroughLast(newlineByte);
      for (let from = 0; from < text.length;) {
        const end = text.indexOf('\n', from);
        yield parsePairLine(text.slice(from, end));
        from = end + 1;
      }
      if (text !== '' || !buffer.isFull) continue;
      if (buffer.has(tabByte)) yield* readLongLine(buffer);
      else buffer.grow();
    }
    buffer.assertEmpty();
  } finally {
    buffer.close();
  }
}

/** Yields the entry for a line that is longer than the buffer. The key must already be buffered. */
function* readLongLine(buffer: ReadBuffer): Generator<KeyValues> {
  const { key } = parsePairLine(buffer.takeThroughFirst(tabByte));
  let values: string | undefined;
  yield {
    key,
    get values() {
      return (values ??= buffer.takeLine());
    },
  };
  // Skip the rest of the line if the consumer did not read `values`. A late read of `values` then
  // returns an empty string instead of the values of another line.
  values ??= buffer.skipLine();
}

/** A buffer of bytes that have been read but not consumed. */
class ReadBuffer {
  readonly #source: ByteSource;
  #bytes = Buffer.allocUnsafe(bufferBytes);
  #length = 0;

  constructor(source: ByteSource) {
    this.#source = source;
  }

  get isFull(): boolean {
    return this.#length === this.#bytes.length;
  }

  /** Reads more bytes, and returns false at the end. The buffer must not be full. */
  read(): boolean {
    const count = this.#source.read(this.#bytes, this.#length);
    this.#length += count;
    collectAfterReading(count);
    return count > 0;
  }

  /** Consumes and returns the text up to and including the last `byte`, or '' if there is none. */
  takeThroughLast(byte: number): string {
    return this.#take(this.#length === 0 ? 0 : this.#bytes.lastIndexOf(byte, this.#length - 1) + 1);
  }

  has(byte: number): boolean {
    return this.#offsetAfterFirst(byte) > 0;
  }

  /** Consumes and returns the text up to and including the first `byte`, or '' if there is none. */
  takeThroughFirst(byte: number): string {
    return this.#take(this.#offsetAfterFirst(byte));
  }

  /** Consumes the rest of the current line, reading more bytes as needed. */
  takeLine(): string {
    const parts: Buffer[] = [];
    this.#consumeLine((part) => parts.push(Buffer.from(part)));
    const line = Buffer.concat(parts);
    return line.toString('utf8', 0, line.length - 1);
  }

  skipLine(): '' {
    this.#consumeLine(() => {});
    return '';
  }

  grow(): void {
    const { length } = this.#bytes;
    if (length >= lineBytesMax) throw this.#lineTooLongError();
    this.#moveInto(Buffer.allocUnsafe(2 * length), 0);
  }

  assertEmpty(): void {
    if (this.#length > 0) throw new Error(`${this.#source.name} ends in the middle of a line`);
  }

  close(): void {
    this.#source.close();
  }

  #consumeLine(onChunk: (part: Buffer) => void): void {
    for (let length = 0; length < lineBytesMax;) {
      const end = this.#offsetAfterFirst(newlineByte);
      const to = end > 0 ? end : this.#length;
      onChunk(this.#bytes.subarray(0, to));
      this.#drop(to);
      if (end > 0) return;
      length += to;
      if (!this.read()) throw new Error(`${this.#source.name} ends in the middle of a line`);
    }
    throw this.#lineTooLongError();
  }

  #offsetAfterFirst(byte: number): number {
    return this.#bytes.subarray(0, this.#length).indexOf(byte) + 1;
  }

  #take(to: number): string {
    const text = this.#bytes.toString('utf8', 0, to);
    this.#drop(to);
    return text;
  }

  #drop(count: number): void {
    const canShrink = this.#bytes.length > bufferBytes && this.#length - count < bufferBytes;
    this.#moveInto(canShrink ? Buffer.allocUnsafe(bufferBytes) : this.#bytes, count);
  }

  /** Moves the unconsumed bytes, from offset `from` on, to the start of `bytes`. */
  #moveInto(bytes: Buffer<ArrayBuffer>, from: number): void {
    this.#bytes.copy(bytes, 0, from, this.#length);
    this.#bytes = bytes;
    this.#length -= from;
  }

  #lineTooLongError(): Error {
    return new Error(`${this.#source.name} has a line of more than ${lineBytesMax} bytes`);
  }
}

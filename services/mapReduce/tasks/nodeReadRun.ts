/**
 * Reads sorted runs of pairs, each through its own small buffer. The values of a line that exceeds
 * the buffer are read on demand.
 */
import { closeSync, openSync, readSync } from 'node:fs';
import { collectRead, lasting } from './nodeCollect.js';
import { type KeyValues, parsePairLine } from './pairLine.js';

/** The size of the read buffer, in bytes. */
const pieceBytes = 64 * 1024;
/** The maximum line length, in bytes. */
const lineBytesMax = 256 * 1024 * 1024;

const [lineEnd, tab] = [10, 9];

/** A synchronous source of a run's bytes. */
export interface ByteSource {
  /** The source's name, for error messages. */
  readonly name: string;
  /** Reads into `bytes` from `offset` on. Returns the byte count, or 0 at the end. */
  read(bytes: Buffer, at: number): number;
  close(): void;
}

/** Reads a run file with {@link readPairs}. The file is open only during the iteration. */
export function readRun(path: string): Generator<KeyValues> {
  return readPairs(() => {
    const descriptor = openSync(path, 'r');
    return {
      name: path,
      read: (bytes, at) => readSync(descriptor, bytes, at, bytes.length - at, null),
      close: () => closeSync(descriptor),
    };
  });
}

/**
 * Yields a run's entries. An entry's values are valid until the next entry is requested. Throws if
 * the last line has no terminator.
 */
export function* readPairs(open: () => ByteSource): Generator<KeyValues> {
  const file = lasting(new HeldBytes(open()));
  try {
    for (let isMore = true; isMore; ) {
      isMore = file.read();
      // Also at the end of the input, because lines may be buffered after a long one.
      const text = file.takeThroughLast(lineEnd);
      for (let from = 0; from < text.length; ) {
        const end = text.indexOf('\n', from);
        yield parsePairLine(text.slice(from, end));
        from = end + 1;
      }
      if (text !== '' || !file.isFull) continue;
      if (file.has(tab)) yield* longLine(file);
      else file.grow();
    }
    file.assertEmpty();
  } finally {
    file.close();
  }
}

/** Yields a line that exceeds the buffer. At least its key must be buffered. */
function* longLine(file: HeldBytes): Generator<KeyValues> {
  const { key } = parsePairLine(file.takeThroughFirst(tab));
  let values: string | undefined;
  yield {
    key,
    get values() {
      return (values ??= file.takeLine());
    },
  };
  // A late reader gets an empty string, not the values of another line.
  values ??= file.skipLine();
}

/** A buffer of bytes that have been read but not consumed. */
class HeldBytes {
  readonly #source: ByteSource;
  #bytes = Buffer.allocUnsafe(pieceBytes);
  #held = 0;

  constructor(source: ByteSource) {
    this.#source = source;
  }

  get isFull(): boolean {
    return this.#held === this.#bytes.length;
  }

  /** Reads more bytes, and returns false at the end. The buffer must not be full. */
  read(): boolean {
    const count = this.#source.read(this.#bytes, this.#held);
    this.#held += count;
    collectRead(count);
    return count > 0;
  }

  /** Consumes text through the last occurrence of `byte`. Empty if there is none. */
  takeThroughLast(byte: number): string {
    return this.#take(this.#held === 0 ? 0 : this.#bytes.lastIndexOf(byte, this.#held - 1) + 1);
  }

  has(byte: number): boolean {
    return this.#endOf(byte) > 0;
  }

  /** Consumes text through the first occurrence of `byte`. Empty if there is none. */
  takeThroughFirst(byte: number): string {
    return this.#take(this.#endOf(byte));
  }

  /** Consumes the rest of the current line, reading more bytes as needed. */
  takeLine(): string {
    const parts: Buffer[] = [];
    this.#passLine((part) => parts.push(Buffer.from(part)));
    return Buffer.concat(parts).toString(
      'utf8',
      0,
      parts.reduce((sum, { length }) => sum + length, -1),
    );
  }

  skipLine(): '' {
    this.#passLine(() => {});
    return '';
  }

  grow(): void {
    const { length } = this.#bytes;
    if (length >= lineBytesMax) throw this.#tooLong();
    this.#hold(Buffer.allocUnsafe(2 * length), 0);
  }

  assertEmpty(): void {
    if (this.#held > 0) throw new Error(`${this.#source.name} ends in the middle of a line`);
  }

  close(): void {
    this.#source.close();
  }

  #passLine(pass: (part: Buffer) => void): void {
    for (let length = 0; length < lineBytesMax; ) {
      const end = this.#endOf(lineEnd);
      const to = end > 0 ? end : this.#held;
      pass(this.#bytes.subarray(0, to));
      this.#drop(to);
      if (end > 0) return;
      length += to;
      if (!this.read()) throw new Error(`${this.#source.name} ends in the middle of a line`);
    }
    throw this.#tooLong();
  }

  #endOf(byte: number): number {
    return this.#bytes.subarray(0, this.#held).indexOf(byte) + 1;
  }

  #take(to: number): string {
    const text = this.#bytes.toString('utf8', 0, to);
    this.#drop(to);
    return text;
  }

  #drop(count: number): void {
    const isLarge = this.#bytes.length > pieceBytes && this.#held - count < pieceBytes;
    this.#hold(isLarge ? Buffer.allocUnsafe(pieceBytes) : this.#bytes, count);
  }

  /** Moves the unconsumed bytes, from offset `from` on, to the start of `bytes`. */
  #hold(bytes: Buffer<ArrayBuffer>, from: number): void {
    this.#bytes.copy(bytes, 0, from, this.#held);
    this.#bytes = bytes;
    this.#held -= from;
  }

  #tooLong(): Error {
    return new Error(`${this.#source.name} has a line of more than ${lineBytesMax} bytes`);
  }
}

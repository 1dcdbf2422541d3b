/** Incremental parsing: turns chunks of any size into reads of exact lengths for a generator. */

/**
 * A parser coroutine: yields the number of bytes that it needs next, and receives exactly that
 * many. The parser must validate any length from the input before yielding it, because a buffer of
 * that length is allocated.
 */
export type ByteParser<T> = Generator<number, T, Uint8Array>;

/** Feeds input to one parser. After the parser has thrown, `push` must not be called again. */
export class ByteFeed<T> {
  readonly #parser: ByteParser<T>;
  #parserStep: IteratorResult<number, T>;
  /** Accumulates the requested bytes when they span several chunks. */
  #partialRead: Uint8Array | undefined;
  #partialLength = 0;
  #offset = 0;

  constructor(parser: ByteParser<T>) {
    this.#parser = parser;
    this.#parserStep = parser.next();
  }

  /** Number of bytes passed to the parser so far. */
  get offset(): number {
    return this.#offset;
  }

  /** The parser's return value; undefined until it has finished. */
  get result(): T | undefined {
    return this.#parserStep.done === true ? this.#parserStep.value : undefined;
  }

  /**
   * Feeds `bytes` to the parser. The parser may get views of `bytes`, so they must not change
   * during the call. Throws a RangeError for bytes that arrive after the parser has finished.
   */
  push(bytes: Uint8Array): void {
    let position = 0;
    while (this.#parserStep.done !== true) {
      const requestedBytes = this.#parserStep.value;
      const end = position + requestedBytes - this.#partialLength;
      if (end > bytes.length) return this.#accumulate(requestedBytes, bytes.subarray(position));
      this.#resumeParser(this.#completeRead(requestedBytes, bytes.subarray(position, end)));
      position = end;
    }
    if (position < bytes.length)
      throw new RangeError(`${bytes.length - position} bytes after the end`);
  }

  #completeRead(requestedBytes: number, lastPart: Uint8Array): Uint8Array {
    if (this.#partialRead === undefined) return lastPart;
    const completedRead = this.#partialRead;
    this.#accumulate(requestedBytes, lastPart);
    this.#partialRead = undefined;
    this.#partialLength = 0;
    return completedRead;
  }

  #accumulate(requestedBytes: number, bytes: Uint8Array): void {
    if (bytes.length === 0) return;
    this.#partialRead ??= new Uint8Array(requestedBytes);
    this.#partialRead.set(bytes, this.#partialLength);
    this.#partialLength += bytes.length;
  }

  #resumeParser(bytes: Uint8Array): void {
    this.#offset += bytes.length;
    this.#parserStep = this.#parser.next(bytes);
  }
}

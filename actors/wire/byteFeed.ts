/** Incremental parsing: turns chunks of any size into reads of exact lengths for a generator. */

/**
 * A parser coroutine: yields the number of bytes that it needs next, and receives exactly that
 * many. It must validate a length from the input before yielding it, since that much is allocated.
 */
export type WantingBytes<T> = Generator<number, T, Uint8Array>;

/**
 * Drives one parser. Errors of the parser propagate from `push`, which must not be called again.
 */
export class ByteFeed<T> {
  readonly #reader: WantingBytes<T>;
  #next: IteratorResult<number, T>;
  /** Accumulates the requested bytes when they span several chunks. */
  #held: Uint8Array | undefined;
  #heldLength = 0;
  #offset = 0;

  constructor(reader: WantingBytes<T>) {
    this.#reader = reader;
    this.#next = reader.next();
  }

  /** Number of bytes passed to the parser so far. */
  get offset(): number {
    return this.#offset;
  }

  /** The parser's return value; undefined until it has finished. */
  get result(): T | undefined {
    return this.#next.done === true ? this.#next.value : undefined;
  }

  /**
   * Feeds `bytes` to the parser, as views where possible, so they must not change during the call.
   * Throws a RangeError for bytes that arrive after the parser has finished.
   */
  push(bytes: Uint8Array): void {
    let at = 0;
    while (this.#next.done !== true) {
      const wanted = this.#next.value;
      const end = at + wanted - this.#heldLength;
      if (end > bytes.length) return this.#hold(wanted, bytes.subarray(at));
      this.#give(this.#whole(wanted, bytes.subarray(at, end)));
      at = end;
    }
    if (at < bytes.length) throw new RangeError(`${bytes.length - at} bytes after the end`);
  }

  #whole(wanted: number, last: Uint8Array): Uint8Array {
    if (this.#held === undefined) return last;
    const whole = this.#held;
    this.#hold(wanted, last);
    this.#held = undefined;
    this.#heldLength = 0;
    return whole;
  }

  #hold(wanted: number, bytes: Uint8Array): void {
    if (bytes.length === 0) return;
    this.#held ??= new Uint8Array(wanted);
    this.#held.set(bytes, this.#heldLength);
    this.#heldLength += bytes.length;
  }

  #give(bytes: Uint8Array): void {
    this.#offset += bytes.length;
    this.#next = this.#reader.next(bytes);
  }
}

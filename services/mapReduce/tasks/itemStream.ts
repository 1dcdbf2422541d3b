/**
 * The streams that an app may ask for: the lines of a split, and the values of a key. They are
 * plain iterables, except that they throw where an app that takes them for arrays would silently
 * get nothing.
 */

export class ItemStream<T> implements Iterable<T> {
  readonly #source: Iterable<T>;
  #latestIterator: Iterator<T> | undefined;

  /** If `source` is an iterator, the stream can be read only once. */
  constructor(source: Iterable<T>) {
    this.#source = source;
  }

  [Symbol.iterator](): Iterator<T> {
    const iterator = this.#source[Symbol.iterator]();
    if (iterator === this.#latestIterator) throw streamError('can be read only once');
    return (this.#latestIterator = iterator);
  }

  get length(): never {
    throw streamError('has no length');
  }

  get 0(): never {
    throw streamError('has no indexes');
  }

  toJSON(): never {
    throw streamError('is not JSON');
  }
}

function streamError(problem: string): TypeError {
  return new TypeError(`a stream ${problem}; loop over it once, or copy it with [...stream]`);
}

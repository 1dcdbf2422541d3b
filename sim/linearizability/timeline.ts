/**
 * The calls and returns of the completed operations in time order, as a doubly linked list. An
 * operation is unlinked when it is linearized, and relinked when the search backtracks.
 */

/** The call and return times of an operation, in ms. */
export interface Span {
  readonly called: number;
  readonly returned: number;
}

/**
 * Operations are numbered as passed in. Positions count calls and returns in time order, from 1.
 */
export class Timeline {
  /** The operation at each position. */
  readonly #operations: Int32Array;
  readonly #isReturn: Uint8Array;
  readonly #next: Int32Array;
  readonly #previous: Int32Array;
  /** The positions of each operation's call and return. */
  readonly #calls: Int32Array;
  readonly #returns: Int32Array;
  readonly #times: Float64Array;

  constructor(spans: readonly Span[]) {
    const size = 2 * spans.length + 2;
    this.#operations = new Int32Array(size).fill(-1);
    this.#isReturn = new Uint8Array(size).fill(1, size - 1);
    this.#next = new Int32Array(size).map((_, place) => place + 1);
    this.#previous = new Int32Array(size).map((_, place) => place - 1);
    this.#calls = new Int32Array(spans.length);
    this.#returns = new Int32Array(spans.length);
    this.#times = new Float64Array(size).fill(Number.POSITIVE_INFINITY, size - 1);
    const times = (place: number) => {
      const { called, returned } = spans[place >>> 1]!;
      return place & 1 ? returned : called;
    };
    // At equal times calls come first, so that operations that share an instant overlap.
    const events = Int32Array.from({ length: 2 * spans.length }, (_, event) => event);
    events.sort((a, b) => times(a) - times(b) || (a & 1) - (b & 1) || a - b);
    for (const [i, event] of events.entries()) this.#put(i + 1, event, times(event));
  }

  #put(place: number, event: number, time: number): void {
    const operation = event >>> 1;
    this.#operations[place] = operation;
    this.#isReturn[place] = event & 1;
    this.#times[place] = time;
    (event & 1 ? this.#returns : this.#calls)[operation] = place;
  }

  /** The sentinel after all positions. It counts as a return at infinity. */
  get end(): number {
    return this.#next.length - 1;
  }

  /** The first remaining position; `end` if there is none. */
  get first(): number {
    return this.#next[0]!;
  }

  next(place: number): number {
    return this.#next[place]!;
  }

  isReturn(place: number): boolean {
    return this.#isReturn[place] === 1;
  }

  /** Returns the operation that is called or returns at a position; -1 for `end`. */
  operationAt(place: number): number {
    return this.#operations[place]!;
  }

  placeOfCall(operation: number): number {
    return this.#calls[operation]!;
  }

  /** Returns the position of the first remaining return. Later calls cannot be linearized yet. */
  firstReturn(): number {
    let place = this.first;
    while (!this.isReturn(place)) place = this.#next[place]!;
    return place;
  }

  /** Whether the time `called` is no later than the event at `position`. */
  isCalledBefore(called: number, place: number): boolean {
    return called <= this.#times[place]!;
  }

  take(operation: number): void {
    this.#unlink(this.#calls[operation]!);
    this.#unlink(this.#returns[operation]!);
  }

  /** Undoes {@link Timeline.take}. Must be called in reverse order. */
  putBack(operation: number): void {
    this.#link(this.#returns[operation]!);
    this.#link(this.#calls[operation]!);
  }

  #unlink(place: number): void {
    this.#next[this.#previous[place]!] = this.#next[place]!;
    this.#previous[this.#next[place]!] = this.#previous[place]!;
  }

  #link(place: number): void {
    this.#next[this.#previous[place]!] = place;
    this.#previous[this.#next[place]!] = place;
  }
}

/**
 * The calls and returns of the completed operations in time order, as a doubly linked list. An
 * operation is unlinked when it is linearized, and relinked when the search backtracks.
 */

export interface OperationInterval {
  readonly called: number;
  readonly returned: number;
}

/** Operations keep their given numbers. Positions count calls and returns by time, from 1. */
export class Timeline {
  readonly #operations: Int32Array;
  readonly #isReturn: Uint8Array;
  readonly #next: Int32Array;
  readonly #previous: Int32Array;
  /** The positions of each operation's call and return. */
  readonly #calls: Int32Array;
  readonly #returns: Int32Array;
  readonly #times: Float64Array;

  constructor(intervals: readonly OperationInterval[]) {
    const size = 2 * intervals.length + 2;
    this.#operations = new Int32Array(size).fill(-1);
    this.#isReturn = new Uint8Array(size).fill(1, size - 1);
    this.#next = new Int32Array(size).map((_, position) => position + 1);
    this.#previous = new Int32Array(size).map((_, position) => position - 1);
    this.#calls = new Int32Array(intervals.length);
    this.#returns = new Int32Array(intervals.length);
    this.#times = new Float64Array(size).fill(Number.POSITIVE_INFINITY, size - 1);
    const timeOf = (position: number) => {
      const { called, returned } = intervals[position >>> 1]!;
      return position & 1 ? returned : called;
    };
    // At equal times calls come first, so that operations that share an instant overlap.
    const events = Int32Array.from({ length: 2 * intervals.length }, (_, event) => event);
    events.sort((a, b) => timeOf(a) - timeOf(b) || (a & 1) - (b & 1) || a - b);
    for (const [i, event] of events.entries()) this.#put(i + 1, event, timeOf(event));
  }

  #put(position: number, event: number, time: number): void {
    const operation = event >>> 1;
    this.#operations[position] = operation;
    this.#isReturn[position] = event & 1;
    this.#times[position] = time;
    (event & 1 ? this.#returns : this.#calls)[operation] = position;
  }

  /** The sentinel after all positions. It counts as a return at infinity. */
  get end(): number {
    return this.#next.length - 1;
  }

  /** The first remaining position; `end` if there is none. */
  get first(): number {
    return this.#next[0]!;
  }

  next(position: number): number {
    return this.#next[position]!;
  }

  isReturn(position: number): boolean {
    return this.#isReturn[position] === 1;
  }

  /** Returns the operation that is called or returns at a position; -1 for `end`. */
  operationAt(position: number): number {
    return this.#operations[position]!;
  }

  positionOfCall(operation: number): number {
    return this.#calls[operation]!;
  }

  /** Returns the position of the first remaining return. Later calls cannot be linearized yet. */
  firstReturn(): number {
    let position = this.first;
    while (!this.isReturn(position)) position = this.#next[position]!;
    return position;
  }

  /** Whether the time `called` is no later than the event at `position`. */
  isCalledBefore(called: number, position: number): boolean {
    return called <= this.#times[position]!;
  }

  take(operation: number): void {
    this.#unlink(this.#calls[operation]!);
    this.#unlink(this.#returns[operation]!);
  }

  putBack(operation: number): void {
    this.#link(this.#returns[operation]!);
    this.#link(this.#calls[operation]!);
  }

  #unlink(position: number): void {
    this.#next[this.#previous[position]!] = this.#next[position]!;
    this.#previous[this.#next[position]!] = this.#previous[position]!;
  }

  #link(position: number): void {
    this.#next[this.#previous[position]!] = position;
    this.#previous[this.#next[position]!] = position;
  }
}

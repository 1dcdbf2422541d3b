/**
 * Prunes the search by checking whether the next operations to return can still produce their
 * results. Without it, a wrong order shows only at some later result, and the search tries every
 * order of the operations in between before it backtracks far enough.
 */

import type { Done, Unknown } from './doneOrUnknown.js';
import type { Model } from './model.js';
import type { Timeline } from './timeline.js';
import type { Visited } from './visited.js';

/** The next 8 operations that return a result are all checked. */
const nearMax = 8;
/** After those, only the 16th, 32nd and 64th are checked. A lasting error shows there too. */
const farMax = 64;

export class LookAhead<S, I, O> {
  readonly #model: Model<S, I, O>;
  readonly #done: readonly Done<I, O>[];
  readonly #unknown: readonly Unknown<I>[];
  readonly #timeline: Timeline;
  readonly #visited: Visited;

  /** `timeline` and `visited` are shared with the search, and reflect its current position. */
  constructor(
    model: Model<S, I, O>,
    done: readonly Done<I, O>[],
    unknown: readonly Unknown<I>[],
    timeline: Timeline,
    visited: Visited,
  ) {
    this.#model = model;
    this.#done = done;
    this.#unknown = unknown;
    this.#timeline = timeline;
    this.#visited = visited;
  }

  /**
   * Returns a completed operation whose result is unreachable from `state`, or -1 if none is found.
   */
  hopeless(state: S): number {
    if (this.#model.mayAnswer === undefined) return -1;
    const between: I[] = [];
    let unknown = 0;
    let answered = 0;
    let place = this.#timeline.first;
    for (; answered < farMax && place < this.#timeline.end; place = this.#timeline.next(place)) {
      const operation = this.#timeline.operationAt(place);
      const { input, output } = this.#done[operation]!;
      if (!this.#timeline.isReturn(place)) between.push(input);
      else if (output !== undefined && isAsked(++answered)) {
        unknown = this.#addUnknown(between, unknown, place);
        if (!this.#model.mayAnswer(state, input, output, between)) return operation;
      }
    }
    return -1;
  }

  /**
   * Adds the unknown operations from index `from` that may precede `position`. Returns the next
   * index.
   */
  #addUnknown(between: I[], from: number, place: number): number {
    for (let i = from; i < this.#unknown.length; i++) {
      const { input, called } = this.#unknown[i]!;
      if (!this.#timeline.isCalledBefore(called, place)) return i;
      if (!this.#visited.hasUnknown(i)) between.push(input);
    }
    return this.#unknown.length;
  }
}

function isAsked(number: number): boolean {
  return number <= nearMax || (number & (number - 1)) === 0;
}

/**
 * Prunes the search by checking whether the next operations to return can still produce their
 * results. Without it, a wrong order shows only at some later result, and the search tries every
 * order of the operations in between before it backtracks far enough.
 */

import type { CompletedOperation, UnknownOperation } from './doneOrUnknown.js';
import type { Model } from './model.js';
import type { Timeline } from './timeline.js';
import type { VisitedConfigurations } from './visited.js';

/** The next 8 operations that return a result are all checked. */
const denseCheckCount = 8;
/** After those, only the 16th, 32nd and 64th are checked. A lasting error shows there too. */
const lookAheadMax = 64;

export class LookAhead<S, I, O> {
  readonly #model: Model<S, I, O>;
  readonly #completed: readonly CompletedOperation<I, O>[];
  readonly #unknown: readonly UnknownOperation<I>[];
  readonly #timeline: Timeline;
  readonly #visited: VisitedConfigurations;

  /** `timeline` and `visited` are shared with the search, and reflect its current position. */
  constructor(
    model: Model<S, I, O>,
    completed: readonly CompletedOperation<I, O>[],
    unknown: readonly UnknownOperation<I>[],
    timeline: Timeline,
    visited: VisitedConfigurations,
  ) {
    this.#model = model;
    this.#completed = completed;
    this.#unknown = unknown;
    this.#timeline = timeline;
    this.#visited = visited;
  }

  /**
   * Returns a completed operation whose result is unreachable from `state`, or -1 if none is found.
   */
  findUnreachable(state: S): number {
    if (this.#model.mayAnswer === undefined) return -1;
    const between: I[] = [];
    let nextUnknown = 0;
    let resultCount = 0;
    let position = this.#timeline.first;
    for (
      ;
      resultCount < lookAheadMax && position < this.#timeline.end;
      position = this.#timeline.next(position)
    ) {
      const operation = this.#timeline.operationAt(position);
      const { input, output } = this.#completed[operation]!;
      if (!this.#timeline.isReturn(position)) between.push(input);
      else if (output !== undefined && isChecked(++resultCount)) {
        nextUnknown = this.#addUnknown(between, nextUnknown, position);
        if (!this.#model.mayAnswer(state, input, output, between)) return operation;
      }
    }
    return -1;
  }

  /**
   * Adds the unknown operations from index `from` that may precede `position`. Returns the next
   * index.
   */
  #addUnknown(between: I[], from: number, position: number): number {
    for (let i = from; i < this.#unknown.length; i++) {
      const { input, called } = this.#unknown[i]!;
      if (!this.#timeline.isCalledBefore(called, position)) return i;
      if (!this.#visited.hasUnknown(i)) between.push(input);
    }
    return this.#unknown.length;
  }
}

function isChecked(ordinal: number): boolean {
  return ordinal <= denseCheckCount || (ordinal & (ordinal - 1)) === 0;
}

/** The operations of a concurrent history. */
import type { OutcomeType } from '../../machines/state/outcome.js';

/**
 * A client operation. Its outcome is one of:
 * - `done`: it took effect once, between `called` and `returned`, and returned `output`.
 * - `notDone`: it never takes effect.
 * - `unknown`: it takes effect at most once, at any time after `called`. Its result is unknown, and
 *   `returned` only records when the client stopped waiting.
 *
 * An operation without `returned` counts as unknown unless it is `notDone`.
 */
export interface Operation<I = unknown, O = unknown> {
  readonly client: number;
  readonly input: I;
  /** The result that the operation returned. If it is undefined, the checker accepts any result. */
  readonly output?: O;
  /** Whether an undefined `output` is the result itself, which the checker must then verify. */
  readonly returnedUndefined?: boolean;
  /** The time at which the operation was invoked, in ms, on a clock that all clients share. */
  readonly called: number;
  readonly returned?: number;
  readonly outcome: OutcomeType;
}

export function isDone({ outcome, returned }: Operation): boolean {
  return outcome === 'done' && returned !== undefined;
}

/** Places each operation at the earliest time that the order allows. */
export function linearizationPointsOf(
  history: readonly Pick<Operation, 'called'>[],
  order: readonly number[],
): Map<number, number> {
  let pointMs = Number.NEGATIVE_INFINITY;
  return new Map(
    order.map((index) => {
      pointMs = Math.max(pointMs, history[index]!.called);
      return [index, pointMs];
    }),
  );
}

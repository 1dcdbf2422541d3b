/** The sequential specification against which a history is checked. */
import type { Operation } from './operation.js';

/**
 * The sequential specification of an object. States are immutable. The optional methods speed up a
 * check or improve its explanation, and never change its verdict.
 */
export interface Model<S, I, O> {
  readonly initial: S;
  /**
   * Returns the state after an operation that returned `output`, or false if that result is
   * impossible in this state. An undefined output matches every state.
   */
  step(state: S, input: I, output?: O): S | false;
  /**
   * Returns the partition that an operation touches. Each partition is checked separately, starting
   * from `initial`. If any operation returns undefined, the history is checked as a whole.
   */
  key?(input: I): string | undefined;
  /**
   * Returns the parts of the state that an operation reads or writes. Operations that share no part
   * must commute, so that the search can skip orders that only swap them. Use this method when
   * operations touch several keys, so that `key` cannot be used.
   */
  footprint?(input: I): readonly unknown[];
  /**
   * Whether an operation with this result acts as a read: it cannot invalidate another result. The
   * search linearizes such an operation as early as possible, and tries no later position.
   */
  isReadOnly?(input: I, output: O): boolean;
  /**
   * Returns a primitive value that identifies a state: two states get the same value exactly if
   * they are equivalent. Not needed if states are primitives. Without this method, objects are
   * compared by identity, which is slow but correct.
   */
  canonical?(state: S): unknown;
  /** Returns the expected result of an operation in a state, for explanations. */
  answer?(state: S, input: I): O | undefined;
  /**
   * Whether the operation `input` could still return `output`. Used to prune the search. `between`
   * holds `input` itself and every other operation that may take effect before `input` returns. May
   * return false only if no sequence of these operations leads from `state` to a state with that
   * result.
   */
  mayAnswer?(state: S, input: I, output: O, between: readonly I[]): boolean;
  /**
   * Whether `observer` could see the effect of `input`, an operation with an unknown outcome. May
   * return false only if `observer` behaves the same with and without that effect. The search
   * ignores such an operation if nothing observes it.
   */
  isShownBy?(input: I, observer: Operation<I, O>): boolean;
}

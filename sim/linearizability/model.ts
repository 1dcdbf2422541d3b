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
   * Returns a primitive key that is equal for two states exactly if they are equivalent. Not needed
   * if states are primitives. Without it, objects are compared by identity, which is slow but
   * correct.
   */
  canonical?(state: S): unknown;
  /** Returns the expected result of an operation in a state, for explanations. */
  answer?(state: S, input: I): O | undefined;
  /**
   * Pruning hint. Returns false only if no sequence of operations from `between` leads from `state`
   * to one in which `input` returns `output`. `between` includes the operation itself.
   */
  mayAnswer?(state: S, input: I, output: O, between: readonly I[]): boolean;
  /**
   * Pruning hint for an operation with an unknown outcome. Returns false only if `observer` would
   * behave the same had the operation never taken effect. Unobserved operations are ignored.
   */
  isShownBy?(input: I, observer: Operation<I, O>): boolean;
}

/** The operations of a history, as the search sees them. */

/** An operation that took effect and returned. */
export interface CompletedOperation<I, O> {
  readonly input: I;
  readonly output: O | undefined;
  readonly called: number;
  readonly returned: number;
}

/** An operation that may or may not have taken effect. */
export interface UnknownOperation<I> {
  readonly input: I;
  readonly called: number;
}

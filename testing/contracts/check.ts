/** The assertion of the contract suites. */

/** Throws unless `condition` is true. `expectation` describes the condition in the error. */
export function check(condition: boolean, expectation: string): asserts condition {
  if (!condition) throw new Error(`does not hold: ${expectation}`);
}

/** The assertion of the contract suites. */

/** Throws unless `condition` is true. `expectation` describes the condition in the error. */
export function check(held: boolean, what: string): asserts held {
  if (!held) throw new Error(`does not hold: ${what}`);
}

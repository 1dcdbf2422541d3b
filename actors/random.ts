/**
 * Randomness as an injectable port. Each draw names its purpose, so that the simulator's values do
 * not depend on the order of unrelated draws.
 */

export interface Random {
  /**
   * Returns an integer from 0 to `below` - 1. `purpose` names the use, such as `timer.election`.
   */
  integer(below: number, purpose: string): number;
}

/** Returns a source backed by `Math.random`. */
export function systemRandom(): Random {
  return { integer: (below) => Math.floor(Math.random() * below) };
}

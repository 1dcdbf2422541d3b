/**
 * An injectable source of randomness. Each call names its purpose, so that a seeded source can keep
 * the numbers drawn for different purposes independent.
 */

export interface Random {
  /** Returns an integer in [0, `below`). `purpose` names the use, such as `timer.election`. */
  integer(below: number, purpose: string): number;
}

/** Returns a source backed by `Math.random`. */
export function systemRandom(): Random {
  return { integer: (below) => Math.floor(Math.random() * below) };
}

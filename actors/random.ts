/** Injectable randomness. Each call names its purpose, so other uses cannot affect its result. */

export interface Random {
  /** Returns an integer in [0, `below`). `purpose` names the use, such as `timer.election`. */
  integer(below: number, purpose: string): number;
}

/** Returns a source backed by `Math.random`. */
export function systemRandom(): Random {
  return { integer: (below) => Math.floor(Math.random() * below) };
}

/** The bounds of an exhaustive search, in a file that the command line can load cheaply. */

export interface Bounds {
  /** How far terms may exceed the highest term of the initial state. Default 2. */
  readonly newTerms: number;
  /** How far logs may exceed the longest log of the initial state, in entries. Default 3. */
  readonly newEntries: number;
  /** Maximum number of messages in flight. Default 8. */
  readonly messages: number;
  /** Maximum number of client requests. Default 0. Each new leader also appends a no-op entry. */
  readonly requests: number;
  /** Maximum number of crashes, over all servers. Default 0. */
  readonly crashes: number;
  /** Maximum number of duplicated messages. Default 0. */
  readonly duplicates: number;
  /** Maximum number of dropped messages. Default 0. */
  readonly drops: number;
  /** Maximum number of leaders that step down for lack of a quorum. Default 0. */
  readonly stepDowns: number;
  /** Maximum length of a path, in actions. Default 1,000. */
  readonly depth: number;
  /** Maximum number of distinct states. Default 1,000,000. */
  readonly states: number;
  /** Time limit, in ms; applies only if there is a clock. Default 60,000. */
  readonly milliseconds: number;
}

export const defaultBounds: Bounds = {
  newTerms: 2,
  newEntries: 3,
  messages: 8,
  requests: 0,
  crashes: 0,
  duplicates: 0,
  drops: 0,
  stepDowns: 0,
  depth: 1_000,
  states: 1_000_000,
  milliseconds: 60_000,
};

/**
 * The largest cluster that can be explored. Five servers have 120 permutations; with more servers,
 * the hash sums cached for each permutation would take too much memory.
 */
export const exploredServersMax = 5;

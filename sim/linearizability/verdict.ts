/** The result of a linearizability check. Operations are identified by their history index. */

/** The history is linearizable. */
export interface Linearizable {
  readonly verdict: 'linearizable';
  /** A valid linearization. Operations of unknown outcome appear only if a result needs them. */
  readonly order: readonly number[];
}

/** The history is not linearizable. */
export interface Violated {
  readonly verdict: 'violated';
  /** The key whose operations are not linearizable, if the model has keys. */
  readonly key?: string;
  /** The longest valid order of operations that the search found, as indexes in the history. */
  readonly longest: readonly number[];
  /** The operations whose results are impossible after `longest`. */
  readonly stuckAt: readonly number[];
  /** One line with the actual and the expected result of the first operation in `stuckAt`. */
  readonly explanation: string;
}

/** The search gave up after too many configurations. The history may or may not be linearizable. */
export interface Undecided {
  readonly verdict: 'undecided';
  /** The number of configurations (linearized operations and resulting state) visited. */
  readonly states: number;
}

export type Verdict = Linearizable | Violated | Undecided;

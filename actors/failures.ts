/** Defines how `events$` and `status()` report replicated actors that have failed. */

/** An instance of a replicated machine that has failed. */
export interface FailedInstance {
  readonly machine: string;
  readonly key: string;
  /** The message of the error that its machine threw, or that an activity failed with. */
  readonly error: string;
}

/** The failed instances that have not been dealt with yet. */
export interface Failures {
  readonly count: number;
  /** Up to 100 of the instances, oldest failure first. */
  readonly first: readonly FailedInstance[];
}

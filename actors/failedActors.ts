/** Defines how `events$` and `status()` report replicated actors that have failed. */

/** An instance of a replicated machine that has failed. */
export interface FailedInstance {
  readonly machine: string;
  readonly key: string;
  /** The error message. Either the instance's machine or one of its activities threw the error. */
  readonly error: string;
}

/** The failed instances that still need an operator's attention. */
export interface Failures {
  readonly count: number;
  /** Up to 100 of the failed instances, oldest failure first. */
  readonly first: readonly FailedInstance[];
}

/** The task that a worker receives, and the error with which the worker reports a failure. */
import { errorMessageOf } from '../../../actors/raftError.js';
import type { JobStage } from './jobContext.js';
import type { ByteRange, JobPlan } from './jobPlan.js';

/** A task, with everything that a worker needs to run it. */
export interface Assignment {
  readonly stage: JobStage;
  readonly task: number;
  /** The unique id of this attempt. It is part of the name of each file that the attempt writes. */
  readonly token: number;
  readonly plan: JobPlan;
  /** For each map task, the id of its successful attempt, whose files the reduce tasks read. */
  readonly maps: readonly number[];
  /** For each reduce task, the id of its successful attempt. That attempt's output is published. */
  readonly reduces: readonly number[];
  /** The byte ranges of the input records that this attempt must skip, in no particular order. */
  readonly leftOut: readonly ByteRange[];
  /** Whether to record each input record before mapping it, to trace a crash. Set on retries. */
  readonly isCareful: boolean;
}

/** Runs a task. Must resolve only when all output is durable. A rejection fails the attempt. */
export type Perform = (assignment: Assignment) => Promise<void>;

/** A task failure that is attributed to one input record. */
export class RecordFailure extends Error {
  readonly record: ByteRange;

  constructor(cause: unknown, record: ByteRange) {
    super(errorMessageOf(cause), { cause });
    this.name = 'RecordFailure';
    this.record = record;
  }
}

/** The error of a task that would fail again, such as for a line that is too long. */
export class PermanentFailure extends Error {}

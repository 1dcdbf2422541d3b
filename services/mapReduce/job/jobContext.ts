/** The replicated state of a job, and the events that change it. */
import type { ByteRange, JobPlan } from './jobPlan.js';

/** The stages in which a job has tasks. */
export type JobStage = 'mapping' | 'reducing' | 'publishing';

/** One execution of a task by one worker. */
export interface Attempt {
  readonly task: number;
  /** The attempt's id, unique and increasing within the job. Its output files are named by it. */
  readonly token: number;
  readonly worker: string;
  /** The deadline, in log time (ms since 1970). */
  readonly untilMs: number;
  /** Whether the attempt has timed out, in which case its task has been requeued. */
  readonly isLate: boolean;
  /** How many of this task's input records had been marked as skipped when the attempt started. */
  readonly leftOut: number;
}

/** An input record of a map task: a line, or a whole file if the task combines several files. */
export interface TaskRecord extends ByteRange {
  readonly task: number;
}

/** One input record, or a task's whole split, that was skipped because map failed on it. */
export interface Skipped extends TaskRecord {
  readonly reason: string;
}

export interface JobContext {
  /** The job's plan. Undefined until the job is submitted. */
  readonly plan: JobPlan | undefined;
  /** For each map task, the id of its successful attempt. Empty until all map tasks are done. */
  readonly maps: readonly number[];
  /** For each reduce task, the id of its successful attempt. Empty until all of them are done. */
  readonly reduces: readonly number[];
  /** For each task of the current stage, the id of its successful attempt, or 0 if none yet. */
  readonly tasks: readonly number[];
  /** The number of completed tasks in the current stage. */
  readonly doneCount: number;
  /** The first task of the current stage that has never been assigned. */
  readonly next: number;
  /** The retry queue: failed and timed-out tasks, oldest first. */
  readonly again: readonly number[];
  readonly attempts: readonly Attempt[];
  readonly lastToken: number;
  /** The number of failed attempts for each task of the current stage. */
  readonly failures: { readonly [task: string]: number };
  /** Input records on which one attempt has failed. A record is skipped after a second failure. */
  readonly suspects: readonly TaskRecord[];
  /** The total number of task reassignments in this job. */
  readonly reissues: number;
  readonly skipped: readonly Skipped[];
  /** The reason why the job failed. */
  readonly failure: string | undefined;
  /** The log times at which the job was submitted and at which it ended. Each is 0 until then. */
  readonly submittedMs: number;
  readonly endedMs: number;
}

export type JobEvent =
  | { readonly type: 'submit'; readonly plan: JobPlan }
  /** A worker requests a task. Asking again has no effect while the worker's attempt is running. */
  | { readonly type: 'ask'; readonly worker: string }
  /** The attempt succeeded, and its output is durable. */
  | { readonly type: 'report'; readonly token: number }
  /** The attempt failed. `record` is the input record that caused the failure, if known. */
  | {
      readonly type: 'failed';
      readonly token: number;
      readonly reason: string;
      readonly record?: ByteRange | undefined;
      /** Whether another attempt would fail in the same way. */
      readonly isPermanent?: true;
    }
  | { readonly type: 'cancel' };

export type JobEventOf<T extends JobEvent['type']> = Extract<JobEvent, { type: T }>;

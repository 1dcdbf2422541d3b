/** Summarizes a job's progress for display. */

import { initialContext, type JobSnapshot } from './job.js';
import type { JobContext, JobStage } from './jobContext.js';
import { failureMessage } from './jobFailures.js';
import { fileOf, type InputFile, locateRange, splitOf } from './jobPlan.js';
import { skippedToken } from './jobTasks.js';

/** The task counts of one stage. */
export interface StageProgress {
  readonly stage: Exclude<JobStage, 'publishing'>;
  readonly waiting: number;
  readonly running: number;
  readonly done: number;
}

export interface JobProgress {
  readonly state: JobSnapshot['value'];
  readonly stages: readonly StageProgress[];
  readonly reissues: number;
  /** The number of skipped records and splits. */
  readonly skipped: number;
  /** The input bytes that have been mapped, out of `inputBytes`. */
  readonly mappedBytes: number;
  readonly inputBytes: number;
  /** The time from submission to the job's end, or to `nowMs` while it runs. */
  readonly elapsedMs: number;
  readonly failure: string | undefined;
}

const unsubmitted = { value: 'waiting', context: initialContext } as const;

/**
 * Computes a job's progress. `nowMs` is the caller's wall-clock time. A watcher that has no state
 * yet shows a job that is waiting.
 */
export function jobProgress(
  snapshot: Pick<JobSnapshot, 'value' | 'context'>,
  nowMs: number,
): JobProgress {
  const { value, context } = typeof snapshot.value === 'string' ? snapshot : unsubmitted;
  const { plan, maps, tasks, submittedMs, endedMs } = context;
  const isMapping = maps.length === 0;
  const mapTokens = isMapping ? tasks : maps;
  const reduceTokens = context.reduces.length > 0 ? context.reduces : isMapping ? [] : tasks;
  const running = new Set(context.attempts.map(({ task }) => task)).size;
  const stageProgress = (
    stage: StageProgress['stage'],
    tokens: readonly number[],
    count: number,
  ) => {
    const done = tokens.filter((token) => token !== 0).length;
    const isCurrent = value === stage;
    const runningCount = isCurrent ? running : 0;
    return { stage, done, running: runningCount, waiting: count - done - runningCount };
  };
  return {
    state: value,
    stages: [
      stageProgress('mapping', mapTokens, mapTokens.length),
      stageProgress('reducing', reduceTokens, plan?.reduceCount ?? 0),
    ],
    reissues: context.reissues,
    skipped: context.skipped.length,
    mappedBytes: mapTokens.reduce((bytes, token, task) => {
      if (token === 0 || token === skippedToken) return bytes;
      const split = splitOf(plan!, task);
      const file = fileOf(plan!, task);
      return bytes + (file.parts === undefined ? split.to - split.from : sizeOf(file));
    }, 0),
    inputBytes: plan?.files.reduce((sum, file) => sum + sizeOf(file), 0) ?? 0,
    elapsedMs: submittedMs === 0 ? 0 : Math.max(0, (endedMs || nowMs) - submittedMs),
    failure: context.failure && failureMessage(context.failure),
  };
}

function sizeOf({ bytes, parts }: InputFile): number {
  return parts === undefined ? bytes : parts.reduce((sum, part) => sum + part.bytes, 0);
}

/** Input that was skipped because the map function failed on it (see `isSkipping`). */
export interface LeftOut {
  readonly name: string;
  /** The byte range in the file. `to` is exclusive. */
  readonly from: number;
  readonly to: number;
  /** The error message, which may have several lines. */
  readonly reason: string;
}

/** Lists the input that a job skipped. */
export function leftOut({ plan, skipped = [] }: Partial<JobContext>): readonly LeftOut[] {
  return skipped.map(({ task, from, to, reason }) => {
    return { ...locateRange(plan!, task, { from, to }), reason };
  });
}

/** Assigns, completes and times out a job's tasks. `jobFailures.ts` handles failed attempts. */

import { minOf } from '../../../machines/basics/arrays.js';
import { now } from '../../replicated/sandbox/stepContext.js';
import type { Attempt, JobContext, JobStage } from './jobContext.js';
import { type ByteRange, type JobPlan, mapTaskCount, validateJobPlan } from './jobPlan.js';

/** Returns the context of a newly submitted job. Throws if the plan is invalid. */
export function submitJob(initialContext: JobContext, plan: JobPlan): JobContext {
  const validationError = validateJobPlan(plan);
  if (validationError !== undefined) throw new RangeError(validationError);
  const tasks = Array.from({ length: mapTaskCount(plan) }, () => 0);
  return { ...initialContext, plan, tasks, submittedMs: now() };
}

/** Starts the next stage, and stores the ids of the previous stage's successful attempts. */
export function enterStage(
  context: JobContext,
  stage: Exclude<JobStage, 'mapping'> | 'ended',
): Partial<JobContext> {
  const stageStart = { doneCount: 0, next: 0, again: [], attempts: [], failures: {}, suspects: [] };
  switch (stage) {
    case 'reducing': {
      const tasks = Array.from({ length: context.plan!.reduceCount }, () => 0);
      return { ...stageStart, maps: context.tasks, tasks };
    }
    case 'publishing':
      return { ...stageStart, reduces: context.tasks, tasks: [0] };
    default:
      return { attempts: [], again: [], endedMs: now() };
  }
}

export function hasAttempt({ attempts }: JobContext, token: number): boolean {
  return attempts.some((attempt) => attempt.token === token);
}

/** Returns the worker's current attempt, unless it has none or the attempt has timed out. */
export function currentAttemptOf({ attempts }: JobContext, worker: string): Attempt | undefined {
  return attempts.find((attempt) => attempt.worker === worker && !attempt.isLate);
}

export function hasAssignableTask({ again: retryQueue, next, tasks }: JobContext): boolean {
  return retryQueue.length > 0 || next < tasks.length;
}

/** Whether there is an assignable task that no worker is running. */
export function hasUnassignedTask(context: JobContext): boolean {
  return context.next < context.tasks.length || firstUnassignedRetry(context) !== undefined;
}

/** The first requeued task that no worker is running. */
function firstUnassignedRetry({ again: retryQueue, attempts }: JobContext): number | undefined {
  return retryQueue.find((task) => !attempts.some((attempt) => attempt.task === task));
}

/**
 * The requeued task to assign next, if any. A timed-out task that is still running is assigned only
 * after all new tasks, because its running attempt may still finish first.
 */
function nextRetry(context: JobContext): number | undefined {
  return (
    firstUnassignedRetry(context) ??
    (context.next < context.tasks.length ? undefined : context.again[0])
  );
}

/** Assigns a requeued or new task to a worker, unless the worker is busy or no task is left. */
export function assignTask(context: JobContext, worker: string): Partial<JobContext> {
  const { plan, again: retryQueue, tasks, attempts, reissues } = context;
  if (currentAttemptOf(context, worker) !== undefined || !hasAssignableTask(context))
    return context;
  const retryTask = nextRetry(context);
  const remainingRetries = retryQueue.filter((task) => task !== retryTask);
  const next = retryTask === undefined ? context.next + 1 : context.next;
  const task = retryTask ?? context.next;
  const token = context.lastToken + 1;
  const untilMs = now() + plan!.taskTimeoutMs;
  const leftOut = context.skipped.filter((item) => item.task === task).length;
  return {
    tasks,
    next,
    again: remainingRetries,
    lastToken: token,
    reissues: reissues + (retryTask === undefined ? 0 : 1),
    // A worker that requests a task has abandoned its earlier attempts.
    attempts: [
      ...attempts.filter((item) => item.worker !== worker),
      { task, token, worker, untilMs, isLate: false, leftOut },
    ],
  };
}

/** Completes a task with the attempt `token`. Later stages read only that attempt's files. */
export function completeAttempt(context: JobContext, token: number): Partial<JobContext> {
  const { task, leftOut } = context.attempts.find((attempt) => attempt.token === token)!;
  // This attempt processed the records that were marked as skipped after it started, so remove
  // those from the skipped list.
  let keptCount = 0;
  const skipped = context.skipped.filter((item) => item.task !== task || keptCount++ < leftOut);
  return { ...finishTask(context, task, token), skipped };
}

/** Marks a task as finished by the attempt `token`, and drops all of the task's attempts. */
export function finishTask(context: JobContext, task: number, token: number): Partial<JobContext> {
  return {
    tasks: context.tasks.with(task, token),
    doneCount: context.doneCount + 1,
    attempts: context.attempts.filter((attempt) => attempt.task !== task),
    again: context.again.filter((item) => item !== task),
    suspects: context.suspects.filter((item) => item.task !== task),
  };
}

/** Returns the byte ranges of the input records that an attempt must skip. */
export function recordsSkippedBy({ skipped }: JobContext, { task, leftOut }: Attempt): ByteRange[] {
  const skippedInTask = skipped.filter((item) => item.task === task);
  return skippedInTask.slice(0, leftOut).map(({ from, to }) => ({ from, to }));
}

/** Requeues the tasks of overdue attempts. An overdue attempt can still complete its task. */
export function expireAttempts(context: JobContext): Partial<JobContext> {
  const isExpired = ({ isLate, untilMs }: Attempt) => !isLate && untilMs <= now();
  const expiredTasks = context.attempts.filter(isExpired).map(({ task }) => task);
  return {
    again: [...context.again, ...expiredTasks],
    attempts: context.attempts.map((item) => (isExpired(item) ? { ...item, isLate: true } : item)),
  };
}

/** The time until the earliest deadline, in ms of log time. At most one day. */
export function msUntilFirstDeadline({ attempts }: JobContext): number {
  const remainingMs = attempts
    .filter(({ isLate }) => !isLate)
    .map(({ untilMs }) => untilMs - now());
  return Math.max(0, minOf([24 * 60 * 60 * 1_000, ...remainingMs]));
}

/** The dummy attempt id of a map task whose whole input was skipped. */
export const skippedToken = -1;

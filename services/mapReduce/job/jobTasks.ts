/**
 * Task scheduling, as functions of the job's context: assignment, completion and timeouts.
 * `jobFailures.ts` handles failed attempts.
 */
import { now } from '../../replicated/validation/stepContext.js';
import type { Attempt, JobContext, Stage } from './jobContext.js';
import { type ByteRange, type JobPlan, mapTaskCount, planFlaw } from './jobPlan.js';

/** Returns the context of a newly submitted job. Throws if the plan is invalid. */
export function submitted(begun: JobContext, plan: JobPlan): JobContext {
  const flaw = planFlaw(plan);
  if (flaw !== undefined) throw new RangeError(flaw);
  const tasks = Array.from({ length: mapTaskCount(plan) }, () => 0);
  return { ...begun, plan, tasks, submittedMs: now() };
}

/** Starts the next stage: stores the previous stage's winning tokens and creates the new tasks. */
export function enterStage(
  context: JobContext,
  stage: Exclude<Stage, 'mapping'> | 'ended',
): Partial<JobContext> {
  const fresh = { doneCount: 0, next: 0, again: [], attempts: [], failures: {}, suspects: [] };
  switch (stage) {
    case 'reducing': {
      const tasks = Array.from({ length: context.plan!.reduceCount }, () => 0);
      return { ...fresh, maps: context.tasks, tasks };
    }
    case 'publishing':
      return { ...fresh, reduces: context.tasks, tasks: [0] };
    default:
      return { attempts: [], again: [], endedMs: now() };
  }
}

export function isAttempt({ attempts }: JobContext, token: number): boolean {
  return attempts.some((attempt) => attempt.token === token);
}

/** The worker's current attempt, unless it has timed out. */
export function attemptOf({ attempts }: JobContext, worker: string): Attempt | undefined {
  return attempts.find((attempt) => attempt.worker === worker && !attempt.isLate);
}

/** Whether any task can be assigned. */
export function hasIdleTask({ again, next, tasks }: JobContext): boolean {
  return again.length > 0 || next < tasks.length;
}

/** Whether a task can be assigned that no worker is running. */
export function hasTaskLeft(context: JobContext): boolean {
  return context.next < context.tasks.length || taskLeft(context) !== undefined;
}

/** The first requeued task that no worker is running. */
function taskLeft({ again, attempts }: JobContext): number | undefined {
  return again.find((task) => !attempts.some((attempt) => attempt.task === task));
}

/**
 * The requeued task to assign next, if any. A timed-out task that is still running goes after all
 * new tasks, because its attempt may yet finish first.
 */
function taskBack(context: JobContext): number | undefined {
  return taskLeft(context) ?? (context.next < context.tasks.length ? undefined : context.again[0]);
}

/** Assigns a requeued or new task to a worker, unless it has one or none is available. */
export function givenOut(context: JobContext, worker: string): Partial<JobContext> {
  const { plan, again, tasks, attempts, reissues } = context;
  if (attemptOf(context, worker) !== undefined || !hasIdleTask(context)) return context;
  const back = taskBack(context);
  const rest = again.filter((task) => task !== back);
  const next = back === undefined ? context.next + 1 : context.next;
  const task = back ?? context.next;
  const token = context.lastToken + 1;
  const untilMs = now() + plan!.taskTimeoutMs;
  const leftOut = context.skipped.filter((one) => one.task === task).length;
  return {
    tasks,
    next,
    again: rest,
    lastToken: token,
    reissues: reissues + (back === undefined ? 0 : 1),
    // A worker that requests a task has abandoned its earlier attempts.
    attempts: [
      ...attempts.filter((one) => one.worker !== worker),
      { task, token, worker, untilMs, isLate: false, leftOut },
    ],
  };
}

/** Makes an attempt the winner of its task. */
export function completed(context: JobContext, token: number): Partial<JobContext> {
  const { task, leftOut } = context.attempts.find((attempt) => attempt.token === token)!;
  // An attempt that started before a record was skipped has processed that record.
  let kept = 0;
  const skipped = context.skipped.filter((one) => one.task !== task || kept++ < leftOut);
  return { ...settled(context, task, token), skipped };
}

/** Marks a task as finished with the given token, and drops its attempts. */
export function settled(context: JobContext, task: number, token: number): Partial<JobContext> {
  return {
    tasks: context.tasks.with(task, token),
    doneCount: context.doneCount + 1,
    attempts: context.attempts.filter((attempt) => attempt.task !== task),
    again: context.again.filter((one) => one !== task),
    suspects: context.suspects.filter((one) => one.task !== task),
  };
}

/** The records that an attempt skips. */
export function leftOutBy({ skipped }: JobContext, { task, leftOut }: Attempt): ByteRange[] {
  const ofTask = skipped.filter((one) => one.task === task);
  return ofTask.slice(0, leftOut).map(({ from, to }) => ({ from, to }));
}

/** Requeues the tasks of expired attempts. Those attempts stay valid and may still win. */
export function takenBack(context: JobContext): Partial<JobContext> {
  const isOver = ({ isLate, untilMs }: Attempt) => !isLate && untilMs <= now();
  const back = context.attempts.filter(isOver).map(({ task }) => task);
  return {
    again: [...context.again, ...back],
    attempts: context.attempts.map((one) => (isOver(one) ? { ...one, isLate: true } : one)),
  };
}

/** The time until the earliest deadline, in ms of log time. At most one day. */
export function untilFirstDeadline({ attempts }: JobContext): number {
  const left = attempts.filter(({ isLate }) => !isLate).map(({ untilMs }) => untilMs - now());
  return Math.max(0, Math.min(24 * 60 * 60 * 1_000, ...left));
}

/** The token of a map task whose whole split was skipped. */
export const skippedToken = -1;

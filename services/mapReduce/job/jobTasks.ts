/**
 * The tasks of a job, as pure functions of its context: giving out, taking back, completing.
 * What becomes of those that fail is told by `givenBack.ts`.
 */
import { now } from '../../replicated/validation/stepContext.js';
import type { Attempt, JobContext, Stage } from './jobContext.js';
import { type ByteRange, type JobPlan, mapTaskCount, planFlaw } from './jobPlan.js';

/** A job with this plan, before its first task is given out. Throws for a plan that is refused. */
export function submitted(begun: JobContext, plan: JobPlan): JobContext {
  const flaw = planFlaw(plan);
  if (flaw !== undefined) throw new RangeError(flaw);
  const tasks = Array.from({ length: mapTaskCount(plan) }, () => 0);
  return { ...begun, plan, tasks, submittedMs: now() };
}

/** The next stage: what was done so far is kept, and new tasks are there. */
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

/** The attempt that this worker is at, unless it is late. */
export function attemptOf({ attempts }: JobContext, worker: string): Attempt | undefined {
  return attempts.find((attempt) => attempt.worker === worker && !attempt.isLate);
}

/** Whether a worker that asks would get something. */
export function hasIdleTask({ again, next, tasks }: JobContext): boolean {
  return again.length > 0 || next < tasks.length;
}

/** Whether that would be a task that nobody is at. */
export function hasTaskLeft(context: JobContext): boolean {
  return context.next < context.tasks.length || taskLeft(context) !== undefined;
}

/** One that came back, and that nobody is at. */
function taskLeft({ again, attempts }: JobContext): number | undefined {
  return again.find((task) => !attempts.some((attempt) => attempt.task === task));
}

/**
 * Which task that came back is to go out, if any: one that nobody is at, and one that is only late
 * when there is nothing new, as whoever is at it may well be the first.
 */
function taskBack(context: JobContext): number | undefined {
  return taskLeft(context) ?? (context.next < context.tasks.length ? undefined : context.again[0]);
}

/** Gives a task to a worker: one that came back, or the next one; none if there is none. */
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
    // Who asks is at nothing else any more.
    attempts: [
      ...attempts.filter((one) => one.worker !== worker),
      { task, token, worker, untilMs, isLate: false, leftOut },
    ],
  };
}

/** The attempt counts, and no other one at its task. */
export function completed(context: JobContext, token: number): Partial<JobContext> {
  const { task, leftOut } = context.attempts.find((attempt) => attempt.token === token)!;
  // One that began before a record was left out, and ended all the same, has not left it out.
  let kept = 0;
  const skipped = context.skipped.filter((one) => one.task !== task || kept++ < leftOut);
  return { ...settled(context, task, token), skipped };
}

/** The task is over, and nobody is at it any more. */
export function settled(context: JobContext, task: number, token: number): Partial<JobContext> {
  return {
    tasks: context.tasks.with(task, token),
    doneCount: context.doneCount + 1,
    attempts: context.attempts.filter((attempt) => attempt.task !== task),
    again: context.again.filter((one) => one !== task),
    suspects: context.suspects.filter((one) => one.task !== task),
  };
}

/** The records that this attempt leaves out. */
export function leftOutBy({ skipped }: JobContext, { task, leftOut }: Attempt): ByteRange[] {
  const ofTask = skipped.filter((one) => one.task === task);
  return ofTask.slice(0, leftOut).map(({ from, to }) => ({ from, to }));
}

/** Attempts that are late: their tasks go out again, and they may end first all the same. */
export function takenBack(context: JobContext): Partial<JobContext> {
  const isOver = ({ isLate, untilMs }: Attempt) => !isLate && untilMs <= now();
  const back = context.attempts.filter(isOver).map(({ task }) => task);
  return {
    again: [...context.again, ...back],
    attempts: context.attempts.map((one) => (isOver(one) ? { ...one, isLate: true } : one)),
  };
}

/** Until the first attempt is late, ms of log time; as long as can be if none is under way. */
export function untilFirstDeadline({ attempts }: JobContext): number {
  const left = attempts.filter(({ isLate }) => !isLate).map(({ untilMs }) => untilMs - now());
  return Math.max(0, Math.min(24 * 60 * 60 * 1_000, ...left));
}

/** Stands for a map task that was left out. */
export const skippedToken = -1;

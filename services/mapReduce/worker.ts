/**
 * The worker loop, independent of how tasks are run: request a task, run it, report the result.
 *
 * A worker may stop, be partitioned or be slow at any point. The job ignores a report for a task
 * that another worker has completed, and reassigns a task whose report does not arrive.
 */

import type { AnyStateMachine, SnapshotFrom } from 'xstate';
import { errorMessageOf, RaftError } from '../../actors/raftError.js';
import { type Clock, systemClock } from '../../actors/time/clock.js';
import { backoffMs, sleep } from '../../actors/time/retry.js';
import type { ReplicatedLogic } from '../replicated/client/replicatedLogic.js';
import {
  type Assignment,
  type Perform,
  PermanentFailure,
  RecordFailure,
} from './job/assignment.js';
import type { Job, JobSnapshot } from './job/job.js';
import type { JobContext, JobEvent, JobStage } from './job/jobContext.js';
import { reasonLengthMax } from './job/jobFailures.js';
import { currentAttemptOf, hasAssignableTask, recordsSkippedBy } from './job/jobTasks.js';
import { watchState } from './watchState.js';

export interface WorkerOptions {
  readonly job: ReplicatedLogic<Job>;
  /** The worker's name. It must be unique among all workers, and change with each restart. */
  readonly worker: string;
  readonly perform: Perform;
  /** Stops the worker after its current task, and ends any wait immediately. */
  readonly signal?: AbortSignal | undefined;
  /** Defaults to the system clock. */
  readonly clock?: Clock | undefined;
}

/** The longest time that an idle worker waits for a task before it asks again, in ms. */
const taskWaitMs = 5_000;

/**
 * Runs tasks until the job ends. Returns the job's final snapshot, or undefined if aborted. Rejects
 * with the reason `ended` or `missing` if the job does not exist. A worker never creates a job.
 */
export async function workOn(options: WorkerOptions): Promise<JobSnapshot | undefined> {
  for (;;) {
    const snapshot = await workOnce(options);
    if (snapshot === undefined || snapshot.status !== 'active') return snapshot;
    if (!hasAssignableTask(snapshot.context)) await waitForTask(options);
  }
}

/** Runs one task, if any is available. Returns the job's snapshot, or undefined if aborted. */
export async function workOnce(options: WorkerOptions): Promise<JobSnapshot | undefined> {
  const { worker, perform } = options;
  const snapshot = await sendWithRetry(options, { type: 'ask', worker });
  if (snapshot === undefined || snapshot.status !== 'active') return snapshot;
  const assignment = assignmentOf(snapshot, worker);
  if (assignment === undefined) return snapshot;
  const { token } = assignment;
  const event = await perform(assignment).then(
    (): JobEvent => ({ type: 'report', token }),
    (error: unknown): JobEvent => failureEvent(token, error),
  );
  return sendWithRetry(options, event);
}

function failureEvent(token: number, error: unknown): JobEvent {
  // Truncate the error message before sending it, because an oversized command would be rejected on
  // every retry.
  const reason = errorMessageOf(error).slice(0, reasonLengthMax);
  const event = { type: 'failed', token, reason } as const;
  if (error instanceof PermanentFailure) return { ...event, isPermanent: true };
  return error instanceof RecordFailure ? { ...event, record: error.record } : event;
}

/** Returns the task that the job has assigned to a worker, if any. */
export function assignmentOf(
  { value, context }: { readonly value: JobSnapshot['value']; readonly context: JobContext },
  worker: string,
): Assignment | undefined {
  const attempt = currentAttemptOf(context, worker);
  if (attempt === undefined) return undefined;
  const { task, token } = attempt;
  const { maps, reduces, failures } = context;
  const leftOut = recordsSkippedBy(context, attempt);
  const isCareful = leftOut.length > 0 || (failures[task] ?? 0) > 0;
  const plan = context.plan!;
  return { stage: value as JobStage, task, token, plan, maps, reduces, leftOut, isCareful };
}

/**
 * Sends an event until it is acknowledged or the job ends. Returns the job's snapshot, or undefined
 * if the signal aborts.
 */
async function sendWithRetry(
  options: WorkerOptions,
  event: JobEvent,
): Promise<JobSnapshot | undefined> {
  const { job, signal } = options;
  const isAborted = (): boolean => signal?.aborted === true;
  while (!isAborted()) {
    try {
      // No transition takes a superseded report.
      return (await job.execute(event, { signal, create: false, rejectUnhandled: false })).snapshot;
    } catch (error) {
      if (isAborted()) break;
      if (!(error instanceof RaftError)) throw error;
      if (error.code === 'RAFT_STOPPED' || error.code === 'RAFT_VERSION') throw error;
      if (error.reason === 'missing') throw error;
    }
    // The job may have ended, in which case it accepts no events.
    const current = await job.read({ signal }).catch((error: unknown) => {
      if (error instanceof RaftError && error.reason === 'ended') throw error;
      return undefined;
    });
    if (current !== undefined && current.status !== 'active') return current;
    await sleep(options.clock ?? systemClock(), backoffMs('progress'), signal);
  }
  return undefined;
}

/** Waits up to `ms` for a job to have an available task, or to end. */
export function waitForTask(
  { job, ...options }: Pick<WorkerOptions, 'job' | 'clock' | 'signal'>,
  ms: number = taskWaitMs,
): Promise<void> {
  const shouldWake = ({ status, context }: JobSnapshot) =>
    status !== 'active' || hasAssignableTask(context);
  return waitForState(job, shouldWake, { ...options, ms });
}

/** Waits up to `ms` for a replicated actor's state to satisfy `predicate`. */
export async function waitForState<T extends AnyStateMachine>(
  logic: ReplicatedLogic<T>,
  predicate: (snapshot: SnapshotFrom<T>) => boolean,
  {
    ms,
    clock = systemClock(),
    signal,
  }: Pick<WorkerOptions, 'clock' | 'signal'> & { readonly ms: number },
): Promise<void> {
  let stop = () => {};
  await sleep(clock, ms, signal, (endWait) => {
    stop = watchState(logic, (snapshot) => {
      if (predicate(snapshot)) endWait();
    });
  });
  stop();
}

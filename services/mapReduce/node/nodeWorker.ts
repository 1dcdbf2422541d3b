/** A worker for all jobs of a cluster. It works on the first queued job with an unassigned task. */

import { setTimeout as sleep } from 'node:timers/promises';
import type { SnapshotFrom } from 'xstate';
import { RaftError } from '../../../actors/raftError.js';
import { backoffMs } from '../../../actors/time/retry.js';
import type { ActorConnection } from '../../replicated/client/followChanges.js';
import type { Perform } from '../job/assignment.js';
import type { JobSnapshot } from '../job/job.js';
import type { Board } from '../job/jobQueue.js';
import { hasAssignableTask, hasUnassignedTask } from '../job/jobTasks.js';
import { discardJobFolder } from '../job/nodeJobFolders.js';
import { boardAt, jobAt } from '../mapReduceMachines.js';
import { waitForState, waitForTask, workOnce } from '../worker.js';

interface WorkerLoopOptions {
  readonly connection: ActorConnection;
  /** The worker's unique name. */
  readonly worker: string;
  /** Stops the worker after its current task, without reporting that task. */
  readonly signal: AbortSignal;
  /** The signal for a graceful stop: the worker finishes and reports its current task first. */
  readonly leaving?: AbortSignal;
  /** Returns the function that runs the named job's tasks. */
  readonly perform: (jobName: string) => Perform;
  /** Called with a job's name when the worker starts on it, and with undefined when it stops. */
  readonly onJob?: (job: string | undefined) => void;
}

/**
 * Delays, in ms:
 * - `idle`: the longest wait for a change while no job has an available task.
 * - `empty`: the longest wait for a change while the job queue is empty.
 */
const delaysMs = { idle: 1_000, empty: 10_000 } as const;

/** Runs tasks until one of the signals aborts. Waits for a cluster that is unreachable. */
export async function runWorkerLoop(worker: WorkerLoopOptions): Promise<void> {
  const { connection, leaving } = worker;
  const signal = leaving === undefined ? worker.signal : AbortSignal.any([leaving, worker.signal]);
  while (!signal.aborted) {
    try {
      const { jobs } = (await boardAt(connection).read({ signal })).context;
      if (await workOnNextJob(jobs, worker, signal)) continue;
      if (jobs[0] !== undefined)
        await waitForTask({ job: jobAt(connection, jobs[0]), signal }, delaysMs.idle);
      else await waitForState(boardAt(connection), hasQueuedJobs, { signal, ms: delaysMs.empty });
    } catch (error) {
      if (signal.aborted) return;
      if (!(error instanceof RaftError) || error.code === 'RAFT_STOPPED') throw error;
      await sleep(backoffMs('progress'), undefined, { signal }).catch(() => {});
    }
  }
}

function hasQueuedJobs({ context }: SnapshotFrom<Board>): boolean {
  return context.jobs.length > 0;
}

/**
 * Works on the first job with an unassigned task. Returns whether there was any work. Timed-out
 * tasks are tried last, because a task that hangs another worker may hang this worker too.
 */
async function workOnNextJob(
  jobs: readonly string[],
  worker: WorkerLoopOptions,
  signal: AbortSignal,
): Promise<boolean> {
  const { connection } = worker;
  for (const hasWork of [hasUnassignedTask, hasAssignableTask]) {
    for (const name of jobs) {
      const snapshot = await jobAt(connection, name).find({ signal });
      if (snapshot === undefined) {
        // The job has ended so long ago that it was removed.
        await boardAt(connection).execute({ type: 'remove', job: name });
        return true;
      }
      const isActive = !hasEnded(snapshot);
      if (isActive && !hasWork(snapshot.context)) continue;
      const latest = isActive ? await runTasks(name, name === jobs[0], worker) : snapshot;
      if (latest !== undefined && hasEnded(latest)) await cleanUpJob(connection, name, latest);
      return true;
    }
  }
  return false;
}

/** Whether a queued job has ended. It has no plan if a worker of 0.8.0 has recreated it. */
function hasEnded({ status, context }: JobSnapshot): boolean {
  return status !== 'active' || context.plan === undefined;
}

/** Runs one task of a job, or keeps running its tasks while the job is first in the queue. */
async function runTasks(
  jobName: string,
  isFirst: boolean,
  { connection, worker, signal, leaving, perform, onJob = () => {} }: WorkerLoopOptions,
): Promise<JobSnapshot | undefined> {
  const options = { job: jobAt(connection, jobName), worker, perform: perform(jobName), signal };
  const shouldContinue = (latest: JobSnapshot | undefined): boolean =>
    isFirst &&
    leaving?.aborted !== true &&
    latest?.status === 'active' &&
    hasUnassignedTask(latest.context);
  onJob(jobName);
  try {
    let latest: JobSnapshot | undefined;
    do latest = await workOnce(options);
    while (shouldContinue(latest));
    return latest;
  } finally {
    onJob(undefined);
  }
}

/** Removes a finished job from the queue. Also removes its folder, if that still exists. */
async function cleanUpJob(
  connection: ActorConnection,
  name: string,
  { value, context }: JobSnapshot,
): Promise<void> {
  if (context.plan !== undefined && value !== 'done') discardJobFolder(context.plan, name);
  await boardAt(connection).execute({ type: 'remove', job: name });
}

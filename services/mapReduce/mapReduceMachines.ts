/**
 * MapReduce (Dean and Ghemawat, 2004) with a coordinator that Raft replicates.
 *
 * A job is a replicated statechart. It goes through three stages: map tasks, reduce tasks, and one
 * task that publishes the outputs. Workers pull tasks from it and report the results. The board is
 * a second statechart, which lists the unfinished jobs. Only task state is replicated: input,
 * intermediate files and outputs are in a file system that all workers share.
 *
 * Each attempt at a task has a unique token, which is part of the names of the files that it
 * writes. The first attempt to report success wins, and later stages read only its files. A task
 * that fails or times out is reassigned. On request, records that make the map function fail are
 * skipped (§3.3 and §4.6 of the paper).
 *
 * Parts, from the lowest layer up:
 * - `job/`: the app interface, the job and board statecharts, and the layout of a job's files.
 * - `apps/`: the built-in apps.
 * - `input/`: decompression, decoding and checks of input files.
 * - `tasks/`: map, reduce and publish tasks, with an external merge sort.
 * - This file and `worker.ts`: the replicated machines, and a worker loop without I/O.
 * - `node/`: submission, worker processes, and `runMapReduce`.
 *
 * Invariants:
 * - Exactly one attempt per task contributes to the result, however often the task runs.
 * - No reduce task starts before all map tasks are complete.
 * - A worker reports success only after its files are synced. Files get their final name by an
 *   atomic rename, so a reader never sees a partial file.
 * - Publishing is idempotent, cannot be cancelled, and rejects an output that another program has
 *   created.
 *
 * Limits: map and reduce must be pure. All workers need the same paths, and there is no scheduling
 * for data locality. `planLimits` bounds the number of tasks and the length of the file names,
 * because the plan is replicated.
 */
import type { ActorConnection } from '../replicated/client/followChanges.js';
import type { ReplicatedLogic } from '../replicated/client/replicatedLogic.js';
import { replicate } from '../replicated/replicate.js';
import { type Job, job } from './job/job.js';
import { type Board, board } from './job/jobQueue.js';

/** The replicated state machine of a MapReduce coordinator, for its servers and its clients. */
export const mapReduceMachines = replicate(
  { job, board },
  // The event `submit` carries the plan, so one log entry both creates and starts a job.
  { create: { job: true } },
);

/** The actor key of the board, the cluster's single queue of unfinished jobs. */
export const boardKey = 'main';

/** Returns the replicated actor logic of the named job. */
export function jobAt(connection: ActorConnection, name: string): ReplicatedLogic<Job> {
  return mapReduceMachines.actor(connection, 'job', name);
}

/** Returns the replicated actor logic of the board, which lists the unfinished jobs. */
export function boardAt(connection: ActorConnection): ReplicatedLogic<Board> {
  return mapReduceMachines.actor(connection, 'board', boardKey);
}

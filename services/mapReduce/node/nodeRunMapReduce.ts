/** Runs a whole job. Without a cluster, this process is the coordinator and spawns the workers. */
import { existsSync, rmdirSync } from 'node:fs';
import { type Cluster, createCluster } from '../../../actors/cluster.js';
import { assertKnownOptions, type KnownOptions } from '../../../machines/basics/knownOptions.js';
import type { JobSnapshot } from '../job/job.js';
import { JobFolder } from '../job/jobFolder.js';
import type { JobPlan } from '../job/jobPlan.js';
import { type JobProgress, jobProgress, type LeftOut, leftOut } from '../job/jobProgress.js';
import { JobRefused } from '../job/jobRefused.js';
import { discardJobFolder } from '../job/nodeJobFolders.js';
import { jobAt, mapReduceMachines } from '../mapReduceMachines.js';
import { watchState } from '../watchState.js';
import { connectToJobs, type Entrance, type JobsConnection } from './nodeConnect.js';
import { assertWorkerCount, runWorkers } from './nodeRunWorkers.js';
import { createJobPlan, type JobRequest, submit } from './nodeSubmit.js';
import { defaultWorkerCount } from './nodeWorkerCount.js';

/** The interval of progress reports while nothing changes, in ms. */
const progressIntervalMs = 1_000;

export interface MapReduceOptions extends JobRequest {
  /** The cluster that coordinates the job. Default: a temporary coordinator in this process. */
  readonly cluster?: Entrance | undefined;
  /** The number of worker processes. Default: one per processor, or 0 if a cluster is given. */
  readonly workers?: number | undefined;
  /** The approximate size of each worker's key-value buffer, in bytes. Default: 64 MiB. */
  readonly memoryBytes?: number | undefined;
  /** Called with the progress after each change, and once a second. */
  readonly onProgress?: ((progress: JobProgress) => void) | undefined;
  /** Called with a message for each orphaned job folder that was removed. */
  readonly onCleared?: ((line: string) => void) | undefined;
  /** Aborts the submission. In `runMapReduce` it also cancels the job. */
  readonly signal?: AbortSignal | undefined;
}

export interface MapReduceResult {
  readonly job: string;
  /** The paths of the output files, in partition order. */
  readonly outputs: readonly string[];
  /** The input on which `map` has failed, with `isSkipping`. */
  readonly skipped: readonly LeftOut[];
  /** The entries of input folders that were not read, such as names that start with `.` or `_`. */
  readonly skippedFiles: readonly string[];
  /** The final task counts and the elapsed time. */
  readonly progress: JobProgress;
}

/** A running job. */
export interface MapReduceRun {
  /** The name of the job. */
  readonly job: string;
  readonly plan: JobPlan;
  /** As in the result. */
  readonly skippedFiles: readonly string[];
  /**
   * Settles when the job has ended and this process has cleaned up. May reject with {@link
   * JobFailed}, {@link JobCancelled} or `WorkersFailed`. After a rejection there are no outputs.
   */
  readonly ended: Promise<MapReduceResult>;
  /** Requests cancellation. A job that is already publishing runs to completion. */
  cancel(): void;
  /** Detaches from a job on a cluster. The job continues without this process's workers. */
  leave(): Promise<void>;
}

/** The job failed and left no output. The message names the task and the reason. */
export class JobFailed extends Error {
  constructor(reason: string) {
    super(`the job failed: ${reason}`);
    this.name = 'JobFailed';
  }
}

/** The job was cancelled and left no output. */
export class JobCancelled extends Error {
  constructor() {
    super('the job was cancelled; no output was left');
    this.name = 'JobCancelled';
  }
}

/**
 * Runs a job and returns its outputs. If the signal aborts, cancels the job and rejects with the
 * signal's reason. An invalid request rejects with `JobRefused` or `AppRefused` before the job
 * starts. An unsuccessful job rejects with {@link JobFailed}, {@link JobCancelled} or
 * `WorkersFailed`. An unreachable cluster rejects with a `RaftError`. No output is left in any of
 * these cases.
 *
 * @example
 * ```ts
 * import { readFileSync, writeFileSync } from 'node:fs';
 * import { runMapReduce } from 'raftchart/mapreduce/node';
 *
 * writeFileSync('words.txt', 'to be or not to be');
 * const { outputs } = await runMapReduce({
 *   app: 'wordCount', // Or the path of a module.
 *   files: ['words.txt'],
 *   outFolder: 'counts',
 *   reduceCount: 1,
 *   workers: 1,
 * });
 * console.log(readFileSync(outputs[0], 'utf8').split('\n')[0]); // be 2
 * ```
 */
export async function runMapReduce(options: MapReduceOptions): Promise<MapReduceResult> {
  const { signal } = options;
  const run = await startMapReduce(options);
  const cancel = (): void => run.cancel();
  signal?.addEventListener('abort', cancel);
  if (signal?.aborted === true) cancel();
  try {
    return await run.ended;
  } catch (error) {
    if (error instanceof JobCancelled) signal?.throwIfAborted();
    throw error;
  } finally {
    signal?.removeEventListener('abort', cancel);
  }
}

const knownMapReduceOptions: KnownOptions<MapReduceOptions> = {
  cluster: true,
  workers: true,
  memoryBytes: true,
  onProgress: true,
  onCleared: true,
  signal: true,
  app: true,
  parameters: true,
  files: true,
  outFolder: true,
  reduceCount: true,
  splitBytes: true,
  taskTimeoutMs: true,
  taskLimitMs: true,
  attemptsMax: true,
  isSkipping: true,
  encoding: true,
  separator: true,
};

/**
 * Submits a job and returns a handle to it. If the request is invalid, rejects with `JobRefused` or
 * `AppRefused`. If the cluster is unreachable, rejects with a `RaftError`. If the signal aborts,
 * rejects with the signal's reason. A failed submission leaves nothing behind.
 */
export async function startMapReduce(options: MapReduceOptions): Promise<MapReduceRun> {
  assertKnownOptions('startMapReduce', options, knownMapReduceOptions);
  const { cluster, onCleared, signal } = options;
  signal?.throwIfAborted();
  const workers = workerCount(options);
  const skippedFiles: string[] = [];
  const onSkipped = (name: string): void => void skippedFiles.push(name);
  const plan = await createJobPlan(options, { signal, onSkipped });
  if (cluster !== undefined) assertSharedInput(plan);
  const isNewFolder = !existsSync(plan.outFolder);
  const isLocal = cluster === undefined;
  const connection = await (isLocal ? createLocalCluster() : connectToJobs(cluster));
  try {
    const job = await submit(connection, plan, { isLocal, onCleared, signal });
    return new Run({
      ...options,
      workers,
      plan,
      skippedFiles,
      job,
      connection,
      isLocal,
      isNewFolder,
    });
  } catch (error) {
    if (isNewFolder) removeFolderIfEmpty(plan.outFolder);
    await connection.stop();
    signal?.throwIfAborted();
    throw error;
  }
}

/** Throws for piped input, which is in a temporary file that a cluster's workers cannot read. */
function assertSharedInput({ files }: JobPlan): void {
  const localFile = files
    .flatMap((file) => file.parts ?? [file])
    .find(({ path }) => path !== undefined);
  if (localFile === undefined) return;
  const remedy = 'write it to a file that all workers of the cluster see';
  throw new JobRefused(`the input ${localFile.name} is only readable on this machine: ${remedy}`);
}

/** Creates an in-memory coordinator in this process, for one job. */
function createLocalCluster(): Promise<Cluster<any, any, any, any>> {
  return createCluster({ servers: 1, stateMachine: mapReduceMachines });
}

function workerCount({ cluster, workers }: MapReduceOptions): number {
  const count = workers ?? (cluster === undefined ? defaultWorkerCount() : 0);
  // Without a cluster there are no other workers, so at least one is needed.
  assertWorkerCount(count, cluster === undefined ? 1 : 0);
  return count;
}

/** Removes a folder only if it is empty, because other programs may have put files in it. */
function removeFolderIfEmpty(folder: string): void {
  try {
    rmdirSync(folder);
  } catch {
    // The folder is not empty, or was never created.
  }
}

interface RunContext extends MapReduceOptions {
  readonly workers: number;
  readonly plan: JobPlan;
  readonly skippedFiles: readonly string[];
  readonly job: string;
  readonly connection: JobsConnection;
  /** Whether the coordinator runs in this process. */
  readonly isLocal: boolean;
  readonly isNewFolder: boolean;
}

class Run implements MapReduceRun {
  readonly job: string;
  readonly plan: JobPlan;
  readonly skippedFiles: readonly string[];
  readonly ended: Promise<MapReduceResult>;
  readonly #context: RunContext;
  readonly #workersAbortController = new AbortController();
  #resolveEnded: (snapshot: JobSnapshot | undefined) => void = () => {};

  constructor(context: RunContext) {
    this.#context = context;
    this.job = context.job;
    this.plan = context.plan;
    this.skippedFiles = context.skippedFiles;
    this.ended = this.#run();
    // A caller that detaches never awaits `ended`, so avoid an unhandled rejection.
    this.ended.catch(() => {});
  }

  cancel(): void {
    const { connection, job } = this.#context;
    // If the request fails, `ended` stays pending and the caller may cancel again.
    jobAt(connection, job)
      .execute({ type: 'cancel' }, { create: false })
      .catch(() => {});
  }

  async leave(): Promise<void> {
    this.#resolveEnded(undefined);
    await this.ended.catch(() => {});
  }

  async #run(): Promise<MapReduceResult> {
    const { connection, workers, memoryBytes } = this.#context;
    const watch = this.#watch();
    const { signal } = this.#workersAbortController;
    const workersFinished = runWorkers(connection, { workers, memoryBytes, signal });
    let finalSnapshot: JobSnapshot | undefined;
    try {
      // If the workers finish before the job has ended, they have failed.
      finalSnapshot = await Promise.race([watch.ended, workersFinished.then(() => undefined)]);
      return this.#result(finalSnapshot);
    } finally {
      watch.stop();
      this.#workersAbortController.abort();
      await workersFinished.catch(() => {});
      this.#cleanUp(finalSnapshot);
      await connection.stop();
    }
  }

  /** Watches the job and reports progress. `ended` gets the last snapshot, or none on detaching. */
  #watch() {
    const { connection, job, onProgress = () => {} } = this.#context;
    let latest: JobSnapshot | undefined;
    const reportProgress = (): void => {
      if (latest !== undefined) onProgress(jobProgress(latest, Date.now()));
    };
    let unwatch = (): void => {};
    const ended = new Promise<JobSnapshot | undefined>((resolve, reject) => {
      this.#resolveEnded = resolve;
      const onSnapshot = (snapshot: JobSnapshot): void => {
        latest = snapshot;
        reportProgress();
        if (snapshot.status !== 'active') resolve(snapshot);
      };
      unwatch = watchState(jobAt(connection, job), onSnapshot, reject);
    });
    const ticker = setInterval(reportProgress, progressIntervalMs);
    const stop = (): void => {
      clearInterval(ticker);
      unwatch();
    };
    return { ended, stop };
  }

  #result(snapshot: JobSnapshot | undefined): MapReduceResult {
    const { job, plan, skippedFiles } = this;
    if (snapshot === undefined) throw new Error(`detached from job ${job}, which is still running`);
    const progress = jobProgress(snapshot, Date.now());
    if (progress.state === 'failed') throw new JobFailed(progress.failure ?? 'unknown reason');
    if (progress.state !== 'done') throw new JobCancelled();
    const folder = new JobFolder(plan.outFolder, job);
    const outputs = Array.from({ length: plan.reduceCount }, (_, partition) =>
      folder.output(partition),
    );
    const skipped = leftOut(snapshot.context);
    return { job, outputs, skipped, skippedFiles, progress };
  }

  /** Removes temporary folders. If the caller has detached, the running job keeps its folder. */
  #cleanUp(finalSnapshot: JobSnapshot | undefined): void {
    const { plan, job, isLocal, isNewFolder } = this.#context;
    if (isLocal || (finalSnapshot !== undefined && finalSnapshot.value !== 'done'))
      discardJobFolder(plan, job);
    if (isNewFolder) removeFolderIfEmpty(plan.outFolder);
  }
}

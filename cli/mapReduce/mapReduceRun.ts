/**
 * `raftchart mapreduce run`: runs one job and displays its progress. Unless a cluster is given, the
 * coordinator runs in this process and the workers are its child processes.
 */
import process from 'node:process';
import { RaftError } from '../../actors/raftError.js';
import { addressText } from '../../actors/transport/address.js';
import type { JobProgress } from '../../services/mapReduce/job/jobProgress.js';
import { JobRefused } from '../../services/mapReduce/job/jobRefused.js';
import {
  JobCancelled,
  JobFailed,
  type MapReduceOptions,
  type MapReduceRun,
  startMapReduce,
} from '../../services/mapReduce/node/nodeRunMapReduce.js';
import { WorkersFailed } from '../../services/mapReduce/node/nodeRunWorkers.js';
import { AppRefused } from '../../services/mapReduce/tasks/nodeLoadApp.js';
import { throwAsCliError } from '../cliError.js';
import { StopSignals } from '../terminal/stopSignals.js';
import { connectionOptionsOf } from './mapReduceClient.js';
import type { MapReduceRunOptions } from './mapReduceOptions.js';
import {
  jobSummaryLines,
  noWorkerLine,
  type ProgressDisplay,
  progressDisplay,
  skippedFileLines,
  skippedLine,
} from './mapReduceProgress.js';

/** The errors that become a one-line `CliError`. Any other error is a bug. */
const expectedErrors = [AppRefused, JobRefused, JobFailed, JobCancelled, WorkersFailed, RaftError];

/** Runs the job, and prints its progress and a summary. Rejects with a `CliError` on failure. */
export async function mapReduceRun(
  files: readonly string[],
  options: MapReduceRunOptions,
): Promise<void> {
  const display = progressDisplay(process.stdout);
  const stopSignals = new StopSignals();
  try {
    const { signal } = stopSignals;
    const run = await startMapReduce({ ...jobOptionsOf(files, options, display), signal });
    for (const line of skippedFileLines(run.skippedFiles)) display.printLine(line);
    await waitForJob(run, options, display, signal);
  } catch (error) {
    if (error === stopSignals.signal.reason) throwAsCliError(new JobCancelled());
    if (expectedErrors.some((kind) => error instanceof kind)) throwAsCliError(error);
    throw error;
  } finally {
    display.close();
    stopSignals.dispose();
  }
}

function jobOptionsOf(
  files: readonly string[],
  options: MapReduceRunOptions,
  display: ProgressDisplay,
): MapReduceOptions {
  const { cluster } = options;
  let isHintSuppressed = cluster === undefined;
  const onProgress = (progress: JobProgress): void => {
    display.update(progress);
    if (isHintSuppressed) return;
    const line = noWorkerLine(progress, cluster!.map(addressText).join());
    if (line !== undefined) display.printLine(line);
    isHintSuppressed = line !== undefined;
  };
  return {
    app: options.app,
    parameters: options.set,
    files,
    outFolder: options.out,
    reduceCount: options.reduce,
    splitBytes: options.splitBytes,
    taskTimeoutMs: options.taskTimeoutMs,
    taskLimitMs: options.taskLimitMs,
    attemptsMax: options.attempts,
    isSkipping: options.skip,
    separator: options.separator,
    encoding: options.encoding,
    cluster: cluster === undefined ? undefined : connectionOptionsOf({ ...options, cluster }),
    workers: options.workers,
    memoryBytes: options.memoryBytes,
    onProgress,
    onCleared: (line) => display.printLine(line),
  };
}

/** Waits for the job. A stop signal cancels a local job, but lets a job on a cluster continue. */
async function waitForJob(
  run: MapReduceRun,
  { cluster }: MapReduceRunOptions,
  display: ProgressDisplay,
  signal: AbortSignal,
): Promise<void> {
  if (cluster !== undefined)
    display.printLine(`job ${run.job}; it continues if this process exits`);
  let isDetached = false;
  const cancelOrDetach = (): void => {
    isDetached = cluster !== undefined;
    if (isDetached) void run.leave();
    else run.cancel();
  };
  signal.addEventListener('abort', cancelOrDetach);
  if (signal.aborted) cancelOrDetach();
  try {
    const { progress, skipped } = await run.ended;
    display.update(progress);
    display.close();
    for (const skippedInput of skipped) display.printLine(skippedLine(skippedInput));
    for (const line of jobSummaryLines(progress, run.plan)) display.printLine(line);
  } catch (error) {
    if (!isDetached) throw error;
  }
}

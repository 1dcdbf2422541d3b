/**
 * `raftchart mapreduce run`: runs one job and displays its progress. Unless a cluster is given, the
 * coordinator runs in this process and the workers are its child processes.
 */
import process from 'node:process';
import { RaftError } from '../../actors/raftError.js';
import type { JobProgress } from '../../services/mapReduce/job/jobProgress.js';
import { JobRefused } from '../../services/mapReduce/job/jobRefused.js';
import { AppRefused } from '../../services/mapReduce/node/nodeLoadApp.js';
import {
  JobCancelled,
  JobFailed,
  type MapReduceOptions,
  type MapReduceResult,
  type MapReduceRun,
  startMapReduce,
} from '../../services/mapReduce/node/nodeRunMapReduce.js';
import { WorkersFailed } from '../../services/mapReduce/node/nodeRunWorkers.js';
import { addressText } from '../optionValues.js';
import { refuse } from '../refusal.js';
import { StopSignals } from '../terminal/stopSignals.js';
import { entranceOf } from './mapReduceClient.js';
import type { RunOptions } from './mapReduceOrders.js';
import {
  leftOutLine,
  noWorkerLine,
  type ProgressDisplay,
  progressDisplay,
  summaryLines,
} from './mapReduceProgress.js';

/** Runs the job, and prints its progress and a summary. Rejects with a `Refusal`. */
export async function mapReduceRun(files: readonly string[], options: RunOptions): Promise<void> {
  const display = progressDisplay(process.stdout);
  const stop = new StopSignals();
  try {
    const { signal } = stop;
    const run = await startMapReduce({ ...jobOf(files, options, display), signal });
    await watched(run, options, display, signal);
  } catch (error) {
    if (error === stop.signal.reason) refuse(new JobCancelled());
    display.close();
    refuseKnown(error);
  } finally {
    display.close();
    stop.forget();
  }
}

function jobOf(
  files: readonly string[],
  options: RunOptions,
  display: ProgressDisplay,
): MapReduceOptions {
  const { cluster } = options;
  let isTold = cluster === undefined;
  const onProgress = (progress: JobProgress): void => {
    display.show(progress);
    if (isTold) return;
    const line = noWorkerLine(progress, cluster!.map(addressText).join());
    if (line !== undefined) display.say(line);
    isTold = line !== undefined;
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
    cluster: cluster === undefined ? undefined : entranceOf({ ...options, cluster }),
    workers: options.workers,
    memoryBytes: options.memoryBytes,
    onProgress,
    onCleared: (line) => display.say(line),
  };
}

/** Waits for the job. A stop signal cancels a local job, and detaches from one on a cluster. */
async function watched(
  run: MapReduceRun,
  { cluster }: RunOptions,
  display: ProgressDisplay,
  signal: AbortSignal,
): Promise<void> {
  if (cluster !== undefined) display.say(`job ${run.job}; it continues if this process exits`);
  let isLeft = false;
  const stop = (): void => {
    isLeft = cluster !== undefined;
    if (isLeft) void run.leave();
    else run.cancel();
  };
  signal.addEventListener('abort', stop);
  if (signal.aborted) stop();
  try {
    conclude(await run.ended, run, display);
  } catch (error) {
    if (!isLeft) throw error;
  }
}

/** Prints the final progress, the skipped input and the summary. */
function conclude(
  { progress, skipped }: MapReduceResult,
  { plan }: MapReduceRun,
  display: ProgressDisplay,
): void {
  display.show(progress);
  display.close();
  for (const one of skipped) display.say(leftOutLine(one));
  for (const line of summaryLines(progress, plan)) display.say(line);
}

const known = [AppRefused, JobRefused, JobFailed, JobCancelled, WorkersFailed, RaftError];

/** Turns expected errors into a one-line `Refusal`. Any other error is a bug and is rethrown. */
function refuseKnown(error: unknown): never {
  if (known.some((kind) => error instanceof kind)) refuse(error);
  throw error;
}

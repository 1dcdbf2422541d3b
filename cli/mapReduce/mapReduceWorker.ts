/** `raftchart mapreduce worker`: runs tasks for a cluster, until Ctrl-C. */
import { setTimeout as sleep } from 'node:timers/promises';
import { oneLine } from '../../actors/basics/sanitizeText.js';
import { RaftError } from '../../actors/raftError.js';
import { JobRefused } from '../../services/mapReduce/job/jobRefused.js';
import {
  connectToJobs,
  type Entrance,
  type JobsConnection,
} from '../../services/mapReduce/node/nodeConnect.js';
import { runWorkers, WorkersFailed } from '../../services/mapReduce/node/nodeRunWorkers.js';
import { throwAsCliError } from '../cliError.js';
import { StopSignals } from '../terminal/stopSignals.js';
import { connectionOptionsOf } from './mapReduceClient.js';
import type { MapReduceWorkerOptions } from './mapReduceOptions.js';

const reconnectDelayMs = 1_000;

/** Runs tasks until a stop signal arrives. Rejects with a `CliError` on failure. */
export async function mapReduceWorker(options: MapReduceWorkerOptions): Promise<void> {
  const entrance = connectionOptionsOf(options);
  const stopSignals = new StopSignals();
  const { signal } = stopSignals;
  const { workers, memoryBytes } = options;
  console.log(`${workers} workers; Ctrl-C stops them`);
  const onLost = (reason: string) => console.error(`replacing a worker: ${oneLine(reason)}`);
  let connection: JobsConnection | undefined;
  try {
    connection = await waitForCluster(entrance, signal);
    if (connection !== undefined)
      await runWorkers(connection, { workers, memoryBytes, signal, onLost });
  } catch (error) {
    if (error instanceof WorkersFailed || error instanceof JobRefused) throwAsCliError(error);
    throw error;
  } finally {
    stopSignals.dispose();
    await connection?.stop();
  }
}

/** Connects, and warns once if that fails. Returns undefined if the signal aborts first. */
async function waitForCluster(
  entrance: Entrance,
  signal: AbortSignal,
): Promise<JobsConnection | undefined> {
  for (let isFirst = true; !signal.aborted; isFirst = false) {
    try {
      return await connectToJobs(entrance);
    } catch (error) {
      if (!(error instanceof RaftError)) throw error;
      if (isFirst) console.error(`raftchart: ${error.message}; retrying`);
    }
    await sleep(reconnectDelayMs, undefined, { signal }).catch(() => {});
  }
  return undefined;
}

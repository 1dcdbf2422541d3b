/** `raftchart mapreduce worker`: runs tasks for a cluster, until Ctrl-C. */
import { oneLine } from '../../actors/basics/sanitizeText.js';
import { JobRefused } from '../../services/mapReduce/job/jobRefused.js';
import { boardAt } from '../../services/mapReduce/mapReduceMachines.js';
import type { JobsConnection } from '../../services/mapReduce/node/nodeConnect.js';
import { runWorkersAt, WorkersFailed } from '../../services/mapReduce/node/nodeRunWorkers.js';
import { throwAsCliError } from '../cliError.js';
import { StopSignals } from '../terminal/stopSignals.js';
import { mapReduceClient } from './mapReduceClient.js';
import type { MapReduceWorkerOptions } from './mapReduceOptions.js';

/** Runs tasks until a stop signal arrives. Rejects with a `CliError` on failure. */
export async function mapReduceWorker(options: MapReduceWorkerOptions): Promise<void> {
  const connection = mapReduceClient(options);
  const stopSignals = new StopSignals();
  const { signal } = stopSignals;
  console.log(`${options.workers} workers; Ctrl-C stops them`);
  void warnIfUnreachable(connection, signal);
  const onLost = (reason: string) => console.error(`replacing a worker: ${oneLine(reason)}`);
  const { workers, memoryBytes } = options;
  try {
    await runWorkersAt(connection, { workers, memoryBytes, signal, onLost });
  } catch (error) {
    if (error instanceof WorkersFailed || error instanceof JobRefused) throwAsCliError(error);
    throw error;
  } finally {
    stopSignals.dispose();
    await connection.stop();
  }
}

/** Warns if the cluster is unreachable, because the workers would otherwise wait silently. */
async function warnIfUnreachable(connection: JobsConnection, signal: AbortSignal): Promise<void> {
  await boardAt(connection)
    .read()
    .catch((error: unknown) => {
      if (signal.aborted || error instanceof JobRefused) return;
      console.error(`raftchart: ${(error as Error).message}; retrying`);
    });
}

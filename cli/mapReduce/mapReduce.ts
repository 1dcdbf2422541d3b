/** Starts `raftchart mapreduce run` without waiting for the coordinator's modules to load. */
import { defaultWorkerCount } from '../../services/mapReduce/node/nodeWorkerCount.js';
import { prestartWorkers } from '../../services/mapReduce/node/nodeWorkerProcess.js';
import type { MapReduceRunOptions } from './mapReduceOptions.js';

/** Runs a job. The workers start first, so that they boot while the coordinator loads. */
export async function runJob(files: readonly string[], options: MapReduceRunOptions) {
  const { cluster, workers = cluster === undefined ? defaultWorkerCount() : 0 } = options;
  const killUnusedWorkers = prestartWorkers(workers);
  try {
    await (await import('./mapReduceRun.js')).mapReduceRun(files, options);
  } finally {
    killUnusedWorkers();
  }
}

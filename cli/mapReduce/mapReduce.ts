/** Dispatches the subcommands of `raftchart mapreduce`, loading each lazily. */
import { defaultWorkerCount } from '../../services/mapReduce/node/nodeWorkerCount.js';
import type { MapReduceInvocation } from './mapReduceOptions.js';

/** Runs a subcommand to completion. Rejects with a `CliError` on failure. */
export async function mapReduce(invocation: MapReduceInvocation): Promise<void> {
  switch (invocation.type) {
    case 'run':
      return runJob(invocation);
    case 'worker':
      return (await import('./mapReduceWorker.js')).mapReduceWorker(invocation.options);
    case 'serve':
      return (await import('./mapReduceServe.js')).mapReduceServe(invocation.options);
    case 'status':
    case 'cancel':
      return (await import('./mapReduceJobs.js')).mapReduceJobs(invocation);
    default:
      return (await import('./mapReduceStream.js')).mapReduceStream(
        invocation.type,
        invocation.options,
      );
  }
}

/** Runs a job. The workers start first, so that they boot while the coordinator loads. */
async function runJob({
  files,
  options,
}: Extract<MapReduceInvocation, { type: 'run' }>): Promise<void> {
  const { prestartWorkers } = await import('../../services/mapReduce/node/nodeWorkerProcess.js');
  const { cluster, workers = cluster === undefined ? defaultWorkerCount() : 0 } = options;
  const killUnusedWorkers = prestartWorkers(workers);
  try {
    await (await import('./mapReduceRun.js')).mapReduceRun(files, options);
  } finally {
    killUnusedWorkers();
  }
}

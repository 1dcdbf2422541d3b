/** Dispatches the subcommands of `raftchart mapreduce`, loading each lazily. */
import { ownWorkers } from '../../services/mapReduce/node/nodeWorkerCount.js';
import type { MapReduceOrder } from './mapReduceOrders.js';

/** Runs a subcommand to completion. Rejects with a `Refusal`. */
export async function mapReduce(order: MapReduceOrder): Promise<void> {
  switch (order.type) {
    case 'run':
      return run(order);
    case 'worker':
      return (await import('./mapReduceWorker.js')).mapReduceWorker(order.options);
    case 'serve':
      return (await import('./mapReduceServe.js')).mapReduceServe(order.options);
    case 'status':
    case 'cancel':
      return (await import('./mapReduceJobs.js')).mapReduceJobs(order);
    default:
      return (await import('./mapReduceStream.js')).mapReduceStream(order.type, order.options);
  }
}

/** Starts the worker processes first, so that they boot while the coordinator's modules load. */
async function run({ files, options }: Extract<MapReduceOrder, { type: 'run' }>): Promise<void> {
  const { startAhead } = await import('../../services/mapReduce/node/nodeWorkerProcess.js');
  const { cluster, workers = cluster === undefined ? ownWorkers() : 0 } = options;
  const dismiss = startAhead(workers);
  try {
    await (await import('./mapReduceRun.js')).mapReduceRun(files, options);
  } finally {
    dismiss();
  }
}

/** A worker that runs its tasks in the test's own process. */
import { randomUUID } from 'node:crypto';
import type { ActorConnection } from '../../replicated/client/followChanges.js';
import { runWorkerLoop } from '../node/nodeWorker.js';
import { createTaskRunner } from '../tasks/nodeTaskRunner.js';

export function runWorker(options: {
  readonly connection: ActorConnection;
  readonly signal: AbortSignal;
}): Promise<void> {
  const perform = (jobName: string) => createTaskRunner({ jobName });
  return runWorkerLoop({ ...options, worker: randomUUID(), perform });
}

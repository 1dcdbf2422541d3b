/**
 * A pool of workers for a cluster. Each worker runs its tasks in a child process, so that the app
 * cannot crash or block the worker itself. A process that crashes or hangs is replaced.
 */
import { randomUUID } from 'node:crypto';
import { setMaxListeners } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import type { ActorConnection } from '../../replicated/client/followChanges.js';
import type { Assignment } from '../job/assignment.js';
import { JobRefused } from '../job/jobRefused.js';
import { JobEndWatcher } from '../jobEndWatcher.js';
import { runWorkerLoop } from './nodeWorker.js';
import { workersMax } from './nodeWorkerCount.js';
import { takeWorkerProcess, type WorkerProcess } from './nodeWorkerProcess.js';

const restartDelayMs = 100;
/** The pool gives up after this many consecutive processes die during startup. */
const startupFailuresMax = 5;

interface PoolOptions {
  /** The number of worker processes, up to 256. */
  readonly workers: number;
  /** The approximate size of each worker's key-value buffer, in bytes. Default: 64 MiB. */
  readonly memoryBytes?: number | undefined;
  /** Aborting this signal kills the workers, even during a task. */
  readonly signal: AbortSignal;
  /** Called with the reason when a worker process has ended and will be replaced. */
  readonly onLost?: ((reason: string) => void) | undefined;
}

/** The error for a pool whose worker processes repeatedly died during startup. */
export class WorkersFailed extends Error {
  constructor(reason: string) {
    super(`workers keep failing at startup: ${reason}`);
    this.name = 'WorkersFailed';
  }
}

/**
 * Runs worker processes for a cluster until the signal aborts, and resolves when they have exited.
 * Dead processes are replaced. If the cluster is unreachable, the workers wait for it. Rejects with
 * {@link WorkersFailed} if processes keep dying during startup.
 */
export async function runWorkers(connection: ActorConnection, options: PoolOptions): Promise<void> {
  assertWorkerCount(options.workers);
  const pool = new WorkerPool(connection, options);
  const stop = (): void => pool.stop();
  options.signal.addEventListener('abort', stop);
  if (options.signal.aborted) stop();
  const workers = Array.from({ length: options.workers }, () => pool.superviseWorker());
  // Include `pool.stopped`, so that this waits for the abort signal even if there are no workers.
  const pending = [pool.stopped, ...workers];
  try {
    await Promise.all(pending);
  } finally {
    stop();
    options.signal.removeEventListener('abort', stop);
    await Promise.allSettled(pending);
  }
}

/** Throws {@link JobRefused} for an invalid worker count. */
export function assertWorkerCount(count: number, min = 0): void {
  if (Number.isSafeInteger(count) && count >= min && count <= workersMax) return;
  throw new JobRefused(`workers: give a whole number from ${min} to ${workersMax}, not ${count}`);
}

class WorkerPool {
  readonly stopped: Promise<void>;
  readonly #connection: ActorConnection;
  readonly #options: PoolOptions;
  readonly #stopController = new AbortController();
  readonly #jobEndWatcher: JobEndWatcher;
  #startupFailures = 0;

  constructor(connection: ActorConnection, options: PoolOptions) {
    this.#connection = connection;
    this.#options = options;
    this.#jobEndWatcher = new JobEndWatcher(connection);
    // Lift the listener limit, because every worker adds several abort listeners.
    setMaxListeners(0, this.#stopController.signal);
    this.stopped = new Promise((resolve) => {
      this.#stopController.signal.addEventListener('abort', () => resolve());
    });
  }

  stop(): void {
    this.#stopController.abort();
  }

  /** Runs one worker until the pool stops. Restarts the worker's process whenever it exits. */
  async superviseWorker(): Promise<void> {
    const { signal } = this.#stopController;
    while (!signal.aborted) {
      const process = takeWorkerProcess();
      const killProcess = (): void => process.kill('it is no longer needed');
      signal.addEventListener('abort', killProcess);
      try {
        if (await process.started) await this.#runTasks(process);
      } finally {
        killProcess();
        signal.removeEventListener('abort', killProcess);
        await process.ended;
      }
      if (signal.aborted) return;
      this.#reportLost(await process.ended, await process.started);
      await sleep(restartDelayMs, undefined, { signal }).catch(() => {});
    }
  }

  /** Runs tasks until the process ends. */
  async #runTasks(process: WorkerProcess): Promise<void> {
    const worker = randomUUID();
    let unlisten = (): void => {};
    try {
      await runWorkerLoop({
        connection: this.#connection,
        worker,
        signal: this.#stopController.signal,
        leaving: process.endSignal,
        perform: (jobName) => (assignment) => this.#runWithTimeLimit(process, jobName, assignment),
        onJob: (name) => {
          unlisten();
          const killProcess = (): void => process.kill('its job has ended');
          unlisten = name === undefined ? () => {} : this.#jobEndWatcher.listen(name, killProcess);
        },
      });
    } finally {
      unlisten();
    }
  }

  /** Runs a task with a time limit. A hung app can only be stopped by killing its process. */
  async #runWithTimeLimit(
    process: WorkerProcess,
    jobName: string,
    assignment: Assignment,
  ): Promise<void> {
    const { taskLimitMs } = assignment.plan;
    const reason = `one task reached the time limit of ${taskLimitMs} ms`;
    const timer = setTimeout(() => process.kill(reason), taskLimitMs);
    const { memoryBytes: bytesMax } = this.#options;
    try {
      await process.perform({ jobName, bytesMax, assignment });
    } finally {
      clearTimeout(timer);
    }
  }

  #reportLost(reason: string, hasStarted: boolean): void {
    this.#startupFailures = hasStarted ? 0 : this.#startupFailures + 1;
    this.#options.onLost?.(reason);
    if (this.#startupFailures >= startupFailuresMax) throw new WorkersFailed(reason);
  }
}

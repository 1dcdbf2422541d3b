/**
 * A pool of workers for a cluster. Each worker runs its tasks in a child process, which isolates it
 * from the app. A process that crashes or hangs is replaced.
 */
import { randomUUID } from 'node:crypto';
import { setMaxListeners } from 'node:events';
import { setTimeout as pause } from 'node:timers/promises';
import type { ActorConnection } from '../../replicated/changes/follow.js';
import type { Assignment } from '../job/assignment.js';
import { JobEnds } from '../job/jobEnds.js';
import { JobRefused } from '../job/jobRefused.js';
import { connectTo, type Entrance } from './nodeEntrance.js';
import { work } from './nodeWorker.js';
import { workersMax } from './nodeWorkerCount.js';
import { takeWorkerProcess, type WorkerProcess } from './nodeWorkerProcess.js';

/** The delay before a dead process is replaced, in ms. */
const pauseMs = 100;
/** The pool gives up after this many consecutive processes die during startup. */
const stillbornMax = 5;

export interface RunWorkersOptions {
  readonly cluster: Entrance;
  /** The number of worker processes, up to 256. */
  readonly workers: number;
  /** The approximate size of each worker's buffer for pairs, in bytes. Default: 64 MiB. */
  readonly memoryBytes?: number | undefined;
  /** Kills the workers, even during a task. */
  readonly signal: AbortSignal;
  /** Called with the reason when a worker process has ended and will be replaced. */
  readonly onLost?: ((reason: string) => void) | undefined;
}

type CrewOptions = Omit<RunWorkersOptions, 'cluster'>;

/** Worker processes repeatedly died during startup. */
export class WorkersFailed extends Error {
  constructor(reason: string) {
    super(`workers keep failing at startup: ${reason}`);
    this.name = 'WorkersFailed';
  }
}

/**
 * Runs worker processes for a cluster until the signal aborts, and resolves when they have exited.
 * Dead processes are replaced, and workers wait for an unreachable cluster. Rejects with {@link
 * WorkersFailed}, or with {@link JobRefused} for invalid options or a cluster that does not run
 * jobs.
 */
export async function runWorkers(options: RunWorkersOptions): Promise<void> {
  const connection = connectTo(options.cluster);
  try {
    await runWorkersAt(connection, options);
  } finally {
    await connection.stop();
  }
}

/** Like {@link runWorkers}, over an existing connection. */
export async function runWorkersAt(
  connection: ActorConnection,
  options: CrewOptions,
): Promise<void> {
  assertWorkers(options.workers);
  const crew = new Crew(connection, options);
  const stop = (): void => crew.stop();
  options.signal.addEventListener('abort', stop);
  if (options.signal.aborted) stop();
  const kept = Array.from({ length: options.workers }, () => crew.keepOne());
  // Wait for the signal even with zero workers.
  const all = [crew.stopped, ...kept];
  try {
    await Promise.all(all);
  } finally {
    stop();
    options.signal.removeEventListener('abort', stop);
    await Promise.allSettled(all);
  }
}

/** Throws {@link JobRefused} for an invalid worker count. */
export function assertWorkers(count: number, least = 0): void {
  if (Number.isSafeInteger(count) && count >= least && count <= workersMax) return;
  throw new JobRefused(`workers: give a whole number from ${least} to ${workersMax}, not ${count}`);
}

class Crew {
  readonly stopped: Promise<void>;
  readonly #connection: ActorConnection;
  readonly #options: CrewOptions;
  readonly #stop = new AbortController();
  readonly #ends: JobEnds;
  #stillborn = 0;

  constructor(connection: ActorConnection, options: CrewOptions) {
    this.#connection = connection;
    this.#options = options;
    this.#ends = new JobEnds(connection);
    // Every worker adds several abort listeners.
    setMaxListeners(0, this.#stop.signal);
    this.stopped = new Promise((resolve) => {
      this.#stop.signal.addEventListener('abort', () => resolve());
    });
  }

  stop(): void {
    this.#stop.abort();
  }

  /** Runs one worker until the pool stops, replacing its process whenever that ends. */
  async keepOne(): Promise<void> {
    const { signal } = this.#stop;
    while (!signal.aborted) {
      const process = takeWorkerProcess();
      const end = (): void => process.end('it is no longer needed');
      signal.addEventListener('abort', end);
      try {
        if (await process.begun) await this.#work(process);
      } finally {
        end();
        signal.removeEventListener('abort', end);
        await process.ended;
      }
      if (signal.aborted) return;
      this.#tellLost(await process.ended, await process.begun);
      await pause(pauseMs, undefined, { signal }).catch(() => {});
    }
  }

  /** Runs tasks until the process ends. */
  async #work(process: WorkerProcess): Promise<void> {
    const worker = randomUUID();
    let unlisten = (): void => {};
    try {
      await work({
        connection: this.#connection,
        worker,
        signal: this.#stop.signal,
        leaving: process.gone,
        perform: (jobName) => (assignment) => this.#perform(process, jobName, assignment),
        onJob: (name) => {
          unlisten();
          const end = (): void => process.end('its job has ended');
          unlisten = name === undefined ? () => {} : this.#ends.listen(name, end);
        },
      });
    } finally {
      unlisten();
    }
  }

  /** Runs a task with a time limit. A hung app can only be stopped by killing its process. */
  async #perform(process: WorkerProcess, jobName: string, assignment: Assignment): Promise<void> {
    const { taskLimitMs } = assignment.plan;
    const reason = `one task reached the time limit of ${taskLimitMs} ms`;
    const timer = setTimeout(() => process.end(reason), taskLimitMs);
    const { memoryBytes: bytesMax } = this.#options;
    try {
      await process.perform({ jobName, bytesMax, assignment });
    } finally {
      clearTimeout(timer);
    }
  }

  #tellLost(reason: string, hasBegun: boolean): void {
    this.#stillborn = hasBegun ? 0 : this.#stillborn + 1;
    this.#options.onLost?.(reason);
    if (this.#stillborn >= stillbornMax) throw new WorkersFailed(reason);
  }
}

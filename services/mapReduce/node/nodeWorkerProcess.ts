/** The parent's handle to a worker process. If the process exits, its current task fails. */
import { type ChildProcess, fork } from 'node:child_process';
import process from 'node:process';
import { fileURLToPath } from 'node:url';
import { oneLine } from '../../../actors/basics/sanitizeText.js';
import { inheritedFlags } from '../../platform/loading/nodeInheritedFlags.js';
import { PermanentFailure, RecordFailure } from '../job/assignment.js';
import type { ByteRange } from '../job/jobPlan.js';
import { CrashNoteFile } from '../tasks/nodeCrashNote.js';
import type { TaskReport, TaskRequest } from './nodeTaskProgram.js';

const programPath = fileURLToPath(new URL('./nodeTaskProgram.js', import.meta.url));

/**
 * Node flags that let a worker collect garbage after each task and keep its young generation small
 * (24 MiB). The collector is single-threaded, because other workers use the other processors.
 */
const memoryFlags = ['--expose-gc', '--max-semi-space-size=8', '--single-threaded-gc'];
/**
 * Environment variables that tune glibc's allocator. By default, the allocator returns large blocks
 * to the kernel at once. Allocating them again costs a quarter of a worker's time. With these
 * thresholds, the allocator keeps enough memory to hold one input split both as bytes and as a
 * string. `GLIBC_TUNABLES` requests 2 MiB pages if available.
 */
const allocatorEnv = {
  MALLOC_MMAP_THRESHOLD_: `${24 * 1024 * 1024}`,
  MALLOC_TRIM_THRESHOLD_: `${40 * 1024 * 1024}`,
  GLIBC_TUNABLES: 'glibc.malloc.hugetlb=1',
};

/** Processes that were started in advance, and that no worker uses yet. */
const prestartedProcesses: WorkerProcess[] = [];

/** Starts worker processes in advance. Returns a function that kills those still unused. */
export function prestartWorkers(count: number): () => void {
  while (prestartedProcesses.length < count) prestartedProcesses.push(new WorkerProcess());
  return () => {
    for (const process of prestartedProcesses.splice(0)) process.kill('it is no longer needed');
  };
}

export function takeWorkerProcess(): WorkerProcess {
  return prestartedProcesses.shift() ?? new WorkerProcess();
}

interface CurrentTask {
  readonly token: number;
  readonly done: () => void;
  readonly fail: (reason: Error) => void;
}

export class WorkerProcess {
  /** Resolves with true when the process is ready, or false if it ended before that. */
  readonly started: Promise<boolean>;
  /** Resolves with a description of the cause when the process has ended. */
  readonly ended: Promise<string>;
  readonly endSignal: AbortSignal;
  readonly #child: ChildProcess;
  readonly #crashNote = new CrashNoteFile();
  #currentTask: CurrentTask | undefined;
  #uncaughtErrorMessage: string | undefined;
  #killReason: string | undefined;
  #endDescription: string | undefined;

  constructor() {
    this.#child = fork(programPath, [String(process.pid)], {
      execArgv: [...inheritedFlags(process.execArgv), ...memoryFlags],
      env: { ...allocatorEnv, ...process.env },
      stdio: ['inherit', 'inherit', 'inherit', 'ipc', this.#crashNote.descriptor],
    });
    this.ended = new Promise((resolve) => {
      const end = (cause: string) => resolve(this.#onEnded(cause));
      // A process that could not be spawned may emit both `error` and `exit`.
      this.#child.on('error', (error) => this.#child.pid === undefined && end(error.message));
      this.#child.once('exit', (code, signal) => end(signal ?? `exit code ${code}`));
    });
    this.started = new Promise((resolve) => {
      this.#child.on('message', (message) =>
        this.#onMessage(message as TaskReport | null, resolve),
      );
      void this.ended.then(() => resolve(false));
    });
    const endController = new AbortController();
    this.endSignal = endController.signal;
    void this.ended.then(() => endController.abort());
  }

  /** Runs a task; only one may run at a time. Rejects if the task fails or the process ends. */
  perform(request: TaskRequest): Promise<void> {
    return new Promise((done, failed) => {
      this.#currentTask = { token: request.assignment.token, done, fail: failed };
      if (this.#endDescription !== undefined) failed(new Error(this.#endDescription));
      // A failed send means that the process has ended, which fails the task.
      else this.#child.send(request, () => {});
    });
  }

  /** Kills the process. `reason` appears in the failure message. */
  kill(reason: string): void {
    this.#killReason ??= reason;
    this.#child.kill('SIGKILL');
  }

  /** Handles a message from the process. Ignores unknown messages, which an app may send. */
  #onMessage(
    report: TaskReport | { readonly type?: never } | null,
    onReady: (isReady: true) => void,
  ): void {
    switch (report?.type) {
      case 'ready':
        return onReady(true);
      case 'done':
        return report.token === this.#currentTask?.token ? this.#currentTask.done() : undefined;
      case 'failed':
        return this.#failCurrentTask(
          report.reason,
          report.token,
          report.record,
          report.isPermanent,
        );
      case 'threw':
        this.#uncaughtErrorMessage = oneLine(report.reason);
        break;
      default:
    }
  }

  /** Fails the current task, if it has the given token. */
  #failCurrentTask(
    reason: string,
    token: number | undefined,
    record: ByteRange | undefined,
    isPermanent = false,
  ): void {
    if (token !== this.#currentTask?.token) return;
    const error = isPermanent ? new PermanentFailure(reason) : new Error(reason);
    this.#currentTask?.fail(record === undefined ? error : new RecordFailure(error, record));
  }

  #onEnded(cause: string): string {
    if (this.#endDescription !== undefined) return this.#endDescription;
    const killText =
      this.#killReason === undefined ? undefined : `was killed because ${this.#killReason}`;
    const endText = killText ?? `ended with ${this.#uncaughtErrorMessage ?? cause}`;
    this.#endDescription = `its worker ${endText}`;
    const token = this.#currentTask?.token;
    const lastRecord = this.#crashNote.readAndClose();
    const isFromCurrentTask = lastRecord !== undefined && lastRecord.token === token;
    this.#failCurrentTask(
      this.#endDescription,
      token,
      isFromCurrentTask ? { from: lastRecord.from, to: lastRecord.to } : undefined,
    );
    return this.#endDescription;
  }
}

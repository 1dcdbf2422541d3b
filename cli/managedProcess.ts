/**
 * Wraps a child process and collects its output. Callers can await, signal and stop the process.
 * `raftchart start`, the benchmarks and the end-to-end tests all use this wrapper.
 */
import { type ChildProcess, type SpawnOptions, spawn } from 'node:child_process';
import { closeSync, openSync, readFileSync } from 'node:fs';
import process from 'node:process';
import { fileURLToPath } from 'node:url';
import { waitFor } from './polling.js';

/**
 * The path of the CLI's entry point. The path is valid only if this module runs from compiled code.
 * Running the entry point directly skips the build step of the launcher, `raftchart.js`.
 */
export const compiledMainPath = fileURLToPath(new URL('../../dist/cli/main.js', import.meta.url));

/** Number of output lines that an error message quotes. */
const quotedLinesMax = 8;

export interface ProcessOptions extends Pick<SpawnOptions, 'cwd' | 'env' | 'detached'> {
  /** Whether the process's standard input is a pipe or is ignored. Default: `ignore`. */
  readonly stdin?: 'ignore' | 'pipe';
  /** Appends stdout and stderr to this file instead of keeping them in memory. */
  readonly logPath?: string;
  /** Keeps only this many trailing characters of stdout and of stderr. Default: all. */
  readonly outputCharsMax?: number;
  /** Opens Node's IPC channel to the process. */
  readonly ipc?: boolean;
}

export class ManagedProcess {
  /** The output collected so far. `stdout` and `stderr` stay empty if output goes to a log file. */
  stdout = '';
  stderr = '';
  /** The exit code or the terminating signal; undefined while the process runs. */
  exitStatus: number | NodeJS.Signals | undefined;
  spawnError: Error | undefined;
  /** Resolves with {@link exitStatus} once all output has been collected. Never rejects. */
  readonly ended: Promise<number | NodeJS.Signals>;
  /** The underlying child process, exposed for IPC. */
  readonly child: ChildProcess;
  readonly #logPath: string | undefined;

  /** Spawns `commandLine`: a program followed by its arguments. */
  constructor(commandLine: readonly string[], options: ProcessOptions = {}) {
    const { stdin = 'ignore', logPath, outputCharsMax = Infinity, ipc, ...spawnOptions } = options;
    const output = logPath === undefined ? 'pipe' : openSync(logPath, 'a');
    const child = spawn(commandLine[0]!, commandLine.slice(1), {
      ...spawnOptions,
      stdio: ipc ? [stdin, output, output, 'ipc'] : [stdin, output, output],
    });
    if (output !== 'pipe') closeSync(output);
    this.child = child;
    this.#logPath = logPath;
    for (const stream of ['stdout', 'stderr'] as const) {
      child[stream]?.setEncoding('utf8').on('data', (text: string) => {
        this[stream] = (this[stream] + text).slice(-outputCharsMax);
      });
    }
    child.on('error', (error) => {
      if (child.pid === undefined) this.spawnError = error;
    });
    this.ended = new Promise((resolve) => {
      // Wait for the 'close' event, because when 'exit' fires, output may still be in the pipes.
      child.once('close', (code, signal) => resolve((this.exitStatus = code ?? signal!)));
    });
  }

  /** The process id, or undefined if the process could not be spawned. */
  get pid(): number | undefined {
    return this.child.pid;
  }

  get isRunning(): boolean {
    return this.exitStatus === undefined;
  }

  /** Returns the content of the log file if there is one, or else stdout followed by stderr. */
  output(): string {
    if (this.#logPath === undefined) return this.stdout + this.stderr;
    return readFileSync(this.#logPath, 'utf8');
  }

  lastLines(count: number): string {
    return this.output().trimEnd().split('\n').slice(-count).join('\n');
  }

  /** Throws, quoting the last lines of output, if the process has exited. */
  assertRunning(): void {
    if (this.isRunning) return;
    const details = this.spawnError?.message ?? this.lastLines(quotedLinesMax);
    throw new Error(`${this.child.spawnfile} exited early (${this.exitStatus}):\n${details}`);
  }

  /** Waits for `pattern` in stdout or the log file. Rejects on timeout, or if the process exits. */
  waitForOutput(pattern: RegExp, timeoutMs: number): Promise<RegExpExecArray> {
    const description = () => `${pattern} in:\n${this.output()}`;
    return waitFor(description, timeoutMs, () => {
      const match = pattern.exec(this.#logPath === undefined ? this.stdout : this.output());
      if (match === null) this.assertRunning();
      return match ?? undefined;
    });
  }

  signal(signal: NodeJS.Signals): void {
    // Without a pid, Node would signal the caller's own process group.
    if (this.pid !== undefined) this.child.kill(signal);
  }

  /** Signals the process group, as Ctrl-C in a terminal does. Requires `detached`. */
  signalGroup(signal: NodeJS.Signals): void {
    try {
      process.kill(-this.pid!, signal);
    } catch {
      // The call throws if every process of the group has already exited, which is fine.
    }
  }

  /** Sends a signal and resolves when the process has exited. */
  async kill(signal: NodeJS.Signals = 'SIGKILL'): Promise<void> {
    this.signal(signal);
    await this.ended;
  }
}

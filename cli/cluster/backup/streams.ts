/** File and pipe I/O and progress reports for `backup`, `restore`, `import` and `export`. */
import { once } from 'node:events';
import { createReadStream, createWriteStream } from 'node:fs';
import { stat } from 'node:fs/promises';
import process from 'node:process';
import { pipeline } from 'node:stream/promises';
import { writeAtomically } from '../../../services/platform/operations/backup/nodeBackupFile.js';
import { badInput, CliError, throwAsCliError } from '../../cliError.js';

/** Whether `file` is a pipe or a device, which can be read or written only once. */
export async function isPipe(file: string): Promise<boolean> {
  if (file === '-') return true;
  const stats = await stat(file).catch(() => undefined);
  return stats !== undefined && !stats.isFile() && !stats.isDirectory();
}

export function openInput(file: string): AsyncIterable<Uint8Array> {
  return file === '-' ? process.stdin : createReadStream(file, { highWaterMark: 256 * 1024 });
}

/** Writes to standard output, to a pipe, or atomically to a file. */
export async function writeOutput(file: string, chunks: AsyncIterable<Uint8Array>): Promise<void> {
  if (file === '-' && process.stdout.isTTY)
    throw badInput('the output is binary: name a file, or redirect it');
  try {
    if (file === '-') await pipeline(chunks, process.stdout, { end: false }).then(flushStdout);
    else if (await isPipe(file)) await pipeline(chunks, createWriteStream(file));
    else await writeAtomically(file, chunks);
  } catch (error) {
    if (error instanceof CliError) throw error;
    throwAsCliError(new Error(`cannot write ${file}: ${(error as Error).message}`));
  }
}

/** Waits for the last write, whose failure would otherwise go unnoticed. */
function flushStdout(): Promise<void> {
  return new Promise((resolve, reject) =>
    process.stdout.write('', (error) => (error ? reject(error) : resolve())),
  );
}

/** Turns Ctrl-C and SIGTERM into an abort, so that `run` can remove its temporary files. */
export async function runInterruptible<T>(run: (signal: AbortSignal) => Promise<T>): Promise<T> {
  const controller = new AbortController();
  const { signal } = controller;
  const abort = () => controller.abort(new CliError('interrupted'));
  // A second signal ends the process at once.
  for (const name of ['SIGINT', 'SIGTERM']) once(process, name, { signal }).then(abort, () => {});
  try {
    return await run(signal);
  } catch (error) {
    throw signal.aborted ? (signal.reason as Error) : error;
  } finally {
    controller.abort();
  }
}

const progressIntervalMs = 1_000;

/** Reports progress on standard error: in place on a terminal, and otherwise line by line. */
export class Progress {
  readonly #startMs = performance.now();
  #lastMs = Number.NEGATIVE_INFINITY;
  #isShown = false;

  get seconds(): string {
    return ((performance.now() - this.#startMs) / 1000).toFixed(1);
  }

  update(line: () => string): void {
    const nowMs = performance.now();
    if (nowMs - this.#lastMs < progressIntervalMs) return;
    this.#lastMs = nowMs;
    this.#isShown = process.stderr.isTTY;
    process.stderr.write(this.#isShown ? `\r\x1b[K${line()}` : `${line()}\n`);
  }

  /** Erases the progress line from the terminal. Call it before printing other output. */
  clear(): void {
    if (this.#isShown) process.stderr.write('\r\x1b[K');
    this.#isShown = false;
  }
}

/**
 * Measures the peak memory of a job's workers and coordinator for inputs from 1 MB to 2 GB (or up
 * to the size argument in MB).
 *
 * Needs Linux, about 10 GB of disk and 15 minutes.
 */
import { createReadStream, createWriteStream, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import process from 'node:process';
import { pipeline } from 'node:stream/promises';
import { fileURLToPath } from 'node:url';
import { createGzip } from 'node:zlib';
import { compiledMainPath } from '../../cli/managedProcess.js';
import { maxOf } from '../../machines/basics/arrays.js';
import { makeBenchFolder, spawnLogged } from '../harness/processes.js';
import { formatNumber, type Print, tableLines } from '../table.js';
import { GeneratedText } from './generatedText.js';

const inputSizesMb = [1, 10, 100, 500, 1_000, 2_000];

/** The default of --memory-bytes. */
const bufferMb = 67;
/** The limit for the jobs of `apps`, which is stricter than that of the manual. */
const limitMb = bufferMb + 160;
/** The limit for any job, from docs/3-reference/limits.md. */
const indexLimitMb = 2 * bufferMb + 200;
const indexInputMb = 100;

const apps = [
  ['wordCount', 'word count'],
  [fileURLToPath(new URL('wordCountUncombined.js', import.meta.url)), 'word count, no combine'],
  ['sort', 'sort'],
] as const;

interface JobMemory {
  readonly megabytes: number;
  readonly workerMb: number;
  /** Peak memory of the coordinating `mapreduce run` process. */
  readonly coordinatorMb: number;
}

/** Prints a line per job and a table. Returns whether all workers stayed within the limit. */
export async function run(print: Print, megabytesMax = Infinity) {
  const folder = makeBenchFolder();
  const path = join(folder, 'text.txt');
  const text = new GeneratedText(path);
  const resultsByApp = new Map<string, JobMemory[]>(apps.map(([, title]) => [title, []]));
  const sizes = inputSizesMb.filter((size) => size <= megabytesMax);
  for (const megabytes of sizes) {
    text.growTo(megabytes * 1e6);
    for (const [app, title] of apps) {
      const jobMemory = await measureJob(app, path, megabytes, folder);
      resultsByApp.get(title)!.push(jobMemory);
      const workerMb = formatNumber(jobMemory.workerMb);
      print(`  ${title}, ${formatNumber(megabytes)} MB: ${workerMb} MB per worker`);
    }
  }
  const rows = sizes.map((megabytes, index) => [
    formatNumber(megabytes),
    ...[...resultsByApp.values()].flatMap((points) => {
      const { workerMb, coordinatorMb } = points[index]!;
      return [formatNumber(workerMb), formatNumber(coordinatorMb)];
    }),
  ]);
  const header = ['input', ...apps.flatMap(([, title]) => [title, 'run'])];
  print('  Peak memory of a worker and of `run`, MB');
  for (const line of tableLines(header, rows)) print(`  ${line}`);
  const peakMb = maxOf([...resultsByApp.values()].flat().map(({ workerMb }) => workerMb));
  print(`  at most ${formatNumber(peakMb)} MB (target: ${limitMb})`);
  const indexMb = await measureIndex(Math.min(indexInputMb, megabytesMax), folder);
  print(`  inverted index of a gzip file: ${formatNumber(indexMb)} MB (target: ${indexLimitMb})`);
  return peakMb <= limitMb && indexMb <= indexLimitMb;
}

/** Returns a worker's peak in MB for a job that fills its buffer with both keys and values. */
async function measureIndex(megabytes: number, folder: string): Promise<number> {
  const textPath = join(folder, 'text.txt');
  const gzipPath = `${textPath}.gz`;
  new GeneratedText(textPath).growTo(megabytes * 1e6);
  // A euro sign makes V8 store a whole split with two bytes per character.
  const text = createReadStream(textPath, 'utf8').map((chunk: string) => `${chunk}€`);
  await pipeline(text, createGzip(), createWriteStream(gzipPath));
  const app = fileURLToPath(new URL('phraseIndex.js', import.meta.url));
  return (await measureJob(app, gzipPath, megabytes, folder)).workerMb;
}

/** Runs one job, measures its memory and removes its output. */
async function measureJob(app: string, inputPath: string, megabytes: number, folder: string) {
  const outputFolder = join(folder, 'out');
  const args = ['--app', app, '--workers', '2', '--reduce', '2', '--out', outputFolder, inputPath];
  const commandLine = [process.execPath, compiledMainPath, 'mapreduce', 'run', ...args];
  const child = spawnLogged(commandLine, join(folder, 'log'));
  const memoryMonitor = new PeakMemoryMonitor(child.pid!);
  const code = await child.ended;
  const { processBytes, childBytes } = memoryMonitor.stop();
  if (code !== 0) throw new Error(`the job exited with ${code}:\n${child.output()}`);
  rmSync(outputFolder, { recursive: true });
  return { megabytes, workerMb: childBytes / 1e6, coordinatorMb: processBytes / 1e6 };
}

/** Sample often, because the kernel forgets a process's peak memory when the process exits. */
const sampleIntervalMs = 20;

/** Tracks the peak resident memory (VmHWM) of a process and its direct children. */
export class PeakMemoryMonitor {
  readonly #pid: number;
  readonly #peakBytes = new Map<number, number>();
  readonly #timer: NodeJS.Timeout;

  constructor(pid: number) {
    this.#pid = pid;
    this.#timer = setInterval(() => this.#sample(), sampleIntervalMs);
  }

  /** Stops sampling. Returns the peak of the process and the highest peak of its children. */
  stop(): { readonly processBytes: number; readonly childBytes: number } {
    clearInterval(this.#timer);
    const processBytes = this.#peakBytes.get(this.#pid) ?? 0;
    this.#peakBytes.delete(this.#pid);
    return { processBytes, childBytes: maxOf([0, ...this.#peakBytes.values()]) };
  }

  #sample(): void {
    for (const pid of [this.#pid, ...childrenOf(this.#pid)]) {
      const [, kilobytes] = /^VmHWM:\s*(\d+) kB/mu.exec(readProcFile(`/proc/${pid}/status`)) ?? [];
      if (kilobytes !== undefined) this.#peakBytes.set(pid, 1_024 * Number(kilobytes));
    }
  }
}

function childrenOf(pid: number): readonly number[] {
  return (readProcFile(`/proc/${pid}/task/${pid}/children`).match(/\d+/gu) ?? []).map(Number);
}

/** Reads a file under /proc. Returns an empty string if its process has exited. */
function readProcFile(path: string): string {
  try {
    return readFileSync(path, 'utf8');
  } catch {
    return '';
  }
}

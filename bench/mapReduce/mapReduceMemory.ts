/**
 * Measures the peak memory of a job's workers and coordinator for inputs from 1 MB to 2 GB (or up
 * to the size argument in MB). A full run redraws `docs/pictures/mapreduce-memory.svg`.
 *
 * Needs Linux, about 10 GB of disk and 15 minutes.
 */
import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import process from 'node:process';
import { fileURLToPath } from 'node:url';
import { compiledMainPath } from '../../cli/managedProcess.js';
import { makeBenchFolder, spawnLogged } from '../benchProcess.js';
import { figure, tableLines } from '../table.js';
import { GeneratedText } from './generatedText.js';
import { type MemoryPoint, type MemorySeries, plotMemory } from './plotMemory.js';
import { ResidentPeaks } from './residentPeaks.js';

const megabytesOfInput = [1, 10, 100, 500, 1_000, 2_000];
const picture = 'docs/pictures/mapreduce-memory.svg';

/** The default of --memory-bytes, plus the overhead that docs/mapreduce.md allows. */
const bound = 67 + 160;

const apps = [
  ['wordCount', 'word count'],
  [fileURLToPath(new URL('wordCountUncombined.js', import.meta.url)), 'word count, no combine'],
  ['sort', 'sort'],
] as const;

interface Measured extends MemoryPoint {
  /** Peak memory of the coordinating `mapreduce run` process. */
  readonly run: number;
}

/** Prints a line per job and a table. Returns whether all workers stayed within the limit. */
export async function run(print: (line: string) => void, megabytesMax = Infinity) {
  const folder = makeBenchFolder();
  const path = join(folder, 'text.txt');
  const text = new GeneratedText(path);
  const measured = new Map<string, Measured[]>(apps.map(([, title]) => [title, []]));
  const sizes = megabytesOfInput.filter((size) => size <= megabytesMax);
  for (const megabytes of sizes) {
    text.growTo(megabytes * 1e6);
    for (const [app, title] of apps) {
      const one = await job(app, path, megabytes, folder);
      measured.get(title)!.push(one);
      print(`  ${title}, ${figure(megabytes)} MB: ${figure(one.worker)} MB per worker`);
    }
  }
  const rows = sizes.map((megabytes, at) => [
    figure(megabytes),
    ...[...measured.values()].flatMap((points) => {
      const { worker, run: coordinator } = points[at]!;
      return [figure(worker), figure(coordinator)];
    }),
  ]);
  const header = ['input', ...apps.flatMap(([, title]) => [title, 'run'])];
  print('  Peak memory of a worker and of `run`, MB');
  for (const line of tableLines(header, rows)) print(`  ${line}`);
  const series: readonly MemorySeries[] = [...measured].map(([title, points]) => ({
    title,
    points,
  }));
  if (sizes.length === megabytesOfInput.length) {
    writeFileSync(picture, plotMemory(series, bound));
    print(`  ${picture} was drawn`);
  }
  const most = Math.max(...series.flatMap(({ points }) => points.map(({ worker }) => worker)));
  print(`  at most ${figure(most)} MB (target: ${bound})`);
  return most <= bound;
}

/** Runs one job, measures its memory and removes its output. */
async function job(
  app: string,
  text: string,
  megabytes: number,
  folder: string,
): Promise<Measured> {
  const out = join(folder, 'out');
  const words = ['mapreduce', 'run', '--app', app, '--workers', '2', '--reduce', '2', '--out', out];
  const child = spawnLogged(
    [process.execPath, compiledMainPath, ...words, text],
    join(folder, 'log'),
  );
  const peaks = new ResidentPeaks(child.pid!);
  const code = await child.ended;
  const { own, children } = peaks.stop();
  if (code !== 0) throw new Error(`the job exited with ${code}:\n${child.output()}`);
  rmSync(out, { recursive: true });
  return { megabytes, worker: children / 1e6, run: own / 1e6 };
}

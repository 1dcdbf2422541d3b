/**
 * The memory of a job while its input grows from 1 MB to 2 GB (or to as many MB as an argument
 * says): the most that any worker has had, and the process that coordinates them. All of it is
 * drawn as `docs/pictures/mapreduce-memory.svg`, unless the input was to end earlier.
 *
 * Needs Linux, which tells the most that a process has had, some 10 GB of disk, and a quarter of an
 * hour.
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

/** What --memory-bytes is by default, and what docs/mapreduce.md allows besides, MB. */
const bound = 67 + 160;

const apps = [
  ['wordCount', 'word count'],
  [fileURLToPath(new URL('wordCountUncombined.js', import.meta.url)), 'word count, no combine'],
  ['sort', 'sort'],
] as const;

interface Measured extends MemoryPoint {
  /** The process that coordinates, MB. */
  readonly run: number;
}

/** Prints a line for each job and a table; answers whether all workers kept within the bound. */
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
      print(`  ${title}, ${figure(megabytes)} MB: ${figure(one.worker)} MB a worker`);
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
  print('  The most memory of a worker and of `run`, MB');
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

/** Runs one, and leaves nothing of it. */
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
  if (code !== 0) throw new Error(`the job has ended with ${code}:\n${child.output()}`);
  rmSync(out, { recursive: true });
  return { megabytes, worker: children / 1e6, run: own / 1e6 };
}

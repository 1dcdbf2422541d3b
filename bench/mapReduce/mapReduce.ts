/**
 * Measures word count on generated text (500 MB, or the size argument in MB). It runs `mapreduce
 * run` with one and two workers, for the built-in app and a naive app. The baselines are `tr | sort
 * | uniq -c` and a plain Node process. All contenders must produce the same word counts. Only each
 * contender's fastest round is used, since noise only adds time.
 */
import { execFileSync } from 'node:child_process';
import { readdirSync, readFileSync, rmSync } from 'node:fs';
import { basename, join } from 'node:path';
import process from 'node:process';
import { fileURLToPath } from 'node:url';
import { compiledMainPath } from '../../cli/managedProcess.js';
import { minOf } from '../../machines/basics/arrays.js';
import { makeBenchFolder } from '../harness/processes.js';
import { formatNumber, type Print, tableLines } from '../table.js';
import { GeneratedText } from './generatedText.js';

const defaultMegabytes = 500;
const roundCount = 3;
/** The required speedup from a second worker. It is lower for small inputs, due to startup time. */
const speedUpMin = (megabytes: number): number => (megabytes < 2_000 ? 1.5 : 1.7);

/** Prints results, and returns whether all targets were met. Throws if word counts differ. */
export async function run(print: Print, megabytes = defaultMegabytes) {
  const folder = makeBenchFolder();
  const inputPath = join(folder, 'text.txt');
  new GeneratedText(inputPath).growTo(megabytes * 1e6);
  print(
    `Word count over ${formatNumber(megabytes)} MB of generated text, best of ${roundCount} rounds`,
  );
  // Flush the generated file to disk now, or its writeback would slow down the first measurements.
  execFileSync('sync');
  const naiveApp = fileURLToPath(new URL('wordCountInFourLines.js', import.meta.url));
  const jobs = ['wordCount', naiveApp].flatMap((app) =>
    [1, 2].map((workers) => () => countWithMapReduce(inputPath, folder, app, workers)),
  );
  const runShell = () => timeRun('tr | sort | uniq -c (LC_ALL=C)', () => countWithShell(inputPath));
  const runPlainNode = () => timeRun('one plain Node process', () => countWithPlainNode(inputPath));
  const bestRuns = fastestRuns([...jobs, runShell, runPlainNode]);
  const cells = bestRuns.map(({ title, seconds }) => [title, formatNumber(seconds)]);
  for (const line of tableLines(['contender', 'seconds'], cells)) print(`  ${line}`);
  const times = bestRuns.map(({ seconds }) => seconds);
  const [oneWorker, twoWorkers, naiveOneWorker, naiveTwoWorkers, ...baselines] = times;
  const speedUps = [oneWorker! / twoWorkers!, naiveOneWorker! / naiveTwoWorkers!];
  const bestBaseline = minOf(baselines);
  const baselineRatios = [bestBaseline / twoWorkers!, bestBaseline / naiveTwoWorkers!];
  const target = speedUpMin(megabytes);
  const formatRatios = (ratios: number[]) =>
    `${ratios.map(formatNumber).join(' and ')} times as fast`;
  print(`  a second worker makes them ${formatRatios(speedUps)} (target: ${target})`);
  print(`  against the better of the others: ${formatRatios(baselineRatios)}`);
  return (
    speedUps.every((speedUp) => speedUp >= target) &&
    baselineRatios.every((ratio) => ratio > 1) &&
    oneWorker! < bestBaseline
  );
}

/** Returns the fastest run of each program compared. Throws if their word counts differ. */
function fastestRuns(contenders: readonly (() => TimedRun)[]): TimedRun[] {
  const results = Array.from({ length: roundCount }, () => contenders.map((run) => run()));
  const [{ counts }] = results[0] as [TimedRun];
  for (const row of results.flat()) {
    if (row.counts !== counts) throw new Error(`${row.title} produced different counts`);
  }
  return contenders.map((_, index) =>
    results
      .map((round) => round[index]!)
      .reduce((fastest, row) => (row.seconds < fastest.seconds ? row : fastest)),
  );
}

interface TimedRun {
  readonly title: string;
  readonly seconds: number;
  /** The output: one line per word with its count, sorted. */
  readonly counts: string;
}

function timeRun(title: string, run: () => string): TimedRun {
  const startMs = performance.now();
  const counts = run();
  return { title, seconds: (performance.now() - startMs) / 1_000, counts };
}

function countWithMapReduce(inputPath: string, folder: string, app: string, workers: number) {
  const name = basename(app, '.js');
  const outputFolder = join(folder, `${name}-${workers}`);
  const args = ['--app', app, '--reduce', '10', '--workers', `${workers}`, '--out', outputFolder];
  const title = `${name}, ${workers === 1 ? '1 worker' : `${workers} workers`}`;
  rmSync(outputFolder, { recursive: true, force: true });
  const startMs = performance.now();
  execFileSync(process.execPath, [compiledMainPath, 'mapreduce', 'run', ...args, inputPath], {
    stdio: 'ignore',
  });
  const seconds = (performance.now() - startMs) / 1_000;
  const lines = readdirSync(outputFolder).flatMap((name) =>
    readFileSync(join(outputFolder, name), 'utf8').split('\n').slice(0, -1),
  );
  return { title, seconds, counts: sortedText(lines) };
}

function countWithShell(inputPath: string): string {
  const pipeline = "tr -cs 'a-zA-Z' '\\n' < \"$1\" | sort | uniq -c";
  const environment = { ...process.env, LC_ALL: 'C' };
  const maxBuffer = 256 * 1024 * 1024;
  const options = { env: environment, encoding: 'utf8', maxBuffer } as const;
  const output = execFileSync('sh', ['-c', pipeline, 'sh', inputPath], options);
  const lines = [...output.matchAll(/(\d+) ([a-zA-Z]+)/gu)];
  return sortedText(lines.map(([, count, word]) => `${word} ${count}`));
}

function countWithPlainNode(inputPath: string): string {
  const program = fileURLToPath(new URL('wordCountPlain.js', import.meta.url));
  const options = { encoding: 'utf8', maxBuffer: 256 * 1024 * 1024 } as const;
  return sortedText(
    execFileSync(process.execPath, [program, inputPath], options).split('\n').slice(0, -1),
  );
}

function sortedText(lines: readonly string[]): string {
  return lines.toSorted().join('\n');
}

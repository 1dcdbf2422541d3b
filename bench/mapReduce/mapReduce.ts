/**
 * Measures word count on generated text (500 MB, or the size argument in MB). It compares
 * `mapreduce run` with one and two workers, for the built-in app and a naive one, against `tr |
 * sort | uniq -c` and a plain Node process. All must produce the same counts. The best round of
 * each counts, since noise only adds time.
 */
import { execFileSync } from 'node:child_process';
import { readdirSync, readFileSync, rmSync } from 'node:fs';
import { basename, join } from 'node:path';
import process from 'node:process';
import { fileURLToPath } from 'node:url';
import { compiledMainPath } from '../../cli/managedProcess.js';
import { makeBenchFolder } from '../benchProcess.js';
import { figure, tableLines } from '../table.js';
import { GeneratedText } from './generatedText.js';

const defaultMegabytes = 500;
const rounds = 3;
/**
 * The required speedup from a second worker. It is lower for small inputs, where startup time
 * dominates.
 */
const speedUpMin = (megabytes: number): number => (megabytes < 2_000 ? 1.5 : 1.7);

/** Prints the table, and returns whether every target was met. Throws if the counts differ. */
export async function run(print: (line: string) => void, megabytes = defaultMegabytes) {
  const folder = makeBenchFolder();
  const text = join(folder, 'text.txt');
  new GeneratedText(text).growTo(megabytes * 1e6);
  print(`Word count over ${figure(megabytes)} MB of generated text, best of ${rounds} rounds`);
  // Flushes the generated file, whose writeback would slow down the first contenders.
  execFileSync('sync');
  const fourLines = fileURLToPath(new URL('wordCountInFourLines.js', import.meta.url));
  const jobs = ['wordCount', fourLines].flatMap((app) =>
    [1, 2].map((workers) => (): Row => mapReduce(text, { folder, app, workers })),
  );
  const shell = () => timed('tr | sort | uniq -c (LC_ALL=C)', () => byShell(text));
  const plain = () => timed('one plain Node process', () => byPlainNode(text));
  const best = bestOf([...jobs, shell, plain]);
  const cells = best.map(({ title, seconds }) => [title, figure(seconds)]);
  for (const line of tableLines(['contender', 'seconds'], cells)) print(`  ${line}`);
  const [one, two, oneInFour, twoInFour, ...others] = best.map(({ seconds }) => seconds);
  const speedUps = [one! / two!, oneInFour! / twoInFour!];
  const least = Math.min(...others);
  const speedUpLeast = speedUpMin(megabytes);
  const target = `(target: ${speedUpLeast})`;
  print(
    `  a second worker makes them ${speedUps.map(figure).join(' and ')} times as fast ${target}`,
  );
  const leads = [two!, twoInFour!].map((seconds) => least / seconds);
  print(`  against the better of the others: ${leads.map(figure).join(' and ')} times as fast`);
  return (
    speedUps.every((speedUp) => speedUp >= speedUpLeast) &&
    leads.every((lead) => lead > 1) &&
    one! < least
  );
}

/** Returns each contender's fastest run. Throws if their counts differ. */
function bestOf(contenders: readonly (() => Row)[]): Row[] {
  const all = Array.from({ length: rounds }, () => contenders.map((run) => run()));
  const [{ counts }] = all[0] as [Row];
  for (const row of all.flat()) {
    if (row.counts !== counts) throw new Error(`${row.title} produced different counts`);
  }
  return contenders.map((_, place) =>
    all.map((round) => round[place]!).reduce((one, row) => (row.seconds < one.seconds ? row : one)),
  );
}

interface Row {
  readonly title: string;
  readonly seconds: number;
  /** One `word count` pair per line, sorted. */
  readonly counts: string;
}

function timed(title: string, run: () => string): Row {
  const begun = performance.now();
  const counts = run();
  return { title, seconds: (performance.now() - begun) / 1_000, counts };
}

interface Job {
  readonly folder: string;
  readonly app: string;
  readonly workers: number;
}

function mapReduce(text: string, { folder, app, workers }: Job): Row {
  const name = basename(app, '.js');
  const out = join(folder, `${name}-${workers}`);
  const words = ['--app', app, '--reduce', '10', '--workers', `${workers}`, '--out', out];
  const title = `${name}, ${workers === 1 ? '1 worker' : `${workers} workers`}`;
  rmSync(out, { recursive: true, force: true });
  const begun = performance.now();
  execFileSync(process.execPath, [compiledMainPath, 'mapreduce', 'run', ...words, text], {
    stdio: 'ignore',
  });
  const seconds = (performance.now() - begun) / 1_000;
  const lines = readdirSync(out).flatMap((name) =>
    readFileSync(join(out, name), 'utf8').split('\n').slice(0, -1),
  );
  return { title, seconds, counts: sorted(lines) };
}

function byShell(text: string): string {
  const pipeline = "tr -cs 'a-zA-Z' '\\n' < \"$1\" | sort | uniq -c";
  const environment = { ...process.env, LC_ALL: 'C' };
  const maxBuffer = 256 * 1024 * 1024;
  const options = { env: environment, encoding: 'utf8', maxBuffer } as const;
  const output = execFileSync('sh', ['-c', pipeline, 'sh', text], options);
  const lines = [...output.matchAll(/(\d+) ([a-zA-Z]+)/gu)];
  return sorted(lines.map(([, count, word]) => `${word} ${count}`));
}

function byPlainNode(text: string): string {
  const program = fileURLToPath(new URL('wordCountPlain.js', import.meta.url));
  const options = { encoding: 'utf8', maxBuffer: 256 * 1024 * 1024 } as const;
  return sorted(execFileSync(process.execPath, [program, text], options).split('\n').slice(0, -1));
}

function sorted(lines: readonly string[]): string {
  return lines.toSorted().join('\n');
}

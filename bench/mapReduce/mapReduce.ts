/**
 * Word count over generated text (500 MB, or as many as an argument says): by `mapreduce run` with
 * one worker and with two, with the app that ships and with one in the four lines that everybody
 * writes, by `tr | sort | uniq -c`, and by one plain Node process. All take turns on one machine,
 * and have to come to the same counts; of each its best turn counts, as others can only take time
 * from it.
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
/** By how much a second worker has to help at least: it starts as slowly for any input. */
const speedUpMin = (megabytes: number): number => (megabytes < 2_000 ? 1.5 : 1.7);

/** Prints the table; answers whether every target was met. Throws where the counts differ. */
export async function run(print: (line: string) => void, megabytes = defaultMegabytes) {
  const folder = makeBenchFolder();
  const text = join(folder, 'text.txt');
  new GeneratedText(text).growTo(megabytes * 1e6);
  print(`Word count over ${figure(megabytes)} MB of generated text, the best of ${rounds} turns`);
  // What is still on its way to the disk would make those slower that come first.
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

/** In the order of the contenders. Throws where their counts differ. */
function bestOf(contenders: readonly (() => Row)[]): Row[] {
  const all = Array.from({ length: rounds }, () => contenders.map((run) => run()));
  const [{ counts }] = all[0] as [Row];
  for (const row of all.flat()) {
    if (row.counts !== counts) throw new Error(`${row.title} has other counts`);
  }
  return contenders.map((_, place) =>
    all.map((round) => round[place]!).reduce((one, row) => (row.seconds < one.seconds ? row : one)),
  );
}

interface Row {
  readonly title: string;
  readonly seconds: number;
  /** Word, blank and number a line, sorted. */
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

/**
 * `npm run test:mutants`: mutation testing. Injects known bugs one at a time, and checks that the
 * search finds them. Prints one line of JSON per mutant, and a table at the end, which it also
 * writes to `reports/mutants.md`. Then removes each part of each statechart in turn, and checks
 * that a unit test fails.
 *
 * Options:
 * - `--fast`: use a mutant's pinned schedule or unit test, if it has one, and skip the removal of
 *   statechart parts, which `npm run test:release` covers
 * - `--ids B8,B16`: only these mutants
 * - `--seeds N` (3); `--runs N` (1,000) and `--seconds N` (20): the search budget per seed
 * - `--at-once N` (2): the number of concurrent processes
 * - `--check`: only check that each change matches
 *
 * Exit codes: 0 all were killed, 1 a mutant survived, 2 bad input.
 */
import { mkdirSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import process from 'node:process';
import { parseArgs } from 'node:util';
import { allMutants } from '../../properties/evidence/mutants/allMutants.js';
import type { Mutant } from '../../properties/evidence/mutants/mutant.js';
import { mutantTable } from './mutantTable.js';
import {
  judgeMutant,
  judgeQuickly,
  type MutantVerdict,
  mutantSources,
  runRemovalTests,
} from './mutantVerdict.js';

const reportPath = path.join('reports', 'mutants.md');
/** The maximum number of runs that may be spent on shrinking the counterexample of one seed. */
const shrinkRunsMax = 100;

async function main(options: ReturnType<typeof parseOptions>): Promise<number> {
  const { mutants, seeds, runs, seconds, isFast } = options;
  for (const mutant of mutants) mutantSources(mutant);
  if (options.isCheck) {
    process.stdout.write(`${mutants.length} mutants: each change matches exactly once.\n`);
    return 0;
  }
  const limits = {
    seeds: Array.from({ length: seeds }, (_, n) => n + 1),
    runsMax: runs,
    msMax: seconds * 1_000,
    shrinkRunsMax,
  };
  const judge = (mutant: Mutant) => (isFast ? judgeQuickly(mutant) : judgeMutant(mutant, limits));
  const verdicts = await judgeAll(mutants, options.concurrency, judge);
  const survivors = [...verdicts].flatMap(([id, { by }]) => (by === undefined ? id : []));
  const table = `${mutantTable(mutants, verdicts)}\n`;
  process.stderr.write(`\n${table}`);
  mkdirSync(path.dirname(reportPath), { recursive: true });
  writeFileSync(reportPath, table);
  const removalFailure = options.isAllMutants && !isFast ? await runRemovalTests() : undefined;
  if (removalFailure !== undefined)
    process.stderr.write(`The statechart removal tests failed: ${removalFailure}\n`);
  if (survivors.length === 0) process.stderr.write(`${mutants.length} mutants, all killed.\n`);
  else process.stderr.write(`Not killed: ${survivors.join(', ')}\n`);
  return survivors.length === 0 && removalFailure === undefined ? 0 : 1;
}

/** Judges up to `concurrency` mutants at a time, and prints each verdict as soon as it is known. */
async function judgeAll(
  mutants: readonly Mutant[],
  concurrency: number,
  judge: (mutant: Mutant) => Promise<MutantVerdict>,
): Promise<ReadonlyMap<string, MutantVerdict>> {
  const verdicts = new Map<string, MutantVerdict>();
  const queue = mutants.values();
  const judgeRemaining = async (): Promise<void> => {
    // All workers share one iterator, so each mutant is judged only once.
    for (const mutant of queue) {
      const verdict = await judge(mutant);
      verdicts.set(mutant.id, verdict);
      const { id, bug } = mutant;
      process.stderr.write(
        `${verdicts.size} of ${mutants.length}: ${id} ${describeVerdict(verdict)}. ${bug}\n`,
      );
      process.stdout.write(`${JSON.stringify({ id, ...verdict })}\n`);
    }
  };
  await Promise.all(Array.from({ length: concurrency }, judgeRemaining));
  return verdicts;
}

function describeVerdict(verdict: MutantVerdict): string {
  switch (verdict.by) {
    case 'search':
      return `found with ${verdict.caught} of ${verdict.seeds} seeds by ${verdict.laws.join(', ')}`;
    case 'pinned':
      return `pinned by ${verdict.laws.join(', ')}`;
    case 'unitTest':
      return `left to ${verdict.file}`;
    default:
      return `SURVIVED (${verdict.why})`;
  }
}

type Flags = ReturnType<typeof parseFlags>;

function parseFlags(args: string[]) {
  const stringOption = { type: 'string' } as const;
  const flag = { type: 'boolean', default: false } as const;
  const { values } = parseArgs({
    args,
    options: {
      ids: stringOption,
      seeds: stringOption,
      runs: stringOption,
      seconds: stringOption,
      'at-once': stringOption,
      fast: flag,
      check: flag,
    },
  });
  return values;
}

function parseOptions(values: Flags) {
  const mutants = selectMutants(values.ids);
  return {
    mutants,
    seeds: parseCount('seeds', values.seeds, 3),
    runs: parseCount('runs', values.runs, 1_000),
    seconds: parseCount('seconds', values.seconds, 20),
    concurrency: parseCount('at-once', values['at-once'], 2),
    isFast: values.fast,
    isCheck: values.check,
    isAllMutants: values.ids === undefined,
  };
}

function selectMutants(ids: string | undefined): readonly Mutant[] {
  if (ids === undefined) return allMutants;
  return ids.split(',').map((id) => {
    const mutant = allMutants.find((candidate) => candidate.id === id);
    if (mutant === undefined) throw new RangeError(`--ids: there is no mutant ${id}`);
    return mutant;
  });
}

function parseCount(name: string, text: string | undefined, defaultValue: number): number {
  if (text === undefined) return defaultValue;
  const number = Number(text);
  if (Number.isInteger(number) && number > 0) return number;
  throw new RangeError(`--${name}: ${text} is not a positive integer`);
}

try {
  process.exitCode = await main(parseOptions(parseFlags(process.argv.slice(2))));
} catch (error) {
  process.stderr.write(`mutants: ${(error as Error).message}\n`);
  process.exitCode = 2;
}

/** Tries to detect mechanical mutants: with the ordinary searches, and then with the tests. */
import { fork } from 'node:child_process';
import { once } from 'node:events';
import process from 'node:process';
import { loadCoverage } from '../search/branchCoverage.js';
import { compiledUrl } from '../search/measuredCode.js';
import { executionsOf, mutatedModule, type SampledMutant } from './mutantSample.js';
import type { SampleProgress, SampleRequest } from './sampleProcess.js';
import { SampleTests } from './sampleTests.js';
import { workloadShares } from './workloadShares.js';

export const sampleStages: readonly string[] = ['none', 'searches', 'tests', 'both'];

export interface SampleOptions {
  /** One of `sampleStages`: what to try. */
  readonly stage: string;
  readonly seed: number;
  readonly seconds: number;
  /** Workloads and test files to use instead of those that the coverage selects. */
  readonly searches: readonly string[] | undefined;
  readonly tests: readonly string[] | undefined;
}

type SearchVerdict =
  | {
      readonly by: 'search';
      readonly search?: string;
      readonly failure: string;
      readonly seconds: number;
    }
  | { readonly by?: undefined; readonly searched: readonly string[] };

/** Prints a line of JSON for each mutant. Returns the number of survivors. */
export async function judgeSample(
  mutants: readonly SampledMutant[],
  options: SampleOptions,
): Promise<number> {
  const tries = (stage: string) => options.stage === stage || options.stage === 'both';
  const tests = tries('tests') ? new SampleTests(options.tests) : undefined;
  let survivors = 0;
  try {
    for (const mutant of mutants) {
      const searched = tries('searches') ? await searchVerdict(mutant, options) : undefined;
      const tested = searched?.by === undefined ? await tests?.judge(mutant) : undefined;
      const { line, kind, code } = mutant.source;
      const result = {
        id: mutant.id,
        line,
        kind,
        code: code.slice(0, 200),
        ...searched,
        ...tested,
      };
      process.stdout.write(`${JSON.stringify(result)}\n`);
      if ((tested ?? searched)?.by === undefined && options.stage !== 'none') survivors++;
    }
  } finally {
    tests?.close();
  }
  return survivors;
}

/**
 * Divides the time by the executions of the mutated branch. The branch around it counts a third as
 * much, and so on, because a short measurement misses rare executions.
 */
function sharesFor(mutant: SampledMutant, { searches }: SampleOptions): Map<string, number> {
  if (searches !== undefined) return new Map(searches.map((name) => [name, 1]));
  const coverages = loadCoverage('searches');
  if (coverages.length === 0) throw new RangeError('no coverage: run `npm run search` first');
  const shares = new Map<string, number>();
  for (const [depth, executions] of executionsOf(mutant, coverages).entries()) {
    for (const [name, share] of workloadShares(executions))
      shares.set(name, (shares.get(name) ?? 0) + share / 3 ** depth);
  }
  return new Map([...shares].sort(([, a], [, b]) => b - a));
}

async function searchVerdict(
  mutant: SampledMutant,
  options: SampleOptions,
): Promise<SearchVerdict> {
  const shares = sharesFor(mutant, options);
  const sources = { [compiledUrl(mutant.file).href]: mutatedModule(mutant) };
  const budgetMs = shares.size === 0 ? 0 : options.seconds * 1_000;
  for (let [usedMs, seed] = [0, options.seed]; usedMs < budgetMs; seed += 1_000_003) {
    const { search, testCase, ms, failure } = await run({
      sources,
      shares,
      seed,
      msMax: budgetMs - usedMs,
    });
    usedMs += ms;
    if (failure === undefined || usedMs > budgetMs) break;
    const only = search === undefined ? shares : new Map([[search, 1]]);
    const original = await run({ sources: {}, shares: only, seed, msMax: 0, testCase });
    if (original.failure === undefined)
      return {
        by: 'search',
        search,
        failure: failure.slice(0, 200),
        seconds: Math.round(usedMs / 100) / 10,
      };
    if (search === undefined) throw new Error('the searches do not start');
    process.stderr.write(`${search} fails without a mutant, seed ${seed}: ${original.failure}\n`);
    // A crash reports no time.
    usedMs += 1_000;
  }
  return { searched: [...shares.keys()] };
}

/** Resolves with the last case that a child process played, and with its failure if it had one. */
async function run(request: SampleRequest): Promise<SampleProgress> {
  const child = fork(new URL('sampleProcess.js', import.meta.url), {
    stdio: ['ignore', 'ignore', 'ignore', 'ipc'],
    execArgv: ['--max-semi-space-size=64', '--max-old-space-size=2048', '--no-turbo-inlining'],
    serialization: 'advanced',
  });
  let progress: SampleProgress = { ms: 0 };
  child.on('message', (update: SampleProgress) => {
    progress = { ...progress, ...update };
  });
  child.send(request);
  const [code, signal] = await once(child, 'close');
  if (code === 0) return progress;
  if (signal === 'SIGKILL' || signal === 'SIGTERM') throw new Error(`a search got ${signal}`);
  return {
    ...progress,
    failure: signal === 'SIGALRM' ? 'Endless Loop' : `Crash: ${signal ?? code}`,
  };
}

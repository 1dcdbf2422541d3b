/** One workload of `npm run search`: plays its runs, counts them, and saves its failures. */
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { violationLines } from '../../cli/simulator/simulationReport.js';
import type {
  AsyncSearch,
  ScheduleSearch,
  SeedSearch,
  Workload,
} from '../../properties/evidence/searches/allSearches.js';
import { minimizeAsync } from '../../properties/evidence/searches/minimizeAsync.js';
import {
  GuidedCases,
  situationFeatures,
} from '../../properties/evidence/searches/raft/guidedCases.js';
import { undecidedLawName } from '../../properties/laws/clients/linearizability.js';
import type { Case } from '../../properties/search/campaign.js';
import {
  LazyComparison,
  lazyLaw,
} from '../../services/replicated/testSupport/lazyEqualsEager.fixture.js';
import { scheduleText } from '../../sim/format/scheduleFormat.js';
import type { Violation } from '../../sim/law.js';
import type { Run } from '../../sim/run.js';
import { processorMs } from './processorTime.js';

export interface RunningSearchOptions {
  readonly workload: Workload;
  readonly seed: number;
  readonly shrinkRunsMax: number;
  /** Where failures are saved. Default: `properties/evidence/counterexamples`. */
  readonly failuresFolder?: string;
}

/** What determines a run: a schedule with a seed, or only a seed. */
type SearchCase = Case<unknown> | number;

/** A run that still waits after this long, in ms, ends the process. */
const runTimeoutMs = 300_000;
/** Shrinking ends after this long, in ms, so that slow runs do not use up the search's time. */
const shrinkMsMax = 120_000;

/** Returns the search that is furthest behind its share of the time. */
export function nextInTurn(searches: readonly RunningSearch[]): RunningSearch {
  // A first run is costly, so a search with a tiny share must wait for it too.
  const turnOf = ({ usedMs, share }: RunningSearch) => (usedMs + 100) / share;
  return searches.reduce((a, b) => (turnOf(b) < turnOf(a) ? b : a));
}

export class RunningSearch {
  readonly name: string;
  readonly share: number;
  readonly counts = { runs: 0, faults: 0, operations: 0, failures: 0, undecided: 0 };
  readonly sometimes: Record<string, number> = {};
  /** The processor time of the runs, in ms. The caller adds to it. */
  usedMs = 0;
  readonly #options: RunningSearchOptions;
  readonly #search: ScheduleSearch | AsyncSearch | SeedSearch;
  readonly #cases: GuidedCases<unknown> | undefined;

  constructor(options: RunningSearchOptions) {
    const search = options.workload.create();
    this.name = options.workload.name;
    this.share = options.workload.share;
    this.#options = options;
    this.#search = search;
    this.#cases =
      typeof search === 'function' ? undefined : new GuidedCases(search.schedules, options.seed);
  }

  /** Plays the next run, and reports it if it fails. */
  async playNext(): Promise<void> {
    const testCase = this.draw();
    const watchdog = setTimeout(() => {
      throw new Error(`${this.name} hangs in this run: ${JSON.stringify(testCase)}`);
    }, runTimeoutMs);
    const failure = await this.play(testCase).finally(() => clearTimeout(watchdog));
    if (failure === undefined) return;
    this.counts.failures++;
    if (typeof failure === 'object')
      return this.#saveFailure(
        this.#search as ScheduleSearch | AsyncSearch,
        testCase as Case<unknown>,
        failure,
      );
    console.log(`${this.name}: ${failure}\nThe first run of this command replays it:`);
    console.log(`  npm run search -- --only ${this.name} --seed ${testCase as number}`);
  }

  draw(): SearchCase {
    return this.#cases?.next() ?? this.#options.seed + this.counts.runs;
  }

  /** Plays and counts a run. Resolves with its failure, if it has one. */
  async play(testCase: SearchCase): Promise<Violation | string | undefined> {
    this.counts.runs++;
    if (typeof testCase === 'number') return playSeed(this.#search as SeedSearch, testCase);
    const search = this.#search as ScheduleSearch | AsyncSearch;
    const { violations, faults, sometimes, history, events } = await playCatching(search, testCase);
    for (const { fired } of Object.values(faults)) this.counts.faults += fired;
    this.counts.operations += this.name === 'store' ? events : history.length;
    for (const [situation, count] of Object.entries(sometimes))
      this.sometimes[situation] = (this.sometimes[situation] ?? 0) + count;
    if (violations[0]?.law === undecidedLawName) this.counts.undecided++;
    if (violations.length > 0 || this.#options.workload.isUnguided === true) return violations[0];
    this.#cases!.record(testCase, [
      ...situationFeatures(sometimes),
      ...(search.features?.() ?? []),
    ]);
    return undefined;
  }

  /** Plays a saved case. Returns whether all invariants held. */
  async replay(text: string): Promise<boolean> {
    if (typeof this.#search === 'function') throw new RangeError(`${this.name} has no saved cases`);
    const { seed, ...schedule } = { deviations: [], ...JSON.parse(text) };
    const [violation] = (await playCatching(this.#search, { schedule, seed })).violations;
    console.log(violation ? violationLines(violation).join('\n') : 'All invariants held.');
    return violation === undefined;
  }

  async #saveFailure(
    search: ScheduleSearch | AsyncSearch,
    { schedule, seed }: Case<unknown>,
    found: Violation,
  ): Promise<void> {
    const deadlineMs = processorMs() + shrinkMsMax;
    const findViolation = async (candidate: typeof schedule) => {
      if (processorMs() >= deadlineMs) return undefined;
      const { violations } = await playCatching(search, { schedule: candidate, seed });
      return violations.find(({ law }) => law === found.law);
    };
    console.log(`${this.name}: ${violationLines(found).join('\n')}`);
    const { failuresFolder = 'properties/evidence/counterexamples', workload } = this.#options;
    const folder = join(failuresFolder, workload.search);
    const law = found.law
      .toLowerCase()
      .replaceAll(/[^a-z]+/gu, '-')
      .replace(/-$/u, '');
    const file = join(folder, `${law}-${seed}-${this.counts.runs}.json`);
    mkdirSync(folder, { recursive: true });
    const save = (failing: typeof schedule) =>
      writeFileSync(file, scheduleText({ schedule: failing, seed }));
    // Shrinking can take minutes, and the case must survive if the search is killed meanwhile.
    save(schedule);
    console.log(`To replay it:\n  npm run search -- --only ${this.name} --replay ${file}`);
    save(await minimizeAsync(schedule, findViolation, this.#options.shrinkRunsMax));
  }
}

/** Runs with an odd seed also run each step of an instance both lazily and eagerly. */
function comparisonFor(seed: number): LazyComparison | undefined {
  return seed % 2 === 0 ? undefined : new LazyComparison();
}

async function playSeed(search: SeedSearch, seed: number): Promise<string | undefined> {
  const comparison = comparisonFor(seed);
  const failure = await search(seed)
    .catch(String)
    .finally(() => comparison?.stop());
  return comparison?.difference === undefined
    ? failure
    : `${lazyLaw.law}: ${comparison.difference}`;
}

async function playCatching(
  search: ScheduleSearch | AsyncSearch,
  testCase: Case<unknown>,
): Promise<Run> {
  const comparison = comparisonFor(testCase.seed);
  try {
    const run = await search.play(testCase);
    if (comparison === undefined || comparison.count === 0) return run;
    const { count, difference: detail } = comparison;
    if (detail === undefined)
      return { ...run, sometimes: { ...run.sometimes, 'a step was lazy': count } };
    const violation = { ...lazyLaw, detail, at: run.virtualMs, server: 'the run' };
    return { ...run, ok: false, violations: [violation, ...run.violations] };
  } catch (error) {
    const at = testCase.schedule.forMs + (testCase.schedule.quietMs ?? 0);
    const law = { law: 'Whole Runs', sentence: 'A run finishes without throwing.' };
    const violations = [{ ...law, detail: String((error as Error).stack), at, server: 'the run' }];
    const counts = { virtualMs: at, events: 0, faults: {}, sometimes: {} };
    return { ok: false, digest: '', violations, history: [], detected: [], ...counts };
  } finally {
    comparison?.stop();
  }
}

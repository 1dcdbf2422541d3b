/** Tries to detect ("kill") one injected bug ("mutant"), by a search or by its unit test. */
import { execFile, fork, spawn } from 'node:child_process';
import { existsSync, mkdtempDisposableSync, readFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { fileURLToPath, pathToFileURL } from 'node:url';
import { promisify } from 'node:util';
import type { Mutant } from '../../properties/evidence/mutants/mutant.js';
import {
  awaitViolation,
  type Detection,
  type MutantSearchOptions,
  type MutantSearchResult,
  spaceOf,
} from '../../properties/evidence/mutants/mutantSearch.js';
import {
  applyTextChange,
  type TextChange,
} from '../../properties/evidence/mutants/sourceReplacement.js';
import type { Found } from '../../properties/search/assertLaws.js';
import type { GroupsSchedule } from '../../sim/groups/groupsSchedule.js';
import type { Schedule } from '../../sim/schedule.js';
import type { MutantSearchRequest } from './mutantProcess.js';
import { mutantVariable } from './mutantTests.js';

/** Says how a mutant was killed (its bug was detected), or that it survived. */
export type MutantVerdict =
  /** Killed by `caught` out of `seeds` random searches. `runs` and `seconds` are medians. */
  | {
      readonly by: 'search';
      readonly laws: readonly string[];
      readonly caught: number;
      readonly seeds: number;
      readonly runs: number;
      readonly seconds: number;
      readonly size: ScheduleSize;
    }
  /** Killed by the schedule that is stored with the mutant (its pinned schedule). */
  | { readonly by: 'pinned'; readonly laws: readonly string[]; readonly size: ScheduleSize }
  /** Killed by a unit test file. `failed` is the number of failed tests. */
  | { readonly by: 'unitTest'; readonly file: string; readonly failed: number }
  /** The mutant survived. */
  | { readonly by: undefined; readonly why: string };

/** The size of a schedule after shrinking. */
export interface ScheduleSize {
  readonly faults: number;
  readonly requests: number;
}

const distFolder = fileURLToPath(new URL('../..', import.meta.url));
const projectFolder = path.dirname(path.resolve(distFolder));
/** The time that a search process gets for shrinking, in addition to its search budget. */
const shrinkTimeMs = 120_000;
/** Budgets count CPU time. On a busy machine, wall time may be up to this many times as long. */
const slowdownMax = 4;
const testTimeoutMs = 600_000;

/** Returns the mutated contents of built files, by URL. Each mutation must match exactly once. */
export function mutantSources({ id, text = [] }: Mutant): Record<string, string> {
  const sources: Record<string, string> = {};
  for (const change of text) {
    const file = path.join(distFolder, change.file.replace(/\.ts$/u, '.js'));
    const url = pathToFileURL(file).href;
    try {
      sources[url] = applyTextChange(sources[url] ?? readFileSync(file, 'utf8'), change);
    } catch (error) {
      throw new RangeError(`mutant ${id}: ${(error as Error).message}`, { cause: error });
    }
  }
  return sources;
}

export type SearchLimits = Omit<MutantSearchOptions, 'nowMs'>;

/** Tries to detect a mutant by random search, then by its stored schedule, then by unit test. */
export async function judgeMutant(mutant: Mutant, limits: SearchLimits): Promise<MutantVerdict> {
  const verdict = await searchVerdict(mutant, limits);
  const { unitTest } = mutant;
  return verdict.by !== undefined || unitTest === undefined
    ? verdict
    : testVerdict(unitTest, mutant);
}

/** The limits of a quick search, which is bounded by its run count. `msMax` only catches hangs. */
const quickLimits: SearchLimits = {
  seeds: [1],
  runsMax: 300,
  msMax: 600_000,
  shrinkRunsMax: 0,
};

/** A fast `judgeMutant`: uses the pinned schedule or unit test, or else a short search. */
export function judgeQuickly(mutant: Mutant): Promise<MutantVerdict> {
  const { pinned, unitTest } = mutant;
  if (pinned !== undefined) return searchVerdict(mutant, { ...quickLimits, seeds: [] });
  if (unitTest !== undefined) return testVerdict(unitTest, mutant, ['--bail', '1']);
  return searchVerdict(mutant, quickLimits);
}

async function searchVerdict(
  mutant: Mutant,
  requestedLimits: SearchLimits,
): Promise<MutantVerdict> {
  const { msMin = 0, runsMin = 0, shrinkRunsMax = Number.POSITIVE_INFINITY } = spaceOf(mutant);
  const limits = {
    ...requestedLimits,
    runsMax: Math.max(requestedLimits.runsMax, runsMin),
    msMax: Math.max(requestedLimits.msMax, msMin),
    shrinkRunsMax: Math.min(requestedLimits.shrinkRunsMax, shrinkRunsMax),
  };
  const request = { id: mutant.id, sources: mutantSources(mutant), search: limits };
  const timeoutMs = limits.seeds.length * limits.msMax * slowdownMax + shrinkTimeMs;
  const result = await searchInChildProcess(request, timeoutMs);
  if (typeof result === 'string') return { by: undefined, why: result };
  const { catches, pinned } = result;
  const found = catches.filter((item) => item !== undefined);
  if (found.length > 0) return summarizeDetections(mutant, found, catches.length);
  if (pinned === undefined) return { by: undefined, why: 'missed' };
  const laws = [pinned.violation.law];
  return (await checkBaseline(mutant, pinned)) ?? { by: 'pinned', laws, size: sizeOf(pinned) };
}

async function summarizeDetections(
  mutant: Mutant,
  found: Detection[],
  seeds: number,
): Promise<MutantVerdict> {
  for (const detection of found) {
    const baselineFailure = await checkBaseline(mutant, detection);
    if (baselineFailure !== undefined) return baselineFailure;
  }
  const [smallest] = found.map(sizeOf).sort((a, b) => itemCount(a) - itemCount(b));
  return {
    by: 'search',
    laws: [...new Set(found.map(({ violation }) => violation.law))].sort(),
    caught: found.length,
    seeds,
    runs: median(found.map(({ runs }) => runs)),
    seconds: median(found.map(({ ms }) => ms)) / 1_000,
    size: smallest!,
  };
}

/** Replays the schedule on the original code. If it fails there too, the mutant is not killed. */
async function checkBaseline(mutant: Mutant, found: Found): Promise<MutantVerdict | undefined> {
  const original = { ...mutant, machine: undefined, part: undefined };
  const law =
    'play' in spaceOf(mutant)
      ? (await awaitViolation(original, found.case))?.law
      : await replayInChildProcess(mutant, found);
  if (law === undefined) return undefined;
  return { by: undefined, why: `${law} is violated without the mutant too` };
}

/** An asynchronous run would report this process's timers and I/O as its own leaks. */
async function replayInChildProcess({ id }: Mutant, found: Found): Promise<string | undefined> {
  const script = fileURLToPath(new URL('./baselineProcess.js', import.meta.url));
  const args = [script, id, JSON.stringify(found.case)];
  const { stdout } = await promisify(execFile)(process.execPath, args, { timeout: testTimeoutMs });
  return stdout.split('\n').at(-1) || undefined;
}

function sizeOf({ case: { schedule } }: Found): ScheduleSize {
  const { windows, load, cutOffs = [] } = schedule as Schedule & Partial<GroupsSchedule>;
  return { faults: windows.length + cutOffs.length, requests: load.length };
}

function itemCount({ faults, requests }: ScheduleSize): number {
  return faults + requests;
}

function median(numbers: readonly number[]): number {
  const sorted = [...numbers].sort((a, b) => a - b);
  return sorted[Math.floor((sorted.length - 1) / 2)]!;
}

/** Runs the search in a child process. Resolves with an error message if it gives no result. */
function searchInChildProcess(
  request: MutantSearchRequest,
  timeoutMs: number,
): Promise<MutantSearchResult | string> {
  return new Promise((resolve) => {
    const child = fork(path.join(distFolder, 'tools/mutants/mutantProcess.js'), {
      stdio: ['ignore', 2, 2, 'ipc'],
      execArgv: ['--max-semi-space-size=64', '--no-turbo-inlining'],
      serialization: 'advanced',
    });
    const timer = setTimeout(() => {
      resolve('the search timed out');
      child.kill('SIGKILL');
    }, timeoutMs);
    child.once('message', (result: MutantSearchResult) => resolve(result));
    child.once('error', (error) => resolve(error.message));
    child.once('exit', () => {
      clearTimeout(timer);
      resolve('the process exited without a result');
    });
    child.send(request);
  });
}

/** The test files that remove each statechart part in turn, and expect a unit test to fail. */
const removalTests = [
  'properties/evidence/mutants/removal.all.test.ts',
  'machines/state/progress.test.ts',
  'machines/state/snapshotInstallation.test.ts',
];

/** Runs the files in `removalTests`. Returns a description of the failure, if they fail. */
export async function runRemovalTests(): Promise<string | undefined> {
  const failedCount = await countFailedTests(removalTests, []);
  if (failedCount === 0) return undefined;
  return (
    `${removalTests.join(', ')}: ` +
    (failedCount === undefined ? 'no test ran' : `${failedCount} failed`)
  );
}

/** Runs a unit test file against the mutated sources. */
async function testVerdict(
  file: string,
  { text = [] }: Mutant,
  flags: readonly string[] = [],
): Promise<MutantVerdict> {
  const failedCount = await countFailedTests([file], text, flags);
  if (failedCount === undefined) return { by: undefined, why: `${file} did not run` };
  return failedCount > 0
    ? { by: 'unitTest', file, failed: failedCount }
    : { by: undefined, why: `missed, and ${file} passes` };
}

/** Returns how many of these tests fail on the mutated sources, or undefined if none ran. */
async function countFailedTests(
  files: readonly string[],
  changes: readonly TextChange[],
  flags: readonly string[] = [],
): Promise<number | undefined> {
  const vitest = path.join(projectFolder, 'node_modules', 'vitest', 'vitest.mjs');
  const config = path.join(distFolder, 'tools/mutants/mutantTests.js');
  using folder = mkdtempDisposableSync(path.join(tmpdir(), 'raftchart-mutant-'));
  const report = path.join(folder.path, 'report.json');
  const options = ['--root', projectFolder, '--config', config, ...flags];
  options.push('--reporter', 'json', '--outputFile', report);
  const child = spawn(process.execPath, [vitest, 'run', ...options, ...files], {
    env: { ...process.env, [mutantVariable]: JSON.stringify(changes) },
    stdio: 'ignore',
    timeout: testTimeoutMs,
  });
  await new Promise((resolve) => child.once('close', resolve));
  if (!existsSync(report)) return undefined;
  const { numTotalTests, numFailedTests } = JSON.parse(readFileSync(report, 'utf8'));
  return numTotalTests > 0 ? numFailedTests : undefined;
}

/**
 * Searches for an invariant violation that a mutant causes. Each seed runs random schedules until
 * one fails or the budget is used up. If none fails, the mutant's hand-written schedule is played.
 */
import * as fc from 'fast-check';
import type { Violation } from '../../../sim/law.js';
import type { Case, Found } from '../../search/assertLaws.js';
import { drawn } from '../../search/campaign.js';
import { allSearches, allWorkloads } from '../searches/allSearches.js';
import { minimizeAsync } from '../searches/minimizeAsync.js';
import { type Mutant, withMutant } from './mutant.js';
import { type SearchSpace, singleClusterSpace } from './searchSpace.js';

export interface MutantSearchOptions {
  readonly seeds: readonly number[];
  readonly runsMax: number;
  /** Time budget per seed, in ms. No new run starts once it is used up. */
  readonly msMax: number;
  /** Maximum number of runs for shrinking each violation. */
  readonly shrinkRunsMax: number;
  readonly nowMs: () => number;
}

/** A violation found with one seed, plus the number of runs and the time it took to find. */
export interface Detection extends Found {
  readonly runs: number;
  readonly ms: number;
}

export interface MutantSearchResult {
  /** For each seed, the violation that was found, or undefined if there was none. */
  readonly catches: readonly (Detection | undefined)[];
  /** The violation from the hand-written schedule, played only if random search finds none. */
  readonly pinned: Found | undefined;
}

/** The invariant name under which an exception in the simulation is reported. */
const exceptionLawName = 'Whole Runs';
const pinnedSeedCount = 40;

/** A search space, or a search that awaits promises. */
type AnySpace =
  | SearchSpace
  | (Omit<SearchSpace, 'play'> & { findViolation(testCase: Case): Promise<Violation | undefined> });

const namedSpaces = new Map<string, AnySpace>();

/** Returns a mutant's search space. Throws a RangeError if it names no search. */
export function spaceOf({ searchSpace = singleClusterSpace }: Mutant): AnySpace {
  if (typeof searchSpace !== 'string') return searchSpace;
  if (!namedSpaces.has(searchSpace)) namedSpaces.set(searchSpace, createSpace(searchSpace));
  return namedSpaces.get(searchSpace)!;
}

function createSpace(name: string): AnySpace {
  const listed =
    allSearches[name.replace(/ programs$/u, '')] ?? allWorkloads.find((it) => it.name === name);
  const created = listed?.create();
  const search =
    name.endsWith(' programs') && typeof created === 'object' ? created.programs : created;
  if (search === undefined) throw new RangeError(`there is no search ${name}`);
  const limits = { msMin: 45_000, runsMin: 20_000 };
  if (typeof search !== 'function') {
    const { schedules } = search;
    if ('isAsync' in search) {
      const findViolation = async (testCase: Case) => (await search.play(testCase)).violations[0];
      // Its runs are long, and each has only a few of the workloads.
      return { ...limits, msMin: 180_000, shrinkRunsMax: 10, schedules, findViolation };
    }
    return { ...limits, shrinkRunsMax: 20, schedules, play: (testCase) => search.play(testCase) };
  }
  const schedules = fc.constant({ servers: 0, forMs: 0, windows: [], load: [], deviations: [] });
  const findViolation = async ({ seed }: Case) => {
    const detail = await search(seed);
    // Such a search describes a failure as "Name of the Invariant: details".
    return detail === undefined ? undefined : violationOf(detail.split(/[:\n]/u)[0]!, detail);
  };
  return { ...limits, shrinkRunsMax: 0, schedules, findViolation };
}

function violationOf(law: string, detail: string): Violation {
  return { law, sentence: '', detail, at: 0, server: '' };
}

/** Like `violationWith`, but also for a search that awaits promises. */
export async function awaitViolation(
  mutant: Mutant,
  testCase: Case,
): Promise<Violation | undefined> {
  const space = spaceOf(mutant);
  if ('play' in space) return violationWith(mutant, testCase);
  return space
    .findViolation(testCase)
    .catch((error) => violationOf(exceptionLawName, String(error)));
}

/** Searches at random with each seed, and falls back to the mutant's hand-written schedule. */
export async function searchMutant(
  mutant: Mutant,
  options: MutantSearchOptions,
): Promise<MutantSearchResult> {
  const catches: (Detection | undefined)[] = [];
  for (const seed of options.seeds) catches.push(await searchWithSeed(mutant, seed, options));
  const isFound = catches.some((detection) => detection !== undefined);
  if (isFound) return { catches, pinned: undefined };
  const pinned = playPinned(mutant);
  return {
    catches,
    pinned: pinned && (await shrinkFailure(mutant, pinned, options.shrinkRunsMax)),
  };
}

/** Plays a case with the mutant active, and returns its first violation or exception. */
export function violationWith(mutant: Mutant, testCase: Case): Violation | undefined {
  const space = spaceOf(mutant);
  if (!('play' in space)) throw new TypeError(`the search of ${mutant.id} plays no schedules`);
  try {
    return withMutant(mutant, () => space.play(testCase, mutant.machine).violations[0]);
  } catch (error) {
    const { forMs, quietMs = 0 } = testCase.schedule;
    return {
      law: exceptionLawName,
      sentence: 'A run finishes without throwing.',
      detail: (error as Error).message,
      at: forMs + quietMs,
      server: '',
    };
  }
}

async function searchWithSeed(
  mutant: Mutant,
  seed: number,
  options: MutantSearchOptions,
): Promise<Detection | undefined> {
  const { runsMax, msMax, shrinkRunsMax, nowMs } = options;
  const { schedules } = spaceOf(mutant);
  const startMs = nowMs();
  for (let runNumber = 0; runNumber < runsMax && nowMs() - startMs < msMax; runNumber++) {
    const testCase = drawn(schedules, seed, runNumber);
    const violation = await awaitViolation(mutant, testCase);
    if (violation === undefined) continue;
    const elapsedMs = nowMs() - startMs;
    const smallest = await shrinkFailure(mutant, { violation, case: testCase }, shrinkRunsMax);
    return { ...smallest, runs: runNumber + 1, ms: elapsedMs };
  }
  return undefined;
}

async function shrinkFailure(mutant: Mutant, found: Found, shrinkRunsMax: number): Promise<Found> {
  // Do not shrink a case that throws an exception, because a smaller case might never terminate.
  if (shrinkRunsMax === 0 || found.violation.law === exceptionLawName) return found;
  const { schedule, seed } = found.case;
  const findViolation = (candidate: Case['schedule']) =>
    awaitViolation(mutant, { schedule: candidate, seed });
  const smallest = await minimizeAsync(schedule, findViolation, shrinkRunsMax);
  return { violation: (await findViolation(smallest))!, case: { schedule: smallest, seed } };
}

/** Plays the hand-written schedule with successive seeds, until an invariant is violated. */
export function playPinned(mutant: Mutant): Found | undefined {
  const { pinned: schedule } = mutant;
  if (schedule === undefined) return undefined;
  for (let seed = 0; seed < pinnedSeedCount; seed++) {
    const testCase = { schedule, seed };
    const violation = violationWith(mutant, testCase);
    if (violation !== undefined) return { violation, case: testCase };
  }
  return undefined;
}

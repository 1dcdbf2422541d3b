/**
 * Searches for an invariant violation that a mutant causes. Each seed runs random schedules until
 * one fails or the budget is used up. If none fails, the mutant's hand-written schedule is played.
 */
import type { Violation } from '../../sim/law.js';
import type { Case, Found } from '../search/assertLaws.js';
import { drawn } from '../search/campaign.js';
import { minimize } from '../search/minimize.js';
import { type Mutant, withMutant } from './mutant.js';
import { singleClusterSpace } from './searchSpace.js';

export interface MutantSearchOptions {
  readonly seeds: readonly number[];
  readonly runsMax: number;
  /** Time budget per seed, in ms. No new run starts once it is used up. */
  readonly msMax: number;
  /** Maximum number of runs for shrinking each violation. */
  readonly shrinkRunsMax: number;
  /** Whether to skip schedules that lack the mutant's `needsRequest`, which distorts the times. */
  readonly isQuick?: boolean;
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

/** Searches at random with each seed, and falls back to the mutant's hand-written schedule. */
export function searchMutant(mutant: Mutant, options: MutantSearchOptions): MutantSearchResult {
  const catches = options.seeds.map((seed) => searchWithSeed(mutant, seed, options));
  const isFound = catches.some((detection) => detection !== undefined);
  if (isFound) return { catches, pinned: undefined };
  const pinned = playPinned(mutant);
  return { catches, pinned: pinned && shrinkFailure(mutant, pinned, options.shrinkRunsMax) };
}

/** Plays a case with the mutant active, and returns its first violation or exception. */
export function violationWith(mutant: Mutant, testCase: Case): Violation | undefined {
  const { machine, searchSpace: space = singleClusterSpace } = mutant;
  try {
    return withMutant(mutant, () => space.play(testCase, machine).violations[0]);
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

function searchWithSeed(
  mutant: Mutant,
  seed: number,
  options: MutantSearchOptions,
): Detection | undefined {
  const { runsMax, msMax, shrinkRunsMax, nowMs } = options;
  const { schedules } = mutant.searchSpace ?? singleClusterSpace;
  const needed = options.isQuick === true ? mutant.needsRequest : undefined;
  const startMs = nowMs();
  for (let runNumber = 0; runNumber < runsMax && nowMs() - startMs < msMax; runNumber++) {
    const testCase = drawn(schedules, seed, runNumber);
    if (needed?.test(JSON.stringify(testCase.schedule.load)) === false) continue;
    const violation = violationWith(mutant, testCase);
    if (violation === undefined) continue;
    const elapsedMs = nowMs() - startMs;
    const smallest = shrinkFailure(mutant, { violation, case: testCase }, shrinkRunsMax);
    return { ...smallest, runs: runNumber + 1, ms: elapsedMs };
  }
  return undefined;
}

function shrinkFailure(mutant: Mutant, found: Found, shrinkRunsMax: number): Found {
  // Do not shrink a case that throws an exception, because a smaller case might never terminate.
  if (shrinkRunsMax === 0 || found.violation.law === exceptionLawName) return found;
  const { schedule, seed } = found.case;
  const findViolation = (candidate: Case['schedule']) =>
    violationWith(mutant, { schedule: candidate, seed });
  const smallest = minimize(schedule, findViolation, shrinkRunsMax);
  return { violation: findViolation(smallest)!, case: { schedule: smallest, seed } };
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

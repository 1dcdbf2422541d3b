/**
 * A campaign is a series of runs, each with its own schedule and seed. A run depends only on the
 * campaign's seed and the run's number. So a campaign can be split across machines, and the merged
 * result equals that of a single machine.
 */
import * as fc from 'fast-check';
import { assertKnownOptions, type KnownOptions } from '../../machines/basics/knownOptions.js';
import type { Case } from '../../sim/format/scheduleFormat.js';
import type { Violation } from '../../sim/law.js';
import type { FaultCount, Run } from '../../sim/run.js';
import type { Schedule } from '../../sim/schedule.js';
import { missedSituations } from '../laws/requiredSituations.js';
import { mergeCoverage, type Transitions } from '../laws/transitionCounter.js';
import type { ArbitraryLike } from './arbitraryLike.js';
import { sample } from './fastCheckRuns.js';
import { minimize } from './minimize.js';

export type { Case } from '../../sim/format/scheduleFormat.js';

export interface CampaignOptions<C> {
  /** The fast-check generator from which each run's schedule is drawn. */
  readonly schedules: ArbitraryLike<Schedule<C>>;
  readonly play: (testCase: Case<C>) => Run;
  /** Total number of runs (default 300). */
  readonly runs?: number;
  /** The campaign's seed (default 1). */
  readonly seed?: number;
  /** Selects one part of a split campaign: the runs for which `runNumber % of === index`. */
  readonly shard?: { readonly index: number; readonly of: number };
  /** Maximum number of failures to shrink and keep (default 3). The earliest are kept. */
  readonly failuresMax?: number;
  /** Maximum number of runs for shrinking one failure (default 1,000). 0 disables shrinking. */
  readonly shrinkRunsMax?: number;
  /** Returns the transition coverage so far (default: not measured). */
  readonly transitions?: () => Transitions;
}

/** A run that violated an invariant, with its minimized schedule and seed. */
export interface Failure<C = number> {
  /** The run's number in the campaign. */
  readonly run: number;
  readonly violation: Violation;
  readonly case: Case<C>;
}

export interface Campaign<C = number> {
  readonly ok: boolean;
  readonly seed: number;
  readonly runs: number;
  readonly virtualMs: number;
  /** Number of messages, timers and disk completions delivered to servers. */
  readonly events: number;
  /** A combined digest of all runs, independent of the order in which they were played. */
  readonly digest: string;
  /** The earliest failures, ordered by run number. */
  readonly failures: readonly Failure<C>[];
  /** How many runs violated each invariant. */
  readonly broken: Readonly<Record<string, number>>;
  readonly faults: Readonly<Record<string, FaultCount>>;
  /** For each situation that exercises an invariant, how often it occurred. */
  readonly sometimes: Readonly<Record<string, number>>;
  /** The situations that a campaign is required to reach but that never occurred. */
  readonly missed: readonly string[];
  /** Transition coverage of the statecharts. */
  readonly transitions: Transitions;
}

const failuresMaxDefault = 3;
const noTransitions: Transitions = { taken: 0, total: 0, untaken: [] };

export const knownCampaignOptions: KnownOptions<CampaignOptions<any>> = {
  schedules: true,
  play: true,
  runs: true,
  seed: true,
  shard: true,
  failuresMax: true,
  shrinkRunsMax: true,
  transitions: true,
};

/** Plays a campaign, and yields the cumulative result after each run. */
export function* campaign<C>(
  options: CampaignOptions<C>,
): Generator<Campaign<C>, Campaign<C>, void> {
  assertKnownOptions('campaign', options, knownCampaignOptions);
  const { runs = 300, seed = 1, shard = { index: 0, of: 1 } } = options;
  const { failuresMax = failuresMaxDefault } = options;
  let cumulative: Campaign<C> = emptyCampaign(seed);
  for (let runNumber = shard.index; runNumber < runs; runNumber += shard.of) {
    const testCase = drawn(options.schedules, seed, runNumber);
    const run = options.play(testCase);
    const [violation] = run.violations;
    const isKept = violation !== undefined && cumulative.failures.length < failuresMax;
    const failures = isKept
      ? [{ run: runNumber, ...shrinkFailure(options, testCase, violation) }]
      : [];
    const transitions = options.transitions?.() ?? noTransitions;
    cumulative = merged(
      [cumulative, { ...campaignOfRun<C>(seed, runNumber, run), failures, transitions }],
      failuresMax,
    );
    yield cumulative;
  }
  return cumulative;
}

/** Merges the results of a campaign that was split into parts with the `shard` option. */
export function merged<C>(
  parts: readonly Campaign<C>[],
  failuresMax = failuresMaxDefault,
): Campaign<C> {
  const sum = (select: (part: Campaign<C>) => number) =>
    parts.reduce((total, part) => total + select(part), 0);
  const runCount = sum(({ runs }) => runs);
  const digest = parts.map((part) => parseDigest(part.digest)).reduce(addDigests, [0, 0]);
  const failures = parts.flatMap((part) => part.failures).toSorted((a, b) => a.run - b.run);
  const sometimes = sumCounts(parts.map((part) => part.sometimes));
  const faults: Record<string, FaultCount> = {};
  for (const part of parts) {
    for (const [kind, { fired, mattered }] of Object.entries(part.faults)) {
      const count = (faults[kind] ??= { fired: 0, mattered: 0 });
      count.fired += fired;
      count.mattered += mattered;
    }
  }
  return {
    ok: parts.every(({ ok }) => ok),
    seed: parts[0]!.seed,
    runs: runCount,
    virtualMs: sum(({ virtualMs }) => virtualMs),
    events: sum(({ events }) => events),
    digest: digestText(digest),
    failures: failures.slice(0, failuresMax),
    broken: sumCounts(parts.map(({ broken }) => broken)),
    faults: sortByKey(faults),
    sometimes,
    missed: missedSituations(sometimes, runCount),
    transitions: mergeCoverage(
      parts.map(({ transitions }) => transitions).filter(({ total }) => total > 0),
    ),
  };
}

/** Returns the campaign's failure with the shortest schedule. */
export function clearest<C>({ failures }: Campaign<C>): Failure<C> | undefined {
  const scheduleSize = ({ case: { schedule } }: Failure<C>) =>
    schedule.windows.length + schedule.load.length + schedule.deviations.length;
  return failures.toSorted((a, b) => scheduleSize(a) - scheduleSize(b))[0];
}

/** Generates the schedule and the seed of run `runNumber`. */
export function drawn<C>(
  schedules: ArbitraryLike<Schedule<C>>,
  seed: number,
  runNumber: number,
): Case<C> {
  const runSeed = mixSeed(seed, runNumber);
  // fast-check biases its first values toward small and extreme ones. Keep that bias in only a
  // third of the runs.
  const arbitrary = runNumber % 3 === 0 ? schedules : fc.noBias(schedules);
  const [schedule] = sample(arbitrary, { seed: runSeed, numRuns: 1 });
  return { schedule: schedule!, seed: runSeed >>> 1 };
}

function mixSeed(seed: number, runNumber: number): number {
  const x = Math.imul(seed ^ 0x9e3779b9, 0x85ebca6b) ^ Math.imul(runNumber + 1, 0x27d4eb2f);
  const y = Math.imul(x ^ (x >>> 15), 0x735a2d97);
  return y ^ (y >>> 15);
}

/** Shrinks a case to a smaller one that violates the same invariant. */
function shrinkFailure<C>(
  { play, shrinkRunsMax }: CampaignOptions<C>,
  { schedule, seed }: Case<C>,
  violation: Violation,
): Omit<Failure<C>, 'run'> {
  const findViolation = (candidate: Schedule<C>) =>
    play({ schedule: candidate, seed }).violations.find(({ law }) => law === violation.law);
  const smallest = minimize(schedule, findViolation, shrinkRunsMax);
  return { violation: findViolation(smallest) ?? violation, case: { schedule: smallest, seed } };
}

function emptyCampaign<C>(seed: number): Campaign<C> {
  const counts = { broken: {}, faults: {}, sometimes: {} };
  const digest = digestText([0, 0]);
  const lists = { failures: [], missed: [], transitions: noTransitions };
  return { ok: true, seed, runs: 0, virtualMs: 0, events: 0, digest, ...lists, ...counts };
}

function campaignOfRun<C>(seed: number, runNumber: number, run: Run): Campaign<C> {
  const { ok, virtualMs, events, violations, faults, sometimes } = run;
  const [high, low] = parseDigest(run.digest);
  const broken = Object.fromEntries(violations.slice(0, 1).map(({ law }) => [law, 1]));
  return {
    ...emptyCampaign<C>(seed),
    ok,
    runs: 1,
    virtualMs,
    events,
    // Mix in the run number, so that swapping two runs changes the digest.
    digest: digestText([
      Math.imul(high ^ runNumber, 0x85ebca6b),
      Math.imul(low, 2 * runNumber + 1),
    ]),
    broken,
    faults,
    sometimes,
  };
}

type DigestHalves = readonly [high: number, low: number];

function parseDigest(text: string): DigestHalves {
  return [Number.parseInt(text.slice(0, 8), 16) | 0, Number.parseInt(text.slice(8), 16) | 0];
}

function digestText(halves: DigestHalves): string {
  return halves.map((half) => (half >>> 0).toString(16).padStart(8, '0')).join('');
}

function addDigests([a, b]: DigestHalves, [c, d]: DigestHalves): DigestHalves {
  return [(a + c) | 0, (b + d) | 0];
}

function sumCounts(parts: readonly Readonly<Record<string, number>>[]): Record<string, number> {
  const sums: Record<string, number> = {};
  for (const part of parts) {
    for (const [name, count] of Object.entries(part)) sums[name] = (sums[name] ?? 0) + count;
  }
  return sortByKey(sums);
}

function sortByKey<T>(counts: Readonly<Record<string, T>>): Record<string, T> {
  return Object.fromEntries(Object.entries(counts).sort(([a], [b]) => (a < b ? -1 : 1)));
}

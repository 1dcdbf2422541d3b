/**
 * The search: property-based testing of a cluster under deterministic simulation.
 *
 * fast-check generates schedules of faults, client requests and settings. The simulator runs each
 * one and checks the invariants (type `Law`) at every step. A failing schedule is shrunk to the few
 * faults that matter. To test your own state machine, pass it with a generator of its commands and,
 * optionally, a sequential model for the linearizability check.
 *
 * Parts:
 * - schedules.ts generates schedules by swarm testing: each run enables its own subset of fault
 *   kinds and settings. faultGenerators.ts, faultChains.ts, faultTemplates.ts and memberChanges.ts
 *   contribute the faults.
 * - play.ts runs one case, which is a schedule and a seed.
 * - campaign.ts runs many cases and merges their results; minimize.ts shrinks a failure.
 * - ../laws holds the invariants. Each also counts the situations that exercise it ("sometimes"
 *   assertions), and `assertTried` fails if a required one never occurred.
 * - ../laws/transitionCounter.ts measures which transitions of the statecharts were taken, and
 *   targetedSchedules.ts reaches the rare ones.
 * - ../evidence/mutants injects known bugs, to verify that the search finds them.
 *
 * Invariants:
 * - A case determines its run, so every failure can be replayed.
 * - Case n depends only on the campaign's seed and n, so a campaign can be split across machines.
 * - Shrinking accepts a smaller schedule only if it violates the same invariant.
 *
 * Limits: the search samples schedules and proves nothing about the others. Runs are short (4 s of
 * virtual time by default) and have at most seven servers. Liveness is checked only as progress
 * within a bounded time after the faults. Shrinking has a budget of runs, so its result may not be
 * minimal. The network and the disks are simulated: TCP and file system code are not exercised.
 */
import type { MakeStateMachine } from '../../actors/applying/stateMachine.js';
import { pickOptions } from '../../machines/basics/knownOptions.js';
import type { server } from '../../machines/server.js';
import { defaultForkCount } from '../../sim/analysis/defaultForkCount.js';
import { type Futures, futuresOf } from '../../sim/analysis/forkAnalysis.js';
import { type Film, film } from '../../sim/analysis/runRecording.js';
import { scheduleText } from '../../sim/format/scheduleFormat.js';
import type { Law, Violation } from '../../sim/law.js';
import type { Model } from '../../sim/linearizability/model.js';
import { spaceTime } from '../../sim/spaceTimeDiagram.js';
import { failureReport, type ReportOptions, reportName } from '../../ui/runPage/failureReport.js';
import { allLaws, lawsFor } from '../laws/allLaws.js';
import { TransitionCounter, type Transitions } from '../laws/transitionCounter.js';
import { rejectingAsyncActivities } from './asyncActivities.js';
import {
  type Campaign,
  type CampaignOptions,
  type Case,
  campaign,
  clearest,
  type Failure,
  knownCampaignOptions,
} from './campaign.js';
import { assertTestOptions, type DoubtOptions, Doubts, type OptionNames } from './doubts.js';
import { sample } from './fastCheckRuns.js';
import { writeReport } from './nodeFailureReport.js';
import { type PlayOptions, play, playOn, runningSum, withTransitionCounter } from './play.js';
import { recordCase } from './recordCase.js';
import { knownScheduleOptions, type ScheduleOptions, schedules } from './schedules.js';
import { UncheckedResults } from './uncheckedResults.js';

export interface Search<C = number, R = unknown> extends ScheduleOptions<C>, DoubtOptions {
  /** The state machine to replicate (default: a running sum). Requires `command`. */
  readonly stateMachine?: MakeStateMachine<C, R, any, any>;
  /** A sequential specification of the state machine, for the linearizability check. */
  readonly model?: Model<any, any, any>;
  /** Number of schedules to run (default 300). */
  readonly runs?: number;
  /** Random seed (default 1). */
  readonly seed?: number;
  /** The invariants to check (default: all). */
  readonly laws?: readonly Law[];
  /** Replaces the server's machine, for mutation testing. */
  readonly machine?: typeof server;
  /** The search stops after this many failures (default 3), and reports the shortest schedule. */
  readonly failuresMax?: number;
  /** Maximum number of runs for shrinking one failure (default 1,000). 0 disables shrinking. */
  readonly shrinkRunsMax?: number;
  /**
   * {@link assertLaws} writes each failure to a new subfolder of this directory: the schedule, the
   * trace, an interactive page (`page.html`) and a picture (`run.svg`). Node only.
   */
  readonly reportDirectory?: string;
  /**
   * The number of alternative continuations to simulate from each of 60 points in a failing run
   * (default 5, 0 for none). The report page shows how many of them fail.
   */
  readonly reportFutures?: number;
  /** Whether to measure transition coverage (default false). It costs about 5% of speed. */
  readonly countsTransitions?: boolean;
}

/** Maximum number of lines in a failure's space-time diagram (a text timeline of the servers). */
const diagramLinesMax = 40;

export type { Case } from './campaign.js';
export { play, runningSum } from './play.js';

export interface Found<C = number> {
  readonly violation: Violation;
  readonly case: Case<C>;
}

export interface SearchResult<C = number> {
  /** Number of runs played. Fewer than requested if `failuresMax` was reached. */
  readonly runs: number;
  readonly events: number;
  /** The failure with the shortest schedule, if any run failed. */
  readonly found: Failure<C> | undefined;
  /** For each situation that exercises an invariant, how often it occurred. */
  readonly sometimes: Readonly<Record<string, number>>;
  /** The required situations that never occurred. Each leaves an invariant untested. */
  readonly missed: readonly string[];
  /** For each kind of fault, how often it was injected and how often it had an effect. */
  readonly faults: Campaign['faults'];
  /** Transition coverage of the statecharts, if `countsTransitions` was set. */
  readonly transitions: Transitions | undefined;
}

/** The options of every search. */
export const commonOptionNames = {
  runs: true,
  seed: true,
  failuresMax: true,
  shrinkRunsMax: true,
  reportDirectory: true,
  servers: true,
  faults: true,
  command: true,
  laws: true,
} as const;

const optionNames: OptionNames<Search> = {
  ...commonOptionNames,
  forMs: true,
  windowsMax: true,
  loadMax: true,
  query: true,
  stateMachine: true,
  model: true,
  machine: true,
  reportFutures: true,
  countsTransitions: true,
};

/** Searches for a schedule that violates an invariant. */
export function search<C = number, R = unknown>(options: Search<C, R> = {}): SearchResult<C> {
  assertTestOptions('assertLaws', options, optionNames);
  const doubts = new Doubts(options);
  if (options.laws?.length === 0)
    doubts.add('unchecked', '`laws` is empty, so no invariant is checked', 'laws');
  if (options.model !== undefined && options.laws?.every(({ name }) => name !== 'Linearizability'))
    doubts.add(
      'unchecked',
      '`model` is not checked, because `laws` replaces the default; use lawsFor(model)',
      'model',
    );
  if (
    options.command !== undefined &&
    sample(options.command, { seed: 1, numRuns: 20 }).every((item) => item === undefined)
  )
    doubts.add(
      'unchecked',
      '`command` generates only undefined, which stands for a query; generate null',
      'command',
    );
  doubts.assertNone();
  const counter = options.countsTransitions === true ? new TransitionCounter() : undefined;
  const playCase = createPlayer(options, counter);
  const unchecked = options.model && new UncheckedResults(options.model);
  const result = runSearch<C>({
    ...options,
    schedules: schedulesFor(options),
    play(testCase) {
      const run = playCase(testCase);
      unchecked?.add(run.history);
      return run;
    },
    ...(counter !== undefined && { transitions: () => counter.result }),
  });
  if (result.found !== undefined) return result;
  for (const message of unchecked?.messages() ?? []) doubts.add('unchecked', message, 'results');
  doubts.assertNone();
  return result;
}

/** Runs a campaign (a series of simulations) to its end, or until it has `failuresMax` failures. */
export function runSearch<C>(options: CampaignOptions<C>): SearchResult<C> {
  const { failuresMax = 3 } = options;
  if (!((options.runs ?? 1) > 0))
    throw new RangeError(`runs: ${options.runs} is not a number >= 1`);
  const steps = campaign(pickOptions(options, knownCampaignOptions));
  let result: Campaign<C> | undefined;
  for (const partialResult of steps) {
    result = partialResult;
    if (partialResult.failures.length >= failuresMax) break;
  }
  const { events, faults, sometimes, missed, transitions } = result!;
  const totals = { runs: result!.runs, events, faults, sometimes, missed };
  const isCounted = transitions.total > 0;
  return { ...totals, found: clearest(result!), transitions: isCounted ? transitions : undefined };
}

/** An invariant violation. Thrown by {@link assertLaws}, with the schedule that reproduces it. */
export class LawBroken extends Error {
  readonly found: Found<any>;
  /** The folder of the failure report, if one was written. */
  readonly report: string | undefined;

  /**
   * `diagram` is the run's space-time diagram as text. `report` is the report's folder, or the
   * error that prevented writing it. `replay` says how to repeat the run.
   */
  constructor(
    found: Found<any>,
    diagram: readonly string[] = [],
    report?: string | Error,
    replay = scheduleText(found.case),
  ) {
    const { law, sentence, at, server: serverId, detail } = found.violation;
    const lines = [
      `${law}: ${sentence}`,
      `Broken at ${Number(at.toFixed(4))} ms by ${serverId}: ${detail}`,
      ...(diagram.length === 0 ? [] : ['', ...diagram]),
      ...reportLines(report),
      '',
      replay.trimEnd(),
    ];
    super(lines.join('\n'));
    this.name = 'LawBroken';
    this.found = found;
    this.report = typeof report === 'string' ? report : undefined;
  }
}

function reportLines(report: string | Error | undefined): string[] {
  if (report === undefined) return [];
  if (typeof report === 'string') return ['', `Report: ${report}/page.html`];
  return ['', `Could not write the report: ${report.message}`];
}

/**
 * Runs {@link search} and returns its result. Throws {@link LawBroken} on a violation.
 *
 * @example
 * ```ts
 * import * as fc from 'fast-check';
 * import { fromReducer } from 'raftchart';
 * import { allLaws, assertLaws } from 'raftchart/properties';
 * import { reducerModel } from 'raftchart/sim';
 *
 * const sum = {
 *   initial: 0,
 *   apply: (total: number, amount: number) => ({ state: total + amount, result: total + amount }),
 * };
 * assertLaws({
 *   stateMachine: fromReducer(sum),
 *   command: fc.nat(9),
 *   model: reducerModel(sum),
 *   laws: allLaws,
 *   runs: 2, // Use hundreds in a real test.
 * });
 * ```
 */
export function assertLaws<C = number, R = unknown>(options: Search<C, R> = {}): SearchResult<C> {
  const result = search(options);
  if (result.found === undefined) return result;
  const { found } = result;
  const recording = recordFailure(options, found);
  throw brokenLaw(found, recording, options.reportDirectory, () => ({
    futures: runContinuations(options, found, recording.run.virtualMs),
    isSum: options.stateMachine === undefined,
  }));
}

/** Returns the error for a failure. Also writes a report if `reportDirectory` is set. */
export function brokenLaw(
  found: Failure<unknown>,
  recording: Film,
  reportDirectory: string | undefined,
  reportOptions: () => ReportOptions,
): LawBroken {
  const diagram = spaceTime(recording.servers, recording.trace, { linesMax: diagramLinesMax });
  if (reportDirectory === undefined) return new LawBroken(found, diagram);
  const name = reportName(found.violation.law, found.case.seed, found.run);
  const files = failureReport(recording, reportOptions());
  return new LawBroken(found, diagram, writeReport(`${reportDirectory}/${name}`, files));
}

/** Replays a failing case and records everything that the report shows. */
function recordFailure<C, R>(options: Search<C, R>, { case: testCase }: Found<C>): Film {
  const { stateMachine, model, machine, laws = lawsFor(model) } = options;
  if (stateMachine === undefined)
    return recordCase(testCase as never, { laws: options.laws, machine, guards: true });
  return film({ ...testCase, stateMachine, model, machine, laws, guards: true });
}

/** Forks a failing run at many points in time, and simulates several continuations from each. */
function runContinuations<C, R>(
  options: Search<C, R>,
  { case: testCase }: Found<C>,
  until: number,
): Futures | undefined {
  const { stateMachine = runningSum as never, machine, model, reportFutures: count } = options;
  if (count === 0) return undefined;
  const laws = options.laws ?? (options.stateMachine === undefined ? allLaws : lawsFor(model));
  const steps = futuresOf<C, R>(
    { ...testCase, stateMachine, machine, laws },
    { of: count ?? defaultForkCount, until },
  );
  return [...steps].at(-1);
}

/** Thrown by {@link assertTried} if some required situations never occurred in the search. */
export class NotTried extends Error {
  readonly missed: readonly string[];
  constructor(runs: number, missed: readonly string[]) {
    super(`Never occurred in ${runs} runs:\n${missed.map((name) => `- ${name}`).join('\n')}`);
    this.name = 'NotTried';
    this.missed = missed;
  }
}

/** Throws {@link NotTried} if any required situation never occurred during the search. */
export function assertTried({ runs, missed }: Pick<SearchResult, 'runs' | 'missed'>): void {
  if (missed.length > 0) throw new NotTried(runs, missed);
}

function schedulesFor<C, R>(options: Search<C, R>) {
  const { stateMachine, command } = options;
  if ((stateMachine === undefined) !== (command === undefined)) {
    throw new TypeError('stateMachine and command go together: pass both or neither');
  }
  return schedules(pickOptions(options, knownScheduleOptions));
}

function createPlayer<C, R>(options: Search<C, R>, counter: TransitionCounter | undefined) {
  const { stateMachine, model, machine } = options;
  const laws = options.laws ?? (stateMachine === undefined ? undefined : lawsFor(model));
  const playOptions: PlayOptions = { machine, ...(laws && { laws }) };
  const countingOptions =
    counter === undefined ? playOptions : withTransitionCounter(counter, playOptions);
  return (testCase: Case<C>) =>
    stateMachine === undefined
      ? play(testCase as never, countingOptions)
      : rejectingAsyncActivities((guard) =>
          playOn((...args) => guard(stateMachine(...args)), testCase, {
            ...countingOptions,
            laws: countingOptions.laws!,
          }),
        );
}

/**
 * `npm run search`: runs all random searches in turn, with fresh seeds, until its time is up or
 * three runs have failed. It shrinks and saves each failure.
 * With `--scenarios` it runs the scenario tables instead.
 */

import { readFileSync } from 'node:fs';
import process from 'node:process';
import { setFlagsFromString } from 'node:v8';
import { Command, CommanderError } from 'commander';
import { durationValue, seedFromClock, seedValue, shardValue } from '../../cli/optionValues.js';
import { verdictExitCodes } from '../../cli/simulator/simulationReport.js';
import { leftColumn, rightColumn, textTable } from '../../cli/terminal/textTable.js';
import {
  allSearches,
  raftTransitions,
  selectWorkloads,
} from '../../properties/evidence/searches/allSearches.js';
import {
  assertCampaignCovered,
  NotCovered,
} from '../../properties/evidence/searches/raft/coverage.js';
import { missedSituations } from '../../properties/laws/requiredSituations.js';
import { aimReport } from './aimReport.js';
import { processorMs } from './processorTime.js';
import { nextInTurn, RunningSearch } from './runningSearch.js';

// A search runs much code a few times each, so inlining costs the compiler more than it saves.
setFlagsFromString('--no-turbo-inlining');

interface SearchOptions {
  readonly failures?: string;
  readonly minutes: number;
  readonly only?: string;
  readonly replay?: string;
  readonly scenarios?: true;
  readonly seed?: number;
  readonly shard?: { readonly index: number; readonly of: number };
  readonly shrink: string;
}

/** With this many runs, the search of Raft fails if it never covered a required situation. */
const coverageRunsMin = 3_000;
const failuresMax = 3;
const progressIntervalMs = 10_000;
/** The distance between the seeds of the parts of a divided search. */
const shardSeedDistance = 10_000_019;

async function search(options: SearchOptions): Promise<boolean> {
  const { minutes, scenarios, seed = seedFromClock(), shard, replay } = options;
  let deadlineMs = processorMs() + minutes * 60_000;
  const isOver = () => processorMs() >= deadlineMs;
  // On Ctrl-C, finish normally, so that the findings are reported.
  process.once('SIGINT', () => {
    deadlineMs = 0;
  });
  if (scenarios === true) {
    const { searchScenarios } = await import('./searchScenarios.js');
    return searchScenarios({ seed, shard, isOver });
  }
  const searches = createSearches(options, seed + (shard?.index ?? 0) * shardSeedDistance);
  if (replay !== undefined) return searches[0]!.replay(readFileSync(replay, 'utf8'));
  const sum = (name: 'runs' | 'failures') =>
    searches.reduce((n, { counts }) => n + counts[name], 0);
  const shouldStop = () => isOver() || sum('failures') >= failuresMax;
  let progressShownMs = processorMs();
  do {
    const next = nextInTurn(searches);
    const startMs = processorMs();
    await next.playNext();
    // Yield to the event loop, so that signals are handled.
    await new Promise(setImmediate);
    next.usedMs += processorMs() - startMs;
    if (startMs - progressShownMs < progressIntervalMs) continue;
    progressShownMs = startMs;
    process.stderr.write(`${sum('runs')} runs, ${sum('failures')} failed; seed ${seed}\n`);
  } while (!shouldStop());
  for (const line of aimReport(searches.map(({ sometimes }) => sometimes))) console.log(line);
  printSummary(searches, seed);
  const raft = searches.find(({ name }) => name === 'raft');
  return (raft === undefined || isRaftCovered(raft)) && sum('failures') === 0;
}

function createSearches({ only, shrink, replay, failures }: SearchOptions, seed: number) {
  const names = only?.split(',') ?? Object.keys(allSearches);
  if (replay !== undefined && names.length > 1)
    command.error('--replay: name its search with --only');
  if (!/^\d+$/u.test(shrink)) command.error(`--shrink: ${shrink} is not a number of runs`);
  const shrinkRunsMax = Number(shrink);
  return workloadsNamed(names).map(
    (workload) => new RunningSearch({ workload, seed, shrinkRunsMax, failuresFolder: failures }),
  );
}

function workloadsNamed(names: readonly string[]): ReturnType<typeof selectWorkloads> {
  try {
    return selectWorkloads(names);
  } catch (error) {
    return command.error((error as RangeError).message);
  }
}

function printSummary(searches: readonly RunningSearch[], seed: number): void {
  const rows = searches.map(
    ({ name, usedMs, counts: { runs, faults, operations, failures, undecided } }) =>
      [name, (usedMs / 1_000).toFixed(1), runs, faults, operations, failures, undecided].map(
        String,
      ),
  );
  const numbers = ['seconds', 'runs', 'faults', 'operations', 'failures', 'undecided'].map(
    rightColumn,
  );
  for (const line of textTable([leftColumn('search'), ...numbers], rows)) console.log(line);
  console.log(`Seed ${seed}.`);
}

/** Whether the search of Raft covered every required situation and every transition. */
function isRaftCovered({ counts: { runs }, sometimes }: RunningSearch): boolean {
  try {
    assertCampaignCovered({ runs, transitions: raftTransitions.result });
  } catch (error) {
    if (!(error instanceof NotCovered)) throw error;
    console.log(error.message);
    return false;
  }
  const missed = runs < coverageRunsMin ? [] : missedSituations(sometimes, runs);
  for (const situation of missed) console.log(`Never seen: ${situation}`);
  return missed.length === 0;
}

const command: Command = new Command('npm run search --')
  .description('search for schedules that violate an invariant, with fresh seeds')
  .option('--minutes <number>', 'the processor time for all searches', durationValue('min'), 10)
  .option(
    '--only <names>',
    `only some of ${Object.keys(allSearches).join(',')}, or workloads such as cluster/web`,
  )
  .option(
    '--failures <folder>',
    'where to save failures; default: properties/evidence/counterexamples',
  )
  .option('--seed <number>', 'the first seed; default: from the clock', seedValue)
  .option('--shrink <runs>', 'the most runs for shrinking a failure', '300')
  .option('--replay <file>', 'play one saved case of the search that --only names')
  .option('--scenarios', 'run the scenario tables instead, with one seed after another')
  .option('--shard <i/n>', 'run only part i of n, counted from 0', shardValue)
  .allowExcessArguments(false)
  .exitOverride()
  .action(async (options: SearchOptions) => {
    process.exitCode = (await search(options)) ? verdictExitCodes.held : verdictExitCodes.broken;
  });

command.parseAsync().catch((error: unknown) => {
  if (!(error instanceof CommanderError)) throw error;
  process.exitCode = error.exitCode === 0 ? 0 : verdictExitCodes.badInput;
});

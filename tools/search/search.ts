/**
 * `npm run search`: runs all random searches in turn, with fresh seeds, until its time is up or
 * three runs have failed. It shrinks and saves each failure. At the end it lists the functions of
 * state-changing code that no search executed. With `--scenarios` it runs the scenario tables
 * instead.
 *
 * This file must import no code whose coverage it measures before the measurement has begun.
 */
import { readFileSync } from 'node:fs';
import process from 'node:process';
import { setFlagsFromString } from 'node:v8';
import { Command, CommanderError } from 'commander';
import { FunctionCoverage, type FunctionTotals } from './functionCoverage.js';
import type { RunningSearch } from './runningSearch.js';

// A search runs much code a few times each, so inlining costs the compiler more than it saves.
setFlagsFromString('--no-turbo-inlining');
// The measurement slows the runs down, and says little about a part of the searches.
const isPartial = process.argv.some((argument) => argument.startsWith('--only'));
const coverage = isPartial ? undefined : new FunctionCoverage();
await coverage?.start();
const { durationValue, seedFromClock, seedValue, shardValue } = await import(
  '../../cli/optionValues.js'
);
const { leftColumn, rightColumn, textTable } = await import('../../cli/terminal/textTable.js');
const { verdictExitCodes } = await import('../../cli/simulator/simulationReport.js');
const { allSearches, raftTransitions } = await import('../../properties/mutants/allSearches.js');

interface SearchOptions {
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

/** Returns this process's processor time in ms. Unlike wall time, it ignores other load. */
function processorMs(): number {
  const { user, system } = process.cpuUsage();
  return (user + system) / 1_000;
}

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
  const searches = await createSearches(options, seed + (shard?.index ?? 0) * shardSeedDistance);
  if (replay !== undefined) return searches[0]!.replay(readFileSync(replay, 'utf8'));
  const sum = (name: 'runs' | 'failures') =>
    searches.reduce((n, { counts }) => n + counts[name], 0);
  let [progressShownMs, nextUpdateMs] = [processorMs(), 0];
  do {
    const next = searches.reduce((a, b) => (b.usedMs / b.share < a.usedMs / a.share ? b : a));
    const startMs = processorMs();
    await next.playNext();
    next.usedMs += processorMs() - startMs;
    // Yield to the event loop, so that signals are handled.
    await new Promise(setImmediate);
    // V8 optimizes a function only after an update, so update more often at first.
    if (processorMs() >= nextUpdateMs) {
      await coverage?.update();
      nextUpdateMs = processorMs() + Math.min(progressIntervalMs, processorMs() / 8);
    }
    if (startMs - progressShownMs < progressIntervalMs) continue;
    progressShownMs = startMs;
    process.stderr.write(`${sum('runs')} runs, ${sum('failures')} failed; seed ${seed}\n`);
  } while (!isOver() && sum('failures') < failuresMax);
  await coverage?.update();
  if (coverage !== undefined) printUnexecuted(coverage.totals);
  printSummary(searches, seed, coverage?.totals);
  const raft = searches.find(({ name }) => name === 'raft');
  return (raft === undefined || (await isRaftCovered(raft))) && sum('failures') === 0;
}

async function createSearches({ only, shrink, replay }: SearchOptions, seed: number) {
  const { RunningSearch: Search } = await import('./runningSearch.js');
  const names = only?.split(',') ?? Object.keys(allSearches);
  const unknown = names.find((name) => !Object.hasOwn(allSearches, name));
  if (unknown !== undefined) command.error(`--only: there is no search ${unknown}`);
  if (replay !== undefined && names.length > 1)
    command.error('--replay: name its search with --only');
  if (!/^\d+$/u.test(shrink)) command.error(`--shrink: ${shrink} is not a number of runs`);
  const shared = {
    seed,
    shrinkRunsMax: Number(shrink),
  };
  return names.map((name) => new Search({ name, listed: allSearches[name]!, ...shared }));
}

function printUnexecuted({ unexecuted }: FunctionTotals): void {
  console.log('Functions of state-changing code that no search executed:');
  for (const [file, names] of unexecuted) console.log(`  ${file}: ${names.join(', ')}`);
}

function printSummary(searches: readonly RunningSearch[], seed: number, totals?: FunctionTotals) {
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
  if (totals === undefined) return console.log(`Seed ${seed}.`);
  const { executed, total } = totals;
  const percent = ((100 * executed) / total).toFixed(1);
  console.log(
    `Seed ${seed}. Executed ${executed} of ${total} state-changing functions (${percent} %).`,
  );
}

/** Whether the search of Raft covered every required situation and every transition. */
async function isRaftCovered({ counts: { runs }, sometimes }: RunningSearch): Promise<boolean> {
  const { missedSituations } = await import('../../properties/laws/requiredSituations.js');
  const { assertCampaignCovered } = await import('../../properties/search/coverage.js');
  const { NotCovered } = await import('../../properties/laws/unreachableTransitions.js');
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
  .option('--only <names>', `only some of: ${Object.keys(allSearches).join(',')}`)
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

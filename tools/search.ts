/**
 * `npm run search`: searches with fresh seeds for schedules that violate an invariant, until it has
 * found three or its time is up. It shrinks each of them, and saves the simplest under
 * `properties/counterexamples`, where `npm test` replays it. With `--scenarios` it runs the
 * scenario tables instead.
 */
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import process from 'node:process';
import { Command, CommanderError } from 'commander';
import { durationValue, seedFromClock, seedValue, shardValue } from '../cli/optionValues.js';
import type { CampaignShard } from '../cli/simulator/runBatchOptions.js';
import {
  campaignLines,
  progressLine,
  verdictExitCodes,
  violationLines,
} from '../cli/simulator/simulationReport.js';
import { type Campaign, campaign, clearest, type Failure } from '../properties/search/campaign.js';
import { assertCampaignCovered } from '../properties/search/coverage.js';
import { play, withTransitionCounter } from '../properties/search/play.js';
import { schedules } from '../properties/search/schedules.js';
import { TransitionCounter } from '../properties/search/transitionCounter.js';
import { NotCovered } from '../properties/search/unreachableTransitions.js';
import { scheduleText } from '../sim/format/scheduleFormat.js';
import { searchScenarios } from './searchScenarios.js';

interface SearchOptions {
  readonly minutes: number;
  readonly scenarios?: true;
  readonly seed?: number;
  readonly shard?: CampaignShard;
}

const counterexamplesFolder = join('properties', 'counterexamples');

/** A search of at least this many runs fails if it never covered one of the required events. */
const coverageRunsMin = 3_000;

const failuresMax = 3;

const progressIntervalMs = 5_000;
/** Interval at which the search yields to the event loop, so that signals are handled. */
const yieldIntervalMs = 250;

async function search({ minutes, scenarios, seed = seedFromClock(), shard }: SearchOptions) {
  const startedMs = performance.now();
  let deadlineMs = startedMs + minutes * 60_000;
  // On Ctrl-C, finish normally, so that the findings are saved.
  process.once('SIGINT', () => {
    deadlineMs = 0;
  });
  if (scenarios === true) {
    const isOver = () => performance.now() >= deadlineMs;
    const isOk = await searchScenarios({ seed, shard, isOver });
    process.exitCode = isOk ? verdictExitCodes.held : verdictExitCodes.broken;
    return;
  }
  const counter = new TransitionCounter();
  const countingOptions = withTransitionCounter(counter);
  const steps = campaign({
    schedules: schedules(),
    play: (testCase) => play(testCase, countingOptions),
    transitions: () => counter.result,
    runs: Number.POSITIVE_INFINITY,
    seed,
    failuresMax,
    ...(shard && { shard }),
  });
  let [yieldedMs, progressShownMs] = [startedMs, startedMs];
  for (const progress of steps) {
    const nowMs = performance.now();
    const isOver = nowMs >= deadlineMs || progress.failures.length === failuresMax;
    if (nowMs - progressShownMs >= progressIntervalMs) {
      progressShownMs = nowMs;
      process.stderr.write(
        `${progressLine(progress, undefined, nowMs - startedMs)}; seed ${seed}\n`,
      );
    }
    if (isOver) return reportCampaign(progress, nowMs - startedMs);
    if (nowMs - yieldedMs < yieldIntervalMs) continue;
    yieldedMs = nowMs;
    await new Promise(setImmediate);
  }
}

function reportCampaign(campaign: Campaign, wallMs: number): void {
  const failure = clearest(campaign);
  for (const line of campaignLines(campaign, wallMs)) console.log(line);
  if (failure !== undefined) saveCounterexample(failure, campaign.seed);
  const isCovered = checkCoverage(campaign);
  process.exitCode = campaign.ok && isCovered ? verdictExitCodes.held : verdictExitCodes.broken;
}

/** Whether the search covered every required event and every transition. */
function checkCoverage(campaign: Campaign): boolean {
  try {
    assertCampaignCovered(campaign);
  } catch (error) {
    if (!(error instanceof NotCovered)) throw error;
    console.log(error.message);
    return false;
  }
  if (campaign.missed.length === 0 || campaign.runs < coverageRunsMin) return true;
  console.log('This search did not cover all required events: see "Never seen".');
  return false;
}

function saveCounterexample({ run, violation, case: testCase }: Failure, seed: number): void {
  const name = violation.law.toLowerCase().replaceAll(/[^a-z]+/gu, '-');
  const file = join(counterexamplesFolder, `${name}-${seed}-${run}.json`);
  mkdirSync(counterexamplesFolder, { recursive: true });
  writeFileSync(file, scheduleText(testCase));
  for (const line of violationLines(violation)) console.log(line);
  console.log(`Saved the shrunk schedule as ${file}; npm test replays it from now on. To view it:`);
  console.log(`  npx raftchart replay ${file}`);
}

const command = new Command('npm run search --')
  .description('search for a schedule that violates an invariant, with fresh seeds')
  .option('--minutes <number>', 'how long to search', durationValue('min'), 10)
  .option('--seed <number>', 'the first seed; default: from the clock', seedValue)
  .option('--scenarios', 'run the scenario tables instead, with one seed after another')
  .option('--shard <i/n>', 'run only part i of n, counted from 0', shardValue)
  .allowExcessArguments(false)
  .exitOverride()
  .action(search);

command.parseAsync().catch((error: unknown) => {
  if (!(error instanceof CommanderError)) throw error;
  process.exitCode = error.exitCode === 0 ? 0 : verdictExitCodes.badInput;
});

/** `raftchart simulate`: runs clusters under faults, and minimizes any schedule that fails. */
import path from 'node:path';
import process from 'node:process';
import { oneLine } from '../../actors/basics/sanitizeText.js';
import { TransitionCounter } from '../../properties/laws/transitionCounter.js';
import {
  type Campaign,
  campaign,
  clearest,
  type Failure,
} from '../../properties/search/campaign.js';
import { writeReport } from '../../properties/search/nodeFailureReport.js';
import { play, withTransitionCounter } from '../../properties/search/play.js';
import { always, schedules } from '../../properties/search/schedules.js';
import { kvSchedules } from '../../properties/services/kv/kvSchedules.js';
import { type KvCase, playKv } from '../../properties/services/kv/playKv.js';
import { defaultForkCount } from '../../sim/analysis/defaultForkCount.js';
import type { Futures } from '../../sim/analysis/forkAnalysis.js';
import type { Film } from '../../sim/analysis/runRecording.js';
import type { FaultKind } from '../../sim/faults/fault.js';
import { scheduleText } from '../../sim/format/scheduleFormat.js';
import type { Schedule } from '../../sim/schedule.js';
import { spaceTime } from '../../sim/spaceTimeDiagram.js';
import { failureReport, reportName } from '../../ui/runPage/failureReport.js';
import { badInput } from '../cliError.js';
import { seedFromClock } from '../optionValues.js';
import { LinesInPlace } from '../terminal/redrawLines.js';
import { type CampaignShard, scopeOf, unsharded } from './runBatchOptions.js';
import { runForks } from './runForks.js';
import { isKvCase, readCase, recordRun, validateGroupFaults } from './simulatedSystem.js';
import {
  campaignExitCode,
  campaignLines,
  campaignResult,
  failureLines,
  progressLine,
} from './simulationReport.js';

export interface SimulateOptions {
  readonly seed?: number;
  readonly runs: number;
  /** Runs the key-value service with this many groups, instead of one bare Raft cluster. */
  readonly groups?: number;
  /** The cluster sizes to simulate, in numbers of servers. */
  readonly servers?: readonly number[];
  readonly faults?: readonly FaultKind[];
  /** Stops after this many virtual minutes. */
  readonly minutes?: number;
  /** A schedule file to run with many seeds, instead of generated schedules. */
  readonly schedule?: string;
  readonly shard?: CampaignShard;
  readonly json?: boolean;
  /** The folder for failure reports. */
  readonly out: string;
  /**
   * The number of forks (alternative continuations) of a failing run to simulate from each of 60
   * points in time. 0 disables forks, which is the default for the slower key-value service.
   */
  readonly futures?: number;
}

/** How often to yield to the event loop, and to print progress if there is no terminal. */
const yieldIntervalMs = 250;
const progressIntervalMs = 10_000;

/** The most runs spent on minimizing one failing schedule of the key-value service. */
const kvShrinkRunsMax = 300;

export async function simulate(options: SimulateOptions): Promise<void> {
  const seed = options.seed ?? seedFromClock();
  const startedMs = performance.now();
  const fixedSchedule =
    options.schedule === undefined ? undefined : readCase(options.schedule).schedule;
  const scope = scopeOf(options, fixedSchedule);
  const steps = createCampaign(options, seed, fixedSchedule);
  let isInterrupted = false;
  const onInterrupt = () => {
    isInterrupted = true;
  };
  process.once('SIGINT', onInterrupt);
  const shouldStop = () => isInterrupted;
  const result = await runWithProgress(steps, options, { startedMs, shouldStop });
  const wallMs = performance.now() - startedMs;
  const failure = clearest(result);
  const film = failure && recordRun(failure.case, { guards: true });
  const { futures: forkCount = failure && isKvCase(failure.case) ? 0 : defaultForkCount } = options;
  const futures = film && forkCount > 0 ? await runForks(film, forkCount, shouldStop) : undefined;
  process.off('SIGINT', onInterrupt);
  const folder = failure && writeFailureReport(failure, film!, futures, options.out);
  if (options.json === true) console.log(JSON.stringify(campaignResult(result, wallMs, scope)));
  else {
    for (const line of campaignLines(result, wallMs)) console.log(line);
    if (failure !== undefined) printFailure(failure, film!, folder!);
  }
  if (folder instanceof Error) console.error(`raftchart: ${writeErrorText(folder)}`);
  process.exitCode = campaignExitCode(result, scope);
}

function createCampaign(
  { runs, shard, groups, servers, faults }: SimulateOptions,
  seed: number,
  fixedSchedule: Schedule<any> | undefined,
): Generator<Campaign<any>, Campaign<any>, void> {
  if (groups !== undefined || (fixedSchedule && isKvCase({ schedule: fixedSchedule, seed }))) {
    const error = validateGroupFaults(faults ?? []);
    if (error !== undefined) throw badInput(`--faults: ${error}`);
    return campaign<any>({
      schedules: fixedSchedule ? always(fixedSchedule) : kvSchedules({ groups, servers, faults }),
      play: (testCase) => playKv(testCase as KvCase),
      runs,
      seed,
      shrinkRunsMax: kvShrinkRunsMax,
      ...(shard && { shard }),
    });
  }
  const counter = new TransitionCounter();
  const playOptions = withTransitionCounter(counter);
  return campaign({
    schedules: fixedSchedule
      ? always(fixedSchedule)
      : schedules({ ...(servers && { servers }), ...(faults && { faults }) }),
    play: (testCase) => play(testCase, playOptions),
    transitions: () => counter.result,
    runs,
    seed,
    ...(shard && { shard }),
  });
}

/** Runs the batch of simulations and shows progress. Ends early at the time limit or on Ctrl-C. */
async function runWithProgress(
  steps: Generator<Campaign, Campaign, void>,
  { runs, minutes = Number.POSITIVE_INFINITY, shard = unsharded }: SimulateOptions,
  { startedMs, shouldStop }: { readonly startedMs: number; readonly shouldStop: () => boolean },
): Promise<Campaign> {
  const statusLine = process.stderr.isTTY ? new LinesInPlace(process.stderr) : undefined;
  const shardRuns = Math.ceil((runs - shard.index) / shard.of);
  let [lastYieldMs, lastProgressMs] = [startedMs, startedMs];
  for (;;) {
    const { value, done } = steps.next();
    const nowMs = performance.now();
    const shouldEnd = shouldStop() || value.virtualMs >= minutes * 60_000;
    if (done === true || shouldEnd) {
      statusLine?.draw([]);
      return value;
    }
    if (nowMs - lastYieldMs < yieldIntervalMs) continue;
    lastYieldMs = nowMs;
    // Yield, so that the SIGINT handler can run.
    await new Promise(setImmediate);
    if (statusLine === undefined && nowMs - lastProgressMs < progressIntervalMs) continue;
    lastProgressMs = nowMs;
    const line = progressLine(value, shardRuns, nowMs - startedMs);
    if (statusLine === undefined) console.error(line);
    else statusLine.draw([line.slice(0, statusLine.width)]);
  }
}

/** Writes a failure's report. Returns its folder, or the error that prevented writing. */
function writeFailureReport(
  { run, violation, case: testCase }: Failure,
  film: Film,
  futures: Futures | undefined,
  out: string,
): string | Error {
  const folder = path.join(out, reportName(violation.law, testCase.seed, run));
  const command = `npx raftchart replay ${folder}/schedule.json`;
  return writeReport(folder, failureReport(film, { command, futures, isSum: !isKvCase(testCase) }));
}

function writeErrorText({ message }: Error): string {
  return oneLine(`cannot write the failure report: ${message}; name another folder with --out`);
}

function printFailure(failure: Failure, { trace, servers }: Film, folder: string | Error): void {
  const schedule = scheduleText(failure.case).trimEnd();
  const lines = ['', ...failureLines(failure, folder), '', schedule, ''];
  for (const line of [...lines, ...spaceTime(servers, trace)]) console.log(line);
}

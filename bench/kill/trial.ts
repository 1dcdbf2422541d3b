/** Runs a trial: injects one fault per round under load, and records what clients observe. */

import { sleep, waitFor } from '../../cli/polling.js';
import type { ServerStatus } from '../harness/clusterPolling.js';
import { type ProcessCluster, type ServerIndex, serverIndexOf } from '../harness/processCluster.js';
import type { Print } from '../table.js';
import { Workers } from './appending/workers.js';
import { countsPerBin } from './availabilityGaps.js';
import { AppendHistory } from './history.js';
import type { KillOptions } from './killOptions.js';
import {
  gapsOfRounds,
  type Outage,
  type PlannedRound,
  type ProcessFault,
  plannedRounds,
  type Round,
  type RoundGaps,
} from './rounds.js';
import { roundLine } from './summary.js';

const firstAckTimeoutMs = 60_000;

export interface TrialResult {
  readonly history: AppendHistory;
  readonly gaps: readonly RoundGaps[];
}

/**
 * Runs the rounds on a running cluster, and prints a line for each. `startWorkers` adds the workers
 * and returns their description. Rejects if the cluster does not recover.
 */
export async function runTrial<Cluster extends ProcessCluster>(
  cluster: Cluster,
  startWorkers: (workers: Workers, cluster: Cluster, seed: number) => string,
  options: KillOptions,
  print: Print,
): Promise<TrialResult> {
  const { seed, pauseMs } = options;
  const history = new AppendHistory(() => performance.now());
  const { acknowledgedMs } = history;
  const workers = new Workers({ history, seed, pauseMs });
  print(`${startWorkers(workers, cluster, seed)}; seed ${seed}`);
  const onRound = (round: Round) => {
    const [gaps] = gapsOfRounds([round], acknowledgedMs);
    const [count] = countsPerBin(acknowledgedMs, round.beganMs, round.endedMs - round.beganMs, 1);
    print(roundLine(gaps!, count!));
  };
  await waitFor('an acknowledgement', firstAckTimeoutMs, () => acknowledgedMs[0]);
  const rounds = await withCleanup(runRounds(cluster, options, onRound), () => workers.stop());
  return { history, gaps: gapsOfRounds(rounds, acknowledgedMs) };
}

/**
 * Minimum time for which the `kill majority` fault keeps the cluster leaderless. It exceeds the 5 s
 * after which a server without a leader rejects requests with `notDone`.
 */
const leaderlessMsMin = 6_000;

export interface FaultContext {
  readonly cluster: ProcessCluster;
  readonly leader: ServerIndex;
  /** The follower to target, if the fault targets one. */
  readonly follower: ServerIndex;
  /** How long servers stay suspended or down. */
  readonly durationMs: number;
}

/**
 * Maps each fault to a function that injects it and then restarts or resumes the affected servers.
 * If the fault keeps a majority down, the function returns the interval of that outage.
 */
const faultInjectors: Readonly<
  Record<ProcessFault, (context: FaultContext) => Promise<Outage | undefined>>
> = {
  'kill leader': async ({ cluster, leader }) => {
    await cluster.restart(leader);
    return undefined;
  },
  'stop leader': async (context) => suspendTemporarily(context, context.leader),
  'stop follower': async (context) => suspendTemporarily(context, context.follower),
  'kill followers': async (context) =>
    killTemporarily(context, context.cluster.otherMembers(context.leader), context.durationMs),
  'overrule leader': async ({ cluster, leader, durationMs }) => {
    const followers = cluster.otherMembers(leader);
    await Promise.all(followers.map((server) => cluster.kill(server)));
    const fromMs = performance.now();
    await sleep(durationMs);
    await cluster.kill(leader);
    const toMs = performance.now();
    for (const server of followers) cluster.start(server);
    await cluster.leader();
    cluster.start(leader);
    return { fromMs, toMs };
  },
  'kill majority': async (context) => {
    const downtimeMs = Math.max(context.durationMs, leaderlessMsMin);
    return killTemporarily(context, [context.leader, context.follower], downtimeMs);
  },
  'kill all': async ({ cluster, leader }) => {
    const servers = [leader, ...cluster.otherMembers(leader)];
    await Promise.all(servers.map((server) => cluster.kill(server)));
    for (const server of servers) cluster.start(server);
    return undefined;
  },
};

async function suspendTemporarily(context: FaultContext, server: ServerIndex): Promise<undefined> {
  context.cluster.suspend(server);
  await sleep(context.durationMs);
  context.cluster.resume(server);
}

async function killTemporarily(
  { cluster }: FaultContext,
  servers: readonly ServerIndex[],
  downtimeMs: number,
): Promise<Outage> {
  await Promise.all(servers.map((server) => cluster.kill(server)));
  const fromMs = performance.now();
  await sleep(downtimeMs);
  const toMs = performance.now();
  for (const server of servers) cluster.start(server);
  return { fromMs, toMs };
}

/** A round whose fault is over, but whose end time is not known yet. */
type UnfinishedRound = Omit<Round, 'endedMs' | 'stallMs'>;

/** How long the load continues after the last round. */
const cooldownMs = 500;

/** Runs all rounds. Rejects if the cluster does not recover from a fault. */
async function runRounds(
  cluster: ProcessCluster,
  options: KillOptions,
  onRound: (round: Round) => void,
): Promise<Round[]> {
  const stallMonitor = new StallMonitor();
  const rounds: Round[] = [];
  let unfinishedRound: UnfinishedRound | undefined;
  const finishRound = (endedMs: number): void => {
    const stallMs = stallMonitor.takeLongestMs();
    if (unfinishedRound === undefined) return;
    const round = { ...unfinishedRound, endedMs, stallMs };
    rounds.push(round);
    onRound(round);
  };
  try {
    for (const plannedRound of plannedRounds(options)) {
      await sleep(plannedRound.quietMs);
      unfinishedRound = await runRound(cluster, plannedRound, options, finishRound);
    }
    await sleep(cooldownMs);
    finishRound(performance.now());
  } finally {
    stallMonitor.stop();
  }
  return rounds;
}

async function runRound(
  cluster: ProcessCluster,
  plannedRound: PlannedRound,
  { seconds }: KillOptions,
  finishPreviousRound: (endedMs: number) => void,
): Promise<UnfinishedRound> {
  const statusBefore = await cluster.waitUntilCaughtUp();
  const leader = serverIndexOf(statusBefore.id);
  const follower = cluster.otherMembers(leader)[plannedRound.follower]!;
  const beganMs = performance.now();
  finishPreviousRound(beganMs);
  const durationMs = seconds * 1_000;
  const context = { cluster, leader, follower, durationMs };
  const outage = await faultInjectors[plannedRound.fault](context);
  const statusAfter = await cluster.waitUntilCaughtUp();
  return {
    ...plannedRound,
    beganMs,
    leaderBefore: leaderLabel(statusBefore),
    leaderAfter: leaderLabel(statusAfter),
    recoveredMs: performance.now(),
    ...(outage && { outage }),
  };
}

function leaderLabel({ id, term }: ServerStatus): string {
  return `${id} in ${term}`;
}

const stallSampleMs = 5;

/** Measures this process's event-loop stalls, which keep the workers from sending or receiving. */
export class StallMonitor {
  readonly #timer: NodeJS.Timeout;
  #lastTickMs = performance.now();
  #longestMs = 0;

  constructor() {
    this.#timer = setInterval(() => this.#tick(), stallSampleMs);
  }

  /** Returns the longest stall since the previous call. */
  takeLongestMs(): number {
    const longestMs = this.#longestMs;
    this.#longestMs = 0;
    return longestMs;
  }

  stop(): void {
    clearInterval(this.#timer);
  }

  #tick(): void {
    const nowMs = performance.now();
    this.#longestMs = Math.max(this.#longestMs, nowMs - this.#lastTickMs - stallSampleMs);
    this.#lastTickMs = nowMs;
  }
}

/** Awaits `work`, and then `cleanUp`, also if `work` has failed. */
export async function withCleanup<T>(work: Promise<T>, cleanUp?: () => Promise<void>): Promise<T> {
  try {
    return await work;
  } finally {
    await cleanUp?.();
  }
}

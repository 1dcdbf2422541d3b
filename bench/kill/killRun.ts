/** One run: load from the first round to the last, with a fault in each. */

import type { ServerStatus } from '../../cli/cluster/clusterPolling.js';
import { sleep } from '../../cli/polling.js';
import type { Workers } from './appending/workers.js';
import { faultInjectors } from './faults.js';
import { type ProcessCluster, serverIndexOf } from './killableServers.js';
import {
  type Outage,
  type PlannedRound,
  plannedRounds,
  type Round,
  type RoundPlanOptions,
} from './rounds.js';
import { StallMonitor } from './stallWatch.js';

export interface RoundOptions extends RoundPlanOptions {
  /** How long servers stay suspended or followers stay down. */
  readonly seconds: number;
}

/** A round whose fault is over, but whose end time is not known yet. */
type OpenRound = Omit<Round, 'endedMs' | 'stallMs'>;

/** How long the load continues after the last round. */
const cooldownMs = 500;

export interface RoundContext {
  readonly cluster: ProcessCluster;
  readonly workers: Workers;
  /** The history's clock. */
  readonly nowMs: () => number;
  /** Called when a round ends. */
  readonly onRound: (round: Round) => void;
}

/** Runs all rounds. Rejects if the cluster does not recover from a fault. */
export async function runRounds(context: RoundContext, options: RoundOptions): Promise<Round[]> {
  const stallMonitor = new StallMonitor();
  const rounds: Round[] = [];
  let openRound: OpenRound | undefined;
  const finishRound = (endedMs: number): void => {
    const stallMs = stallMonitor.takeLongestMs();
    if (openRound === undefined) return;
    const round = { ...openRound, endedMs, stallMs };
    rounds.push(round);
    context.onRound(round);
  };
  try {
    for (const planned of plannedRounds(options)) {
      await sleep(planned.quietMs);
      openRound = await runRound(context, planned, options, finishRound);
    }
    await sleep(cooldownMs);
    finishRound(context.nowMs());
  } finally {
    stallMonitor.stop();
    await context.workers.stop();
  }
  return rounds;
}

async function runRound(
  { cluster, nowMs }: RoundContext,
  planned: PlannedRound,
  { seconds }: RoundOptions,
  finishPreviousRound: (endedMs: number) => void,
): Promise<OpenRound> {
  const before = await cluster.caughtUp();
  const leader = serverIndexOf(before.id);
  const follower = cluster.others(leader)[planned.follower]!;
  const beganMs = nowMs();
  finishPreviousRound(beganMs);
  const durationMs = seconds * 1_000;
  const outage = await faultInjectors[planned.fault]({
    cluster,
    leader,
    follower,
    durationMs,
    nowMs,
  });
  const after = await cluster.caughtUp();
  return {
    ...planned,
    beganMs,
    leaderBefore: leaderLabel(before),
    leaderAfter: leaderLabel(after),
    recoveredMs: nowMs(),
    ...outageField(outage),
  };
}

function leaderLabel({ id, term }: ServerStatus): string {
  return `${id} in ${term}`;
}

function outageField(outage: Outage | undefined): { readonly outage?: Outage } {
  return outage === undefined ? {} : { outage };
}

/** One run: load from the first round to the last, with a fault in each. */

import type { ServerStatus } from '../../cli/cluster/clusterPolling.js';
import { sleep } from '../../cli/polling.js';
import type { Workers } from './appending/workers.js';
import { faults } from './faults.js';
import { type KillableServers, numberOf } from './killableServers.js';
import {
  type PlannedRound,
  type PlanOptions,
  plannedRounds,
  type Round,
  type Span,
} from './rounds.js';
import { StallWatch } from './stallWatch.js';

export interface RunOptions extends PlanOptions {
  /** How long servers stay suspended or followers stay down. */
  readonly seconds: number;
}

/** A round whose fault is over, but whose end time is not known yet. */
type Begun = Omit<Round, 'endedMs' | 'stallMs'>;

/** How long the load continues after the last round. */
const lastMs = 500;

export interface KillSite {
  readonly cluster: KillableServers;
  readonly workers: Workers;
  /** The history's clock. */
  readonly nowMs: () => number;
  /** Called when a round ends. */
  readonly onRound: (round: Round) => void;
}

/** Runs all rounds. Rejects if the cluster does not recover from a fault. */
export async function killRun(site: KillSite, options: RunOptions): Promise<Round[]> {
  const watch = new StallWatch();
  const rounds: Round[] = [];
  let begun: Begun | undefined;
  const finish = (endedMs: number): void => {
    const stallMs = watch.takeLongestMs();
    if (begun === undefined) return;
    const round = { ...begun, endedMs, stallMs };
    rounds.push(round);
    site.onRound(round);
  };
  try {
    for (const planned of plannedRounds(options)) {
      await sleep(planned.quietMs);
      begun = await play(site, planned, options, finish);
    }
    await sleep(lastMs);
    finish(site.nowMs());
  } finally {
    watch.stop();
    await site.workers.stop();
  }
  return rounds;
}

async function play(
  { cluster, nowMs }: KillSite,
  planned: PlannedRound,
  { seconds }: RunOptions,
  finishLast: (endedMs: number) => void,
): Promise<Begun> {
  const before = await cluster.caughtUp();
  const leader = numberOf(before.id);
  const follower = cluster.others(leader)[planned.follower]!;
  const beganMs = nowMs();
  finishLast(beganMs);
  const lastingMs = seconds * 1_000;
  const outage = await faults[planned.fault]({ cluster, leader, follower, lastingMs, nowMs });
  const after = await cluster.caughtUp();
  return {
    ...planned,
    beganMs,
    before: named(before),
    after: named(after),
    wholeMs: nowMs(),
    ...noted(outage),
  };
}

function named({ id, term }: ServerStatus): string {
  return `${id} in ${term}`;
}

function noted(outage: Span | undefined): { readonly outage?: Span } {
  return outage === undefined ? {} : { outage };
}

/**
 * Scenario that changes the membership repeatedly under load: first without faults, then with
 * kills.
 */
import { mkdirSync } from 'node:fs';
import { sleep, waitFor } from '../../../cli/polling.js';
import { addAppenders } from '../appending/addAppenders.js';
import { keys, Workers } from '../appending/workers.js';
import { gapMs, longestGap } from '../gaps.js';
import { History } from '../history.js';
import { numberOf, whileFounded } from '../killableServers.js';
import { Killer } from '../killer.js';
import type { KillOptions } from '../killOptions.js';
import { takeReadings } from '../readings.js';
import { StallWatch } from '../stallWatch.js';
import { countLines } from '../summary.js';
import type { Print } from '../trial.js';
import { verifyReadings } from '../verifyReadings.js';
import { ChangingCluster } from './changingCluster.js';
import { changeMembers, memberWords } from './memberCommand.js';
import { type MemberRound, memberLine, membersSummary, verifyMemberGaps } from './memberRounds.js';
import { memberStep, stepsPerCycle } from './memberSteps.js';

/** Before the first change, the processes warm up, and then the baseline gap is measured. */
const warmUpMs = 2_000;
const quietMs = 5_000;

/** Timeout for a client's acknowledgement while no fault is active. */
const answeredMsMax = 30_000;

interface Site {
  readonly cluster: ChangingCluster;
  readonly folder: string;
  readonly history: History;
  readonly workers: Workers;
  readonly watch: StallWatch;
  readonly print: Print;
}

interface Changed {
  /** The longest gap before the first change. */
  readonly quietGapMs: number;
  readonly rounds: readonly MemberRound[];
  readonly broken: readonly string[];
}

/** Returns a line for each violated guarantee. Data and logs go under `folder`. */
export async function membersRun(
  options: KillOptions,
  folder: string,
  print: Print,
): Promise<readonly string[]> {
  mkdirSync(folder);
  const cluster = await ChangingCluster.create(folder);
  const history = new History(() => performance.now());
  const { acknowledgedMs, sent } = history;
  return whileFounded(cluster, async () => {
    const watch = new StallWatch();
    const workers = new Workers({ history, seed: options.seed, pauseMs: options.pauseMs });
    print(`${addAppenders(workers, cluster, options.seed)}; seed ${options.seed}`);
    const site = { cluster, folder, history, workers, watch, print };
    let changed: Changed;
    try {
      changed = await changeAll(site, options);
    } finally {
      watch.stop();
      await workers.stop();
    }
    const { rounds, broken, quietGapMs } = changed;
    for (const line of ['', ...countLines(history), '']) print(line);
    for (const line of membersSummary(rounds, acknowledgedMs)) print(line);
    return [
      ...broken,
      ...verifyReadings(sent, await takeReadings(cluster, keys)),
      ...verifyMemberGaps(rounds, acknowledgedMs, quietGapMs),
    ];
  });
}

/** Runs one cycle of changes without kills, then changes with kills until the time is up. */
async function changeAll(site: Site, options: KillOptions): Promise<Changed> {
  const { cluster, history, print } = site;
  const rounds: MemberRound[] = [];
  const next = async (withKills: boolean): Promise<void> => {
    const round = { ...(await change(site, rounds.length)), withKills };
    rounds.push(round);
    print(memberLine(round, history.acknowledgedMs));
  };
  await waitFor('an acknowledgement', answeredMsMax, () => history.acknowledgedMs[0]);
  const quietGapMs = await quietGap(history);
  print(`gap ${quietGapMs.toFixed(0)} ms before the first change`);
  while (rounds.length < stepsPerCycle) await next(false);
  const killer = new Killer(cluster, options.seed);
  const endMs = performance.now() + options.changeSeconds * 1_000;
  try {
    while (performance.now() < endMs) await next(true);
  } finally {
    await killer.stop();
  }
  print(`${killer.kills} kills`);
  await cluster.caughtUp();
  return { quietGapMs, rounds, broken: await silentLines(site) };
}

/** Measures the longest gap of the undisturbed cluster, in ms. */
async function quietGap({ acknowledgedMs }: History): Promise<number> {
  await sleep(warmUpMs);
  const fromMs = performance.now();
  await sleep(quietMs);
  return gapMs(longestGap(acknowledgedMs, fromMs, performance.now()));
}

/** Makes one change, and waits for the removed server to exit. */
async function change(site: Site, number: number): Promise<Omit<MemberRound, 'withKills'>> {
  const { cluster, folder, watch } = site;
  const step = memberStep(number);
  const joining = await cluster.join(step.joining);
  const leader = numberOf((await cluster.leader()).id);
  const follower = cluster.others(leader)[0] ?? leader;
  const leaving = step.leaving && { leader, follower }[step.leaving];
  watch.takeLongestMs();
  const beganMs = performance.now();
  const refusals = await changeMembers(cluster, { joining, leaving }, folder, `change${number}`);
  cluster.changed([...cluster.members.filter((server) => server !== leaving), ...joining]);
  if (leaving !== undefined) await cluster.left(leaving);
  const words = memberWords({ joining, leaving }, (server) => cluster.addressOf(server));
  return {
    command: words.join(' ').replaceAll(/=[\d.:]+/gu, ''),
    size: cluster.members.length,
    tookLeader: leaving === leader,
    beganMs,
    endedMs: performance.now(),
    refusals,
    stallMs: watch.takeLongestMs(),
  };
}

/** Returns a violation if a client gets no acknowledgement after the faults have stopped. */
async function silentLines({ workers, history }: Site): Promise<readonly string[]> {
  const fromMs = performance.now();
  const silent = () => workers.names.filter((name) => history.lastMsOf(name) <= fromMs);
  const all = waitFor('', answeredMsMax, () => (silent().length === 0 ? true : undefined));
  return all.then(
    () => [],
    () => [`every client finds the cluster: violated: no response to ${silent().join(', ')}`],
  );
}

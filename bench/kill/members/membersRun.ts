/** Kill test that changes the membership under load, first without kills and then with them. */
import { sleep, waitFor } from '../../../cli/polling.js';
import { serverIndexOf, withCluster } from '../../harness/processCluster.js';
import type { Print } from '../../table.js';
import { addAppenders, tagKeys, Workers } from '../appending/workers.js';
import { gapMs, longestGap } from '../availabilityGaps.js';
import { AppendHistory } from '../history.js';
import type { KillOptions } from '../killOptions.js';
import { repeatUnderKills } from '../periodicKiller.js';
import { takeReadings } from '../readFinalValues.js';
import { retryCommand } from '../retryCommand.js';
import { outcomeLines } from '../summary.js';
import { StallMonitor, withCleanup } from '../trial.js';
import { verifyReadings } from '../verify.js';
import { ChangingCluster } from './changingCluster.js';
import {
  formatGapsAndRetries,
  type MemberRound,
  memberArgs,
  memberLine,
  memberStep,
  stepsPerCycle,
  verifyMemberGaps,
} from './memberRounds.js';

/** How long the load runs before the undisturbed cluster is measured as a baseline, in ms. */
const warmUpMs = 2_000;
const baselineMs = 5_000;

/** How long a client may wait for an acknowledgement while no fault is active. */
const ackTimeoutMs = 30_000;

interface RunContext {
  readonly cluster: ChangingCluster;
  readonly folder: string;
  readonly history: AppendHistory;
  readonly workers: Workers;
  readonly stallMonitor: StallMonitor;
  readonly print: Print;
}

/** Runs the scenario in `folder`, and returns a message for each violated guarantee. */
export async function runMembers(options: KillOptions, folder: string, print: Print) {
  const cluster = await ChangingCluster.create(folder);
  const history = new AppendHistory(() => performance.now());
  const { acknowledgedMs, sent } = history;
  return withCluster(cluster, async () => {
    const stallMonitor = new StallMonitor();
    const workers = new Workers({ history, seed: options.seed, pauseMs: options.pauseMs });
    print(`${addAppenders(workers, cluster, options.seed)}; seed ${options.seed}`);
    const context = { cluster, folder, history, workers, stallMonitor, print };
    const { rounds, violations, baselineGapMs } = await withCleanup(
      runChanges(context, options),
      () => {
        stallMonitor.stop();
        return workers.stop();
      },
    );
    for (const line of ['', ...outcomeLines(history), '']) print(line);
    for (const line of formatGapsAndRetries(rounds, acknowledgedMs)) print(line);
    return [
      ...violations,
      ...verifyReadings(sent, await takeReadings(cluster, tagKeys)),
      ...verifyMemberGaps(rounds, acknowledgedMs, baselineGapMs),
    ];
  });
}

/** Runs one cycle of membership changes without kills, then more with kills until time is up. */
async function runChanges(context: RunContext, options: KillOptions) {
  const { cluster, history, print } = context;
  const rounds: MemberRound[] = [];
  const runNextChange = async (withKills: boolean): Promise<void> => {
    const round = { ...(await runChange(context, rounds.length)), withKills };
    rounds.push(round);
    print(memberLine(round, history.acknowledgedMs));
  };
  await waitFor('an acknowledgement', ackTimeoutMs, () => history.acknowledgedMs[0]);
  const baselineGapMs = await measureBaselineGap(history);
  print(`gap ${baselineGapMs.toFixed(0)} ms before the first change`);
  while (rounds.length < stepsPerCycle) await runNextChange(false);
  print(`${await repeatUnderKills(cluster, options, () => runNextChange(true))} kills`);
  await cluster.waitUntilCaughtUp();
  return { baselineGapMs, rounds, violations: await verifyClientsRecover(context) };
}

/** Measures the longest time without an acknowledgement in the undisturbed cluster, in ms. */
async function measureBaselineGap({ acknowledgedMs }: AppendHistory): Promise<number> {
  await sleep(warmUpMs);
  const fromMs = performance.now();
  await sleep(baselineMs);
  return gapMs(longestGap(acknowledgedMs, fromMs, performance.now()));
}

/** Makes one membership change, and waits for the removed server to exit. */
async function runChange(context: RunContext, stepIndex: number) {
  const { cluster, folder, stallMonitor } = context;
  const step = memberStep(stepIndex);
  const joiningServers = await cluster.startJoiningServers(step.joining);
  const leader = serverIndexOf((await cluster.leader()).id);
  const follower = cluster.otherMembers(leader)[0] ?? leader;
  const leavingServer = step.leaving && { leader, follower }[step.leaving];
  stallMonitor.takeLongestMs();
  const beganMs = performance.now();
  const args = memberArgs({ joining: joiningServers, leaving: leavingServer }, (server) =>
    cluster.addressOf(server),
  );
  const errors = await retryCommand(args, cluster.memberPorts, folder, `change${stepIndex}`);
  cluster.setMembers([
    ...cluster.members.filter((server) => server !== leavingServer),
    ...joiningServers,
  ]);
  if (leavingServer !== undefined) await cluster.waitForExit(leavingServer);
  return {
    command: args.join(' ').replaceAll(/=[\d.:]+/gu, ''),
    memberCount: cluster.members.length,
    removedLeader: leavingServer === leader,
    beganMs,
    endedMs: performance.now(),
    errors,
    stallMs: stallMonitor.takeLongestMs(),
  };
}

/** Returns a violation if a client gets no acknowledgement after the faults have stopped. */
async function verifyClientsRecover({ workers, history }: RunContext): Promise<readonly string[]> {
  const fromMs = performance.now();
  const silentWorkers = () =>
    workers.names.filter((name) => history.lastAcknowledgedMsOf(name) <= fromMs);
  const hasRecovered = () => silentWorkers().length === 0 || undefined;
  if (await waitFor('', ackTimeoutMs, hasRecovered).catch(() => false)) return [];
  return [`every client finds the cluster: violated: no response to ${silentWorkers().join(', ')}`];
}

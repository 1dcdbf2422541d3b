/** The quiet period at the end of a run: no new faults start, and liveness is checked. */

import { maxOf } from '../machines/basics/arrays.js';
import type { ServerContext } from '../machines/state/context.js';
import { proposal } from '../machines/state/entry.js';
import { changeState } from '../machines/state/membershipChange.js';
import { type Halves, isQuorum } from '../machines/state/quorum.js';
import type { Clients } from './clients/clients.js';
import type { Operation } from './clients/operation.js';
import type { FaultScheduler } from './faults/faultScheduler.js';
import type { Host } from './host.js';
import type { MembershipTracker } from './membershipTracker.js';
import type { ActiveFaults } from './network/activeFaults.js';
import { type Observer, wholeCluster } from './observer.js';
import { leaderOf, type SimulatedServer } from './simulatedServer.js';

/** Interval between the proposals that probe for progress, in ms. */
const probeIntervalMs = 20;

/** The liveness check stops proposing to a server that has this many uncommitted entries. */
const uncommittedMax = 8;

/** How long pending client operations get to settle, in virtual ms. No client timeout is longer. */
const settleTimeoutMs = 2_000;

export interface QuietRun<C, R> {
  readonly nowMs: number;
  readonly isBroken: boolean;
  readonly hosts: readonly Host<C, R>[];
  readonly members: MembershipTracker;
  readonly activeFaults: ActiveFaults;
  readonly observer: Observer;
  readonly clients: Clients<C, R>;
  readonly faultScheduler: FaultScheduler<C, R>;
  runUntil(ms: number): void;
  /** Applies a change to this run, and records it so that forks replay it. */
  intervene(apply: (run: QuietRun<C, R>) => void): void;
}

/**
 * Runs the quiet period. It stops new faults, and waits for those that end within `quietMs` to
 * heal. If a connected quorum is left, it then checks in turn that:
 * - a new entry is committed within `quietMs`;
 * - any membership change completes within another `quietMs`;
 * - all client operations settle;
 * - the clients can stop.
 */
export function runQuietPeriod<C, R>(run: QuietRun<C, R>, quietMs: number): void {
  const { hosts, members, activeFaults, observer, clients } = run;
  const deadlineMs = run.nowMs + quietMs;
  let healedMs = run.nowMs;
  run.intervene(({ faultScheduler }) => {
    healedMs = Math.max(healedMs, faultScheduler.stop(deadlineMs));
  });
  run.runUntil(healedMs);
  const healthyServers = hosts.filter(({ isHealthy }) => isHealthy);
  const hasQuorum = () =>
    hasConnectedQuorum(healthyServers, activeFaults, members.voterSetsOf(healthyServers));
  if (run.isBroken || !hasQuorum()) return;
  const startMs = run.nowMs;
  const initialCommitIndex = highestCommitIndex(hosts);
  const hasProgress = () => highestCommitIndex(hosts) > initialCommitIndex;
  probeUntil(run, quietMs, hasProgress);
  // The servers of a group that has left the shard plan may have stopped meanwhile.
  const hasStopped = healthyServers.some(({ isRetired }) => isRetired) && !hasQuorum();
  if (run.isBroken || (hasStopped && !hasProgress())) return;
  const tookMs = hasProgress() ? run.nowMs - startMs : undefined;
  observer.ask(wholeCluster, (watch) => watch.leftAlone?.(tookMs));
  if (run.isBroken) return;
  probeUntil(run, quietMs, () => !hasJointConfiguration(hosts));
  // Check the quorum again: a pending membership change may have added unreachable members.
  if (!hasQuorum()) return;
  observer.ask(wholeCluster, (watch) => watch.changesOver?.(!hasJointConfiguration(hosts)));
  letClientsSettle(run);
  if (clients.unsettled.length === 0) {
    run.intervene((currentRun) => currentRun.clients.stop());
    letClientsSettle(run);
  }
  if (!run.isBroken) observer.ask(wholeCluster, (watch) => watch.stillWaiting?.(clients.unsettled));
}

/**
 * Proposes entries until `isDone` returns true or `maxMs` has passed. Servers with many uncommitted
 * entries are skipped. Otherwise a server with a slow disk would fall ever further behind and fail
 * the liveness check.
 */
function probeUntil<C, R>(run: QuietRun<C, R>, maxMs: number, isDone: () => boolean): void {
  const startMs = run.nowMs;
  for (let ms = 0; ms < maxMs && !isDone() && !run.isBroken; ms += probeIntervalMs) {
    run.intervene(({ hosts }) => {
      for (const { actor } of hosts) {
        if (uncommittedCount(actor?.snapshot?.context) < uncommittedMax) {
          actor?.propose(proposal('tick'), () => {});
        }
      }
    });
    run.runUntil(startMs + ms + probeIntervalMs);
  }
}

/**
 * Runs until no client operation is pending, or one has waited for `settleTimeoutMs`. The load may
 * continue into the quiet period, so an operation that is called later gets the same time.
 */
function letClientsSettle<C, R>(run: QuietRun<C, R>): void {
  const startMs = run.nowMs;
  const hasTimeLeft = ({ called }: Operation) =>
    run.nowMs < Math.max(startMs, called) + settleTimeoutMs;
  while (!run.isBroken) {
    const { unsettled } = run.clients;
    if (unsettled.length === 0 || !unsettled.every(hasTimeLeft)) return;
    run.runUntil(run.nowMs + probeIntervalMs);
  }
}

const uncommittedCount = (context: ServerContext | undefined): number =>
  context === undefined ? 0 : context.log.lastIndex - context.commitIndex;

function highestCommitIndex(hosts: readonly Host<any, any>[]): number {
  return maxOf(hosts.map(({ actor }) => actor?.snapshot?.context.commitIndex ?? 0));
}

function hasJointConfiguration(hosts: readonly Host<any, any>[]): boolean {
  const context = leaderOf(hosts)?.actor?.snapshot?.context;
  return context !== undefined && changeState(context.configuration) === 'joint';
}

/** Whether some quorum of healthy servers is fully connected in both directions. */
export function hasConnectedQuorum(
  servers: readonly Host<any, any>[],
  activeFaults: ActiveFaults,
  voterSets: Halves,
): boolean {
  const healthyVoters = servers.filter(
    ({ id, isHealthy }) => isHealthy && voterSets.some((voterSet) => voterSet.includes(id)),
  );
  const areConnected = ({ number: first }: SimulatedServer, { number: second }: SimulatedServer) =>
    activeFaults.reaches(first, second) && activeFaults.reaches(second, first);
  /** Whether adding servers from `candidates` can turn `clique` into a fully connected quorum. */
  const extendsToQuorum = (
    clique: readonly SimulatedServer[],
    candidates: readonly SimulatedServer[],
  ): boolean => {
    if (isQuorum(voterSets, (id) => clique.some((member) => member.id === id))) return true;
    return candidates.some((next, index) => {
      const connectsToClique = clique.every((member) => areConnected(member, next));
      return connectsToClique && extendsToQuorum([...clique, next], candidates.slice(index + 1));
    });
  };
  return extendsToQuorum([], healthyVoters);
}

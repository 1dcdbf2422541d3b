/**
 * Spreads the leaders of several groups evenly over the processes that host the groups. This
 * matters because a process has only one core for all the groups that it leads.
 *
 * A server that returns, or an election that no transfer caused, requests a balancing. The request
 * stays pending until this process leads two groups, so it also spreads a group that an automatic
 * hand-over brings later. A pending request can therefore undo an operator's transfer, once.
 */

import { rankSuccessors } from '../../../../actors/membership/successors.js';
import type { RaftEvent } from '../../../../actors/observing/raftEvents.js';
import type { Observable } from '../../../../actors/observing/rxjsImports.js';
import type { Status } from '../../../../actors/observing/status.js';
import { replayLagMs } from '../../../../actors/overload/applyLag.js';
import type { Clock } from '../../../../actors/time/clock.js';
import type { VersionsByServer } from '../../../../actors/versionStatus.js';
import type { ServerId } from '../../../../machines/state/entry.js';

/** What the balancer needs from a hosted group. */
export interface BalancedGroup {
  readonly name: string;
  readonly isLeader: boolean;
  leaderId(): ServerId | undefined;
  status(): Status;
  readonly events$: Observable<RaftEvent>;
  transfer(to: ServerId): void;
  /** The log time that a follower has stored but not applied, in ms. */
  applyLagMsOf?(follower: ServerId): number;
  pollVersions?(done: (servers: VersionsByServer) => void): void;
}

interface LeaderBalancerOptions {
  readonly id: ServerId;
  readonly groups: readonly BalancedGroup[];
  readonly clock: Clock;
}

/** A follower that has been silent for this long counts as down, in ms. */
const silenceMaxMs = 1_000;
/** A follower that lags by this many entries is not made leader, as clients would stall. */
const lagEntriesMax = 1_000;
/** How long to wait after an election, in ms, so that failed followers can be recognized. */
const settleDelayMs = 1_500;

export class LeaderBalancer {
  readonly #options: LeaderBalancerOptions;
  /** When balancing was last triggered, in monotonic ms. Undefined if no balancing is pending. */
  #triggeredMs: number | undefined;
  /**
   * The followers that could take over as leader, as of the last call of `balance`. Undefined if
   * this process led no group then.
   */
  #availableFollowers: ReadonlySet<ServerId> | undefined;

  constructor(options: LeaderBalancerOptions) {
    this.#options = options;
    for (const { events$ } of options.groups) {
      let isUnplanned = false;
      events$.subscribe((event) => {
        if (event.type === 'electionStarted') isUnplanned = event.reason !== 'transfer';
        if (event.type !== 'electionWon') return;
        // A transfer only postpones a pending balancing, since the old leader may be about to stop.
        if (isUnplanned || this.#triggeredMs !== undefined) this.scheduleBalancing();
      });
    }
  }

  /**
   * Transfers the leadership of one group to the server that leads the fewest groups. This happens
   * only if this server leads at least two groups more than that server.
   */
  balance(): void {
    const { groups, clock } = this.#options;
    const ledGroups = groups.filter(({ isLeader }) => isLeader);
    const available = availableFollowers(ledGroups);
    const previouslyAvailable = this.#availableFollowers ?? available;
    if ([...available].some((server) => !previouslyAvailable.has(server))) this.scheduleBalancing();
    this.#availableFollowers = ledGroups.length === 0 ? undefined : available;
    const isNotDue = clock.monotonicMs() < (this.#triggeredMs ?? Infinity) + settleDelayMs;
    if (isNotDue || ledGroups.length < 2) return;
    const group = ledGroups[0]!;
    if (group.pollVersions === undefined || group.status().versions === undefined)
      return this.#transferToOneOf([...available]);
    this.scheduleBalancing();
    const own = group.status().versions!.chartSets ?? [];
    pollCandidates(ledGroups, available, (servers) => {
      // A follower that has not responded may be restarting, so wait for the next round.
      if ([...servers].some(([id, versions]) => available.has(id) && !versions)) return;
      const { willing } = rankSuccessors(
        new Map([...available].map((id) => [id, servers.get(id)])),
        (versions) => versions?.chartSets?.some((it) => own.includes(it)) !== false,
      );
      this.#transferToOneOf(willing);
    });
  }

  #transferToOneOf(servers: readonly ServerId[]): void {
    const { id, groups } = this.#options;
    const leaders = groups.map((group) => group.leaderId());
    // Wait until every group has a leader. Until then, the number of leaders per server may change.
    if (leaders.includes(undefined)) return;
    const leaderCountOf = (server: ServerId) =>
      leaders.filter((leader) => leader === server).length;
    const [leastLoaded] = servers.toSorted(
      (a, b) => leaderCountOf(a) - leaderCountOf(b) || (a < b ? -1 : 1),
    );
    this.#triggeredMs = undefined;
    if (leastLoaded === undefined || leaderCountOf(id) - leaderCountOf(leastLoaded) < 2) return;
    // Schedule another round of balancing, since more transfers may be needed.
    this.scheduleBalancing();
    const group = groups.findLast(
      (it) => it.isLeader && it.status().followers[leastLoaded] !== undefined,
    );
    if ((group?.applyLagMsOf?.(leastLoaded) ?? 0) < replayLagMs) group?.transfer(leastLoaded);
  }

  scheduleBalancing(): void {
    this.#triggeredMs = this.#options.clock.monotonicMs();
  }
}

/** Polls one group after another until the polls have covered all candidates. */
function pollCandidates(
  [group, ...others]: readonly BalancedGroup[],
  candidates: ReadonlySet<ServerId>,
  done: (servers: VersionsByServer) => void,
  known: VersionsByServer = new Map(),
): void {
  const isComplete = [...candidates].every((id) => known.has(id));
  if (isComplete || !group?.isLeader || group.pollVersions === undefined) return done(known);
  group.pollVersions((servers) =>
    pollCandidates(others, candidates, done, new Map([...known, ...servers])),
  );
}

/** Returns the servers that are responsive and caught up in every led group in which they vote. */
function availableFollowers(ledGroups: readonly BalancedGroup[]): ReadonlySet<ServerId> {
  const [available, unavailable] = [new Set<ServerId>(), new Set<ServerId>()];
  for (const group of ledGroups) {
    const { members, followers } = group.status();
    for (const { id, role } of members) {
      const follower = followers[id];
      if (role !== 'voter' || follower === undefined) continue;
      // `silentMs` alone is not enough: it starts at 0 for a follower that has never responded.
      const isResponsive = follower.state === 'replicating' && follower.silentMs < silenceMaxMs;
      if (isResponsive && follower.lagEntries < lagEntriesMax) available.add(id);
      else unavailable.add(id);
    }
  }
  return new Set([...available].filter((id) => !unavailable.has(id)));
}

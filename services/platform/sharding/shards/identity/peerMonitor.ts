/**
 * Runs on a group's leader, and compares the group with its peers (`groupIdentity.ts`):
 *
 * - Anti-entropy. The planner polls every group, and every group polls the planner. The side with
 *   the older plan adopts the newer one. So a group that has forgotten its peers hears from them.
 * - A new leader also polls each other group once. If its own group has missed plans and serves a
 *   shard that another group serves, it was restored from an old copy, and starts a recovery.
 * - The leader of a recovering group waits until all groups answer with the same plan, finishes the
 *   transactions that the rollback has interrupted, and asks the planner to reconcile ownership.
 */

import type { Cancel, Clock } from '../../../../../actors/time/clock.js';
import { backoffMs } from '../../../../../actors/time/retry.js';
import { clipRanges, type Shards, subtractRange } from '../../shardable/shardRanges.js';
import { planErrors } from '../planErrors.js';
import {
  isMember,
  lastRecoveryOf,
  pendingRecoveryOf,
  type ShardConfiguration,
} from '../shardConfiguration.js';
import type { ShardStatus } from '../shardStatus.js';
import { describeLosses } from './describeLosses.js';
import { isRecovering, memberNames } from './groupIdentity.js';
import { type GroupPeers, requestFromAll } from './groupPeers.js';
import { finishOrphans, type GroupLock, locksInvolving } from './orphanedTransactions.js';
import { hasProvisionalPlan, mustAdopt, uncomparedGroups } from './provisionalPlan.js';

export interface PeerMonitorOptions {
  readonly group: string;
  readonly clock: Clock;
  /** Returns the status of the leader's own group. */
  readonly status: () => ShardStatus;
  readonly peers: GroupPeers;
  readonly randomId: () => string;
  /** The plural word for shards in messages, such as `slots`. */
  readonly noun: string;
  readonly log: (line: string) => void;
}

/**
 * How long a recovered group that knows no other group waits to be polled by one, in ms. Other
 * groups may exist even so, because the entries in which they joined may have been lost.
 */
const discoveryWaitMs = 2_500;

export class PeerMonitor {
  readonly #options: PeerMonitorOptions;
  readonly #electedMs: number;
  /** The number of the plan that the group knew when this leader was elected. */
  readonly #planAtElection: number;
  readonly #pollsInFlight = new Set<string>();
  readonly #polledGroups = new Set<string>();
  #nextPollMs = 0;
  #isRoundInFlight = false;
  /** The transaction locks that were seen in the previous polling round of the recovery. */
  #knownLocks: readonly GroupLock[] = [];
  #lastObstacle = '';
  #wasRecovering = false;
  #cancelTimer: Cancel;
  #isStopped = false;

  constructor(options: PeerMonitorOptions) {
    this.#options = options;
    this.#electedMs = options.clock.monotonicMs();
    this.#planAtElection = options.status().plan.number;
    this.#cancelTimer = options.clock.schedule(0, () => this.#run());
  }

  stop(): void {
    this.#isStopped = true;
    this.#cancelTimer();
  }

  #run(): void {
    const { clock, group } = this.#options;
    const status = this.#options.status();
    const { plan } = status;
    const mustReconcile = isRecovering(status) && (plan.number === 0 || isMember(plan, group));
    const intervalMs = mustReconcile ? backoffMs('proposal') : backoffMs('background') / 4;
    this.#cancelTimer = clock.schedule(intervalMs, () => this.#run());
    if (this.#wasRecovering && status.recovery === undefined) this.#logOutcome(plan);
    this.#wasRecovering = mustReconcile;
    if (mustReconcile && !this.#isRoundInFlight) this.#beginRecoveryRound(status);
    if (clock.monotonicMs() < this.#nextPollMs || !isMember(plan, group)) return;
    this.#nextPollMs = clock.monotonicMs() + backoffMs('background');
    for (const peer of memberNames(plan)) {
      const isDue = [group, peer].includes(plan.planner!) || !this.#polledGroups.has(peer);
      if (peer !== group && isDue && !this.#pollsInFlight.has(peer)) this.#poll(peer);
    }
  }

  #logOutcome(plan: ShardConfiguration): void {
    const { noun, log } = this.#options;
    this.#lastObstacle = '';
    const reconciled = lastRecoveryOf(plan)?.reconciled;
    if (reconciled === undefined) return;
    log(`has reconciled its ${noun} with the other groups, and serves again`);
    for (const line of describeLosses(reconciled, noun)) log(line);
  }

  #poll(peer: string): void {
    const before = this.#options.status();
    this.#pollsInFlight.add(peer);
    this.#exchangePlans(peer, (theirs) => {
      this.#pollsInFlight.delete(peer);
      if (theirs === undefined) return;
      if (!this.#polledGroups.has(peer)) this.#checkForRollback(before, peer, theirs);
      this.#polledGroups.add(peer);
    });
  }

  /** Fetches a group's status. If one side has an older plan, sends it the newer one. */
  #exchangePlans(peer: string, done: (status: ShardStatus | undefined) => void): void {
    const { group, peers, status } = this.#options;
    peers.status(peer, (theirs) => {
      if (this.#isStopped) return;
      if (theirs === undefined) return done(undefined);
      const finish = () => {
        if (this.#isStopped) return;
        this.#recordComparison(peer, theirs);
        done(theirs);
      };
      const follow = (follower: string, configuration: ShardConfiguration) =>
        peers.control(follower, { order: 'follow', configuration }, finish);
      const ours = status();
      if (mustAdopt([group, ours], [peer, theirs])) follow(group, theirs.plan);
      else if (mustAdopt([peer, theirs], [group, ours])) follow(peer, ours.plan);
      else finish();
    });
  }

  #recordComparison(peer: string, theirs: ShardStatus): void {
    const { group, peers, status } = this.#options;
    const ours = status();
    if (!uncomparedGroups(group, ours).includes(peer) || mustAdopt([group, ours], [peer, theirs]))
      return;
    peers.control(group, { order: 'compared', id: ours.recovery!.id, group: peer }, () => {});
  }

  /** Starts a recovery if a peer serves our shards. Our status `before` predates `theirs`. */
  #checkForRollback(before: ShardStatus, peer: string, theirs: ShardStatus): void {
    const { group, peers, status, randomId, noun, log } = this.#options;
    const { identity, nextMove, recovery } = status();
    const isComparable = identity !== undefined && nextMove === before.nextMove;
    if (!isComparable || recovery !== undefined || theirs.recovery !== undefined) return;
    if (this.#planAtElection >= theirs.plan.number) return;
    const assignedElsewhere = theirs.plan.ranges.filter((range) => range.group !== group);
    const [disputed] = servedShards(before)
      .flatMap((shards) => clipRanges(servedShards(theirs), shards))
      .filter((shards) => clipRanges(assignedElsewhere, shards).length > 0);
    if (disputed === undefined) return;
    const shardsText = `${noun} ${disputed.first} to ${disputed.last}`;
    log(`${peer} also owns ${shardsText}: ${group} seems to be restored from an old copy`);
    peers.control(group, { order: 'recover', id: randomId(), disputed }, (verdict) => {
      if (verdict === undefined) this.#polledGroups.delete(peer);
    });
  }

  #beginRecoveryRound(status: ShardStatus): void {
    const { plan } = status;
    const { clock, group } = this.#options;
    const names = plan.number === 0 ? [group] : memberNames(plan);
    if (names.length === 1 && clock.monotonicMs() < this.#electedMs + discoveryWaitMs) return;
    this.#isRoundInFlight = true;
    requestFromAll<ShardStatus | undefined>(
      names,
      (name, done) => this.#exchangePlans(name, done),
      (responses) =>
        this.#advanceRecovery(status, responses, () => {
          this.#isRoundInFlight = false;
        }),
    );
  }

  /** Takes the next recovery step. `before` is this group's status before the polling round. */
  #advanceRecovery(
    before: ShardStatus,
    responses: ReadonlyMap<string, ShardStatus | undefined>,
    done: () => void,
  ): void {
    const { group, peers } = this.#options;
    const [plan, { id }] = [before.plan, before.recovery!];
    const obstacle = recoveryObstacle(plan, responses);
    if (obstacle !== undefined) {
      if (obstacle !== this.#lastObstacle) this.#options.log(`serves nothing yet: ${obstacle}`);
      this.#lastObstacle = obstacle;
      return done();
    }
    const statuses = responses as ReadonlyMap<string, ShardStatus>;
    const { recovery } = statuses.get(group)!;
    if ([...statuses].some((peer) => mustAdopt([group, { ...before, recovery }], peer)))
      return done();
    if (recovery?.id !== id) return done();
    if (recovery.isSettled !== true) return this.#finishTransactions(id, plan, statuses, done);
    const planner = statuses.get(plan.planner!);
    if (planner === undefined || hasProvisionalPlan(plan.planner!, planner)) return done();
    const mustTakeOver = isRecovering(planner) && planner.recovery!.hasTakenOver !== true;
    if (pendingRecoveryOf(plan) !== undefined && !mustTakeOver) return done();
    const amendment = { type: 'reconcile', plan: plan.number } as const;
    peers.control(plan.planner!, { order: 'amend', amendment }, done);
  }

  #finishTransactions(
    id: string,
    plan: ShardConfiguration,
    statuses: ReadonlyMap<string, ShardStatus>,
    done: () => void,
  ): void {
    const { group, peers, log } = this.#options;
    const earlierLocks = this.#knownLocks;
    this.#knownLocks = locksInvolving(group, statuses);
    if (this.#knownLocks.length === 0) peers.control(group, { order: 'settle', id }, done);
    else finishOrphans({ peers, plan, statuses, earlierLocks, log }, done);
  }
}

/** The shards that a group owns and is not moving. */
export function servedShards({ owned, open }: ShardStatus): readonly Shards[] {
  return open.reduce<readonly Shards[]>(subtractRange, owned);
}

/** Returns why shard ownership cannot be reconciled yet, or undefined if it can. */
export function recoveryObstacle(
  { planner }: ShardConfiguration,
  statuses: ReadonlyMap<string, ShardStatus | undefined>,
): string | undefined {
  for (const [name, status] of statuses) {
    if (status === undefined)
      return `${name} does not answer, and every group must report what it owns`;
    const movesToRecovered = status.open.some(({ to }) => statuses.get(to)?.recovery !== undefined);
    if (status.identity === undefined && (name === planner || movesToRecovered))
      return planErrors.needsUpgrade(name);
  }
  return undefined;
}

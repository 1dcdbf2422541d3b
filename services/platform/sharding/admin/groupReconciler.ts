/**
 * A reconciliation loop for the groups of a process. It adds new groups to the plan, keeps the
 * recorded addresses of servers up to date, and balances leaders across processes.
 */

import type { MembersReport } from '../../../../actors/membersFormat.js';
import type { Cancel, Clock } from '../../../../actors/time/clock.js';
import { backoffMs } from '../../../../actors/time/retry.js';
import type { ServerId } from '../../../../machines/state/entry.js';
import type { ShardOrder } from '../shards/controlCommands.js';
import type { ShardsEvent } from '../shards/planning/nextConfiguration.js';
import { addressesOf, isMember, type ShardConfiguration } from '../shards/shardConfiguration.js';
import type { ShardStatus } from '../shards/shardStatus.js';
import { groupNumber } from './groupName.js';
import { voterAddressesIn } from './hostedGroupIdentities.js';
import { type BalancedGroup, LeaderBalancer } from './leaderBalancer.js';

/** What the reconciler needs from a hosted group. */
export interface ReconciledGroup extends BalancedGroup {
  shardStatus(): ShardStatus;
  /** Reports the group's members, using the addresses from this server's startup options. */
  members?(done: (report: MembersReport | undefined) => void): void;
  /** Submits a shard control command. `done` receives an error if it failed. */
  submitControl(command: ShardOrder, done: (error: string | undefined) => void): void;
}

export interface GroupReconcilerOptions {
  /** This process's server id, which is the same in each group. */
  readonly id: ServerId;
  /** The `host:port` at which Redis clients reach this process. */
  readonly redisAddress: string;
  /** Whether the process listens at that address. It does so once all its groups have started. */
  readonly isListening: () => boolean;
  readonly groups: readonly ReconciledGroup[];
  readonly clock: Clock;
  /** Returns the newest plan (assignment of slots to groups) known to this process. */
  readonly plan: () => ShardConfiguration;
  readonly changePlan: (event: ShardsEvent, done: (error: string | undefined) => void) => void;
  /** Whether a hosted group runs at new addresses, which are not recorded as it may be a copy. */
  readonly isDisplaced?: () => boolean;
  readonly log: (line: string) => void;
}

const passIntervalMs = 250;

/**
 * How long to wait for all new groups to elect a leader, in ms. After this time, the groups that
 * have a leader join the plan without the others. Waiting pays off because fewer slots move when
 * groups join together.
 */
const joinWaitMs = 10_000;

/** Number of consecutive failures after which an action is logged. */
const failuresBeforeLogging = 3;

export class GroupReconciler {
  readonly #options: GroupReconcilerOptions;
  readonly #balancer: LeaderBalancer;
  /** When each action may next be attempted, in monotonic ms. Infinity while it is running. */
  readonly #nextAttemptMs = new Map<string, number>();
  /** Consecutive failures of each action. A few are normal, for example during an election. */
  readonly #failureCounts = new Map<string, number>();
  #newGroupsSinceMs: number | undefined;
  #cancelNextPass: Cancel | undefined;
  #isStopped = false;

  constructor(options: GroupReconcilerOptions) {
    this.#options = options;
    this.#balancer = new LeaderBalancer(options);
  }

  /** Reconciles the groups at regular intervals until `stop` is called. */
  start(): void {
    if (this.#isStopped) return;
    this.#reconcile();
    this.#cancelNextPass = this.#options.clock.schedule(passIntervalMs, () => this.start());
  }

  stop(): void {
    this.#isStopped = true;
    this.#cancelNextPass?.();
  }

  #reconcile(): void {
    const { groups, plan: newestPlan } = this.#options;
    const plan = newestPlan();
    if (groups.length > 1) {
      this.#joinNewGroups(plan);
      this.#balancer.balance();
    }
    if (plan.number === 0) return;
    for (const group of groups) {
      if (this.#options.isListening()) this.#announce(group);
      if (!group.isLeader) continue;
      // After a relocation, the log's addresses may be outdated, so record those actually in use.
      if (plan.epoch === undefined) this.#updateAddresses(group, plan, voterAddresses(group));
      else {
        group.members?.((report) => {
          if (report?.wanted.length === 0)
            this.#updateAddresses(group, plan, voterAddressesIn(report));
        });
      }
      this.#removeStaleAddress(group);
    }
  }

  /**
   * Adds the new hosted groups to the plan. The process that leads the first group does this. Its
   * server of a new group may be down, so that group's leader steps in after `joinWaitMs`.
   */
  #joinNewGroups(plan: ShardConfiguration): void {
    const { groups, clock } = this.#options;
    const [first] = groups;
    const isNew = (group: ReconciledGroup) =>
      group.shardStatus().plan.number === 0 && !isMember(plan, group.name);
    const newGroups = groups.filter(isNew);
    const mayChangePlan = plan.number > 0 || groupNumber(first!.name) === 1;
    const isResponsible = first!.isLeader || newGroups.some(({ isLeader }) => isLeader);
    if (newGroups.length === 0 || !isResponsible || !mayChangePlan) {
      this.#newGroupsSinceMs = undefined;
      return;
    }
    this.#newGroupsSinceMs ??= clock.monotonicMs();
    const groupsWithLeader = newGroups.filter((group) => group.leaderId() !== undefined);
    const hasWaitExpired = clock.monotonicMs() >= this.#newGroupsSinceMs + joinWaitMs;
    // A single group needs no plan, so the first group waits until a second one can join.
    if (groupsWithLeader.every((group) => group === first)) return;
    const mayJoinEarly = first!.isLeader && groupsWithLeader.length === newGroups.length;
    if (!mayJoinEarly && !hasWaitExpired) return;
    const joiningGroups = groupsWithLeader.map((group) => [group.name, voterAddresses(group)]);
    this.attemptAction('new groups cannot join yet', (done) =>
      this.#options.changePlan({ type: 'join', groups: Object.fromEntries(joiningGroups) }, done),
    );
  }

  /** Records in the group's log this process's Redis address, and whether it is the leader. */
  #announce(group: ReconciledGroup): void {
    const { id: server, redisAddress } = this.#options;
    const { isLeader } = group;
    const { fronts, leader, plan } = group.shardStatus();
    const isUpToDate = fronts[server] === redisAddress && (!isLeader || leader === server);
    // A group accepts no announcement before it has received a plan.
    if (group.leaderId() === undefined || isUpToDate || plan.number === 0) return;
    this.attemptAction(`cannot record the announced address in ${group.name}`, (done) =>
      group.submitControl({ order: 'announce', server, front: redisAddress, isLeader }, done),
    );
  }

  /** Deletes the Redis address of a removed server, so that clients are not redirected to it. */
  #removeStaleAddress(group: ReconciledGroup): void {
    const { members, membersWanted } = group.status();
    const isMember = (server: ServerId) => members.some(({ id }) => id === server);
    const removedServer = Object.keys(group.shardStatus().fronts).find(
      (server) => !isMember(server),
    );
    if (removedServer === undefined || membersWanted.length > 0) return;
    this.attemptAction(
      `cannot delete the announced address of ${removedServer} in ${group.name}`,
      (done) => group.submitControl({ order: 'announce', server: removedServer, front: '' }, done),
    );
  }

  /** Updates the group's addresses in the plan after a membership change. */
  #updateAddresses(
    group: ReconciledGroup,
    plan: ShardConfiguration,
    voters: readonly string[],
  ): void {
    const { name } = group;
    const plannedAddresses = addressesOf(plan, name);
    const isUpToDate =
      voters.length === plannedAddresses.length &&
      voters.every((address) => plannedAddresses.includes(address));
    if (isUpToDate || voters.length === 0 || !isMember(plan, name)) return;
    if (this.#options.isDisplaced?.() === true) return;
    const groups = { [name]: voters };
    this.attemptAction(`cannot update the addresses of ${name} in the plan`, (done) =>
      this.#options.changePlan({ type: 'locate', groups }, done),
    );
  }

  /** Starts an action, unless it is running or backing off. `failureText` names it in the log. */
  attemptAction(
    failureText: string,
    run: (done: (error: string | undefined) => void) => void,
  ): void {
    const { clock, log } = this.#options;
    if ((this.#nextAttemptMs.get(failureText) ?? 0) > clock.monotonicMs()) return;
    this.#nextAttemptMs.set(failureText, Number.POSITIVE_INFINITY);
    run((error) => {
      const hasFailed = error !== undefined;
      this.#nextAttemptMs.set(
        failureText,
        hasFailed ? clock.monotonicMs() + backoffMs('repair') : 0,
      );
      const failureCount = hasFailed ? (this.#failureCounts.get(failureText) ?? 0) + 1 : 0;
      this.#failureCounts.set(failureText, failureCount);
      if (failureCount === failuresBeforeLogging) log(`${failureText}: ${error}; retrying`);
    });
  }
}

function voterAddresses(group: ReconciledGroup): readonly string[] {
  const status = group.status();
  return status.membersWanted.length > 0 ? [] : voterAddressesIn(status);
}

/**
 * Broadcasts the shard plan. The broadcaster runs on the leader of the planner, which is the group
 * that holds the plan. It also runs on the leader of a group that has just handed the planner role
 * over. Each group receives a plan once. While groups are leaving or a lost group is being
 * recovered, the broadcaster also polls all groups for their shards.
 */

import type { LeaderContext } from '../../../../../actors/applying/leaderContext.js';
import type { Cancel } from '../../../../../actors/time/clock.js';
import { backoffMs } from '../../../../../actors/time/retry.js';
import type { ShardOrder } from '../controlCommands.js';
import { isRecovering } from '../identity/groupIdentity.js';
import { hasProvisionalPlan } from '../identity/provisionalPlan.js';
import type { ShardCodec } from '../shardCodec.js';
import { isMember, pendingRecoveryOf, type ShardConfiguration } from '../shardConfiguration.js';
import type { ShardStatus } from '../shardStatus.js';
import type { ShardsEvent } from './nextConfiguration.js';
import type { PlanExchange } from './planExchange.js';

export interface PlanBroadcasterOptions<C> {
  readonly leaderContext: LeaderContext<C>;
  readonly group: string;
  readonly codec: ShardCodec<C, unknown>;
  readonly exchange: Pick<PlanExchange<C>, 'sendPlan'>;
  /** Returns this group's status with its transactions, as the other groups report theirs. */
  readonly status: () => ShardStatus;
  /** Called when every group has received the plan or failed to respond. */
  readonly onBroadcast: () => void;
}

/** How long an unresponsive group may delay rebalancing, in ms. */
const broadcastTimeoutMs = 1_000;

export class PlanBroadcaster<C> {
  readonly #options: PlanBroadcasterOptions<C>;
  #plan: ShardConfiguration | undefined;
  /** Each group's latest response to the current plan. Undefined if it did not respond. */
  readonly #statusByGroup = new Map<string, ShardStatus | undefined>();
  /** The leaving groups that had no shards in the previous poll. */
  #emptyGroups: readonly string[] = [];
  readonly #timers = new Set<Cancel>();
  #isAwaitingResponses = true;
  #isPollScheduled = false;
  #pollCount = 0;
  #isStopped = false;

  constructor(options: PlanBroadcasterOptions<C>) {
    this.#options = options;
    this.reconcile();
  }

  /**
   * Whether every group has received the plan or failed to respond. Shard moves wait for the
   * broadcast to complete. If this group is lost later, the other groups then know every group that
   * may own shards.
   */
  get isBroadcastComplete(): boolean {
    return (
      !this.#isAwaitingResponses ||
      this.#otherMembers().every((group) => this.#statusByGroup.has(group))
    );
  }

  /** Broadcasts the plan if it has changed. Call after applying a control command or a snapshot. */
  reconcile(): void {
    const { group } = this.#options;
    const status = this.#options.status();
    const { plan } = status;
    const isAuthor = plan.planner === group || plan.passedOnBy === group;
    const planToSend = isAuthor && !hasProvisionalPlan(group, status) ? plan : undefined;
    if (planToSend !== undefined && planToSend === this.#plan) return;
    this.#cancelTimers();
    this.#plan = planToSend;
    this.#statusByGroup.clear();
    this.#emptyGroups = [];
    this.#pollCount = 0;
    this.#isAwaitingResponses = this.#plan !== undefined;
    if (this.#plan === undefined) return;
    for (const group of this.#recipients()) this.#sendPlan(group);
    // Check right away whether a drain or recovery is complete, because there may be no other group
    // to wait for.
    this.#schedule(0, () => this.#evaluateReports());
    this.#schedule(broadcastTimeoutMs, () => {
      this.#isAwaitingResponses = false;
      this.#options.onBroadcast();
    });
  }

  stop(): void {
    this.#isStopped = true;
    this.#cancelTimers();
  }

  #cancelTimers(): void {
    for (const cancel of this.#timers) cancel();
    this.#timers.clear();
    this.#isPollScheduled = false;
  }

  #otherMembers(): readonly string[] {
    const { groups = {}, leaving = {} } = this.#plan ?? {};
    const names = [...Object.keys(groups), ...Object.keys(leaving)];
    return names.filter((name) => name !== this.#options.group);
  }

  /** Returns the groups to send the plan to. Lost groups are included, in case they come back. */
  #recipients(): readonly string[] {
    return [...this.#otherMembers(), ...Object.keys(this.#plan?.lost ?? {})];
  }

  #sendPlan(group: string, retryCount = 0): void {
    const plan = this.#plan;
    this.#options.exchange.sendPlan(group, (status) => {
      if (this.#isStopped || this.#plan !== plan) return;
      const isNewResponse = status !== undefined || !this.#statusByGroup.has(group);
      if (isNewResponse) this.#statusByGroup.set(group, status);
      if (status === undefined) {
        this.#schedule(backoffMs('planBroadcast', retryCount), () =>
          this.#sendPlan(group, retryCount + 1),
        );
      }
      if (!isNewResponse) return;
      this.#evaluateReports();
      if (this.isBroadcastComplete) this.#options.onBroadcast();
    });
  }

  #schedule(ms: number, run: () => void): void {
    const cancel = this.#options.leaderContext.clock.schedule(ms, () => {
      this.#timers.delete(cancel);
      run();
    });
    this.#timers.add(cancel);
  }

  /**
   * Does nothing until all groups have reported their shards. Then proposes the event that ends a
   * recovery or marks leaving groups as empty, if such an event is due. Finally schedules the next
   * poll.
   */
  #evaluateReports(): void {
    const { leaderContext, codec, group, status } = this.#options;
    const { planner, leaving = {} } = this.#plan!;
    const needsReports =
      pendingRecoveryOf(this.#plan!) !== undefined || Object.keys(leaving).length > 0;
    if (planner !== group || !needsReports || this.#isPollScheduled) return;
    const reports = this.#otherMembers().map(
      (name) => [name, this.#statusByGroup.get(name)] as const,
    );
    if (reports.some(([, report]) => report === undefined)) return;
    const statuses = new Map([
      [group, status()],
      ...(reports as (readonly [string, ShardStatus])[]),
    ]);
    const command = nextPlanChange(this.#plan!, statuses, this.#emptyGroups);
    if (command !== undefined) leaderContext.propose(codec.order(command));
    const emptyGroups = Object.keys(leaving).filter((name) => isEmpty(statuses.get(name)));
    const needsConfirmation = emptyGroups.some((name) => !this.#emptyGroups.includes(name));
    this.#emptyGroups = emptyGroups;
    this.#isPollScheduled = true;
    this.#schedule(needsConfirmation ? 0 : backoffMs('planReports', this.#pollCount), () => {
      this.#pollCount++;
      this.#isPollScheduled = false;
      for (const [name] of reports) this.#statusByGroup.delete(name);
      for (const [name] of reports) this.#sendPlan(name);
      this.#evaluateReports();
    });
  }
}

function nextPlanChange(
  plan: ShardConfiguration,
  statuses: ReadonlyMap<string, ShardStatus>,
  emptyGroups: readonly string[],
): ShardOrder | undefined {
  const { planner } = plan;
  const recoveryNumber = pendingRecoveryOf(plan);
  const hasRecoveringGroup = [...statuses.values()].some(isRecovering);
  if (recoveryNumber === undefined) {
    // A recovering group may seem drained only because it has forgotten its shards.
    const event = hasRecoveringGroup ? undefined : drainedEvent(statuses, emptyGroups);
    return event && { order: 'plan', event };
  }
  // Wait for moves between healthy groups. Their source still reports shards that it may be about
  // to drop, and that the destination may have passed on to a lost group.
  const isIntact = (group: string) => isMember(plan, group) && !isRecovering(statuses.get(group)!);
  const hasIntactMove = [...statuses].some(
    ([name, { open }]) => isIntact(name) && open.some(({ to }) => isIntact(to)),
  );
  if (hasIntactMove) return undefined;
  if (!hasRecoveringGroup || statuses.get(planner!)!.identity === undefined)
    return { order: 'plan', event: recoveryEvent(statuses, recoveryNumber) };
  // Ending any other move by a plan needs feature level 4.
  const isReady = ({ recovery, identity, open }: ShardStatus) =>
    recovery === undefined
      ? open.every(({ to }) => !isIntact(to) && (identity !== undefined || !isMember(plan, to)))
      : recovery.isSettled === true;
  if (![...statuses.values()].every(isReady)) return undefined;
  const reports = [...statuses].map(([name, { owned, open, recovery, nextMove }]) => [
    name,
    { owned, open, recovery, nextMove },
  ]);
  const amendment = {
    type: 'reconciled',
    seeking: recoveryNumber,
    reports: Object.fromEntries(reports),
  } as const;
  return { order: 'amend', amendment };
}

function recoveryEvent(
  statuses: ReadonlyMap<string, ShardStatus>,
  recoveryNumber: number,
): ShardsEvent {
  const shardsByGroup = [...statuses].map(([name, { owned, open }]) => [name, { owned, open }]);
  return { type: 'found', seeking: recoveryNumber, has: Object.fromEntries(shardsByGroup) };
}

function isEmpty({ owned = [], open = [] }: Partial<ShardStatus> = {}): boolean {
  return owned.length + open.length === 0;
}

/**
 * Returns an `emptied` event for those of `emptyGroups` that no move or transaction needs. They
 * must have been empty before any of `statuses` was taken. A transaction that these reports miss
 * has then begun too late for such a group to commit it.
 */
function drainedEvent(
  statuses: ReadonlyMap<string, ShardStatus>,
  emptyGroups: readonly string[],
): ShardsEvent | undefined {
  const neededGroups = new Set(
    [...statuses.values()].flatMap(({ open, transactions = [] }) => [
      ...open.map(({ to }) => to),
      ...transactions.flatMap(({ from, groups = [] }) => [from, ...groups]),
    ]),
  );
  const groups = emptyGroups.filter(
    (name) => isEmpty(statuses.get(name)) && !neededGroups.has(name),
  );
  return groups.length === 0 ? undefined : { type: 'emptied', groups };
}

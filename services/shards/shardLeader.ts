/** The sharding duties of a group's leader: moving, rebalancing and broadcasting the plan. */
import type { Office } from '../../actors/applying/leaderContext.js';
import type { Shardable } from '../shardable/shardable.js';
import type { Shards } from '../shardable/shardRanges.js';
import type { GroupShards } from './groupShards.js';
import { PlanBroadcaster } from './planBroadcaster.js';
import { PlanExchange, type ShardNeighbours } from './planExchange.js';
import { Rebalancer } from './rebalancer.js';
import type { ShardCodec } from './shardCodec.js';
import type { ShardConfiguration } from './shardConfiguration.js';
import { ShardMover } from './shardMover.js';

export interface ShardLeaderOptions<C> {
  readonly office: Office<C>;
  readonly group: string;
  readonly machine: Pick<Shardable<C, unknown>, 'give' | 'fit'>;
  readonly codec: ShardCodec<C, unknown>;
  readonly neighbours: ShardNeighbours<C>;
  /** Returns the current metadata, which restoring a snapshot replaces. */
  readonly shards: () => GroupShards;
  /** Whether a transaction has locked any of the shards, which may then still change. */
  readonly isLocked: (shards: Shards) => boolean;
}

/**
 * Contacts the groups in turn until one confirms the plan. A new leader does this because its group
 * may have been declared lost while it was down.
 */
function refreshPlan<C>(exchange: PlanExchange<C>, [group, ...others]: readonly string[]): void {
  if (group === undefined) return;
  exchange.sendPlan(group, (status) => status ?? refreshPlan(exchange, others));
}

/** The other groups, with the planner first. Empty if this group is the planner. */
function groupsToConsult(
  { planner, groups }: ShardConfiguration,
  group: string,
): readonly string[] {
  if (planner === group) return [];
  const names = Object.keys(groups).filter((name) => name !== group && name !== planner);
  return planner === undefined ? names : [planner, ...names];
}

export class ShardLeader<C> {
  readonly #mover: ShardMover<C>;
  readonly #broadcaster: PlanBroadcaster<C>;
  readonly #rebalancer: Rebalancer<C>;

  constructor(options: ShardLeaderOptions<C>) {
    const { shards } = options;
    const status = () => shards().status;
    const exchange = new PlanExchange({ ...options, plan: () => status().plan });
    this.#mover = new ShardMover({
      ...options,
      table: () => shards().table,
      onDecided: (range, isTaken) => this.#rebalancer.onDecided(range, isTaken),
    });
    this.#broadcaster = new PlanBroadcaster({
      ...options,
      exchange,
      status,
      onBroadcast: () => this.#rebalancer.reconcile(),
    });
    this.#rebalancer = new Rebalancer({
      ...options,
      exchange,
      status,
      mayBegin: () => this.#broadcaster.isBroadcastComplete,
    });
    refreshPlan(exchange, groupsToConsult(status().plan, options.group));
  }

  /** Call after applying a control command or a snapshot. */
  reconcile(): void {
    this.#mover.reconcile();
    this.#broadcaster.reconcile();
    this.#rebalancer.reconcile();
  }

  stop(): void {
    this.#mover.stop();
    this.#broadcaster.stop();
    this.#rebalancer.stop();
  }
}

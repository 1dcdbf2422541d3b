/** The client of the shard controller, which assigns shards to groups but moves no data. */

import type { ShardsEvent } from '../../platform/sharding/shards/planning/nextConfiguration.js';
import type { shards } from '../../platform/sharding/shards/planning/shardController.js';
import type {
  ShardConfiguration,
  ShardGroups,
} from '../../platform/sharding/shards/shardConfiguration.js';
import type { ReplicatedLogic } from '../client/replicatedLogic.js';

/** The client of the shard controller. Its methods reject with a `RaftError`. */
export interface ShardController {
  /** Adds groups, given as a map from name to servers. Resolves with the new configuration. */
  join(groups: ShardGroups): Promise<ShardConfiguration>;
  leave(...groups: readonly string[]): Promise<ShardConfiguration>;
  /** Assigns the shards from `first` to `last` (default: only `first`) to a group. */
  move(group: string, first: number, last?: number): Promise<ShardConfiguration>;
  /**
   * Returns the latest configuration, or the configuration with the given number. Resolves with
   * undefined if the requested configuration is no longer retained or does not exist yet.
   */
  query(): Promise<ShardConfiguration>;
  query(configurationNumber: number): Promise<ShardConfiguration | undefined>;
}

/**
 * Creates a client for a replicated shard controller, given the controller's actor logic.
 *
 * @example
 * ```ts
 * import { createCluster, replicate } from 'raftchart';
 * import { ownerOf, shards, shardsOf } from 'raftchart/recipes';
 *
 * const machines = replicate({ shards: shards(12) });
 * const cluster = await createCluster({ servers: 1, stateMachine: machines });
 * const controller = shardsOf(machines.actor(cluster, 'shards', 'tenants'));
 * const { ranges } = await controller.join({ east: ['db1:5432'] });
 * console.log(ownerOf(ranges, 3)); // east
 * await cluster.stop();
 * ```
 */
export function shardsOf(logic: ReplicatedLogic<ReturnType<typeof shards>>): ShardController {
  const changeConfiguration = async (event: ShardsEvent) =>
    (await logic.execute(event)).snapshot.context.latest;
  async function query(): Promise<ShardConfiguration>;
  async function query(configurationNumber: number): Promise<ShardConfiguration | undefined>;
  async function query(configurationNumber?: number): Promise<ShardConfiguration | undefined> {
    const { latest, earlier } = (await logic.read()).context;
    if (configurationNumber === undefined) return latest;
    return [...earlier, latest].find(
      (configuration) => configuration.number === configurationNumber,
    );
  }
  return {
    query,
    join: (groups) => changeConfiguration({ type: 'join', groups }),
    leave: (...groups) => changeConfiguration({ type: 'leave', groups }),
    move: (group, first, last = first) => changeConfiguration({ type: 'move', first, last, group }),
  };
}

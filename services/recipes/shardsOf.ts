/**
 * The shard controller for programs: which group of servers is to have which shards, in a cluster
 * of one's own. It only plans.
 */
import type { ReplicatedLogic } from '../replicated/replicatedLogic.js';
import type { ShardsEvent } from '../shards/nextConfiguration.js';
import type { ShardConfiguration, ShardGroups } from '../shards/shardConfiguration.js';
import type { shards } from '../shards/shards.js';

/** The shard controller as a program has it. All reject with a `RaftError`. */
export interface ShardController {
  /** Groups join, by name and with their servers; answers with the configuration that it makes. */
  join(groups: ShardGroups): Promise<ShardConfiguration>;
  leave(...groups: readonly string[]): Promise<ShardConfiguration>;
  /** Gives a shard, or those up to `last`, to a group. */
  move(group: string, first: number, last?: number): Promise<ShardConfiguration>;
  /**
   * The latest configuration, or the one with this number; undefined where that is too old to be
   * known, or is to come.
   */
  query(): Promise<ShardConfiguration>;
  query(number: number): Promise<ShardConfiguration | undefined>;
}

/** The controller with this key. */
export function shardsOf(logic: ReplicatedLogic<ReturnType<typeof shards>>): ShardController {
  const change = async (event: ShardsEvent) => (await logic.execute(event)).snapshot.context.latest;
  async function query(): Promise<ShardConfiguration>;
  async function query(number: number): Promise<ShardConfiguration | undefined>;
  async function query(number?: number): Promise<ShardConfiguration | undefined> {
    const { latest, earlier } = (await logic.read()).context;
    if (number === undefined) return latest;
    return [...earlier, latest].find((configuration) => configuration.number === number);
  }
  return {
    query,
    join: (groups) => change({ type: 'join', groups }),
    leave: (...groups) => change({ type: 'leave', groups }),
    move: (group, first, last = first) => change({ type: 'move', first, last, group }),
  };
}

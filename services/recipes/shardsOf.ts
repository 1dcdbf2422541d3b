/** The client of the shard controller, which assigns shards to groups but moves no data. */
import type { ReplicatedLogic } from '../replicated/replicatedLogic.js';
import type { ShardsEvent } from '../shards/nextConfiguration.js';
import type { ShardConfiguration, ShardGroups } from '../shards/shardConfiguration.js';
import type { shards } from '../shards/shards.js';

/** The client of the shard controller. Its methods reject with a `RaftError`. */
export interface ShardController {
  /** Adds groups, given by name with their servers. Resolves with the new configuration. */
  join(groups: ShardGroups): Promise<ShardConfiguration>;
  leave(...groups: readonly string[]): Promise<ShardConfiguration>;
  /** Assigns the shards from `first` to `last` (default: only `first`) to a group. */
  move(group: string, first: number, last?: number): Promise<ShardConfiguration>;
  /**
   * Returns the latest configuration, or the one with this number. Resolves with undefined if that
   * one is no longer retained or does not exist yet.
   */
  query(): Promise<ShardConfiguration>;
  query(number: number): Promise<ShardConfiguration | undefined>;
}

/** Creates a client for the shard controller instance that the actor logic `logic` refers to. */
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

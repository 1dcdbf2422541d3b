/** Maps the scenarios' group numbers to the names and server addresses that the plan uses. */
import type { ShardGroups } from '../../../services/shards/shardConfiguration.js';

export const groupName = (group: number) => `g${group}`;

/** The plan entries for these groups, each with three servers. */
export function groupAddresses(...groups: readonly number[]): ShardGroups {
  const servers = (name: string) => ['x', 'y', 'z'].map((server) => `${name}${server}:7000`);
  return Object.fromEntries(groups.map(groupName).map((name) => [name, servers(name)]));
}

/** The invariant of the shard controller: every shard has one owner, and groups are balanced. */

import { countShardsByGroup, ownerOf } from '../../platform/sharding/shardable/shardRanges.js';
import type { ShardsEvent } from '../../platform/sharding/shards/planning/nextConfiguration.js';
import type { ShardsContext } from '../../platform/sharding/shards/planning/shardController.js';
import { type EventCheck, type RecipeLaw, recipeLaw } from './recipeLaw.fixture.js';

/** Returns the invariant for the controller with this name and number of shards. */
export function shardsLaw(machine: string, count: number): RecipeLaw {
  return recipeLaw({
    machine,
    name: 'Even Shards',
    sentence: 'Every shard has one owner, no group has two more than another, and few ever move.',
    sometimes: { 'a group joined others': 0, 'a group left others': 0, 'a shard was moved': 0 },
    check: (sometimes): EventCheck<ShardsEvent, ShardsContext> => {
      return ({ event, before, after }) => {
        if (after === undefined) return undefined;
        const { groups, ranges, number } = after.latest;
        const names = Object.keys(groups);
        const previous = before?.latest;
        if (number !== (previous?.number ?? 0) + 1)
          return `number ${number} follows ${previous?.number}`;
        const counts = names.map((name) => countShardsByGroup(ranges).get(name) ?? 0);
        const owned = counts.reduce((sum, shardCount) => sum + shardCount, 0);
        if (owned !== (names.length === 0 ? 0 : count)) return `${owned} shards have an owner`;
        if (event.type === 'move') {
          sometimes['a shard was moved']++;
          const owner = ownerOf(ranges, event.first);
          return owner === event.group ? undefined : `${event.first} went to ${owner}`;
        }
        if (Math.max(0, ...counts) > Math.min(...counts) + 1) {
          return `${names.join()} have ${counts.join()}`;
        }
        const isRebalance = names.length > 0 && (previous?.ranges.length ?? 0) > 0;
        if (!isRebalance) return undefined;
        sometimes[event.type === 'join' ? 'a group joined others' : 'a group left others']++;
        return undefined;
      };
    },
  });
}

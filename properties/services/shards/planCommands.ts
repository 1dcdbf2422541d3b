/** The commands with which a simulated operator changes the shard plan. */
import type { ShardsEvent } from '../../../services/platform/sharding/shards/planning/nextConfiguration.js';
import { jsonShardCodec } from '../../../services/platform/sharding/shards/shardCodec.js';

/** Returns the event that adds groups to the shard plan, without addresses. */
export function joinEvent(groups: readonly string[]): ShardsEvent {
  return { type: 'join', groups: Object.fromEntries(groups.map((name) => [name, []])) };
}

/** Returns the command that applies an event to the shard plan. */
export function planCommand(event: ShardsEvent): unknown {
  return jsonShardCodec.order({ order: 'plan', event });
}

/** The client function that changes the shard plan. */

import type { ShardVerdict } from './controlCommands.js';
import type { ShardConnection } from './moveShards.js';
import type { ShardsEvent } from './planning/nextConfiguration.js';
import { jsonShardCodec, type ShardCodec } from './shardCodec.js';
import type { ShardConfiguration } from './shardConfiguration.js';

export interface PlanShardsOptions<C> {
  /** The codec that was passed to `sharded`. */
  readonly codec?: ShardCodec<C, any> | undefined;
}

/**
 * Applies an event to the plan in the planner group, and resolves with the new configuration.
 * Shards then migrate in the background. The call rejects if the event would change nothing, names
 * an unknown group, or was sent to a group other than the planner. The plan stays unchanged in
 * those cases.
 */
export async function planShards<C>(
  planner: Pick<ShardConnection<C>, 'execute'>,
  event: ShardsEvent,
  { codec = jsonShardCodec as ShardCodec<C, unknown> }: PlanShardsOptions<C> = {},
): Promise<ShardConfiguration> {
  const result = await planner.execute(codec.order({ order: 'plan', event }));
  const response = codec.readAnswer(result) as ShardVerdict | undefined;
  if (response?.verdict === 'planned') return response.configuration;
  throw new Error(
    response?.verdict === 'notPlanned' ? response.reason : 'this group is not sharded',
  );
}

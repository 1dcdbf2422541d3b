/**
 * Forwards each new configuration of the shard controller to one group. The group's leader then
 * migrates the shards that the group no longer owns. Run a forwarder next to each group. Running
 * several is harmless, because a group keeps only the newest configuration.
 */

import { assertKnownOptions, type KnownOptions } from '../../../machines/basics/knownOptions.js';
import type { ShardConnection } from '../../platform/sharding/shards/moveShards.js';
import type { shards } from '../../platform/sharding/shards/planning/shardController.js';
import { jsonShardCodec, type ShardCodec } from '../../platform/sharding/shards/shardCodec.js';
import type { ReplicatedLogic } from '../client/replicatedLogic.js';
import { type OwnerOptions, RecipeClient } from './recipeClient.js';

export interface FollowShardsOptions<C> extends OwnerOptions {
  /** The connection to the Raft group that receives the configurations. */
  readonly connection: Pick<ShardConnection<C>, 'execute'>;
  /** The command codec. It must be the one that the group's servers passed to `sharded`. */
  readonly codec?: ShardCodec<C, any> | undefined;
}

/** How often the controller is read again while its configuration does not change, in ms. */
const pollIntervalMs = 5_000;

const knownFollowShardsOptions: KnownOptions<FollowShardsOptions<any>> = {
  connection: true,
  codec: true,
  signal: true,
  clock: true,
  random: true,
};

/** Forwards configurations until the signal aborts, and then rejects with the signal's reason. */
export async function followShards<C>(
  controller: ReplicatedLogic<ReturnType<typeof shards>>,
  options: FollowShardsOptions<C>,
): Promise<never> {
  assertKnownOptions('followShards', options, knownFollowShardsOptions);
  const { connection, codec = jsonShardCodec as ShardCodec<C, unknown> } = options;
  const client = new RecipeClient(options);
  const { signal } = client;
  for (let forwardedNumber = 0; ;) {
    signal?.throwIfAborted();
    try {
      const { latest: configuration } = (await controller.read({ signal })).context;
      if (configuration.number > forwardedNumber) {
        await connection.execute(codec.order({ order: 'follow', configuration }));
        forwardedNumber = configuration.number;
      }
      const isNewer = ({ latest }: { readonly latest: { readonly number: number } }) =>
        latest.number > forwardedNumber || undefined;
      await client.watch(controller, pollIntervalMs, ({ context }) => isNewer(context));
    } catch {
      // The group or the controller may be unreachable, so wait and try again.
      signal?.throwIfAborted();
      await client.backOff('progress');
    }
  }
}

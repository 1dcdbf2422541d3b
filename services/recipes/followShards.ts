/**
 * Forwards each new configuration of the shard controller to one group, whose leader then migrates
 * the shards that it no longer owns. Run it next to each group. Running several is harmless,
 * because a group keeps only the newest plan.
 */
import type { ReplicatedLogic } from '../replicated/replicatedLogic.js';
import type { ShardConnection } from '../shards/moveShards.js';
import { jsonShardCodec, type ShardCodec } from '../shards/shardCodec.js';
import type { shards } from '../shards/shards.js';
import { Owner, type OwnerOptions } from './owner.js';

export interface FollowShardsOptions<C> extends OwnerOptions {
  /** The connection to the group. */
  readonly connection: Pick<ShardConnection<C>, 'execute'>;
  /** The codec that the group passed to `sharded`. */
  readonly codec?: ShardCodec<C, any> | undefined;
}

/** Delay before a retry after an error. */
const againMs = 200;
/** Poll interval while the configuration does not change. */
const quietMs = 5_000;

/** Forwards configurations until the signal aborts, and then rejects with its reason. */
export async function followShards<C>(
  controller: ReplicatedLogic<ReturnType<typeof shards>>,
  options: FollowShardsOptions<C>,
): Promise<never> {
  const { connection, codec = jsonShardCodec as ShardCodec<C, unknown> } = options;
  const owner = new Owner(options);
  const { signal } = owner;
  for (let known = 0; ; ) {
    signal?.throwIfAborted();
    try {
      const { latest: configuration } = (await controller.read({ signal })).context;
      if (configuration.number > known) {
        await connection.execute(codec.order({ order: 'follow', configuration }));
        known = configuration.number;
      }
      const isNews = ({ latest }: { readonly latest: { readonly number: number } }) =>
        latest.number > known || undefined;
      await owner.watch(controller, quietMs, ({ context }) => isNews(context));
    } catch {
      // The group may be down: retry until it is back.
      signal?.throwIfAborted();
      await owner.pause(againMs);
    }
  }
}

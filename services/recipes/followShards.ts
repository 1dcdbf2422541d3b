/**
 * Tells a group what the shard controller wants, from one change to the next. Its leader gives away
 * what is to be elsewhere, by itself: so the plan becomes what is. Run it beside each group;
 * several at a time do no harm, since a group keeps the newest plan.
 */
import type { ReplicatedLogic } from '../replicated/replicatedLogic.js';
import type { ShardConnection } from '../shards/moveShards.js';
import { jsonShardCodec, type ShardCodec } from '../shards/shardCodec.js';
import type { shards } from '../shards/shards.js';
import { Owner, type OwnerOptions } from './owner.js';

export interface FollowShardsOptions<C> extends OwnerOptions {
  /** The way to the group. */
  readonly connection: Pick<ShardConnection<C>, 'execute'>;
  /** As the group was sharded with. */
  readonly codec?: ShardCodec<C, any> | undefined;
}

/** After an answer that did not come, and without news, it looks again in so long, ms. */
const againMs = 200;
const quietMs = 5_000;

/** Ends with the signal, by which it rejects. */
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
      // The group may be down, and it is told as soon as it is back.
      signal?.throwIfAborted();
      await owner.pause(againMs);
    }
  }
}

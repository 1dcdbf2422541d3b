import { expect, it } from 'vitest';
import { moveShards, planShards, type ShardConnection, shardsAt } from './moveShards.js';
import { jsonShardCodec } from './shardCodec.js';

const move = { first: 2, last: 2, to: 'west' };

/** A source that begins the move, and then reports these open moves. It keeps the shard. */
function sourceWith(open: readonly object[], onQuery = () => {}): ShardConnection<unknown> {
  return {
    execute: async () => jsonShardCodec.answer({ verdict: 'begun' } as never),
    async query() {
      onQuery();
      return jsonShardCodec.answer({ owned: [move], open } as never);
    },
  };
}

it('rejects if the move ends and the source still owns the shards', async () => {
  await expect(moveShards(sourceWith([]), move)).rejects.toThrow('west rejected shards 2 to 2');
});

it('stops waiting when its signal aborts', async () => {
  const controller = new AbortController();
  const source = sourceWith([move], () => controller.abort(new Error('enough')));
  await expect(moveShards(source, move, { signal: controller.signal })).rejects.toThrow('enough');
});

it('rejects a group that is not sharded', async () => {
  const plain = { execute: async () => 1, query: async () => 1 };
  await expect(moveShards(plain, move)).rejects.toThrow('not sharded');
  await expect(planShards(plain, { type: 'rebalance' })).rejects.toThrow('not sharded');
  await expect(shardsAt(plain)).rejects.toThrow('not sharded');
});

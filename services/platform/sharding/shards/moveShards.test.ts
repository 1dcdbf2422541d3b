import { describe, expect, it, vi } from 'vitest';
import { ManualClock } from '../../../../testSupport/manualClock.js';
import { moveShards, planShards, type ShardConnection, shardsAt } from './moveShards.js';
import { jsonShardCodec } from './shardCodec.js';
import { ShardedClient } from './shardedClient.js';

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

it('polls an open move every 20 ms', async () => {
  const [open, schedule] = [
    [move, move],
    vi.fn((_ms: number, run: () => void) => {
      queueMicrotask(run);
      return () => {};
    }),
  ];
  const source = sourceWith(open, () => void open.pop());
  await expect(moveShards(source, move, { clock: { schedule } as never })).rejects.toThrow('west');
  expect(schedule.mock.calls.map(([ms]) => ms)).toEqual([20]);
});

it('returns the configuration of an accepted change', async () => {
  const execute = async () => ({ verdict: 'planned', configuration: { number: 7 } });
  expect(await planShards({ execute }, { type: 'rebalance' })).toEqual({ number: 7 });
});

describe('a client that knows only the source', () => {
  function connect(verdict: object) {
    const [clock, query] = [new ManualClock(), vi.fn(async () => ({ owned: [], open: [] }))];
    const client = new ShardedClient<number, unknown, number, unknown>({
      groups: { east: { execute: async () => verdict, query } },
      machine: { shardsOf: (shard) => [shard] },
      clock,
    });
    expect(client.clock).toBe(clock);
    return { client, query };
  }

  it('routes to the destination after its move', async () => {
    const { client } = connect({ verdict: 'begun' });
    await client.move(move);
    await expect(client.query(2)).rejects.toThrow('no connection to group west');
  });

  it('reports why its move has not begun, and loads the owners again', async () => {
    const { client, query } = connect({ verdict: 'notBegun', reason: 'not owned' });
    await expect(client.move(move)).rejects.toThrow('not owned');
    expect(query).toHaveBeenCalledTimes(2);
  });
});

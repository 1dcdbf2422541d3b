import { expect, it } from 'vitest';
import { ManualClock } from '../../properties/support/manualClock.js';
import { jsonShardCodec } from './shardCodec.js';
import { type ShardedStateMachine, sharded } from './sharded.js';
import { type Add, shardedCounters } from './shardedCounters.fixture.js';
import type { ShardOrder } from './shardOrder.js';

it('starts the next moves before the entries that end the previous ones are committed', async () => {
  const clock = new ManualClock();
  let index = 0;
  const at = () => ({ index: ++index, term: 1, at: index, random: () => 0 });
  // One shard moves at a time.
  const make = (group: string): ShardedStateMachine<Add, number, { shard: number }, number> =>
    sharded(
      { ...shardedCounters(), fit: ({ first }) => first },
      {
        group,
        isFirst: group === 'west',
        neighbours: { execute: async (_: string, command: Add) => east.apply(command, at()) },
      },
    );
  const [west, east] = [make('west'), make('east')];
  const order = (given: ShardOrder) => jsonShardCodec.order(given) as never;
  for (const event of [
    { type: 'join', groups: { west: [], east: [] } },
    { type: 'move', first: 0, last: 7, group: 'east' },
  ] as const) {
    west.apply(order({ order: 'plan', event }), at());
  }

  const proposed: string[] = [];
  const leave = west.lead!({
    term: 1,
    clock,
    propose(command, ended = () => {}) {
      const given = jsonShardCodec.readOrder(command)!;
      proposed.push(given.order);
      // Entries that end a move are never committed in this test.
      if (given.order === 'end') return;
      west.apply(command, at());
      clock.defer(() => ended(true));
    },
  });
  for (let turn = 0; turn < 1_000; turn++) {
    clock.advance(1);
    await Promise.resolve();
  }
  expect(proposed.filter((name) => name === 'end')).toHaveLength(8);
  leave();
});

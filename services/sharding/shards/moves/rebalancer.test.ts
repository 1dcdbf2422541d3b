import { expect, it } from 'vitest';
import { ManualClock } from '../../../../properties/testSupport/manualClock.js';
import { type Add, shardedCounters } from '../../testSupport/shardedCounters.fixture.js';
import type { ShardOrder } from '../controlCommands.js';
import { jsonShardCodec } from '../shardCodec.js';
import { type ShardedStateMachine, sharded } from '../sharded.js';

it('starts the next moves before the entries that end the previous ones commit', async () => {
  const clock = new ManualClock();
  let index = 0;
  const nextEntry = () => ({ index: ++index, term: 1, at: index, random: () => 0 });
  // One shard moves at a time.
  const createGroup = (
    group: string,
  ): ShardedStateMachine<Add, number, { shard: number }, number> =>
    sharded(
      { ...shardedCounters(), fit: ({ first }) => first },
      {
        group,
        isFirst: group === 'west',
        neighbours: {
          execute: async (_: string, command: Add) => east.apply(command, nextEntry()),
        },
      },
    );
  const [west, east] = [createGroup('west'), createGroup('east')];
  const encode = (controlCommand: ShardOrder) => jsonShardCodec.order(controlCommand) as never;
  for (const event of [
    { type: 'join', groups: { west: [], east: [] } },
    { type: 'move', first: 0, last: 7, group: 'east' },
  ] as const) {
    west.apply(encode({ order: 'plan', event }), nextEntry());
  }

  const proposed: string[] = [];
  const leave = west.lead!({
    term: 1,
    clock,
    propose(command, onSettled = () => {}) {
      const controlCommand = jsonShardCodec.readOrder(command)!;
      proposed.push(controlCommand.order);
      // Entries that end a move are never committed in this test.
      if (controlCommand.order === 'end') return;
      west.apply(command, nextEntry());
      clock.defer(() => onSettled(true));
    },
  });
  for (let tick = 0; tick < 1_000; tick++) {
    clock.advance(1);
    await Promise.resolve();
  }
  expect(proposed.filter((name) => name === 'end')).toHaveLength(8);
  leave();
});

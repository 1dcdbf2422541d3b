/**
 * Tests of moving shards: every order of events between groups whose drivers are as stale as can
 * be. Whatever was ever sent may arrive now, again, or never.
 */
import { describe, expect, it } from 'vitest';
import {
  after,
  driven,
  explore,
  type Moves,
  shard,
  TextGroup,
  type World,
} from './allOrders.fixture.js';
import { firstShards, type PackedShardTable, ShardTable } from './shardTable.js';

/** Explores all there is from `moves`, one after another or at once; answers what is wrong. */
function exploreMoves(moves: Moves, writes: number, make: typeof ShardTable = ShardTable) {
  const owners = ({ groups }: World) =>
    groups.map((group) => new TextGroup(group, '', make)).filter(({ serves }) => serves);
  return explore<World>({
    start: {
      groups: [[shard], [], []].map((owned) => ({ text: '', packed: firstShards(owned) })),
      drives: moves.map(() => null),
      acknowledged: '',
      index: 1,
    },
    successors: (world) => successors(world, moves, writes, make),
    wrong(world) {
      const [owner, other] = owners(world);
      if (other !== undefined) return 'two owners';
      return owner !== undefined && owner.text !== world.acknowledged ? 'lost' : undefined;
    },
    isGoal: (world) => owners(world).length === 1,
  });
}

function* successors(world: World, moves: Moves, writes: number, make: typeof ShardTable) {
  for (const [place, move] of moves.entries()) yield* driven(world, place, move, make);
  const letter = 'xyz'[world.acknowledged.length];
  if (world.acknowledged.length >= writes || letter === undefined) return;
  for (const [number, group] of world.groups.entries()) {
    if (!new TextGroup(group, '', make).serves) continue;
    yield after(world, number, make, (own) => {
      own.text += letter;
      return { acknowledged: world.acknowledged + letter };
    });
  }
}

/** Moves from group to group: `01` is one from the first to the second. */
const movesOf = (text: string) =>
  text.split(' ').map(([from, to]) => [Number(from), Number(to)] as const);

describe('a shard that moves between groups', () => {
  it.each([
    ['there and back', '01 10'],
    ['from one to the next', '01 12 20'],
    ['when two are to have it', '01 02 10'],
  ])('has one owner, loses nothing, and is served again: %s', (_, moves) => {
    const { worlds, wrong } = exploreMoves(movesOf(moves), 1);
    expect(wrong).toBeUndefined();
    expect(worlds).toBeGreaterThan(100);
  });

  /** What goes wrong if a table were otherwise. */
  const mutants: readonly [string, typeof ShardTable, string][] = [
    [
      'serves what it gives',
      class extends ShardTable {
        override objectionTo(number: number) {
          const objection = super.objectionTo(number);
          return objection?.why === 'busy' ? undefined : objection;
        }
      },
      'two owners',
    ],
    [
      'does not remember what is over',
      class extends ShardTable {
        override pack(): PackedShardTable {
          const packed = super.pack();
          return { ...packed, sources: packed.sources.map((s) => ({ ...s, floor: 0 })) };
        }
      },
      'two owners',
    ],
    [
      'forgets what it has decided',
      class extends ShardTable {
        override pack(): PackedShardTable {
          const packed = super.pack();
          return { ...packed, sources: packed.sources.map((s) => ({ ...s, decided: [] })) };
        }
      },
      'two owners',
    ],
  ];

  it.each(mutants)('would not, if a group %s', (_, mutant, wrong) => {
    expect(exploreMoves(movesOf('01 10 01'), 1, mutant).wrong).toBe(wrong);
  });
});

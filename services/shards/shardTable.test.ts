/**
 * Model-checks shard moves with arbitrarily stale movers: any command that was ever sent may arrive
 * now, again or never.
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

/** Explores every interleaving of the moves and writes, and reports the first violation. */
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

/** Parses a list of moves: `01` is a move from group 0 to group 1. */
const movesOf = (text: string) =>
  text.split(' ').map(([from, to]) => [Number(from), Number(to)] as const);

describe('a shard that moves between groups', () => {
  it.each([
    ['there and back', '01 10'],
    ['around three groups', '01 12 20'],
    ['with two competing destinations', '01 02 10'],
  ])('has one owner, loses nothing, and is served again: %s', (_, moves) => {
    const { worlds, wrong } = exploreMoves(movesOf(moves), 1);
    expect(wrong).toBeUndefined();
    expect(worlds).toBeGreaterThan(100);
  });

  /** Faulty shard tables that the model checker must catch. */
  const mutants: readonly [string, typeof ShardTable, string][] = [
    [
      'serves a migrating shard',
      class extends ShardTable {
        override objectionTo(number: number) {
          const objection = super.objectionTo(number);
          return objection?.why === 'busy' ? undefined : objection;
        }
      },
      'two owners',
    ],
    [
      'forgets the low watermark',
      class extends ShardTable {
        override pack(): PackedShardTable {
          const packed = super.pack();
          return { ...packed, sources: packed.sources.map((s) => ({ ...s, floor: 0 })) };
        }
      },
      'two owners',
    ],
    [
      'forgets its decisions',
      class extends ShardTable {
        override pack(): PackedShardTable {
          const packed = super.pack();
          return { ...packed, sources: packed.sources.map((s) => ({ ...s, decided: [] })) };
        }
      },
      'two owners',
    ],
  ];

  it.each(mutants)('breaks if a group %s', (_, mutant, wrong) => {
    expect(exploreMoves(movesOf('01 10 01'), 1, mutant).wrong).toBe(wrong);
  });
});

/**
 * Model-checks shard moves with arbitrarily stale movers: any command that was ever sent may arrive
 * now, again or never.
 */
import { describe, expect, it } from 'vitest';
import {
  afterEntry,
  explore,
  type Moves,
  moveSteps,
  shard,
  TextGroup,
  type World,
} from '../testSupport/modelChecker.fixture.js';
import { initialShardTable, type PackedShardTable, ShardTable } from './shardTable.js';

/** Explores every interleaving of the moves and writes, and reports the first violation. */
function exploreMoves(moves: Moves, writes: number, tableClass: typeof ShardTable = ShardTable) {
  const owners = ({ groups }: World) =>
    groups.map((group) => new TextGroup(group, '', tableClass)).filter(({ serves }) => serves);
  return explore<World>({
    start: {
      groups: [[shard], [], []].map((owned) => ({ text: '', packed: initialShardTable(owned) })),
      movers: moves.map(() => null),
      acknowledged: '',
      index: 1,
    },
    successors: (world) => successors(world, moves, writes, tableClass),
    violation(world) {
      const [owner, other] = owners(world);
      if (other !== undefined) return 'two owners';
      return owner !== undefined && owner.text !== world.acknowledged ? 'lost' : undefined;
    },
    isGoal: (world) => owners(world).length === 1,
  });
}

function* successors(world: World, moves: Moves, writes: number, tableClass: typeof ShardTable) {
  for (const [moveIndex, move] of moves.entries())
    yield* moveSteps(world, moveIndex, move, tableClass);
  const letter = 'xyz'[world.acknowledged.length];
  if (world.acknowledged.length >= writes || letter === undefined) return;
  for (const [groupIndex, group] of world.groups.entries()) {
    if (!new TextGroup(group, '', tableClass).serves) continue;
    yield afterEntry(world, groupIndex, tableClass, (owningGroup) => {
      owningGroup.text += letter;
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
    const { worlds, violation } = exploreMoves(movesOf(moves), 1);
    expect(violation).toBeUndefined();
    expect(worlds).toBeGreaterThan(100);
  });

  /** Faulty shard tables that the model checker must catch. */
  const mutants: readonly [string, typeof ShardTable, string][] = [
    [
      'serves a migrating shard',
      class extends ShardTable {
        override redirectFor(shardNumber: number) {
          const redirect = super.redirectFor(shardNumber);
          return redirect?.why === 'busy' ? undefined : redirect;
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

  it.each(mutants)('breaks if a group %s', (_, mutant, violation) => {
    expect(exploreMoves(movesOf('01 10 01'), 1, mutant).violation).toBe(violation);
  });
});

it('remembers where its shards went if a plan assigns no shards', () => {
  const packed = { ...initialShardTable([]), gone: [{ first: 0, last: 0, group: 'b' }] };
  const table = new ShardTable({ take() {}, drop() {} }, packed, 'a');
  table.adoptPlanIfNewer({ number: 1, groups: {}, ranges: [] });
  expect([table.plan.number, table.redirectFor(0)]).toEqual([1, { why: 'moved', to: 'b' }]);
});

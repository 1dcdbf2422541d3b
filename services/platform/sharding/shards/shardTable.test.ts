/**
 * Model-checks shard moves with arbitrarily stale movers: any command that was ever sent may arrive
 * now, again or never.
 */
import { describe, expect, it, vi } from 'vitest';
import { slow } from '../../../../testSupport/sampling.js';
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
  ])('has one owner, loses nothing, and is served again: %s', slow, (_, moves) => {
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

describe('the table of the group b', () => {
  const plan = { number: 1, groups: { a: [], b: [] }, ranges: [], planner: 'a' };
  const move = { from: 'a', move: 5, floor: 0, attempt: 1, bytes: Uint8Array.of(1) };
  const decide = { ...move, order: 'decide', first: 1, last: 1, pieces: 1 } as const;
  const stage = { ...move, order: 'stage', place: 0 } as const;
  const afterRecoveryOf = (group: string, id: string, number = 2) => ({
    ...plan,
    number,
    emptied: { [group]: 1 },
    anew: {
      number,
      ranges: [],
      reconciled: {
        groups: { [group]: { id } },
        floors: { [group === 'a' ? 'b' : 'a']: 6 },
        emptied: [],
        discarded: [],
      },
    },
  });

  function start(fields: object = { plan }) {
    const holder = { take: vi.fn(), drop: vi.fn() };
    const table = new ShardTable(
      holder as never,
      { ...initialShardTable([{ first: 0, last: 0 }]), identity: {}, ...fields },
      'b',
    );
    const recover = (id: string, at = 0) => table.applyIdentity({ order: 'recovered', id }, at);
    return { table, holder, recover };
  }

  it('serves and moves nothing after a recovery, until this very recovery is reconciled', () => {
    const { table, holder, recover } = start();
    table.apply(decide, 1);
    table.apply({ ...decide, move: 6 }, 2);
    recover('first', 10);
    recover('second', 20);
    table.applyIdentity({ order: 'settle', id: 'first' }, 0);
    table.adoptPlanIfNewer(afterRecoveryOf('b', 'first'));
    expect(table.status.recovery).toEqual({ id: 'second', asOfMs: 10, plan: 1, taken: { a: [5] } });
    expect(table.redirectFor(0)).toEqual({ why: 'busy', to: 'b' });
    expect(
      [decide, { order: 'begin', first: 0, last: 0, to: 'a' } as const].map(
        (command) => table.apply(command, 3).verdict,
      ),
    ).toEqual(['rejected', 'notBegun']);
    table.adoptPlanIfNewer(afterRecoveryOf('b', 'second', 3));
    expect([holder.drop.mock.calls, table.apply(decide, 4).verdict]).toEqual([
      [[{ first: 0, last: 1 }]],
      'over',
    ]);
  });

  it('settles its transactions again when it learns that other groups exist', () => {
    const { table, recover } = start({});
    recover('x');
    table.applyIdentity({ order: 'settle', id: 'x' }, 0);
    expect(table.redirectFor(0)).toBeUndefined();
    table.adoptPlanIfNewer({ ...plan, identities: { b: { id: 'own', life: 0 } } });
    expect(table.status).toMatchObject({ recovery: { isSettled: false }, identity: { id: 'own' } });
  });

  it.each([
    [0, 'over'],
    [1, 'taken'],
  ])(
    'that hears late of a recovery of a, repeats a move of its incarnation %i as %s',
    (life, verdict) => {
      const { table, holder } = start();
      table.apply({ ...decide, life }, 1);
      table.adoptPlanIfNewer(afterRecoveryOf('a', 'x'));
      expect([table.apply({ ...decide, life }, 2), holder.take.mock.calls.length]).toEqual([
        { verdict },
        1,
      ]);
    },
  );

  it('reports no field of feature level 4 without an identity, also after a relocation', () => {
    const { table } = start({ identity: undefined });
    table.adoptPlanIfNewer({ ...plan, epoch: 'new' });
    expect(Object.keys(table.status)).toEqual(['owned', 'open', 'plan']);
  });

  it('keeps its own id unless it was recovered', () => {
    const { table } = start({ identity: { id: 'own' } });
    table.adoptPlanIfNewer({ ...plan, identities: { b: { id: 'other', life: 0 } } });
    expect(table.status.identity).toEqual({ id: 'own' });
  });

  it('gets back a shard that was moving to a lost group, but only once', () => {
    const range = { first: 0, last: 0 };
    const { table } = start({ plan, open: [{ ...range, move: 1, to: 'c' }] });
    const anew = { number: 2, ranges: [{ ...range, group: 'b' }] };
    table.adoptPlanIfNewer({ ...plan, number: 2, lost: { c: [] }, anew });
    expect(table.redirectFor(0)).toBeUndefined();
    table.apply({ order: 'begin', ...range, to: 'a' }, 2);
    table.apply({ order: 'end', move: 2, isTaken: true }, 3);
    table.adoptPlanIfNewer({ ...table.plan, number: 3 });
    expect(table.redirectFor(0)).toEqual({ why: 'moved', to: 'a' });
  });

  it('applies a reconciliation with a lower number than one in its discarded plan', () => {
    const { table, recover } = start({ plan: { ...plan, number: 9, planner: 'b' }, anew: 9 });
    recover('x');
    table.adoptPlanIfNewer({ ...plan, number: 2, takeovers: [1] });
    table.adoptPlanIfNewer({ ...afterRecoveryOf('b', 'x', 3), takeovers: [1] });
    expect([table.plan.number, table.status.recovery]).toEqual([3, undefined]);
  });

  it('redirects to the last known owner, or else the planned one, or else the planner', () => {
    const rangesOf = (owners: string) =>
      owners.split('').map((group, n) => ({ first: n + 1, last: n + 1, group }));
    const { table } = start({ plan: { ...plan, ranges: rangesOf('ddx') }, gone: rangesOf('cx') });
    const groups = { ...plan.groups, c: [], d: [], e: [] };
    table.adoptPlanIfNewer({ ...plan, number: 2, groups, ranges: rangesOf('eeeb') });
    expect([1, 2, 3, 4].map((n) => table.redirectFor(n)?.to).join('')).toBe('cdea');
    table.apply(decide, 1);
    expect(table.pack().gone).toEqual(rangesOf('cdea').slice(1));
  });

  it.each([
    ['reads each chunk as it arrives', [1], [[1], [9]], 1],
    ['starts over if a chunk is replaced', [1, 2], [[2], [9]], 0],
  ])('with an incremental import %s', (_, bytes, chunks, finishCount) => {
    const [{ table, holder }, finish] = [start(), vi.fn()];
    Object.assign(holder, { beginTake: () => ({ push: (chunk: unknown) => chunk, finish }) });
    for (const byte of bytes) table.apply({ ...stage, bytes: Uint8Array.of(byte) }, 1);
    table.apply({ ...decide, pieces: 2, bytes: Uint8Array.of(9) }, 2);
    expect(holder.take.mock.calls.map(([chunk]) => [...chunk])).toEqual(chunks);
    expect(finish).toHaveBeenCalledTimes(finishCount);
  });

  it('releases staged chunks when their move is decided or over, or their source is lost', () => {
    const { table } = start();
    const kept = () =>
      table
        .pack()
        .sources.flatMap(({ staged, decided }) => [...staged.map((it) => it.move), ...decided]);
    for (const id of [4, 5, 6]) table.apply({ ...stage, move: id }, 1);
    table.apply({ ...decide, pieces: 2, floor: 5 }, 2);
    expect(kept()).toEqual([6, [5, 'taken']]);
    table.adoptPlanIfNewer({ ...plan, number: 2, lost: { a: [] } });
    expect([table.apply(stage, 3).verdict, table.apply(decide, 4).verdict, kept()]).toEqual([
      'over',
      'over',
      [],
    ]);
  });
});

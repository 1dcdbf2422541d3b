/**
 * Model-checks the permanent loss of a group: the others learn of it in every order while moves are
 * in flight. The lost group keeps running, partitioned and unaware.
 */
import { expect, it } from 'vitest';
import { triesAll } from '../../properties/support/extent.js';
import {
  after,
  driven,
  explore,
  type Moves,
  shard,
  TextGroup,
  type World,
} from './allOrders.fixture.js';
import { nextConfiguration } from './nextConfiguration.js';
import { isLost, type ShardConfiguration, unplanned } from './shardConfiguration.js';
import type { ShardStatus } from './shardStatus.js';
import { firstShards, ShardTable } from './shardTable.js';

interface PlannedWorld extends World {
  /** Every plan so far, oldest first. */
  readonly plans: readonly ShardConfiguration[];
  /** The shards that each group has reported since the loss. */
  readonly said: readonly (Pick<ShardStatus, 'owned' | 'open'> | null)[];
  readonly isLost: boolean;
}

const lost = 1;
const first = {
  ...unplanned,
  number: 1,
  planner: '0',
  groups: { 0: [], 1: [], 2: [] },
  ranges: [{ ...shard, group: '1' }],
};

function start(owner: number, moves: Moves): PlannedWorld {
  const groups = [0, 1, 2].map((number) => ({
    text: '',
    packed: { ...firstShards(number === owner ? [shard] : []), plan: first, anew: 0 },
  }));
  const drives = moves.map(() => null);
  const said = [null, null, null];
  return { groups, drives, said, plans: [first], acknowledged: '', index: 1, isLost: false };
}

const opened = ({ groups }: World, make: typeof ShardTable) =>
  groups.map((group, number) => new TextGroup(group, `${number}`, make));

/** The groups that serve the shard, excluding a lost one. */
const owners = (world: PlannedWorld, make: typeof ShardTable) =>
  opened(world, make).filter(({ serves }, number) => serves && !(world.isLost && number === lost));

function* successors(world: PlannedWorld, moves: Moves, make: typeof ShardTable) {
  for (const [place, move] of moves.entries()) yield* driven(world, place, move, make);
  const latest = world.plans.at(-1)!;
  if (!world.isLost) {
    const plan = nextConfiguration(latest, { type: 'lose', groups: [`${lost}`] }, 1);
    yield { ...planned(world, plan, make), isLost: true, acknowledged: '' };
  }
  for (const plan of world.plans.slice(1)) {
    for (const number of [0, 1, 2]) yield told(world, number, plan, make);
  }
  const [planner, , other] = world.said;
  if (latest.seeking !== undefined && planner != null && other != null) {
    const event = {
      type: 'found',
      seeking: latest.seeking,
      has: { 0: planner, 2: other },
    } as const;
    yield planned(world, nextConfiguration(latest, event, 1), make);
  }
  for (const [number, { serves }] of opened(world, make).entries()) {
    if (!serves || world.acknowledged !== '' || (world.isLost && number === lost)) continue;
    const acknowledged = world.isLost ? 'y' : 'x';
    yield after(world, number, make, (group) => {
      group.text += acknowledged;
      return { acknowledged };
    });
  }
}

/** Installs a new plan in the first group, which is the planner. */
function planned(world: PlannedWorld, plan: ShardConfiguration, make: typeof ShardTable) {
  return after(world, 0, make, ({ table }) => {
    table.follow(plan);
    return { plans: [...world.plans, plan] };
  });
}

/** Delivers a plan to a group, and the group's status to the planner. */
function told(
  world: PlannedWorld,
  number: number,
  plan: ShardConfiguration,
  make: typeof ShardTable,
) {
  return after(world, number, make, ({ table }) => {
    table.follow(plan);
    const { owned, open, plan: known } = table;
    const counts = plan.seeking !== undefined && known.number === plan.number;
    return counts ? { said: world.said.with(number, { owned, open }) } : {};
  });
}

function exploreLoss(owner: number, moves: Moves, make: typeof ShardTable = ShardTable) {
  return explore<PlannedWorld>({
    start: start(owner, moves),
    successors: (world) => successors(world, moves, make),
    wrong(world) {
      const [one, other] = owners(world, make);
      if (other !== undefined) return 'two owners';
      // Data that only the lost group had is gone, but later writes must survive.
      return one?.text.endsWith(world.acknowledged) === false ? 'lost' : undefined;
    },
    isGoal: (world) => owners(world, make).length === 1,
  });
}

const cases: readonly [string, number, Moves][] = [
  ['that owns the shard', 1, []],
  ['while the shard moves to it', 0, [[0, 1]]],
  ['while the shard moves from it', 1, [[1, 2]]],
  [
    'while the shard moves through it',
    0,
    [
      [0, 1],
      [1, 2],
    ],
  ],
  [
    'while the shard moves between other groups',
    0,
    [
      [0, 2],
      [2, 0],
    ],
  ],
];

it.each(triesAll ? cases : cases.slice(0, -1))(
  'a shard has one owner when a group is lost %s',
  (_, owner, moves) => {
    const { worlds, wrong } = exploreLoss(owner, moves);
    expect(wrong).toBeUndefined();
    expect(worlds).toBeGreaterThan(10);
  },
);

/** Faulty shard tables that the model checker must catch. */
const mutants: readonly [string, typeof ShardTable, number, Moves][] = [
  [
    'immediately reclaims shards in flight to the lost group',
    class extends ShardTable {
      override pack() {
        const packed = super.pack();
        return { ...packed, open: packed.open.filter(({ to }) => !isLost(this.plan, to)) };
      }
    },
    ...([
      0,
      [
        [0, 1],
        [1, 2],
      ],
    ] as const),
  ],
  [
    'accepts shards after it has reported its status',
    class extends ShardTable {
      override pack() {
        const { plan, ...packed } = super.pack();
        return { ...packed, plan: { ...plan!, seeking: undefined } };
      }
    },
    ...([0, [[0, 2]]] as const),
  ],
];

it.each(mutants)('a shard gets two owners if a group %s', (_, mutant, owner, moves) => {
  expect(exploreLoss(owner, moves, mutant).wrong).toBe('two owners');
});

/**
 * Model-checks the permanent loss of a group: the others learn of it in every order while moves are
 * in flight. The lost group keeps running, partitioned and unaware.
 */
import { expect, it } from 'vitest';
import { triesAll } from '../../../../../testSupport/sampling.js';
import {
  afterEntry,
  explore,
  type Moves,
  moveSteps,
  shard,
  TextGroup,
  type World,
} from '../../testSupport/modelChecker.fixture.js';
import { isGroupLost, type ShardConfiguration, unplanned } from '../shardConfiguration.js';
import type { ShardStatus } from '../shardStatus.js';
import { initialShardTable, ShardTable } from '../shardTable.js';
import { nextConfiguration } from './nextConfiguration.js';

interface PlannedWorld extends World {
  /** Every plan so far, oldest first. */
  readonly plans: readonly ShardConfiguration[];
  /** The shards that each group has reported since the loss. */
  readonly reports: readonly (Pick<ShardStatus, 'owned' | 'open'> | null)[];
  readonly isLost: boolean;
}

const lostGroup = 1;
const firstPlan = {
  ...unplanned,
  number: 1,
  planner: '0',
  groups: { 0: [], 1: [], 2: [] },
  ranges: [{ ...shard, group: '1' }],
};

function start(owner: number, moves: Moves): PlannedWorld {
  const groups = [0, 1, 2].map((groupIndex) => ({
    text: '',
    packed: { ...initialShardTable(groupIndex === owner ? [shard] : []), plan: firstPlan, anew: 0 },
  }));
  const movers = moves.map(() => null);
  const reports = [null, null, null];
  return { groups, movers, reports, plans: [firstPlan], acknowledged: '', index: 1, isLost: false };
}

const restoreGroups = ({ groups }: World, tableClass: typeof ShardTable) =>
  groups.map((group, groupIndex) => new TextGroup(group, `${groupIndex}`, tableClass));

/** The groups that serve the shard, excluding a lost one. */
const owners = (world: PlannedWorld, tableClass: typeof ShardTable) =>
  restoreGroups(world, tableClass).filter(
    ({ serves }, groupIndex) => serves && !(world.isLost && groupIndex === lostGroup),
  );

function* successors(world: PlannedWorld, moves: Moves, tableClass: typeof ShardTable) {
  for (const [moveIndex, move] of moves.entries())
    yield* moveSteps(world, moveIndex, move, tableClass);
  const latest = world.plans.at(-1)!;
  if (!world.isLost) {
    const plan = nextConfiguration(latest, { type: 'lose', groups: [`${lostGroup}`] }, 1);
    yield { ...withPlan(world, plan, tableClass), isLost: true, acknowledged: '' };
  }
  for (const plan of world.plans.slice(1)) {
    for (const groupIndex of [0, 1, 2]) yield deliverPlan(world, groupIndex, plan, tableClass);
  }
  const [planner, , other] = world.reports;
  if (latest.seeking !== undefined && planner != null && other != null) {
    const event = {
      type: 'found',
      seeking: latest.seeking,
      has: { 0: planner, 2: other },
    } as const;
    yield withPlan(world, nextConfiguration(latest, event, 1), tableClass);
  }
  for (const [groupIndex, { serves }] of restoreGroups(world, tableClass).entries()) {
    if (!serves || world.acknowledged !== '' || (world.isLost && groupIndex === lostGroup))
      continue;
    const acknowledged = world.isLost ? 'y' : 'x';
    yield afterEntry(world, groupIndex, tableClass, (group) => {
      group.text += acknowledged;
      return { acknowledged };
    });
  }
}

/** Installs a new plan in the first group, which is the planner. */
function withPlan(world: PlannedWorld, plan: ShardConfiguration, tableClass: typeof ShardTable) {
  return afterEntry(world, 0, tableClass, ({ table }) => {
    table.adoptPlanIfNewer(plan);
    return { plans: [...world.plans, plan] };
  });
}

/** Delivers a plan to a group, and the group's status to the planner. */
function deliverPlan(
  world: PlannedWorld,
  groupIndex: number,
  plan: ShardConfiguration,
  tableClass: typeof ShardTable,
) {
  return afterEntry(world, groupIndex, tableClass, ({ table }) => {
    table.adoptPlanIfNewer(plan);
    const { owned, open, plan: knownPlan } = table;
    const isValidReport = plan.seeking !== undefined && knownPlan.number === plan.number;
    return isValidReport ? { reports: world.reports.with(groupIndex, { owned, open }) } : {};
  });
}

function exploreLoss(owner: number, moves: Moves, tableClass: typeof ShardTable = ShardTable) {
  return explore<PlannedWorld>({
    start: start(owner, moves),
    successors: (world) => successors(world, moves, tableClass),
    violation(world) {
      const [firstOwner, other] = owners(world, tableClass);
      if (other !== undefined) return 'two owners';
      // Data that only the lost group had is gone, but later writes must survive.
      return firstOwner?.text.endsWith(world.acknowledged) === false ? 'lost' : undefined;
    },
    isGoal: (world) => owners(world, tableClass).length === 1,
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
    const { worlds, violation } = exploreLoss(owner, moves);
    expect(violation).toBeUndefined();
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
        return { ...packed, open: packed.open.filter(({ to }) => !isGroupLost(this.plan, to)) };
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
  expect(exploreLoss(owner, moves, mutant).violation).toBe('two owners');
});

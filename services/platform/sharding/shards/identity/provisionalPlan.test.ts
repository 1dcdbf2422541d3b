import { expect, it } from 'vitest';
import { type ShardConfiguration, unplanned } from '../shardConfiguration.js';
import { hasProvisionalPlan, mustAdopt, newestValidPlan, shouldAdopt } from './provisionalPlan.js';
import { reconcileOwners } from './reconcileOwners.js';

const older: ShardConfiguration = { number: 1, groups: { a: [], b: [] }, ranges: [], planner: 'a' };
const newer = { ...older, number: 50, groups: { a: [] } };
const recovery = {} as never;

it.each([
  [{}, true],
  [{ lost: { b: [] } }, false],
  [{ emptied: { b: 1 } }, false],
])('a recovered plan that explains a missing group with %j is a fork: %s', (fields, isFork) => {
  expect(shouldAdopt('a', { plan: { ...newer, ...fields }, recovery }, older)).toBe(isFork);
});

it('after a recovery, a plan is provisional only in a group that has written it', () => {
  const holder = { plan: { ...older, passedOnBy: 'b' }, recovery };
  expect(['a', 'b', 'c'].filter((name) => hasProvisionalPlan(name, holder))).toEqual(['a', 'b']);
});

it('a recovered planner keeps its plan if a peer has none', () => {
  expect(shouldAdopt('a', { plan: older, recovery, ancestors: [7] }, unplanned)).toBe(false);
});

it('of two plans with one number, a recovered planner keeps the one with all groups', () => {
  const joined = { ...older, groups: { ...older.groups, c: [] } };
  const compared = { id: 'x', plan: 1, taken: {}, comparedWith: ['b'] };
  const yields = (own: ShardConfiguration, other: ShardConfiguration) =>
    mustAdopt(['a', { plan: own, recovery: compared }], ['b', { plan: other }]);
  expect([yields(older, joined), yields(joined, older)]).toEqual([true, false]);
});

it('the newer plan of a group replaces the known one', () => {
  expect(newestValidPlan(older, [['a', { plan: newer }]])).toBe(newer);
});

it.each([
  [{ seeking: 3 }, [7], 2, true],
  [{ seeking: 3 }, [7], 1, false],
  [{ seeking: 3 }, [], 2, false],
  [{}, [7], 2, false],
])(
  'a takeover of plan 1 with %j and the ancestors %j yields to plan %i: %s',
  (fields, ancestors, number, yields) => {
    const plan = { ...older, number: 3, planner: 'b', takeovers: [1], ...fields };
    expect(shouldAdopt('b', { plan, recovery, ancestors }, { ...older, number })).toBe(yields);
  },
);

it.each([{ emptied: { c: 1 } }, { anew: { number: 1, ranges: [] } }])(
  'a recovered plan is a fork if it lacks %j of an older one',
  (fields) => {
    const isFork = (own: object) =>
      shouldAdopt(
        'a',
        { plan: { ...older, number: 50, ...own }, recovery },
        { ...older, ...fields },
      );
    expect([isFork({}), isFork(fields)]).toEqual([true, false]);
  },
);

it.each([
  ['has taken the move', { a: [5] }, undefined, 'b'],
  ['has forgotten the move', {}, undefined, 'a'],
  ['has a newer plan than the recovered source', {}, { id: 'y', plan: 1, taken: {} }, 'b'],
])(
  'a moving shard keeps its newest copy if its recovered destination %s',
  (_, taken, ofSource, group) => {
    const shard = { first: 0, last: 0 };
    const { ranges } = reconcileOwners([{ ...shard, group: 'c' }], {
      a: { owned: [shard], open: [{ ...shard, to: 'b', move: 5, at: 9 }], recovery: ofSource },
      b: { owned: [shard], open: [], recovery: { id: 'x', plan: 2, taken } },
    });
    expect(ranges).toEqual([{ ...shard, group }]);
  },
);

it.each(['a', 'b'])(
  'of two copies of the same age, that of the planned owner %s stays',
  (group) => {
    const shard = { first: 0, last: 0 };
    const report = { owned: [shard], open: [], recovery: { id: 'x', plan: 1, taken: {} } };
    const planned = [{ ...shard, group }];
    expect(reconcileOwners(planned, { a: report, b: report }).ranges).toEqual(planned);
  },
);

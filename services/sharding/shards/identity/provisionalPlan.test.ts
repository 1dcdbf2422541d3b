import { expect, it } from 'vitest';
import { type ShardConfiguration, unplanned } from '../shardConfiguration.js';
import { newestValidPlan, shouldAdopt } from './provisionalPlan.js';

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

it('a recovered planner keeps its plan if a peer has none', () => {
  expect(shouldAdopt('a', { plan: older, recovery, ancestors: [7] }, unplanned)).toBe(false);
});

it('the newer plan of a group replaces the known one', () => {
  expect(newestValidPlan(older, [['a', { plan: newer }]])).toBe(newer);
});

import { expect, it } from 'vitest';
import type { ShardConfiguration } from '../shards/shardConfiguration.js';
import type { ClusterSurvey } from './fetchGroupStates.js';
import { decodePlanRequest, type PlanRequest, planEventFor } from './planRequests.js';

const range = (first: number, last: number, group: string) => ({ first, last, group });
const plan: ShardConfiguration = {
  number: 3,
  groups: { a: [], b: [] },
  leaving: { c: [] },
  ranges: [range(0, 9, 'b')],
  planner: 'a',
};

/** Returns a survey in which only the given groups respond. */
function surveyOf(statuses: Readonly<Record<string, object>>): ClusterSurvey {
  const responseOf = (name: string) =>
    name in statuses
      ? { status: { plan, owned: [], open: [], ...statuses[name] } }
      : { error: 'down' };
  return {
    plan,
    responses: new Map(['a', 'b', 'c'].map((name) => [name, responseOf(name) as never])),
  };
}

it.each<[PlanRequest, Record<string, object>, RegExp]>([
  [{ type: 'rebalance' }, { a: {}, c: {} }, /^b does not answer/u],
  [{ type: 'cancel' }, { a: {} }, /^b and c do not answer/u],
  [{ type: 'lose', groups: ['a'] }, { c: {} }, /^b does not answer.*has to change the plan/u],
  [{ type: 'lose', groups: ['b'] }, { a: { recovery: {} } }, /^c does not answer.*compare plans/u],
])('%j is refused if only %j respond', (request, statuses, error) => {
  expect(planEventFor(request, surveyOf(statuses))).toMatch(error);
});

it('the loss of all active groups reinstates one that was leaving', () => {
  const request = { type: 'lose', groups: ['a', 'b'] } as const;
  expect(planEventFor(request, surveyOf({ c: {} }))).toEqual({ ...request, reinstate: ['c'] });
});

it('a cancellation leaves open moves with their source, and the rest with a silent group', () => {
  const a = { owned: [{ first: 0, last: 3 }], open: [{ first: 2, last: 3, to: 'b' }] };
  const b = { owned: [{ first: 4, last: 5 }] };
  expect(planEventFor({ type: 'cancel' }, surveyOf({ a, b }))).toEqual({
    type: 'cancel',
    number: 3,
    owners: [range(0, 3, 'a'), range(4, 5, 'b'), range(6, 9, 'c')],
  });
});

it.each([{ type: 'cancel' }, { type: 'lose', groups: ['a'] }])(
  '%j gets no internal field from an operator',
  (request) => {
    expect(decodePlanRequest(JSON.stringify({ ...request, reinstate: ['c'] }), 'a')).toEqual(
      request,
    );
  },
);

it.each([
  ['a', { a: {}, b: {} }],
  ['b', { b: {} }],
])('%s may leave if %j respond', (name, statuses) => {
  const request = { type: 'leave', groups: [name] } as const;
  expect(planEventFor(request, surveyOf(statuses))).toBe(request);
});

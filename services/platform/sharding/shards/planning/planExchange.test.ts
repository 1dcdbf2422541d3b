import { expect, it, vi } from 'vitest';
import { ManualClock } from '../../../../../testSupport/manualClock.js';
import { jsonShardCodec } from '../shardCodec.js';
import { PlanExchange } from './planExchange.js';

const plan = { number: 1, groups: {}, ranges: [] };

it.each([
  [{ verdict: 'followed', status: { plan } }, { plan }],
  [{ verdict: 'rejected' }, undefined],
  [undefined, undefined],
])('a plan counts as delivered only if the group follows it: %j', async (response, status) => {
  const exchange = new PlanExchange({
    leaderContext: {} as never,
    codec: jsonShardCodec,
    neighbours: { execute: () => Promise.resolve(response) },
    plan: () => plan,
    isProvisional: () => false,
  });
  expect(await new Promise((resolve) => exchange.sendPlan('b', resolve))).toEqual(status);
});

const later = { ...plan, number: 2 };

it.each([
  [plan, { order: 'follow', configuration: later }],
  [
    { ...plan, takeovers: [1] },
    { order: 'plan', event: { type: 'learn', configuration: later } },
  ],
] as const)('a sender of %j merges the later plan that it gets back', async (own, command) => {
  const [propose, onStatus] = [vi.fn(), vi.fn()];
  const response = Promise.resolve({ verdict: 'followed', status: { plan: later } });
  new PlanExchange({
    leaderContext: { propose } as never,
    codec: jsonShardCodec,
    neighbours: { execute: () => response },
    plan: () => own,
    isProvisional: () => false,
  }).sendPlan('b', onStatus);
  await response;
  expect([propose.mock.calls, onStatus.mock.calls]).toEqual([
    [[jsonShardCodec.order(command)]],
    [[]],
  ]);
});

it('a provisional plan is not sent', () => {
  const [clock, execute, onStatus] = [new ManualClock(), vi.fn(), vi.fn()];
  new PlanExchange({
    leaderContext: { clock } as never,
    codec: jsonShardCodec,
    neighbours: { execute },
    plan: () => plan,
    isProvisional: () => true,
  }).sendPlan('b', onStatus);
  clock.advance(0);
  expect([execute.mock.calls, onStatus.mock.calls]).toEqual([[], [[]]]);
});

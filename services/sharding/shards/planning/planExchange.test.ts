import { expect, it } from 'vitest';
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

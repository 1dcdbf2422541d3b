import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { fromShardReducer } from '../../../services/platform/sharding/shards/fromShardReducer.js';
import { slow, triesAll } from '../../../testSupport/sampling.js';
import { assertShardLaws, searchShards } from './assertShardLaws.js';

type Add = { readonly shard: number; readonly amount: number };

const sums = fromShardReducer({
  shardCount: 4,
  initial: 0,
  shardOf: ({ shard }: Add) => shard,
  apply: (sum, { amount }) => ({ state: sum + amount, result: sum + amount }),
});
const requests = {
  command: fc.record({ shard: fc.nat(3), amount: fc.integer({ min: 1, max: 1_000 }) }),
  query: fc.nat(3),
};

describe('the search of a sharded state machine', () => {
  it('passes a correct machine', slow, () => {
    const runs = triesAll ? 12 : 1;
    const { sometimes } = assertShardLaws({ stateMachine: sums, ...requests, runs });
    expect(sometimes['a history was strictly serializable']).toBeGreaterThan(runs / 2);
    if (triesAll) expect(sometimes['commands shared a batch']).toBeGreaterThan(0);
    expect(sometimes['a shard moved to another group']).toBeGreaterThan(0);
  });

  it('finds a machine that loses the shards it receives', slow, () => {
    const stateMachine = () => ({ ...sums(), take() {} });
    const search = { stateMachine, ...requests, failuresMax: 1, shrinkRunsMax: 20 };
    expect(() => assertShardLaws(search)).toThrow(/^Strict Serializability/u);
  });

  it('checks results against a given model', slow, () => {
    const model = { initial: 0, step: (_: number, __: unknown, output?: number) => !output && 0 };
    const search = { stateMachine: sums, ...requests, model, runs: 1, shrinkRunsMax: 0 };
    expect(searchShards(search).found?.violation.law).toBe('Strict Serializability');
  });

  it('rejects a number of groups that it cannot run', () => {
    expect(() => searchShards({ stateMachine: sums, ...requests, groups: 1 })).toThrow(/2 to 9/u);
  });
});

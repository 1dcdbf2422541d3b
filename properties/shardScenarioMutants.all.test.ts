/** Each check of the scenario table on shards can fail: rows that are played with a bug. */
import { describe, expect, it } from 'vitest';
import { Keyspace } from '../services/kv/store/keyspace.js';
import { HostedMachine } from '../services/replicated/hostedMachine.js';
import { GroupShards, type PackedGroupShards } from '../services/shards/groupShards.js';
import type { ShardsEvent } from '../services/shards/nextConfiguration.js';
import { ShardGiver } from '../services/shards/rebalancer.js';
import { ShardArrivals } from '../services/shards/shardArrivals.js';
import type { TableOrder } from '../services/shards/shardOrder.js';
import { ShardTable } from '../services/shards/shardTable.js';
import { type Mutant, withMutant } from './mutants/mutant.js';
import { playShardScenario } from './shardScenarios/lab/playShardScenario.js';
import { shardScenarios } from './shardScenarios/shardScenarios.js';
import { triesAll } from './support/extent.js';

interface Broken extends Required<Pick<Mutant, 'part'>> {
  /** The first is played by `npm test`, and the others by `npm run test:all`. */
  readonly rows: readonly string[];
  /** Whether `npm test` leaves it out. */
  readonly isLong?: true;
  readonly bug: string;
  readonly failure: RegExp;
}

const brokenRows: readonly Broken[] = [
  {
    rows: ['C7', 'C8'],
    bug: 'of several groups that leave, the first alone goes',
    part: {
      of: HostedMachine.prototype,
      method: 'step',
      by: (step) =>
        function (this: HostedMachine, state, event, ...rest) {
          const { type, ...said } = event as ShardsEvent;
          const only = type === 'leave' ? { groups: (said as any).groups.slice(0, 1) } : {};
          return step.call(this, state, { type, ...said, ...only }, ...rest);
        },
    },
    failure: /these groups are there/u,
  },
  {
    rows: ['S2'],
    bug: 'a group answers for what it does not have',
    part: { of: ShardTable.prototype, method: 'objectionTo', by: () => () => undefined },
    failure: /has answered for 10 of 10 keys|is null/u,
  },
  {
    rows: ['S10'],
    isLong: true,
    bug: 'a group serves what is on its way from it',
    part: {
      of: ShardTable.prototype,
      method: 'objectionTo',
      by: (objectionTo) =>
        function (this: ShardTable, shard) {
          const objection = objectionTo.call(this, shard) as { readonly why: string } | undefined;
          return objection?.why === 'busy' ? undefined : objection;
        },
    },
    failure: /key \d+ is/u,
  },
  {
    rows: ['S3', '5A5'],
    bug: 'what was on its way is lost',
    part: {
      of: ShardArrivals.prototype,
      method: 'decide',
      by: (decide) =>
        function (this: ShardArrivals, order, take) {
          return decide.call(this, order, () => (take as (pieces: unknown) => boolean)([]));
        },
    },
    failure: /is null/u,
  },
  {
    rows: ['5A4', 'S12'],
    bug: 'a group keeps what it gave away',
    part: { of: Keyspace.prototype, method: 'removePlaces', by: () => () => {} },
    failure: /keep \d+ bytes|and have \d+/u,
  },
  {
    rows: ['S9', 'S4', 'S8', 'S10'],
    bug: 'a group serves what it has given away',
    part: {
      of: ShardTable.prototype,
      method: 'carryOut',
      by: (carryOut) =>
        function (this: ShardTable, order, ...rest) {
          const given = order as TableOrder;
          const kept = given.order === 'end' ? { ...given, isTaken: false } : given;
          return carryOut.call(this, kept, ...rest);
        },
    },
    failure: /key \d+ is|not over after/u,
  },
  {
    // Only there all groups lose power in the midst of moves, again and again.
    rows: ['S8'],
    isLong: true,
    bug: 'snapshots do not say what is on its way',
    part: {
      of: GroupShards.prototype,
      method: 'pack',
      by: (pack) =>
        function (this: GroupShards) {
          return { ...(pack.call(this) as PackedGroupShards), open: [] };
        },
    },
    failure: /key \d+ is|not over after/u,
  },
  {
    rows: ['S1', '5B1'],
    bug: 'nothing ever moves',
    part: { of: ShardGiver.prototype, method: 'look', by: () => () => {} },
    failure: /not over after/u,
  },
];

describe('a row of the scenario table on shards fails with', () => {
  for (const { rows, isLong = false, bug, part, failure } of brokenRows) {
    for (const row of triesAll ? rows : rows.slice(0, isLong ? 0 : 1)) {
      it(`${bug} (${row})`, () => {
        const scenario = shardScenarios.find((one) => one.row === row)!;
        const result = withMutant({ part }, () => playShardScenario(scenario, 1));
        expect(result.failure).toMatch(failure);
      });
    }
  }
});

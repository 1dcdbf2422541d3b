/** Shows that each check of the shard scenario table can fail, by playing rows with a bug. */
import { describe, expect, it } from 'vitest';
import { Keyspace } from '../../../services/kv/store/keyspace.js';
import type { MoveCommand } from '../../../services/platform/sharding/shards/controlCommands.js';
import {
  GroupShards,
  type PackedGroupShards,
} from '../../../services/platform/sharding/shards/groupShardMetadata.js';
import { IncomingMoves } from '../../../services/platform/sharding/shards/moves/incomingMoves.js';
import { Rebalancer } from '../../../services/platform/sharding/shards/moves/rebalancer.js';
import type { ShardsEvent } from '../../../services/platform/sharding/shards/planning/nextConfiguration.js';
import { ShardTable } from '../../../services/platform/sharding/shards/shardTable.js';
import { HostedMachine } from '../../../services/replicated/step/evaluation/hostedMachine.js';
import { triesAll } from '../../../testSupport/sampling.js';
import { playShardScenario } from '../../evidence/labs/shards/shardScenario.js';
import { shardScenarios } from '../../evidence/labs/shards/shardScenarios.js';
import { type Mutant, withMutant } from '../../evidence/mutants/mutant.js';

interface ScenarioMutant extends Required<Pick<Mutant, 'part'>> {
  /** A sample has the first row, and `npm run test:release` plays all. */
  readonly rows: readonly string[];
  /** Whether a sample skips this mutant. */
  readonly isLong?: true;
  readonly bug: string;
  readonly failure: RegExp;
}

const scenarioMutants: readonly ScenarioMutant[] = [
  {
    rows: ['C7', 'C8'],
    bug: 'a leave of several groups that removes only the first',
    part: {
      target: HostedMachine.prototype,
      method: 'deliver',
      wrap: (deliver) =>
        function (this: HostedMachine, base, delivery, ...rest) {
          const { type, ...fields } = delivery.event as ShardsEvent;
          const firstGroupOnly =
            type === 'leave' ? { groups: (fields as any).groups.slice(0, 1) } : {};
          const event = { type, ...fields, ...firstGroupOnly };
          return deliver.call(this, base, { ...delivery, event }, ...rest);
        },
    },
    failure: /these groups are there/u,
  },
  {
    rows: ['S2'],
    bug: 'a group that serves shards it does not own',
    part: { target: ShardTable.prototype, method: 'redirectFor', wrap: () => () => undefined },
    failure: /has answered for 10 of 10 keys|is null/u,
  },
  {
    rows: ['S10'],
    isLong: true,
    bug: 'a source that serves migrating shards',
    part: {
      target: ShardTable.prototype,
      method: 'redirectFor',
      wrap: (objectionTo) =>
        function (this: ShardTable, shard) {
          const redirect = objectionTo.call(this, shard) as { readonly why: string } | undefined;
          return redirect?.why === 'busy' ? undefined : redirect;
        },
    },
    failure: /key \d+ is/u,
  },
  {
    rows: ['S3', '5A5'],
    bug: 'migrated data that is lost',
    part: {
      target: IncomingMoves.prototype,
      method: 'decide',
      wrap: (decide) =>
        function (this: IncomingMoves, order, take) {
          return decide.call(this, order, () => (take as (chunks: unknown) => boolean)([]));
        },
    },
    failure: /is null/u,
  },
  {
    rows: ['5A4', 'S12'],
    bug: 'a source that keeps the data of moved shards',
    part: { target: Keyspace.prototype, method: 'removeHashRange', wrap: () => () => {} },
    failure: /keep \d+ bytes|and have \d+/u,
  },
  {
    rows: ['S9', 'S4', 'S8', 'S10'],
    bug: 'a source that serves shards after the move',
    part: {
      target: ShardTable.prototype,
      method: 'apply',
      wrap: (carryOut) =>
        function (this: ShardTable, order, ...rest) {
          const original = order as MoveCommand;
          const notTaken = original.order === 'end' ? { ...original, isTaken: false } : original;
          return carryOut.call(this, notTaken, ...rest);
        },
    },
    failure: /key \d+ is|did not finish within/u,
  },
  {
    // Only this row repeatedly crashes all groups during moves.
    rows: ['S8'],
    isLong: true,
    bug: 'snapshots that omit open moves',
    part: {
      target: GroupShards.prototype,
      method: 'pack',
      wrap: (pack) =>
        function (this: GroupShards) {
          return { ...(pack.call(this) as PackedGroupShards), open: [] };
        },
    },
    failure: /key \d+ is|did not finish within/u,
  },
  {
    rows: ['S1', '5B1'],
    bug: 'a rebalancer that never moves shards',
    part: { target: Rebalancer.prototype, method: 'reconcile', wrap: () => () => {} },
    failure: /did not finish within/u,
  },
];

describe('a row of the shard scenario table fails with', () => {
  for (const { rows, isLong = false, bug, part, failure } of scenarioMutants) {
    for (const row of triesAll ? rows : rows.slice(0, isLong ? 0 : 1)) {
      it(`${bug} (${row})`, () => {
        const scenario = shardScenarios.find((candidate) => candidate.row === row)!;
        // Some bugs need a crash at the right moment, which not every seed has.
        let found: string | undefined;
        for (let seed = 1; seed <= 5 && found === undefined; seed++)
          found = withMutant({ part }, () => playShardScenario(scenario, seed)).failure;
        expect(found).toMatch(failure);
      });
    }
  }
});

it('every shard scenario mutant replaces a method that exists, even if it is not played', () => {
  for (const mutant of scenarioMutants) expect(() => withMutant(mutant, () => {})).not.toThrow();
});

/** The options and commands of sharding: which search draws each, or why none does. */
import { expect, it } from 'vitest';
import { actions } from '../../../cli/actions.js';
import { program } from '../../../cli/program.js';
import type {
  MoveShardsOptions,
  PlanShardsOptions,
} from '../../../services/sharding/shards/moveShards.js';
import type { ShardedOptions } from '../../../services/sharding/shards/sharded.js';
import type { ShardedClientOptions } from '../../../services/sharding/shards/shardedClient.js';
import { programRun } from '../mutants/shardPrograms/programRuns.js';
import { adminRun, lossRun } from '../mutants/shortRuns/operatorRuns.js';
import { Dice } from '../runs/dice.js';
import { type CoverageTable, falseClaims, notDrawn, occurs, varies } from './optionCoverage.js';

const admin = (seed: number) => adminRun(new Dice(seed));
const required = notDrawn('It is required, so every run sets it.');
const clock = notDrawn('Every run passes the virtual clock.');
const codec = notDrawn('`shards` uses the JSON codec, and `kv3` the binary codec of the store.');

const group: CoverageTable<ShardedOptions<unknown, unknown>> = {
  group: required,
  isFirst: required,
  neighbours: required,
  codec,
  probe: varies(programRun, (run) => run.plan?.fullUntilMs),
};

const client: CoverageTable<ShardedClientOptions<unknown>> = {
  groups: varies(programRun, (run) => run.schedule.groups),
  machine: required,
  codec: varies(programRun, (run) => run.hasIndexedReads),
  clock,
  timeoutMs: varies(programRun, (run) => run.timeoutMs),
  batching: varies(programRun, (run) => run.batching),
  commandFor: varies(programRun, (run) => run.hasCommandFor),
};

const moves: CoverageTable<MoveShardsOptions<unknown> & PlanShardsOptions<unknown>> = {
  codec,
  clock,
  signal: notDrawn('It only ends the wait. `moveShards.test.ts` tests it.'),
};

const commands = {
  add: occurs(admin, /"join"/u),
  remove: occurs(admin, /"leave"/u),
  move: occurs(admin, /"move"/u),
  rebalance: occurs(admin, /"rebalance"/u),
  cancel: occurs(admin, /"cancel"/u),
  limit: occurs(admin, /"limit"/u),
  locate: occurs(admin, /"locate"/u),
  repair: occurs(admin, /"repair"/u),
  status: notDrawn('Every run of `admin` without faults compares it with the true owners.'),
  check: notDrawn('Every run of key-value processes ends with it.'),
  '--dry-run': notDrawn('`admin` previews every change.'),
  '--rate': occurs(admin, /"bytesPerSecond":[1-9]/u),
  '--without': occurs(admin, /"locate","groups":\{"[^"]+":\[\]/u),
  '--accept-loss': varies(
    (seed) => lossRun(new Dice(seed)),
    (run) => run.losses[0].survivor,
  ),
};

it('draws the options and commands of sharding', () => {
  expect([group, client, moves, commands].flatMap(falseClaims)).toEqual([]);
});

it('lists every subcommand and flag of `raftchart shards`', () => {
  const shards = program('0', actions).commands.find((command) => command.name() === 'shards')!;
  const names = shards.commands.flatMap((command) => [
    command.name(),
    ...command.options.map(({ long }) => long),
  ]);
  // The flags of `status` connect to the cluster, or format the output.
  const common = shards.commands[0]!.options.map(({ long }) => long);
  expect(new Set([...Object.keys(commands), ...common])).toEqual(new Set(names));
});

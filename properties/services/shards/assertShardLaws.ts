/**
 * Property-based testing of a user's sharded state machine. The search generates the same faults,
 * shard moves and lost groups as `raftchart simulate --groups`. It sends the user's commands and
 * queries through the router of `ShardedClient`: alone, as transactions, and as reads across
 * groups.
 */

import * as fc from 'fast-check';
import type { Shardable } from '../../../services/platform/sharding/shardable/shardable.js';
import { sharded } from '../../../services/platform/sharding/shards/sharded.js';
import { filmGroups } from '../../../sim/analysis/runRecording.js';
import type { FaultKind } from '../../../sim/faults/fault.js';
import type { GroupsLaw } from '../../../sim/groups/groupsLaw.js';
import type { GroupLoadItem, GroupsSchedule } from '../../../sim/groups/groupsSchedule.js';
import {
  type GroupServer,
  type SimulatedGroupsOptions,
  simulateGroups,
} from '../../../sim/groups/simulatedGroups.js';
import type { Model } from '../../../sim/linearizability/model.js';
import { moveLaws, statusView } from '../../laws/shards/moveLaws.js';
import { perGroupLaws } from '../../laws/shards/perGroupLaws.js';
import type { ArbitraryLike } from '../../search/arbitraryLike.js';
import {
  brokenLaw,
  commonOptionNames,
  runSearch,
  type Search,
  type SearchResult,
} from '../../search/assertLaws.js';
import { rejectingAsyncActivities } from '../../search/asyncActivities.js';
import type { Case } from '../../search/campaign.js';
import { assertTestOptions, type OptionNames } from '../../search/doubts.js';
import { sample } from '../../search/fastCheckRuns.js';
import { clusterFaults, draftTime } from './clusterFaults.js';
import { clusterSituations, snapshotSituations } from './groupSituations.js';
import { listModel, unshardedModel } from './machineModel.js';
import { MachineWorkload, operatorLoad } from './machineWorkload.js';

export interface ShardSearch<C, R = unknown, Q = never, A = never>
  extends Pick<
    Search,
    'seed' | 'failuresMax' | 'shrinkRunsMax' | 'reportDirectory' | 'strict' | 'waive'
  > {
  /**
   * Creates the state machine under test, which is then wrapped with `sharded`. Its commands and
   * results must be JSON, and it must not define `refusal`. `server` is undefined if no server will
   * run the machine, because a client or the reference model of the history check needs it.
   */
  readonly stateMachine: (server?: GroupServer) => Shardable<C, R, Q, A>;
  /** Generates the clients' commands. A command that accesses `'all'` shards is never sent. */
  readonly command: ArbitraryLike<C>;
  /** Generates the clients' queries. Default: none. */
  readonly query?: ArbitraryLike<Q>;
  /**
   * The sequential specification of commands and queries, or false to leave results unchecked.
   * Default: one instance of the state machine that holds all shards. The default is wrong for a
   * machine whose results depend on the index, the time or the random numbers of an entry.
   */
  readonly model?: Model<any, any, any> | false;
  /** Whether clients also send transactions, and reads across groups (default true). */
  readonly transactions?: boolean;
  /** Whether concurrent commands may share a log entry. Default: as for `ShardedClient`. */
  readonly batching?: boolean;
  /** The number of groups, 2 to 9 (default 3). */
  readonly groups?: number;
  /** The size of each group, or the sizes to choose from. Default: mostly 3. */
  readonly servers?: number | readonly number[];
  /** The allowed fault kinds. If set, no group is lost or cut off, and clocks have no skew. */
  readonly faults?: readonly FaultKind[];
  /** Invariants to check in addition to the built-in ones. */
  readonly laws?: readonly GroupsLaw[];
  /** Number of schedules to run (default 100). */
  readonly runs?: number;
}

type AnySearch = ShardSearch<unknown, unknown, unknown, unknown>;
type Requests = readonly unknown[];

const clientCount = 5;
/** How many commands are sampled to find the shards in use. Generated moves prefer those shards. */
const busyShardsMax = 64;

const optionNames: OptionNames<AnySearch> = {
  ...commonOptionNames,
  stateMachine: true,
  query: true,
  model: true,
  transactions: true,
  batching: true,
  groups: true,
};

/** Searches for a schedule in which a sharded state machine violates an invariant. */
export function searchShards<C, R, Q = never, A = never>(
  search: ShardSearch<C, R, Q, A>,
): SearchResult<readonly unknown[]> {
  assertTestOptions('assertShardLaws', search, optionNames);
  return runSearch({ ...search, runs: search.runs ?? 100, ...shardCampaign(search as AnySearch) });
}

/** Returns the generator of a search's schedules, and the function that plays them. */
export function shardCampaign(search: ShardSearch<any, any, any, any>) {
  const play = (testCase: Case<Requests>) =>
    rejectingAsyncActivities((guard) => {
      const stateMachine = (server?: GroupServer) => guard(search.stateMachine(server));
      return simulateGroups(simulationOf({ ...search, stateMachine }, testCase));
    });
  return { schedules: schedulesOf(search), play };
}

/**
 * Runs {@link searchShards} and returns its result. Throws {@link LawBroken} on a violation.
 *
 * @example
 * ```ts
 * import * as fc from 'fast-check';
 * import { fromShardReducer } from 'raftchart';
 * import { assertShardLaws } from 'raftchart/properties';
 *
 * assertShardLaws({
 *   stateMachine: fromShardReducer({
 *     shardCount: 16,
 *     initial: 0,
 *     shardOf: ({ shard }: { shard: number; amount: number }) => shard,
 *     apply: (sum, { amount }) => ({ state: sum + amount, result: sum + amount }),
 *   }),
 *   command: fc.record({ shard: fc.nat(15), amount: fc.nat(100) }),
 *   runs: 1, // Use hundreds in a real test.
 * });
 * ```
 */
export function assertShardLaws<C, R, Q = never, A = never>(
  search: ShardSearch<C, R, Q, A>,
): SearchResult<readonly unknown[]> {
  const result = searchShards(search);
  if (result.found === undefined) return result;
  let workload: MachineWorkload;
  const simulation = simulationOf(search as AnySearch, result.found.case);
  const recording = filmGroups({
    ...simulation,
    guards: true,
    workload: (context) => (workload = simulation.workload!(context) as MachineWorkload),
    linearize: () => workload.linearize(),
  });
  throw brokenLaw(result.found, recording, search.reportDirectory, () => ({ isSum: false }));
}

function simulationOf(
  search: AnySearch,
  testCase: Case<Requests>,
): SimulatedGroupsOptions<Requests> {
  const { stateMachine, model: userModel, laws = [] } = search;
  const schedule = testCase.schedule as GroupsSchedule<Requests>;
  const machine = stateMachine();
  const view = statusView(machine.shardCount);
  const { batching = machine.apply.length < 2 } = search;
  const model =
    userModel === false
      ? undefined
      : userModel
        ? listModel(userModel, machine)
        : unshardedModel(stateMachine());
  let workload: MachineWorkload;
  return {
    schedule,
    seed: testCase.seed,
    stateMachine(server) {
      const { group, execute } = server;
      const isFirst = group === schedule.groups[0];
      const instance = stateMachine(server);
      if (model !== undefined) workload.applied.observe(instance);
      return sharded(instance, { group, isFirst, neighbours: { execute } });
    },
    workload: (context) =>
      (workload = new MachineWorkload({ machine, model, routing: { batching } }, context)),
    laws: [...perGroupLaws, snapshotSituations],
    groupsLaws: [...moveLaws(view), clusterSituations(view, schedule), ...laws],
  };
}

function schedulesOf(search: AnySearch): fc.Arbitrary<GroupsSchedule<Requests>> {
  const { groups: groupCount = 3, servers, faults, command, query } = search;
  if (!Number.isInteger(groupCount) || groupCount < 2 || groupCount > 9)
    throw new RangeError(`groups: ${groupCount} is not a whole number from 2 to 9`);
  const machine = search.stateMachine();
  if (typeof machine.shardsOf !== 'function' || !(machine.shardCount >= 1))
    throw new TypeError(
      'stateMachine must return a Shardable, which is not yet wrapped with sharded',
    );
  if (machine.refusal !== undefined)
    throw new TypeError(
      'the state machine has a refusal, but the router needs redirects to be thrown',
    );
  const groups = Array.from({ length: groupCount }, (_, n) => `g${n + 1}`);
  const samples = sample(fc.noBias(command), { seed: 1, numRuns: busyShardsMax });
  const shardsOf = (item: unknown) => machine.shardsOf(item);
  const usedShards = samples.flatMap<number | 'all'>(shardsOf).filter((shard) => shard !== 'all');
  const cluster = clusterFaults({
    groups,
    servers: servers === undefined ? undefined : [servers].flat(),
    faults,
    shardCount: machine.shardCount,
    busyShards: usedShards.length === 0 ? [0] : usedShards,
    mayRecover: false,
  });
  const lengths = search.transactions === false ? [1] : [1, 1, 1, 2, 3];
  const listOf = (item: fc.Arbitrary<unknown>) =>
    fc
      .tuple(fc.array(item, { minLength: 3, maxLength: 3 }), fc.constantFrom(...lengths))
      .map(([items, length]) =>
        items.filter((element) => shardsOf(element) !== 'all').slice(0, length),
      );
  const commands = fc.record({ command: listOf(command) });
  const content = query
    ? fc.oneof(commands, commands, fc.record({ query: listOf(query) }))
    : commands;
  /** Whether a request is sent at the same time and by the same client as the previous one. */
  const isSentWithPrevious = fc.constantFrom(false, false, true);
  const client = fc.nat(clientCount - 1);
  const request = fc.record({
    time: draftTime(),
    client,
    followsAtOnce: isSentWithPrevious,
    content,
  });
  const requests = fc.array(request, { minLength: 20, maxLength: 60, size: 'max' });
  return fc.tuple(cluster, requests).map(([drawnFaults, drawnRequests]) => {
    const { schedule, timeOf } = drawnFaults;
    const load: GroupLoadItem<Requests>[] = [
      ...operatorLoad(drawnFaults),
      ...drawnRequests
        .map((drawn, n) => ({
          ...(drawn.followsAtOnce ? (drawnRequests[n - 1] ?? drawn) : drawn),
          content: drawn.content,
        }))
        .filter(({ content: lists }) => Object.values(lists).every(({ length }) => length > 0))
        .map((drawn) => ({ at: timeOf(drawn.time), client: drawn.client, ...drawn.content })),
    ];
    return { ...schedule, load: load.sort((a, b) => a.at - b.at) };
  });
}

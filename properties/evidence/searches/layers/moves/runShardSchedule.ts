/**
 * Runs schedules with shard moves, checking all sharding invariants.
 *
 * Unlike `searchShards` and `playKv`, these schedules also send moves straight to a group, so that
 * two moves compete and a destination rejects one. Those searches miss the mutants that need this,
 * such as `shards-begun-twice` and `shards-refusal-unheard`.
 */

import type { StateMachine } from '../../../../../actors/applying/stateMachine.js';
import type { server as serverMachine } from '../../../../../machines/server.js';
import { parseRedirect } from '../../../../../services/platform/sharding/shardable/shardable.js';
import type { Shards } from '../../../../../services/platform/sharding/shardable/shardRanges.js';
import type { ProbeDestination } from '../../../../../services/platform/sharding/shards/moves/destinations.js';
import { jsonShardCodec } from '../../../../../services/platform/sharding/shards/shardCodec.js';
import { sharded } from '../../../../../services/platform/sharding/shards/sharded.js';
import type { Directions } from '../../../../../sim/groups/groupClients.js';
import type { GroupsLaw } from '../../../../../sim/groups/groupsLaw.js';
import type { GroupsSchedule } from '../../../../../sim/groups/groupsSchedule.js';
import type { GroupServer } from '../../../../../sim/groups/simulatedGroups.js';
import type { Law } from '../../../../../sim/law.js';
import type { Model } from '../../../../../sim/linearizability/model.js';
import { runningSum } from '../../../../../sim/linearizability/runningSum.js';
import type { Run } from '../../../../../sim/run.js';
import type { RestoredTwins } from '../../../../../testSupport/snapshots/restoredTwins.js';
import { linearizability } from '../../../../laws/clients/linearizability.js';
import { moveLaws, type ShardView, statusView } from '../../../../laws/shards/moveLaws.js';
import { perGroupLaws } from '../../../../laws/shards/perGroupLaws.js';
import { simulateAimedGroups } from '../../aimed/faultAimer.js';
import { type Add, expiringSums, sumShardCount } from './expiringSums.js';
import type { UnreliableLinks } from './unreliableLinks.js';

/** A schedule of several groups, with its seed. */
export interface ShardsCase {
  readonly schedule: GroupsSchedule;
  readonly seed: number;
}

export interface PlayShardsOptions {
  /** Replaces the Raft server statechart, for mutation tests. */
  readonly machine?: typeof serverMachine | undefined;
  readonly laws?: readonly Law[] | undefined;
  readonly groupsLaws?: readonly GroupsLaw[] | undefined;
  /** If set, each entry is also applied to a machine that is restored from a snapshot. */
  readonly twins?: RestoredTwins | undefined;
  readonly links?: UnreliableLinks | undefined;
}

/** Routing for simulated clients: finds a request's shard, and the group that a redirect names. */
export const shardDirections: Directions = {
  partOf: (request) => (request as Partial<Add> | undefined)?.shard ?? 0,
  whereInstead(outcome) {
    const redirect = outcome.type === 'threw' ? parseRedirect(outcome) : undefined;
    return redirect?.why === 'busy' ? '' : redirect?.to;
  },
};

/** Returns the answer to a query, or undefined if the machine redirects it. */
export function servedAnswer(machine: StateMachine<any, any, any, any>, query: unknown): unknown {
  // The stack trace of a redirect costs far more than the query.
  const { stackTraceLimit } = Error;
  Error.stackTraceLimit = 0;
  try {
    return machine.query!(query);
  } catch {
    return undefined;
  } finally {
    Error.stackTraceLimit = stackTraceLimit;
  }
}

export const shardView: ShardView = {
  ...statusView(sumShardCount),
  serves: (machine, shard) => servedAnswer(machine, { shard }) !== undefined,
};

/** Returns the command that makes a group start moving shards to the group `to`. */
export function moveCommand(move: Shards & { readonly to: string }): unknown {
  return jsonShardCodec.order({ order: 'begin', ...move });
}

/** The linearizability model: an independent sum per shard. */
const sumsModel: Model<number, Add | undefined, number> = {
  initial: 0,
  step: (sum, add, output) => runningSum.step(sum, add?.by, output),
  key: (add) => String(add?.shard),
  answer: (sum, add) => runningSum.answer!(sum, add?.by),
  mayAnswer(sum, add, output, between) {
    const addends = between.map((other) => other?.by);
    return runningSum.mayAnswer!(sum, add?.by, output, addends);
  },
};

export const shardLaws: readonly GroupsLaw[] = [
  ...moveLaws(shardView),
  ...linearizability(sumsModel),
];

/** Returns a factory of sharded state machines. The group `first` initially owns all shards. */
export function shardedSums(first: string, probe?: ProbeDestination) {
  return ({ group, execute }: GroupServer): StateMachine<any, any, any, any> =>
    sharded(expiringSums(), { group, isFirst: group === first, neighbours: { execute }, probe });
}

/** Runs one case to its end, or to the first violation. */
export function playShards({ schedule, seed }: ShardsCase, options: PlayShardsOptions = {}): Run {
  const { laws = perGroupLaws, machine, twins, links } = options;
  const groupsLaws = [...(options.groupsLaws ?? shardLaws), ...(twins ? [twins.law] : [])];
  const create = shardedSums(schedule.groups[0]!, seed % 4 === 0 ? links?.probe : undefined);
  const stateMachine = (server: GroupServer) => {
    const linked = links?.wrap(server) ?? server;
    return twins?.wrap(server.group, () => create(linked)) ?? create(linked);
  };
  const directions = shardDirections;
  return simulateAimedGroups({
    schedule,
    seed,
    stateMachine,
    directions,
    laws,
    groupsLaws,
    machine,
  });
}

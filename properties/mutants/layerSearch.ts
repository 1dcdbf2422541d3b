/**
 * The search `layers`: many short runs of the code above Raft, on the abstract log
 * (`sim/abstractLog/`). Each run has one workload: moves, transactions, routing or actors.
 */
import * as fc from 'fast-check';
import type { GroupsSchedule } from '../../sim/groups/groupsSchedule.js';
import type { Run } from '../../sim/run.js';
import type { Case } from '../search/campaign.js';
import { peerSchedules, playPeers, withBusyMoves } from '../testSupport/actorSearch/actorSearch.js';
import { denseKvSchedules, playDenseKv } from '../testSupport/kvSearch/kvSearch.js';
import { withFaultBursts } from '../testSupport/runs/faultBursts.js';
import { type ExcerptOptions, excerpts } from '../testSupport/runs/shortRuns.js';
import { RestoredTwins } from '../testSupport/snapshots/restoredTwins.js';
import { playShards } from './shardSearch/runShardSchedule.js';
import { shardSchedules } from './shardSearch/shardSchedules.js';
import { UnreliableLinks } from './shardSearch/unreliableLinks.js';
import { playTransactions } from './transactionSearch/runTransactionSchedule.js';
import {
  transactionSchedules,
  withContendedMoves,
  withSlowClients,
} from './transactionSearch/transactionSchedules.js';

const workloadNames = ['moves', 'transactions', 'routing', 'actors'] as const;
type WorkloadName = (typeof workloadNames)[number];

interface Workload extends ExcerptOptions {
  /** The workload's share of the runs. Costly ones have fewer. */
  readonly weight: number;
  schedules(): fc.Arbitrary<GroupsSchedule<any>>;
  play(testCase: any): Run;
}

/** Twins slow a run down and need no rare schedule, so only every third run has them. */
function additionsFor({ seed }: Case) {
  return {
    twins: seed % 3 === 0 ? new RestoredTwins() : undefined,
    links: seed % 2 === 0 ? new UnreliableLinks(seed) : undefined,
  };
}

const workloads: Readonly<Record<WorkloadName, Workload>> = {
  moves: {
    weight: 3,
    readyMs: 501,
    lengths: [12, 24, 99],
    schedules: shardSchedules,
    play: (testCase) => playShards(testCase, additionsFor(testCase)),
  },
  transactions: {
    weight: 4,
    readyMs: 800,
    lengths: [8, 16, 32],
    schedules: () => withContendedMoves(withSlowClients(transactionSchedules({ isDense: true }))),
    play: (testCase) => playTransactions(testCase, additionsFor(testCase)),
  },
  routing: {
    weight: 3,
    readyMs: 1_000,
    lengths: [10, 20, 30],
    schedules: () => fc.oneof(denseKvSchedules(2, [2]), denseKvSchedules(3, [1, 2])),
    play: playDenseKv,
  },
  actors: {
    weight: 1,
    readyMs: 1_000,
    lengths: [4, 8, 12],
    schedules: () => withFaultBursts(withBusyMoves(peerSchedules({ isDense: true }))),
    play: playPeers,
  },
};

export function layerSearch(names: readonly WorkloadName[] = workloadNames) {
  const choices = names.map((name) => {
    const workload = workloads[name];
    const schedules = excerpts(workload.schedules(), workload);
    const arbitrary = schedules.map((schedule) => ({ ...schedule, workload: name }));
    return { weight: workload.weight, arbitrary };
  });
  return {
    schedules: fc.noBias(fc.oneof(...choices)),
    play(testCase: Case<any>): Run {
      const { workload } = testCase.schedule as { readonly workload?: WorkloadName };
      return workloads[workload ?? names[0]!].play(testCase);
    },
  };
}

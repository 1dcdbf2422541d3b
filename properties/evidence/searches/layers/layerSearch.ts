/**
 * The search `layers`: many short runs of the code above Raft, on the abstract log
 * (`sim/abstractLog/`). Each run has one workload. `schedules/` writes the schedules.
 */

import * as fc from 'fast-check';
import { filledArray } from '../../../../machines/basics/arrays.js';
import type { GroupsLaw } from '../../../../sim/groups/groupsLaw.js';
import type { GroupsSchedule } from '../../../../sim/groups/groupsSchedule.js';
import type { Run } from '../../../../sim/run.js';
import { Dice } from '../../../../testSupport/runs/dice.js';
import { RestoredTwins } from '../../../../testSupport/snapshots/restoredTwins.js';
import type { Case } from '../../../search/campaign.js';
import { playKv } from '../../../services/kv/playKv.js';
import { shardCampaign } from '../../../services/shards/assertShardLaws.js';
import { playDenseKv } from '../kv/kvSearch.js';
import { playShards, shardLaws } from './moves/runShardSchedule.js';
import { playOperator } from './moves/shardOperator.js';
import { UnreliableLinks } from './moves/unreliableLinks.js';
import { playPeers } from './runPeerSchedule.js';
import { actorRun } from './schedules/actorRuns.js';
import { adminRun, lossRun } from './schedules/operatorRuns.js';
import { forwardingRun, routingRun } from './schedules/processRuns.js';
import { clientRun, moveRun, transactionRun } from './schedules/shardRuns.js';
import { allReads, playTransactions } from './transactions/runTransactionSchedule.js';
import { shardedLists } from './transactions/shardedLists.js';

export const workloadNames = [
  'moves',
  'transactions',
  'client',
  'forwarding',
  'routing',
  'actors',
  'admin',
  'losses',
] as const;
export type WorkloadName = (typeof workloadNames)[number];

interface Workload {
  /** The workload's share of the runs. Costly ones have fewer runs, but more of the time. */
  readonly weight: number;
  draw(dice: Dice): GroupsSchedule<any>;
  play(testCase: any): Run;
}

/** Twins slow a run down and need no rare schedule, so only every fifth run has them. */
function additionsFor({ seed }: Case) {
  return {
    twins: seed % 5 === 0 ? new RestoredTwins() : undefined,
    links: seed % 2 === 0 ? new UnreliableLinks(seed) : undefined,
  };
}

const callsEnd: GroupsLaw = {
  name: 'Calls End',
  sentence: 'Once the faults are over, every call gets an outcome.',
  watch() {
    let hasRecovered = false;
    return {
      sometimes: {},
      allLeftAlone(): undefined {
        hasRecovered = true;
      },
      ended(history) {
        const call = history.find(({ returned }) => hasRecovered && returned === undefined);
        return call && `${JSON.stringify(call.input)} has waited since ${call.called} ms`;
      },
    };
  },
};

const lists = shardCampaign({
  stateMachine: shardedLists,
  command: fc.constantFrom(...allReads),
  laws: [callsEnd],
});
const groupsLaws = [...shardLaws, callsEnd];

const workloads: Readonly<Record<WorkloadName, Workload>> = {
  moves: {
    weight: 7,
    draw: moveRun,
    play: (testCase) => playShards(testCase, { ...additionsFor(testCase), groupsLaws }),
  },
  transactions: {
    weight: 6,
    draw: transactionRun,
    play: (testCase) => playTransactions(testCase, additionsFor(testCase)),
  },
  client: { weight: 3, draw: clientRun, play: lists.play },
  forwarding: { weight: 3, draw: forwardingRun, play: playDenseKv },
  routing: { weight: 2, draw: routingRun, play: playDenseKv },
  admin: { weight: 2, draw: adminRun, play: playOperator },
  losses: { weight: 1, draw: lossRun, play: playKv },
  actors: { weight: 2, draw: actorRun, play: playPeers },
};

export function layerSearch(names: readonly WorkloadName[] = workloadNames) {
  const choices = names.flatMap((name) => filledArray(workloads[name].weight, name));
  return {
    schedules: fc.noBias(fc.nat()).map((seed) => {
      const dice = new Dice(seed);
      const workload = dice.pick(choices);
      return { ...workloads[workload].draw(dice), workload };
    }),
    play(testCase: Case<any>): Run {
      const { workload } = testCase.schedule as { readonly workload?: WorkloadName };
      return workloads[workload ?? names[0]!].play(testCase);
    },
  };
}

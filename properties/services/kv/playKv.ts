/**
 * The search of the key-value service: whole processes in the simulator, from the bytes of a Redis
 * connection to the log on disk. `raftchart simulate --groups` runs it.
 *
 * Parts:
 * - `simulatedProcess.ts`: the production process on simulated sockets, disks and clocks.
 * - `kvCommands.ts`, `model/`: the commands of the workload, and their sequential specification:
 *   strings, collections, Lua scripts and blocking commands.
 * - `kvSchedules.ts`, `loadWriter.ts`: the requests. `../shards/clusterFaults.ts` adds faults and
 *   shard moves.
 * - `kvClients.ts`, `respClient.ts`: the clients, which record the history.
 * - `kvWorkload.ts`: the operator, the final reads, and the invariants on the history.
 * - `kvHistory.ts`: the check for strict serializability and the order of each connection.
 *   `keyChanges.ts` gives it the order of the logs.
 * - `listAppends.ts`, `delivery.ts`: the checks of list-append transactions and of pops. They rely
 *   on unique elements, need no search, and decide every history.
 *
 * Limits: the TCP transport between servers, TLS, Node's sockets and the real disk are replaced.
 * All processes run the same release, and the members of a group do not change.
 */

import { type Film, filmGroups } from '../../../sim/analysis/runRecording.js';
import { sitesOf } from '../../../sim/groups/groupPlacement.js';
import {
  type SimulatedGroupsOptions,
  simulateGroups,
} from '../../../sim/groups/simulatedGroups.js';
import type { Run } from '../../../sim/run.js';
import { electionSafety } from '../../laws/raft/electionSafety.js';
import { moveLaws } from '../../laws/shards/moveLaws.js';
import { perGroupLaws } from '../../laws/shards/perGroupLaws.js';
import {
  clusterSituations,
  largeEntrySituations,
  snapshotSituations,
} from '../shards/groupSituations.js';
import type { KvSchedule } from './kvSchedules.js';
import { KvWorkload, slotView } from './kvWorkload.js';
import type { Pipeline } from './loadWriter.js';

export interface KvCase {
  readonly schedule: KvSchedule;
  readonly seed: number;
}

export function kvSimulation({ schedule, seed }: KvCase): SimulatedGroupsOptions<Pipeline> {
  return {
    schedule,
    seed,
    workload: (context) => new KvWorkload(schedule, context),
    laws: [electionSafety, ...perGroupLaws, snapshotSituations, largeEntrySituations],
    groupsLaws: [
      ...moveLaws(slotView),
      clusterSituations(slotView, { ...schedule, sites: sitesOf(schedule) }),
    ],
  };
}

/** Runs one case to its end, or to the first violation. */
export function playKv(testCase: KvCase): Run {
  return simulateGroups(kvSimulation(testCase));
}

/** Runs one case, and records it for display on the run's web page. */
export function filmKv(
  testCase: KvCase,
  options: { readonly until?: number | undefined; readonly guards?: boolean | undefined } = {},
): Film {
  let workload: KvWorkload;
  return filmGroups({
    ...kvSimulation(testCase),
    ...options,
    workload: (context) => (workload = new KvWorkload(testCase.schedule, context)),
    linearize: () => workload.linearize(),
  });
}

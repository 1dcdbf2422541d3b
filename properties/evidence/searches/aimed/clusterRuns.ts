/**
 * The aimed runs of the search `cluster`: one workload of machines meets a shard move, a deploy or
 * the claims of its workers, on the smallest cluster that the operation needs.
 */
import * as fc from 'fast-check';
import { drawBudgets } from '../../../../testSupport/actorProbes/limitOverrides.js';
import { Dice } from '../../../../testSupport/runs/dice.js';
import type { ClusterSchedule, Step } from '../cluster/clusterRun.js';
import { abstractKinds, leaderKinds } from '../cluster/faults.js';
import { groupNames } from '../cluster/hostCluster.js';
import {
  type WorkloadName,
  type WorkloadRow,
  workloadTable,
} from '../cluster/workloads/workloadTable.js';
import { aimedFaults, faultsOf, inGroups } from './aimedFaults.js';

/** The faults start within this time, in ms. */
const phaseMs = 1_000;

/** Returns the workloads that fit, among those that leave all faults to the search. */
function workloadsWhere(fits: (row: WorkloadRow) => boolean): WorkloadName[] {
  return (Object.keys(workloadTable) as WorkloadName[]).filter((name) => {
    const row = workloadTable[name];
    return !(row.usesStore ?? row.isCalm ?? row.disturbs ?? row.needsRaft) && fits(row);
  });
}

function aimedRuns(
  operation: 'move' | 'deploy' | 'claim',
  workloads: readonly WorkloadName[],
): fc.Arbitrary<ClusterSchedule> {
  return fc
    .record({
      workload: fc.noBias(fc.constantFrom(...workloads)),
      seed: fc.noShrink(fc.noBias(fc.nat(2 ** 30))),
      at: fc.integer({ min: 20, max: 300 }),
      faults: aimedFaults(operation, {
        at: 0,
        fault: faultsOf([...leaderKinds, ...abstractKinds]),
        durationsMs: [1, 10, 60, 300],
        skipsMax: operation === 'claim' ? 3 : 0,
      }),
      snapshotAfterEntries: fc.constantFrom(40, 10),
    })
    .map(({ workload, seed, at, faults, snapshotAfterEntries }) => {
      const groups = groupNames.slice(0, operation === 'move' ? 2 : 1);
      const item = (atMs: number, command: Step) => ({ at: atMs, client: 0, command });
      const load = [item(0, { workload, seed })];
      if (operation !== 'claim') load.push(item(at, { fault: operation, ms: 20, seed }));
      const needsSuccessor = faults.some(({ fault }) => fault.kind === 'transfer');
      return {
        groups,
        sites: groups.map((name) => [name]),
        servers: operation === 'move' && !needsSuccessor ? 1 : 2,
        abstractLog: true,
        settings: { snapshotAfterEntries, trailingEntriesMax: 5 },
        budgets: drawBudgets(new Dice(seed)),
        forMs: phaseMs,
        phaseMs,
        windows: inGroups(faults, groups, seed).map((it) => ({ ...it, at: load.at(-1)!.at })),
        load,
        deviations: [],
      };
    });
}

export const aimedClusterRuns: fc.Arbitrary<ClusterSchedule> = fc.oneof(
  {
    arbitrary: aimedRuns(
      'move',
      workloadsWhere(({ groups = 2 }) => groups === 2),
    ),
    weight: 2,
  },
  {
    arbitrary: aimedRuns(
      'deploy',
      workloadsWhere(
        ({ groups = 1, tolerates = [] }) => groups === 1 && tolerates.includes('deploy'),
      ),
    ),
    weight: 2,
  },
  aimedRuns('claim', ['activities', 'streams', 'tenants']),
);

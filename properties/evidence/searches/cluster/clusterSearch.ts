/**
 * The search `cluster`: several workloads run at once on one simulated cluster of `raftchart
 * serve`, under the faults that they tolerate, as in FoundationDB. The processes,
 * clients, workers and web handlers are the shipped ones.
 *
 * A schedule lists the workloads and faults of a run, so a failure shrinks to those that it needs.
 * A quarter of the runs have no faults. In the others, only a fault near it excuses an election, a
 * failed call or a repeated activity.
 *
 * Parts:
 * - `workloads/workloadTable.ts`: the workloads, and what each needs and tolerates.
 * - `world.ts`: what a workload is, and what it can use.
 * - `faults.ts`, `invariants.ts`: the faults, and the invariants that belong to no workload.
 * - `clusterRun.ts`: plays a schedule. `hostCluster.ts`: the simulated processes.
 * - `hostedStore.ts`: the clients and invariants of the store.
 *
 * Limits: a cluster hosts either machines or keys, so no run has workloads of both. No group is
 * lost, and the members do not change.
 */

import * as fc from 'fast-check';
import { floorLevel } from '../../../../actors/capabilities.js';
import type { GroupLoadItem } from '../../../../sim/groups/groupsSchedule.js';
import type { Run } from '../../../../sim/run.js';
import { drawBudgets } from '../../../../testSupport/actorProbes/limitOverrides.js';
import { Dice } from '../../../../testSupport/runs/dice.js';
import type { Case } from '../../../search/campaign.js';
import { ClusterRun, type ClusterSchedule, type Step } from './clusterRun.js';
import { drawDurationMs, drawWindows, type HostedFault } from './faults.js';
import { groupNames, type Layout } from './hostCluster.js';
import {
  type Hardship,
  type WorkloadName,
  type WorkloadRow,
  workloadTable,
} from './workloads/workloadTable.js';
import { faultPhaseMs, nearBurst } from './world.js';

const names = Object.keys(workloadTable) as WorkloadName[];
const weighted = names.flatMap((name) =>
  Array.from({ length: workloadTable[name].weight ?? 1 }, () => name),
);

function drawLayout(dice: Dice, row: WorkloadRow, isCalm: boolean): Layout {
  const groups = [...groupNames, 'main/3'].slice(0, row.groups ?? dice.between(1, 2));
  const isSplit =
    groups.length > 1 && (row.maySplit ?? row.servers === undefined) && !dice.oneIn(3);
  const abstractLog = row.needsRaft !== true && !dice.oneIn(4);
  // Two servers are cheaper, and under the abstract log either can take over.
  const replicas = abstractLog ? 2 : 3;
  // A rollback can leave each group with other active code, so shared processes are at least two.
  const mayBeSingle = isSplit || (isCalm && !row.deploys);
  const sizes = mayBeSingle ? [1, 1, isCalm ? 2 : replicas] : [replicas];
  return {
    groups,
    sites: isSplit ? groups.map((name) => [name]) : [groups],
    servers: dice.pick(row.servers ?? sizes),
    abstractLog,
    ...(row.usesStore && { tinyStructures: !dice.oneIn(4) }),
    connectionSignals: dice.oneIn(2),
    settings: dice.oneIn(3)
      ? {}
      : { snapshotAfterEntries: dice.pick([40, 150]), trailingEntriesMax: 5 },
  };
}

function drawCompanions(
  dice: Dice,
  first: WorkloadName,
  layout: Layout,
  hardships: readonly Hardship[],
): WorkloadName[] {
  const { aloneBecause, deploys, earlierLevel, usesStore } = workloadTable[first];
  const needed: readonly Hardship[] = [
    ...hardships,
    ...(deploys ? (['rollback'] as const) : []),
    ...(earlierLevel ? (['oldPeers'] as const) : []),
  ];
  const fitting = names.filter((name) => {
    const row = workloadTable[name];
    if (name === first || (aloneBecause ?? row.aloneBecause) !== undefined) return false;
    if (row.isCalm || row.deploys || row.disturbs) return false;
    return (
      row.usesStore === usesStore &&
      (row.groups ?? layout.groups.length) === layout.groups.length &&
      !(row.needsRaft && layout.abstractLog) &&
      needed.every((it) => row.tolerates?.includes(it))
    );
  });
  const count = Math.min(fitting.length, dice.pick([0, 1, 1, 2, 2, 3]));
  return dice.subset(count, count, fitting);
}

/** Draws a workload, then a cluster and faults that suit it, and then the others that fit. */
export function drawClusterSchedule(dice: Dice, first = dice.pick(weighted)): ClusterSchedule {
  const row = workloadTable[first];
  const isCalm = row.isCalm ?? dice.oneIn(4);
  const layout = drawLayout(dice, row, isCalm);
  const hardships = (row.tolerates ?? []).filter(
    (it) => !isCalm && it !== 'rollback' && dice.oneIn(it === 'skewedClocks' ? 2 : 3),
  );
  const betweenGroups =
    layout.groups.length > 1 ? (['move', 'move', 'move', 'cutOff'] as const) : [];
  const { forMs = faultPhaseMs } = row;
  const aimed = <T extends { readonly at: number }>(fault: T): T => ({
    ...fault,
    at: row.usesStore ? nearBurst(dice, fault.at) : Math.floor((fault.at * forMs) / faultPhaseMs),
  });
  const faults: HostedFault[] = [
    ...dice.list(0, isCalm ? 0 : 2 * layout.groups.length, () =>
      dice.pick(['lostResponses', 'slowSteps', ...betweenGroups]),
    ),
    ...hardships.filter((it) => it === 'deploy' || it === 'fullMemory'),
  ];
  const item = (at: number, fields: object): GroupLoadItem<Step> => ({
    at,
    client: 0,
    command: { ...fields, seed: dice.between(0, 2 ** 30) } as Step,
  });
  const load = [
    ...[first, ...drawCompanions(dice, first, layout, hardships)].map((workload, n) =>
      (n === 2 || (n === 1 && row.resumes)) && dice.oneIn(4)
        ? item(faultPhaseMs, { workload, afterIdleMs: dice.pick([2, 30]) * 3_600_000 })
        : item(n && dice.pick([0, 0, 300]), { workload }),
    ),
    ...faults
      .map((fault) =>
        item(dice.between(0, dice.pick([800, faultPhaseMs])), { fault, ms: drawDurationMs(dice) }),
      )
      .map(aimed),
  ];
  const windows = isCalm ? [] : drawWindows(dice, layout, hardships.includes('wrongClocks'));
  const oldPeers = { featureLevel: floorLevel, untilMs: dice.between(1_000, 6_000) };
  return {
    ...layout,
    ...(hardships.includes('oldPeers') && !hardships.includes('deploy') && { oldPeers }),
    ...(row.earlierLevel === 'held' && { holdLevel: floorLevel }),
    ...(row.earlierLevel === 'upgraded' && { oldPeers }),
    ...(hardships.includes('skewedClocks') && {
      clockSkewsMs: dice.subset(3, 3, [-5_000, 0, 300, 5_000, 600_000]),
    }),
    budgets: row.keepsBudgets ? {} : drawBudgets(dice),
    forMs,
    windows: windows.map(aimed).sort((a, b) => a.at - b.at),
    load: load.sort((a, b) => a.at - b.at),
    deviations: [],
  };
}

/** Returns the search. With `first`, each run has that workload. */
export function clusterSearch(first?: WorkloadName): {
  readonly isAsync: true;
  readonly schedules: fc.Arbitrary<ClusterSchedule>;
  play(testCase: Case<Step>): Promise<Run>;
} {
  // The searches of all workloads get the same seeds, and should not meet the same faults.
  const offset = first === undefined ? 0 : names.indexOf(first);
  return {
    isAsync: true,
    schedules: fc
      .noBias(fc.nat(2 ** 30))
      .map((seed) => drawClusterSchedule(new Dice(seed + offset), first)),
    play: (testCase) => new ClusterRun(testCase).play(),
  };
}

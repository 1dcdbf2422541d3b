/** The aimed runs of the search `layers`: a shard move, a deploy's switch, or a worker's claim. */
import * as fc from 'fast-check';
import type { GroupsSchedule } from '../../../../sim/groups/groupsSchedule.js';
import { Dice } from '../../../../testSupport/runs/dice.js';
import type { WorkloadName } from '../layers/layerSearch.js';
import { actorRun } from '../layers/schedules/actorRuns.js';
import { moveRun } from '../layers/schedules/shardRuns.js';
import { ledMs, replicatedKinds } from '../layers/schedules/shortRun.js';
import { aimedFaults, faultsOf, inGroups } from './aimedFaults.js';
import type { OperationName } from './phases.js';

/** Replaces the faults of a workload's runs with aimed ones. */
function aimedRuns(
  operation: OperationName,
  workload: WorkloadName,
  draw: (dice: Dice) => GroupsSchedule<any>,
): fc.Arbitrary<GroupsSchedule<any>> {
  return fc
    .record({
      seed: fc.noShrink(fc.noBias(fc.nat())),
      faults: aimedFaults(operation, {
        // The setup of a run also moves shards and activates charts.
        at: ledMs + 40,
        fault: faultsOf(replicatedKinds),
        durationsMs: [1, 5, 30, 120],
        skipsMax: operation === 'move' ? 1 : 0,
      }),
      snapshotAfterEntries: fc.constantFrom(7, 4, 2),
    })
    .map(({ seed, faults, snapshotAfterEntries }) => {
      const schedule = draw(new Dice(seed));
      const needsSuccessor = faults.some(({ fault }) => fault.kind === 'transfer');
      return {
        ...schedule,
        workload,
        servers: needsSuccessor ? 2 : schedule.servers,
        settings: { ...schedule.settings, snapshotAfterEntries, trailingEntriesMax: 0 },
        windows: inGroups(faults, schedule.groups, seed),
      };
    });
}

export const aimedLayerRuns: fc.Arbitrary<GroupsSchedule<any>> = fc.oneof(
  { arbitrary: aimedRuns('move', 'moves', moveRun), weight: 3 },
  aimedRuns('move', 'actors', actorRun),
  aimedRuns('deploy', 'actors', (dice) => actorRun(dice, 'upgrades')),
  aimedRuns('claim', 'actors', (dice) => actorRun(dice, 'workers')),
);

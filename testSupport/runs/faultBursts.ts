/**
 * Adds many brief faults to the schedules of several groups. Most of a run's cost is its requests,
 * so each further fault that hits a request in flight is nearly free.
 *
 * A fault begins just after a request or a change of the plan. Faults that cost an election timeout
 * are rare, because a cluster without leaders executes nothing.
 */
import * as fc from 'fast-check';
import { faultOf, type SketchedKind } from '../../properties/search/faultGenerators.js';
import { pickGroup } from '../../properties/services/shards/clusterFaults.js';
import type { GroupsSchedule, GroupWindow } from '../../sim/groups/groupsSchedule.js';

const burstKinds: readonly SketchedKind[] = [
  ...(['transfer', 'transfer', 'transfer', 'transfer', 'loss', 'duplication', 'delay'] as const),
  ...(['isolate', 'mute', 'deafen', 'pause', 'stallDisk', 'crash', 'crash', 'kill'] as const),
];
const restartKinds: readonly SketchedKind[] = ['crash', 'kill'];
/** The most restarts among the added faults of a run. */
const restartsMax = 4;

export function withFaultBursts<C>(
  schedules: fc.Arbitrary<GroupsSchedule<C>>,
): fc.Arbitrary<GroupsSchedule<C>> {
  const sketch = fc.record({
    kind: fc.constantFrom(...burstKinds),
    server: fc.constantFrom('leader' as const, 'leader' as const, 'follower' as const),
    request: fc.nat(9_999),
    group: fc.nat(99),
    delayMs: fc.nat(8),
    dur: fc.integer({ min: 1, max: 25 }),
  });
  const sketches = fc.noBias(fc.array(sketch, { minLength: 12, maxLength: 36, size: 'max' }));
  return fc.tuple(schedules, sketches).map(([schedule, drawn]) => {
    const { load, groups, windows, forMs } = schedule;
    let restartCount = 0;
    const added = drawn
      .filter(({ kind }) => !restartKinds.includes(kind) || ++restartCount <= restartsMax)
      .map(
        ({ kind, server, request, group, delayMs, dur }): GroupWindow => ({
          at: Math.min(forMs, load[request % load.length]!.at + delayMs),
          dur,
          fault: faultOf(kind, { server, side: [0], percent: 40, ms: dur }),
          group: pickGroup(groups, group),
        }),
      );
    return { ...schedule, windows: [...windows, ...added].sort((a, b) => a.at - b.at) };
  });
}

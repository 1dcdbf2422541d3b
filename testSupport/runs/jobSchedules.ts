/** Generates the faults of a simulated MapReduce job. */
import * as fc from 'fast-check';
import {
  type BadRecord,
  inputPositions,
} from '../../services/mapReduce/testSupport/simulatedFiles.fixture.js';
import type {
  JobSchedule,
  WorkerFault,
} from '../../services/mapReduce/testSupport/simulatedJob.fixture.js';
import type { FaultWindow } from '../../sim/faults/fault.js';

const at = fc.nat(6_000);
const worker = fc.nat(2);
const workerFault: fc.Arbitrary<WorkerFault> = fc.oneof(
  fc.record({ kind: fc.constant('dies' as const), worker, at }),
  fc.record({ kind: fc.constant('stands' as const), worker, at, dur: fc.nat(5_000) }),
  fc.record({ kind: fc.constant('repeats' as const), worker, at }),
);
const crash = fc.record({
  at,
  dur: fc.integer({ min: 50, max: 1_500 }),
  fault: fc.record({
    kind: fc.constantFrom('crash' as const, 'isolate' as const, 'pause' as const),
    server: fc.constantFrom<0 | 1 | 2 | 'leader'>(0, 1, 2, 'leader'),
  }),
});
/** A crash of all servers at once. */
const blackout = fc
  .record({ at, dur: fc.integer({ min: 100, max: 1_000 }) })
  .map((timing): FaultWindow[] => [{ ...timing, fault: { kind: 'crashAll', everyMs: 0 } }]);
export const jobSchedules: fc.Arbitrary<JobSchedule> = fc.record({
  seed: fc.noShrink(fc.nat(1_000)),
  windows: fc
    .tuple(fc.array(crash, { maxLength: 4 }), fc.option(blackout, { nil: [] }))
    .map(([crashes, blackouts]) => [...crashes, ...blackouts]),
  mishaps: fc.array(workerFault, { maxLength: 8, size: 'max' }),
  // A task times out after 1,000 ms.
  workMs: fc.array(fc.integer({ min: 10, max: 2_500 }), { minLength: 3, maxLength: 12 }),
});
const kind = fc.constantFrom<BadRecord['kind']>('throws', 'ends', 'throwsOnce');
/** Schedules whose input has records that make the map function fail. */
export const withBadRecords: fc.Arbitrary<JobSchedule> = fc
  .record({
    positions: fc.shuffledSubarray([...inputPositions], { minLength: 1, maxLength: 3 }),
    kinds: fc.tuple(kind, kind, kind),
    isSkipping: fc.boolean(),
    jobSchedule: jobSchedules,
  })
  .map(({ positions, kinds, isSkipping, jobSchedule }) => {
    const bad = positions.map((position, number) => ({ ...position, kind: kinds[number]! }));
    return { ...jobSchedule, isSkipping, bad };
  });

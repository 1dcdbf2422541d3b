/** Removes the faults from some schedules, because among many faults everything has a cause. */
import * as fc from 'fast-check';
import type { FaultWindow } from '../../../../sim/faults/fault.js';
import { isGroupsSchedule } from '../../../../sim/groups/groupsSchedule.js';
import type { Schedule } from '../../../../sim/schedule.js';

/** One run in this many has no fault, and another has a single one. */
const period = 8;

export function withCalmRuns(schedules: fc.Arbitrary<Schedule<any>>): fc.Arbitrary<Schedule<any>> {
  const choices = fc.noBias(fc.tuple(fc.nat(period - 1), fc.nat(999)));
  return fc.tuple(schedules, choices).map(([schedule, [faultCount, choice]]) => {
    // The requests of a run that loses a group depend on that loss.
    if (faultCount > 1 || (isGroupsSchedule(schedule) && schedule.losses?.length)) return schedule;
    const isKept = ({ fault }: FaultWindow, n: number) =>
      fault.kind === 'change' || (faultCount === 1 && n === choice % schedule.windows.length);
    return {
      ...schedule,
      windows: schedule.windows.filter(isKept),
      ...('slowDisksMs' in schedule && { slowDisksMs: [] }),
      ...('sessionsMax' in schedule && { sessionsMax: 4_096 }),
      ...('cutOffs' in schedule && { cutOffs: [] }),
      ...('hasPortFaults' in schedule && { hasPortFaults: false }),
    };
  });
}

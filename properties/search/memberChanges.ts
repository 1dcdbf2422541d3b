/**
 * Generates membership changes. Most add or remove one or two servers, so that spare servers remain
 * for later changes. Servers that are not initial members start empty and wait to be added.
 */
import * as fc from 'fast-check';
import type { FaultKind, FaultWindow } from '../../sim/faults/fault.js';
import type { Schedule } from '../../sim/schedule.js';
import { arbitraryTarget, arbitraryTime } from './faultGenerators.js';

/** The cluster sizes to draw from, including spare servers. Large sizes allow more changes. */
const clusterSizes = [7, 7, 7, 6, 5, 5, 4, 3, 2, 1] as const;

interface ChangeSketch {
  readonly at: number;
  readonly dur: number;
  readonly leaveCount: number;
  readonly joinCount: number;
  /** Index of the first member that leaves. */
  readonly from: number;
  /** Whether the change is reverted a few ms later. */
  readonly isReverted: boolean;
}

export interface MemberChangesOptions {
  /** The fault kinds that a run may have. */
  readonly faults: readonly FaultKind[];
  /** Whether the caller fixed the number of servers. */
  readonly hasFixedSize: boolean;
  readonly forMs: number;
}

/** Adds membership changes to a third of the schedules, or to all if no other fault is allowed. */
export function withMemberChanges<C>(
  baseSchedules: fc.Arbitrary<Schedule<C>>,
  { faults, hasFixedSize, forMs }: MemberChangesOptions,
): fc.Arbitrary<Schedule<C>> {
  const kinds = faults.filter((kind) => kind === 'change' || kind === 'rejoin');
  if (kinds.length === 0) return baseSchedules;
  const isOnlyKind = kinds.length === faults.length;
  const choices = fc.record({
    isChanging: fc.nat(2).map((roll) => roll === 2 || isOnlyKind),
    size: fc.constantFrom(...clusterSizes),
    spareCount: fc.nat(4),
    sketches: fc.array(changeSketch(forMs), { minLength: 1, maxLength: 8, size: 'max' }),
    rejoins: fc.array(rejoinWindow(forMs), { maxLength: 1, size: 'max' }),
  });
  return fc
    .tuple(baseSchedules, choices)
    .map(([schedule, { isChanging, size, spareCount, sketches, rejoins }]) => {
      if (!isChanging) return schedule;
      const servers = hasFixedSize ? schedule.servers : size;
      const founders = Math.max(1, servers - spareCount);
      const windows = [
        ...schedule.windows,
        ...changeWindows(sketches, founders, servers),
        ...rejoins,
      ];
      const allowedWindows = windows.filter(({ fault: { kind } }) => faults.includes(kind));
      return {
        ...schedule,
        servers,
        founders,
        windows: allowedWindows.sort((a, b) => a.at - b.at),
      };
    });
}

function changeSketch(forMs: number): fc.Arbitrary<ChangeSketch> {
  return fc.record({
    at: arbitraryTime(forMs),
    dur: fc.integer({ min: 50, max: 1_000 }),
    leaveCount: fc.constantFrom(0, 1, 1, 1, 2, 6),
    joinCount: fc.constantFrom(0, 1, 1, 1, 2),
    from: fc.nat(6),
    isReverted: fc.nat(5).map((roll) => roll === 5),
  });
}

/** Generates a fault in which a server returns under its old id with a new data folder. */
function rejoinWindow(forMs: number): fc.Arbitrary<FaultWindow> {
  return fc.record({
    at: arbitraryTime(forMs),
    dur: fc.integer({ min: 1, max: 300 }),
    fault: arbitraryTarget().map((server) => ({ kind: 'rejoin' as const, server })),
  });
}

/**
 * Converts membership changes to timed faults, assuming that each change succeeds. At least one
 * member always remains.
 */
function changeWindows(
  sketches: readonly ChangeSketch[],
  founders: number,
  servers: number,
): FaultWindow[] {
  let members = Array.from({ length: founders }, (_, serverNumber) => serverNumber);
  let nextSpare = founders;
  return sketches
    .toSorted((a, b) => a.at - b.at)
    .flatMap(({ at, dur, leaveCount, joinCount, from, isReverted }) => {
      const previousMembers = members;
      const joiningServers = Array.from(
        { length: Math.min(joinCount, servers - nextSpare) },
        () => nextSpare++,
      );
      const rotatedMembers = [...members.slice(from % members.length), ...members];
      const leavingOrder = [...new Set(rotatedMembers)];
      members = [
        ...leavingOrder.slice(Math.min(leaveCount, leavingOrder.length - 1)),
        ...joiningServers,
      ].sort((a, b) => a - b);
      const change: FaultWindow = { at, dur, fault: { kind: 'change', to: members } };
      if (!isReverted || joiningServers.length === 0) return change;
      members = previousMembers;
      return [change, { at: at + 4, dur: 40, fault: { kind: 'change', to: previousMembers } }];
    });
}

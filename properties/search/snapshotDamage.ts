/**
 * Generates damage to snapshot files. The damage has an effect only if a follower needs the
 * snapshot. So the schedule also cuts off a follower, and sends commands that make the leader
 * compact its log during that outage.
 */
import * as fc from 'fast-check';
import type { FaultKind, FaultWindow, Target } from '../../sim/faults/fault.js';
import type { Schedule } from '../../sim/schedule.js';
import { permanentFaultMs, quietPeriodMs } from '../laws/quietPeriod.js';
import { faultFrom, isolateServer, snapshotsOnly } from './scheduleBuilders.js';

interface DamageSketch {
  /** When a follower's outage starts, as a percentage of the run's length. */
  readonly atPercent: number;
  readonly outageMs: number;
  readonly server: Target;
  /** Whether leadership moves after the damage, possibly to the damaged server. */
  readonly isTransferred: boolean;
  /** Whether a second follower crashes for good, so that a quorum may need the lagging follower. */
  readonly isFollowerNeeded: boolean;
}

/** Adds snapshot damage to one schedule in 24, or to all if no other fault is allowed. */
export function withSnapshotDamage<C>(
  baseSchedules: fc.Arbitrary<Schedule<C>>,
  faults: readonly FaultKind[],
): fc.Arbitrary<Schedule<C>> {
  if (!faults.includes('damageSnapshot')) return baseSchedules;
  const sketch: fc.Arbitrary<DamageSketch> = fc.record({
    atPercent: fc.integer({ min: 20, max: 70 }),
    outageMs: fc.integer({ min: 100, max: 400 }),
    server: fc.constantFrom<Target>('leader', 'leader', 'upToDate', 'snapshotter'),
    isTransferred: fc.boolean(),
    isFollowerNeeded: fc.boolean(),
  });
  // The base schedule is drawn first, so that the random choices for the damage do not change it.
  return fc.tuple(baseSchedules, fc.nat(23), sketch).map(([schedule, roll, damageSketch]) => {
    const isDamaged = roll === 11 || faults.length === 1;
    return isDamaged ? addDamage(schedule, damageSketch, faults) : schedule;
  });
}

function addDamage<C>(
  schedule: Schedule<C>,
  { atPercent, outageMs, server, isTransferred, isFollowerNeeded }: DamageSketch,
  faults: readonly FaultKind[],
): Schedule<C> {
  const { forMs } = schedule;
  const at = Math.floor((forMs * atPercent) / 100);
  const returnMs = at + outageMs;
  const fault = { kind: 'damageSnapshot', server } as const;
  // If no follower may be isolated, a snapshot is sent only when a follower happens to be slow. The
  // damage then waits until a snapshot is being sent.
  const hasOutage = faults.includes('isolate');
  const damage: FaultWindow = hasOutage
    ? faultFrom(server === 'snapshotter' ? at : returnMs - 30, fault, 1)
    : { ...faultFrom(0, { ...fault, server: 'leader' }, 1), when: 'receiver' };
  const slowTransfers = hasOutage ? {} : { messagesInFlightMax: 1, chunkBytesMax: 50 };
  const transfer = faultFrom(returnMs - 20, { kind: 'transfer', server: 'leader' }, 1);
  const crash = faultFrom(forMs, { kind: 'crash', server: 'upToDate' }, permanentFaultMs);
  const addedWindows: FaultWindow[] = [
    isolateServer(at, 'follower', outageMs),
    damage,
    ...(isTransferred ? [transfer] : []),
    ...(isFollowerNeeded ? [crash] : []),
  ];
  const windows = [
    ...schedule.windows,
    ...addedWindows.filter(({ fault }) => faults.includes(fault.kind)),
  ];
  const outageCommands = schedule.load.filter((item) => 'command' in item).slice(0, 3);
  const load = schedule.load.map((item) =>
    outageCommands.includes(item) ? { ...item, at: at + 5 } : item,
  );
  const settings = { ...schedule.settings, ...snapshotsOnly, ...slowTransfers };
  return {
    ...schedule,
    settings,
    quietMs: quietPeriodMs({ ...schedule, settings }),
    windows: windows.sort((a, b) => a.at - b.at),
    load: load.sort((a, b) => a.at - b.at),
  };
}

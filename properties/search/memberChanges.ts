/**
 * Generates membership changes. Most add or remove one or two servers, so that spare servers remain
 * for later changes. Servers that are not initial members start empty and wait to be added.
 */
import * as fc from 'fast-check';
import type { FaultKind, FaultWindow } from '../../sim/faults/fault.js';
import type { Schedule } from '../../sim/schedule.js';
import { instant, type SketchedKind, target } from './faultSketches.js';

/** Whether `faultSketches.ts` generates this kind of fault. */
export function isSketched(kind: FaultKind): kind is SketchedKind {
  return kind !== 'change' && kind !== 'rejoin';
}

/** Cluster sizes, including spare servers. Most allow several changes. */
const sizes = [7, 7, 7, 6, 5, 5, 4, 3, 2, 1] as const;

interface Turn {
  readonly at: number;
  readonly dur: number;
  /** Number of servers that leave, and that join. */
  readonly leave: number;
  readonly come: number;
  /** Index of the first member that leaves. */
  readonly from: number;
  /** Whether the change is reverted a few ms later. */
  readonly isTakenBack: boolean;
}

export interface MemberChangesOptions {
  /** The fault kinds that a run may have. */
  readonly faults: readonly FaultKind[];
  /** Whether the caller fixed the number of servers. */
  readonly isSized: boolean;
  readonly forMs: number;
}

/** Adds membership changes to a third of the schedules, or to all if no other fault is allowed. */
export function withMemberChanges<C>(
  plain: fc.Arbitrary<Schedule<C>>,
  { faults, isSized, forMs }: MemberChangesOptions,
): fc.Arbitrary<Schedule<C>> {
  const kinds = faults.filter((kind) => !isSketched(kind));
  if (kinds.length === 0) return plain;
  const isAll = kinds.length === faults.length;
  const drawn = fc.record({
    isChanging: fc.nat(2).map((one) => one === 2 || isAll),
    size: fc.constantFrom(...sizes),
    fewer: fc.nat(4),
    turns: fc.array(turn(forMs), { minLength: 1, maxLength: 8, size: 'max' }),
    returns: fc.array(comeback(forMs), { maxLength: 1, size: 'max' }),
  });
  return fc.tuple(plain, drawn).map(([schedule, { isChanging, size, fewer, turns, returns }]) => {
    if (!isChanging) return schedule;
    const servers = isSized ? schedule.servers : size;
    const founders = Math.max(1, servers - fewer);
    const windows = [...schedule.windows, ...changes(turns, founders, servers), ...returns];
    const asked = windows.filter(({ fault: { kind } }) => faults.includes(kind));
    return { ...schedule, servers, founders, windows: asked.sort((a, b) => a.at - b.at) };
  });
}

function turn(forMs: number): fc.Arbitrary<Turn> {
  return fc.record({
    at: instant(forMs),
    dur: fc.integer({ min: 50, max: 1_000 }),
    leave: fc.constantFrom(0, 1, 1, 1, 2, 6),
    come: fc.constantFrom(0, 1, 1, 1, 2),
    from: fc.nat(6),
    isTakenBack: fc.nat(5).map((drawn) => drawn === 5),
  });
}

/** A server returns under its old id with a new data folder. */
function comeback(forMs: number): fc.Arbitrary<FaultWindow> {
  return fc.record({
    at: instant(forMs),
    dur: fc.integer({ min: 1, max: 300 }),
    fault: target().map((server) => ({ kind: 'rejoin' as const, server })),
  });
}

/** Converts changes to fault windows, assuming that each succeeds. One member always remains. */
function changes(turns: readonly Turn[], founders: number, servers: number): FaultWindow[] {
  let members = Array.from({ length: founders }, (_, number) => number);
  let next = founders;
  return turns
    .toSorted((a, b) => a.at - b.at)
    .flatMap(({ at, dur, leave, come, from, isTakenBack }) => {
      const before = members;
      const coming = Array.from({ length: Math.min(come, servers - next) }, () => next++);
      const turned = [...members.slice(from % members.length), ...members];
      const order = [...new Set(turned)];
      members = [...order.slice(Math.min(leave, order.length - 1)), ...coming].sort(
        (a, b) => a - b,
      );
      const change: FaultWindow = { at, dur, fault: { kind: 'change', to: members } };
      if (!isTakenBack || coming.length === 0) return change;
      members = before;
      return [change, { at: at + 4, dur: 40, fault: { kind: 'change', to: before } }];
    });
}

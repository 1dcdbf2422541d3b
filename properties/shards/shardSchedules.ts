/**
 * Generates random schedules with shard moves, client load, faults and partitions between groups.
 */
import * as fc from 'fast-check';
import type { FaultKind } from '../../sim/faults/fault.js';
import type {
  GroupLoadItem,
  GroupsSchedule,
  GroupWindow,
} from '../../sim/groups/groupsSchedule.js';
import { faultWindow, type Sketch, type SketchedKind, sketch } from '../search/faultSketches.js';
import {
  directMoves,
  type MidMoveTime,
  midMoveTime,
  moveRequest,
  pickGroup,
  planEvents,
  resolveMidMoveTime,
} from './shardMoves.js';
import { sumShardCount } from './vanishingSums.js';

/** The duration of the phase with moves and faults, in virtual ms. */
const forMs = 2_500;
/** The time that a group gets to recover after the faults, and again to finish its work. */
const quietMs = 4_000;
/** By this time the groups have usually elected leaders. */
const readyMs = 500;

const names = ['west', 'east', 'north'] as const;

/** Faults that cause a leader change or a period without a leader. */
const leaderFaultKinds = [
  ...(['crash', 'kill', 'crashAll', 'pause', 'isolate', 'transfer'] as const),
] satisfies readonly FaultKind[];
/** The other faults. None of them requires an operator to repair a server. */
const otherFaultKinds = [
  ...([
    'crashLoop',
    'stall',
    'outOfMemory',
    'partition',
    'deafen',
    'mute',
    'clog',
    'flap',
  ] as const),
  ...(['loss', 'delay', 'duplication', 'replay', 'slowDisk', 'stallDisk', 'sluggish'] as const),
] satisfies readonly FaultKind[];

export function shardSchedules(): fc.Arbitrary<GroupsSchedule> {
  return fc
    .record(scheduleParts())
    .map(({ groups: count, isPlanned, servers, wishes, ...rest }) => {
      const { adds, kinds, windows, cutOffs, ...settings } = rest;
      const groups = names.slice(0, count);
      /** Half of the faults start during a move. */
      const startTime = (at: number, midst: MidMoveTime | null) =>
        midst === null ? at : resolveMidMoveTime(midst, wishes, isPlanned);
      const moves = isPlanned ? planEvents(wishes, groups, readyMs) : directMoves(wishes, groups);
      return {
        groups,
        servers,
        forMs,
        quietMs,
        settings,
        windows: windows.map(({ sketch: drawn, group, midst }) =>
          windowOf(
            { ...drawn, at: startTime(drawn.at, midst) },
            pickGroup(groups, group),
            kinds.flat(),
          ),
        ),
        load: [...moves, ...adds, ...finalReads()].sort((a, b) => a.at - b.at),
        deviations: [],
        cutOffs: cutOffs.map(({ at, dur, group, midst }) => ({
          at: startTime(at, midst),
          dur,
          group: pickGroup(groups, group),
        })),
      };
    });
}

/** The arbitraries from which a schedule is built. */
function scheduleParts() {
  const window = fc.record({ sketch: sketch(forMs), group: fc.nat(2), midst: midMoveTime() });
  return {
    groups: fc.constantFrom(3, 3, 2),
    isPlanned: fc.boolean(),
    servers: fc.constantFrom(3, 3, 3, 3, 3, 3, 5, 1),
    wishes: fc.array(moveRequest(randomTime()), { minLength: 1, maxLength: 10, size: 'max' }),
    adds: fc.array(add(), { maxLength: 60, size: 'max' }),
    kinds: fc.noShrink(
      fc.tuple(faultSubset(leaderFaultKinds, 1, 3), faultSubset(otherFaultKinds, 0, 2)),
    ),
    windows: fc.array(window, { maxLength: 12, size: 'max' }),
    cutOffs: fc.array(cutOff(), { maxLength: 2 }),
    snapshotAfterEntries: fc.constantFrom(500_000, 1, 5, 20),
    trailingEntriesMax: fc.constantFrom(4_096, 0, 3),
    thrifty: fc.boolean(),
  } as const;
}

function faultSubset(kinds: readonly SketchedKind[], minLength: number, maxLength: number) {
  return fc.subarray([...kinds], { minLength, maxLength });
}

/** Half of the times fall into short bursts, so that moves overlap. */
function randomTime(): fc.Arbitrary<number> {
  const inBurst = fc.tuple(fc.nat(7), fc.nat(20)).map(([k, ms]) => readyMs + 250 * k + ms);
  return fc.oneof(fc.integer({ min: readyMs, max: forMs }), inBurst);
}

function add(): fc.Arbitrary<GroupLoadItem> {
  return fc
    .record({
      at: randomTime(),
      client: fc.nat(4),
      shard: fc.nat(sumShardCount - 1),
      by: fc.nat(3),
      abortAfterMs: fc.option(fc.constantFrom(4, 10, 100), { freq: 3 }),
    })
    .map(({ at, client, shard, by, abortAfterMs }) => ({
      at,
      client,
      ...(by === 0 ? { query: { shard } } : { command: { shard, by } }),
      ...(abortAfterMs !== null && { abortAfterMs }),
    }));
}

function cutOff() {
  const dur = fc.integer({ min: 1, max: 800 });
  return fc.record({ at: randomTime(), dur, group: fc.nat(2), midst: midMoveTime() });
}

/** Half of the faults hit the leader, which runs the moves. */
function windowOf(drawn: Sketch, group: string, kinds: readonly SketchedKind[]): GroupWindow {
  const server = drawn.ms % 2 === 0 ? 'leader' : drawn.server;
  return { ...faultWindow({ ...drawn, server }, kinds), group };
}

/** A final read of every shard. */
function finalReads(): GroupLoadItem[] {
  return Array.from({ length: sumShardCount }, (_, shard) => ({
    at: forMs,
    client: 8,
    query: { shard },
  }));
}

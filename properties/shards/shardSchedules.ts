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
import { among, type Midst, midst, midstOf, movesOf, plansOf, wish } from './shardMoves.js';
import { sumShards } from './vanishingSums.js';

/** The duration of the phase with moves and faults, in virtual ms. */
const forMs = 2_500;
/** The time that a group gets to recover after the faults, and again to finish its work. */
const quietMs = 4_000;
/** By this time the groups have usually elected leaders. */
const readyMs = 500;

const names = ['west', 'east', 'north'] as const;

/** Faults that cause a leader change or a period without a leader. */
const plainKinds = [
  ...(['crash', 'kill', 'crashAll', 'pause', 'isolate', 'transfer'] as const),
] satisfies readonly FaultKind[];
/** The other faults. None of them requires an operator to repair a server. */
const otherKinds = [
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
  return fc.record(drawn()).map(({ groups: count, isPlanned, servers, wishes, ...rest }) => {
    const { adds, kinds, windows, cutOffs, ...settings } = rest;
    const groups = names.slice(0, count);
    /** Half of the faults start during a move. */
    const when = (at: number, midst: Midst | null) =>
      midst === null ? at : midstOf(midst, wishes, isPlanned);
    const moves = isPlanned ? plansOf(wishes, groups, readyMs) : movesOf(wishes, groups);
    return {
      groups,
      servers,
      forMs,
      quietMs,
      settings,
      windows: windows.map(({ sketch: drawn, group, midst }) =>
        windowOf({ ...drawn, at: when(drawn.at, midst) }, among(groups, group), kinds.flat()),
      ),
      load: [...moves, ...adds, ...finalReads()].sort((a, b) => a.at - b.at),
      deviations: [],
      cutOffs: cutOffs.map(({ at, dur, group, midst }) => ({
        at: when(at, midst),
        dur,
        group: among(groups, group),
      })),
    };
  });
}

/** The arbitraries from which a schedule is built. */
function drawn() {
  const window = fc.record({ sketch: sketch(forMs), group: fc.nat(2), midst: midst() });
  return {
    groups: fc.constantFrom(3, 3, 2),
    isPlanned: fc.boolean(),
    servers: fc.constantFrom(3, 3, 3, 3, 3, 3, 5, 1),
    wishes: fc.array(wish(instant()), { minLength: 1, maxLength: 10, size: 'max' }),
    adds: fc.array(add(), { maxLength: 60, size: 'max' }),
    kinds: fc.noShrink(fc.tuple(some(plainKinds, 1, 3), some(otherKinds, 0, 2))),
    windows: fc.array(window, { maxLength: 12, size: 'max' }),
    cutOffs: fc.array(cutOff(), { maxLength: 2 }),
    snapshotAfterEntries: fc.constantFrom(500_000, 1, 5, 20),
    trailingEntriesMax: fc.constantFrom(4_096, 0, 3),
    thrifty: fc.boolean(),
  } as const;
}

function some(all: readonly SketchedKind[], minLength: number, maxLength: number) {
  return fc.subarray([...all], { minLength, maxLength });
}

/** Half of the times fall into short bursts, so that moves overlap. */
function instant(): fc.Arbitrary<number> {
  const near = fc.tuple(fc.nat(7), fc.nat(20)).map(([k, ms]) => readyMs + 250 * k + ms);
  return fc.oneof(fc.integer({ min: readyMs, max: forMs }), near);
}

function add(): fc.Arbitrary<GroupLoadItem> {
  return fc
    .record({
      at: instant(),
      client: fc.nat(4),
      shard: fc.nat(sumShards - 1),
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
  return fc.record({ at: instant(), dur, group: fc.nat(2), midst: midst() });
}

/** Half of the faults hit the leader, which runs the moves. */
function windowOf(drawn: Sketch, group: string, kinds: readonly SketchedKind[]): GroupWindow {
  const server = drawn.ms % 2 === 0 ? 'leader' : drawn.server;
  return { ...faultWindow({ ...drawn, server }, kinds), group };
}

/** A final read of every shard. */
function finalReads(): GroupLoadItem[] {
  return Array.from({ length: sumShards }, (_, shard) => ({
    at: forMs,
    client: 8,
    query: { shard },
  }));
}

/** Generates random schedules with shard moves, load, faults and partitions between groups. */
import * as fc from 'fast-check';
import type { ShardsEvent } from '../../../services/sharding/shards/planning/nextConfiguration.js';
import type { FaultKind } from '../../../sim/faults/fault.js';
import type { GroupLoadItem, GroupsSchedule } from '../../../sim/groups/groupsSchedule.js';
import { arbitrarySketch } from '../../search/faultGenerators.js';
import { pickGroup, windowOf } from '../../shards/clusterFaults.js';
import { joinEvent, planCommand } from '../../shards/planCommands.js';
import { sumShardCount } from './expiringSums.js';
import { moveCommand } from './runShardSchedule.js';

/** The duration of the phase with moves and faults, in virtual ms. */
const faultPhaseMs = 2_500;
/** The time that a group gets to recover after the faults, and again to finish pending work. */
const recoveryMs = 4_000;
/** The time, in virtual ms, by which the groups have usually elected leaders. */
const readyMs = 500;

const groupNames = ['west', 'east', 'north'] as const;

/** Faults that cause a leader change or a period without a leader. */
const leaderFaultKinds = [
  ...(['crash', 'kill', 'crashAll', 'pause', 'isolate', 'transfer'] as const),
] satisfies readonly FaultKind[];
/** The remaining faults: those that do not target the leader, and need no manual repair. */
const otherFaultKinds = [
  ...(['crashLoop', 'stall', 'outOfMemory'] as const),
  ...(['partition', 'deafen', 'mute', 'clog', 'flap'] as const),
  ...(['loss', 'delay', 'duplication', 'replay', 'slowDisk', 'stallDisk', 'sluggish'] as const),
] satisfies readonly FaultKind[];

export function shardSchedules(): fc.Arbitrary<GroupsSchedule> {
  return fc
    .record(scheduleParts())
    .map(({ groups: count, isPlanned, servers, wishes: moveRequests, ...rest }) => {
      const { adds, kinds, windows, cutOffs, ...settings } = rest;
      const groups = groupNames.slice(0, count);
      /** Returns a fault's start time. Half of the faults start during a shard move. */
      const startTime = (at: number, midMove: MidMoveTime | null) =>
        midMove === null ? at : resolveMidMoveTime(midMove, moveRequests, isPlanned);
      const moves = isPlanned
        ? planEvents(moveRequests, groups)
        : directMoves(moveRequests, groups);
      return {
        groups,
        servers,
        forMs: faultPhaseMs,
        quietMs: recoveryMs,
        settings,
        windows: windows.map(({ sketch, group, midst: midMove }) => {
          const at = startTime(sketch.at, midMove);
          return windowOf({ ...sketch, at }, pickGroup(groups, group), kinds.flat());
        }),
        load: [...moves, ...adds, ...finalReads()].sort((a, b) => a.at - b.at),
        deviations: [],
        cutOffs: cutOffs.map(({ at, dur, group, midst: midMove }) => ({
          at: startTime(at, midMove),
          dur,
          group: pickGroup(groups, group),
        })),
      };
    });
}

function scheduleParts() {
  const window = fc.record({
    sketch: arbitrarySketch(faultPhaseMs),
    group: fc.nat(2),
    midst: midMoveTime(),
  });
  return {
    groups: fc.constantFrom(3, 3, 2),
    isPlanned: fc.boolean(),
    servers: fc.constantFrom(3, 3, 3, 3, 3, 3, 5, 1),
    wishes: fc.array(moveRequest(), { minLength: 1, maxLength: 10, size: 'max' }),
    adds: fc.array(addOrRead(), { maxLength: 60, size: 'max' }),
    kinds: fc.noShrink(
      fc.tuple(
        fc.subarray(leaderFaultKinds, { minLength: 1, maxLength: 3 }),
        fc.subarray(otherFaultKinds, { minLength: 0, maxLength: 2 }),
      ),
    ),
    windows: fc.array(window, { maxLength: 12, size: 'max' }),
    cutOffs: fc.array(cutOff(), { maxLength: 2 }),
    snapshotAfterEntries: fc.constantFrom(500_000, 1, 5, 20),
    trailingEntriesMax: fc.constantFrom(4_096, 0, 3),
    thrifty: fc.boolean(),
  } as const;
}

/** Generates a time. Half of the times fall into short bursts, so that shard moves overlap. */
function randomTime(): fc.Arbitrary<number> {
  const inBurst = fc.tuple(fc.nat(7), fc.nat(20)).map(([k, ms]) => readyMs + 250 * k + ms);
  return fc.oneof(fc.integer({ min: readyMs, max: faultPhaseMs }), inBurst);
}

function addOrRead(): fc.Arbitrary<GroupLoadItem> {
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

/** Returns one read of every shard, scheduled for the end of the fault phase. */
function finalReads(): GroupLoadItem[] {
  return Array.from({ length: sumShardCount }, (_, shard) => ({
    at: faultPhaseMs,
    client: 8,
    query: { shard },
  }));
}

/** A request to move shards. It becomes a command once the shards' owner is known. */
export interface MoveRequest {
  readonly at: number;
  readonly first: number;
  readonly count: number;
  readonly to: number;
  /** The group that receives the request, and may reject it. Null means the shards' owner. */
  readonly from: number | null;
  /** If set, a competing move of the same shards to another group follows after this many ms. */
  readonly competingMoveDelayMs: number | null;
}

function moveRequest(): fc.Arbitrary<MoveRequest> {
  return fc.record({
    at: randomTime(),
    first: fc.nat(sumShardCount - 1),
    count: fc.constantFrom(1, 1, 2, 4, 8),
    to: fc.nat(2),
    from: fc.option(fc.nat(2), { freq: 5 }),
    competingMoveDelayMs: fc.option(fc.nat(12), { freq: 3 }),
  });
}

/** A time during a shard move: the index of the move request, and the delay after it. */
export interface MidMoveTime {
  readonly moveIndex: number;
  readonly afterMs: number;
}

/** Generates a time during a move, or null in half of the cases. */
function midMoveTime(): fc.Arbitrary<MidMoveTime | null> {
  return fc.option(fc.record({ moveIndex: fc.nat(9), afterMs: fc.nat(15) }), { freq: 2 });
}

/**
 * Converts a time during a move to an absolute time. The delay is multiplied by five for a move
 * requested through the plan, because such a move starts later than a direct move.
 */
function resolveMidMoveTime(
  { moveIndex, afterMs }: MidMoveTime,
  requests: readonly MoveRequest[],
  isPlanned: boolean,
): number {
  return requests[moveIndex % requests.length]!.at + (isPlanned ? 5 : 1) * afterMs;
}

/**
 * Turns move requests into commands that go straight to a group, bypassing the plan that assigns
 * shards to groups. Each command assumes that all earlier moves have succeeded.
 */
function directMoves(requests: readonly MoveRequest[], groups: readonly string[]): GroupLoadItem[] {
  const owners = Array.from({ length: sumShardCount }, () => groups[0]!);
  return requests
    .toSorted((a, b) => a.at - b.at)
    .flatMap(({ at, first, count, to: index, from, competingMoveDelayMs }) => {
      const owner = owners[first]!;
      const others = groups.filter((name) => name !== owner);
      const to = pickGroup(others, index);
      let last = first;
      while (last + 1 < Math.min(first + count, sumShardCount) && owners[last + 1] === owner)
        last++;
      if (from === null) owners.fill(to, first, last + 1);
      const group = from === null ? owner : pickGroup(groups, from);
      const moveItemAt = (ms: number, destination: string) => ({
        at: ms,
        client: 9,
        group,
        command: moveCommand({ first, last, to: destination }),
      });
      const competingDestination = pickGroup(others, index + 1);
      return [
        moveItemAt(at, to),
        ...(competingMoveDelayMs === null
          ? []
          : [moveItemAt(at + competingMoveDelayMs, competingDestination)]),
      ];
    });
}

/**
 * Turns requests into plan events. First all groups join. Then each request becomes a join, a leave
 * or a reassignment, depending on its `from`. The groups move the shards themselves.
 */
function planEvents(requests: readonly MoveRequest[], groups: readonly string[]): GroupLoadItem[] {
  const others = groups.slice(1);
  const requestedEvents = requests.map(({ at: ms, first, count, to, from }) => {
    const name = pickGroup(others, to);
    const last = Math.min(first + count, sumShardCount) - 1;
    const reassignment: ShardsEvent = { type: 'move', first, last, group: pickGroup(groups, to) };
    const leaveEvent: ShardsEvent = { type: 'leave', groups: [name] };
    return {
      at: ms,
      event: from === null ? reassignment : from === 0 ? joinEvent([name]) : leaveEvent,
    };
  });
  return [{ at: readyMs, event: joinEvent(others) }, ...requestedEvents].map(
    ({ at: ms, event }) => ({
      at: ms,
      client: 9,
      group: groups[0]!,
      command: planCommand(event),
    }),
  );
}

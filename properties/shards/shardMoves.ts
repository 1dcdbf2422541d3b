/** Generates random shard moves, requested directly or through the plan. */
import * as fc from 'fast-check';
import type { ShardsEvent } from '../../services/shards/nextConfiguration.js';
import type { GroupLoadItem } from '../../sim/groups/groupsSchedule.js';
import { moveOrder, planCommand } from './playShards.js';
import { sumShardCount } from './vanishingSums.js';

/** A requested move, before the shards' owner is known. */
export interface MoveRequest {
  readonly at: number;
  readonly first: number;
  readonly count: number;
  readonly to: number;
  /** The group to send the request to, which may reject it. Null means the shards' owner. */
  readonly from: number | null;
  /** The delay until a competing move of the same shards to another group, in ms. */
  readonly rivalMs: number | null;
}

/** Generates a move request at a time drawn from `at`. */
export function moveRequest(at: fc.Arbitrary<number>): fc.Arbitrary<MoveRequest> {
  return fc.record({
    at,
    first: fc.nat(sumShardCount - 1),
    count: fc.constantFrom(1, 1, 2, 4, 8),
    to: fc.nat(2),
    from: fc.option(fc.nat(2), { freq: 5 }),
    rivalMs: fc.option(fc.nat(12), { freq: 3 }),
  });
}

/** A time during a move: the index of the move request, and the delay after it in ms. */
export interface MidMoveTime {
  readonly wish: number;
  readonly afterMs: number;
}

/** Generates a time during a move, or null in half of the cases. */
export function midMoveTime(): fc.Arbitrary<MidMoveTime | null> {
  return fc.option(fc.record({ wish: fc.nat(9), afterMs: fc.nat(15) }), { freq: 2 });
}

/** Resolves a time during a move. Moves through the plan start later, so the delay is scaled. */
export function resolveMidMoveTime(
  { wish: moveIndex, afterMs }: MidMoveTime,
  requests: readonly MoveRequest[],
  isPlanned: boolean,
): number {
  return requests[moveIndex % requests.length]!.at + (isPlanned ? 5 : 1) * afterMs;
}

/** Picks a group by an index modulo the number of groups. */
export function pickGroup(groups: readonly string[], index: number): string {
  return groups[index % groups.length]!;
}

/** Turns requests into direct moves, assuming for each that all earlier ones have succeeded. */
export function directMoves(
  requests: readonly MoveRequest[],
  groups: readonly string[],
): GroupLoadItem[] {
  const owners = Array.from({ length: sumShardCount }, () => groups[0]!);
  return requests
    .toSorted((a, b) => a.at - b.at)
    .flatMap(({ at, first, count, to: index, from, rivalMs }) => {
      const owner = owners[first]!;
      const others = groups.filter((name) => name !== owner);
      const to = pickGroup(others, index);
      let last = first;
      while (last + 1 < Math.min(first + count, sumShardCount) && owners[last + 1] === owner)
        last++;
      if (from === null) owners.fill(to, first, last + 1);
      const group = from === null ? owner : pickGroup(groups, from);
      const begin = (ms: number, destination: string) => ({
        at: ms,
        client: 9,
        group,
        command: moveOrder({ first, last, to: destination }),
      });
      const rival = pickGroup(others, index + 1);
      return [begin(at, to), ...(rivalMs === null ? [] : [begin(at + rivalMs, rival)])];
    });
}

/**
 * Turns requests into plan events. After all groups have joined, `from` selects a join, a leave or
 * a reassignment. The groups then move the shards themselves.
 */
export function planEvents(
  requests: readonly MoveRequest[],
  groups: readonly string[],
  fromMs: number,
): GroupLoadItem[] {
  const others = groups.slice(1);
  const joinEvent = (names: readonly string[]): ShardsEvent => ({
    type: 'join',
    groups: Object.fromEntries(names.map((name) => [name, []])),
  });
  const later = requests.map(({ at: ms, first, count, to, from }) => {
    const name = pickGroup(others, to);
    const last = Math.min(first + count, sumShardCount) - 1;
    const reassignment: ShardsEvent = { type: 'move', first, last, group: pickGroup(groups, to) };
    const leaveEvent: ShardsEvent = { type: 'leave', groups: [name] };
    return {
      at: ms,
      event: from === null ? reassignment : from === 0 ? joinEvent([name]) : leaveEvent,
    };
  });
  return [{ at: fromMs, event: joinEvent(others) }, ...later].map(({ at: ms, event }) => ({
    at: ms,
    client: 9,
    group: groups[0]!,
    command: planCommand(event),
  }));
}

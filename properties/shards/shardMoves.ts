/** Generates random shard moves, requested directly or through the plan. */
import * as fc from 'fast-check';
import type { ShardsEvent } from '../../services/shards/nextConfiguration.js';
import type { GroupLoadItem } from '../../sim/groups/groupsSchedule.js';
import { moveOrder, planOrder } from './playShards.js';
import { sumShards } from './vanishingSums.js';

/** A requested move, before the shards' owner is known. */
export interface Wish {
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
export function wish(at: fc.Arbitrary<number>): fc.Arbitrary<Wish> {
  return fc.record({
    at,
    first: fc.nat(sumShards - 1),
    count: fc.constantFrom(1, 1, 2, 4, 8),
    to: fc.nat(2),
    from: fc.option(fc.nat(2), { freq: 5 }),
    rivalMs: fc.option(fc.nat(12), { freq: 3 }),
  });
}

/** A time during a move: the index of the move request, and the delay after it in ms. */
export interface Midst {
  readonly wish: number;
  readonly afterMs: number;
}

/** Generates a time during a move, or null in half of the cases. */
export function midst(): fc.Arbitrary<Midst | null> {
  return fc.option(fc.record({ wish: fc.nat(9), afterMs: fc.nat(15) }), { freq: 2 });
}

/** Resolves a time during a move. Moves through the plan start later, so the delay is scaled. */
export function midstOf(
  { wish, afterMs }: Midst,
  wishes: readonly Wish[],
  isPlanned: boolean,
): number {
  return wishes[wish % wishes.length]!.at + (isPlanned ? 5 : 1) * afterMs;
}

/** Picks a group by an index modulo the number of groups. */
export function among(groups: readonly string[], place: number): string {
  return groups[place % groups.length]!;
}

/** Turns requests into direct moves, assuming for each that all earlier ones have succeeded. */
export function movesOf(wishes: readonly Wish[], groups: readonly string[]): GroupLoadItem[] {
  const owners = Array.from({ length: sumShards }, () => groups[0]!);
  return wishes
    .toSorted((a, b) => a.at - b.at)
    .flatMap(({ at, first, count, to: place, from, rivalMs }) => {
      const owner = owners[first]!;
      const others = groups.filter((name) => name !== owner);
      const to = among(others, place);
      let last = first;
      while (last + 1 < Math.min(first + count, sumShards) && owners[last + 1] === owner) last++;
      if (from === null) owners.fill(to, first, last + 1);
      const group = from === null ? owner : among(groups, from);
      const begin = (ms: number, taker: string) => ({
        at: ms,
        client: 9,
        group,
        command: moveOrder({ first, last, to: taker }),
      });
      const rival = among(others, place + 1);
      return [begin(at, to), ...(rivalMs === null ? [] : [begin(at + rivalMs, rival)])];
    });
}

/**
 * Turns requests into plan events. After all groups have joined, `from` selects a join, a leave or
 * a reassignment. The groups then move the shards themselves.
 */
export function plansOf(
  wishes: readonly Wish[],
  groups: readonly string[],
  fromMs: number,
): GroupLoadItem[] {
  const others = groups.slice(1);
  const joining = (names: readonly string[]): ShardsEvent => ({
    type: 'join',
    groups: Object.fromEntries(names.map((name) => [name, []])),
  });
  const later = wishes.map(({ at: ms, first, count, to, from }) => {
    const name = among(others, to);
    const last = Math.min(first + count, sumShards) - 1;
    const given: ShardsEvent = { type: 'move', first, last, group: among(groups, to) };
    const left: ShardsEvent = { type: 'leave', groups: [name] };
    return { at: ms, event: from === null ? given : from === 0 ? joining([name]) : left };
  });
  return [{ at: fromMs, event: joining(others) }, ...later].map(({ at: ms, event }) => ({
    at: ms,
    client: 9,
    group: groups[0]!,
    command: planOrder(event),
  }));
}

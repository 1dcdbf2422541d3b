/**
 * Generates random schedules with transactions, coordinator crashes, shard moves, faults and
 * partitions between groups.
 */
import * as fc from 'fast-check';
import type { FaultKind } from '../../sim/faults/fault.js';
import type {
  CutOff,
  GroupLoadItem,
  GroupsSchedule,
  GroupWindow,
} from '../../sim/groups/groupsSchedule.js';
import type { ListStep } from '../../sim/transactions/transaction.js';
import { faultWindow, type Sketch, type SketchedKind, sketch } from '../search/faultSketches.js';
import { moveOrder } from '../shards/playShards.js';
import { allReads } from './playTransactions.js';
import { listShards } from './shardedLists.js';
import type { TransactionWish } from './transactionAskers.js';

/** The duration of the phase with transactions and faults, in virtual ms. */
const forMs = 2_500;
/** The time that a group gets to recover after the faults, and again to finish its work. */
const quietMs = 4_000;
/** When the shards are distributed, and when the groups are usually ready for transactions. */
const spreadMs = 500;
const readyMs = 800;

const names = ['east', 'north', 'west'] as const;

const kinds: readonly SketchedKind[] = [
  ...(['crash', 'kill', 'crashAll', 'pause', 'isolate', 'transfer'] as const),
  ...(['stall', 'partition', 'deafen', 'mute', 'loss', 'delay', 'duplication', 'replay'] as const),
] satisfies readonly FaultKind[];

/** A step before its appended value is chosen. */
interface Sketched {
  readonly shard: number;
  readonly isRead: boolean;
}

export function transactionSchedules(): fc.Arbitrary<GroupsSchedule> {
  return fc
    .record({
      groups: fc.constantFrom(3, 3, 2),
      servers: fc.constantFrom(3, 3, 3, 1),
      wishes: fc.array(wish(), { minLength: 4, maxLength: 40, size: 'max' }),
      moves: fc.array(move(), { maxLength: 4 }),
      among: fc.noShrink(fc.subarray([...kinds], { minLength: 1, maxLength: 4 })),
      windows: fc.array(fc.record({ sketch: sketch(forMs), group: fc.nat(2) }), {
        maxLength: 8,
        size: 'max',
      }),
      cutOffs: fc.array(cutOff(), { maxLength: 2 }),
      snapshotAfterEntries: fc.constantFrom(500_000, 5, 20),
    })
    .map(({ groups: count, servers, wishes, moves, among, windows, cutOffs, ...settings }) => {
      const groups = names.slice(0, count);
      const load = [
        ...spread(groups),
        ...moves.map((one) => movedBy(one, groups)),
        ...named(wishes),
      ];
      return {
        groups,
        servers,
        forMs,
        quietMs,
        settings,
        windows: windows.map((one) => windowOf(one, groups, among)),
        load: [...load, lastRead].sort((a, b) => a.at - b.at),
        deviations: [],
        cutOffs: cutOffs.map(({ group, ...rest }) => ({ ...rest, group: at(groups, group) })),
      };
    });
}

const at = (groups: readonly string[], place: number) => groups[place % groups.length]!;

/** Half of the times fall into short bursts, so that transactions overlap. */
function instant(): fc.Arbitrary<number> {
  const near = fc.tuple(fc.nat(6), fc.nat(12)).map(([k, ms]) => readyMs + 250 * k + ms);
  return fc.oneof(fc.integer({ min: readyMs, max: forMs }), near);
}

function wish() {
  const common = {
    at: instant(),
    client: fc.nat(5),
    steps: fc.array(
      fc.record({ shard: fc.nat(listShards - 1), isRead: fc.boolean() }) as fc.Arbitrary<Sketched>,
      { minLength: 1, maxLength: 5 },
    ),
  };
  const alone = fc.record({
    ...common,
    /** Makes the whole transaction read-only. */
    isReader: fc.boolean(),
    diesAfter: fc.option(fc.integer({ min: 1, max: 7 }), { freq: 4 }),
    askers: fc.constant(1),
  });
  /** Several clients that request the same transaction at once, and do not crash. */
  const crowd = fc.record({
    ...common,
    isReader: fc.constant(false),
    diesAfter: fc.constant(null),
    askers: fc.integer({ min: 3, max: 5 }),
  });
  return fc.oneof({ weight: 9, arbitrary: alone }, { weight: 1, arbitrary: crowd });
}

/** A final read of all lists in one transaction. */
const lastRead: GroupLoadItem = {
  at: forMs + quietMs / 2,
  client: 9,
  command: { steps: allReads } satisfies TransactionWish,
};

/** Builds the load. Each appended value starts with the unique number of its transaction. */
function named(
  wishes: readonly {
    readonly at: number;
    readonly client: number;
    readonly steps: readonly Sketched[];
    readonly isReader: boolean;
    readonly diesAfter: number | null;
    readonly askers: number;
  }[],
): GroupLoadItem[] {
  const all = wishes.flatMap((one) =>
    Array.from({ length: one.askers }, (_, i) => ({ ...one, client: (one.client + i) % 6 })),
  );
  return all.map(({ at: ms, client, steps, isReader, diesAfter }, name) => {
    const command: TransactionWish = {
      steps: steps.map(({ shard, isRead }, step): ListStep => {
        const key = String(shard);
        return isRead || isReader
          ? { type: 'read', key }
          : { type: 'append', key, value: `${name}.${step}` };
      }),
      ...(diesAfter !== null && !isReader && { diesAfter }),
    };
    return { at: ms, client, command };
  });
}

/** Moves shards from the first group to the others, before the transactions start. */
function spread(groups: readonly string[]): GroupLoadItem[] {
  const size = Math.floor(listShards / groups.length);
  return groups.slice(1).map((to, i) => {
    const first = (i + 1) * size;
    const command = moveOrder({ first, last: first + size - 1, to });
    return { at: spreadMs, client: 8, group: groups[0]!, command };
  });
}

function move() {
  return fc.record({
    at: instant(),
    shard: fc.nat(listShards - 1),
    from: fc.nat(2),
    to: fc.nat(2),
  });
}

/** A move request, which the group rejects if it does not own the shard. */
function movedBy(
  { at: ms, shard, from, to }: Record<'at' | 'shard' | 'from' | 'to', number>,
  groups: readonly string[],
): GroupLoadItem {
  const command = moveOrder({ first: shard, last: shard, to: at(groups, to) });
  return { at: ms, client: 8, group: at(groups, from === to ? from + 1 : from), command };
}

function cutOff(): fc.Arbitrary<Omit<CutOff, 'group'> & { readonly group: number }> {
  return fc.record({ at: instant(), dur: fc.integer({ min: 1, max: 800 }), group: fc.nat(2) });
}

/** Half of the faults hit the leader, which runs the recovery coordinator. */
function windowOf(
  { sketch: drawn, group }: { readonly sketch: Sketch; readonly group: number },
  groups: readonly string[],
  among: readonly SketchedKind[],
): GroupWindow {
  const server = drawn.ms % 2 === 0 ? 'leader' : drawn.server;
  return { ...faultWindow({ ...drawn, server }, among), group: at(groups, group) };
}

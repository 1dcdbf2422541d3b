/** Generates random schedules with transactions, coordinator crashes, shard moves and faults. */
import * as fc from 'fast-check';
import type { FaultKind } from '../../../sim/faults/fault.js';
import type { CutOff, GroupLoadItem, GroupsSchedule } from '../../../sim/groups/groupsSchedule.js';
import type { ListStep } from '../../../sim/transactions/transaction.js';
import { arbitrarySketch, type SketchedKind } from '../../search/faultGenerators.js';
import { pickGroup, windowOf } from '../../shards/clusterFaults.js';
import { moveCommand } from '../shardSearch/runShardSchedule.js';
import { allReads, type TransactionSchedule } from './runTransactionSchedule.js';
import { listShardCount } from './shardedLists.js';
import type { TransactionRequest } from './transactionClients.js';

/** The duration of the phase with transactions and faults, in virtual ms. */
const faultPhaseMs = 2_500;
/** The time that a group gets to recover after the faults, and again to finish pending work. */
const recoveryMs = 4_000;
/** The time, in ms, at which the shards are distributed over the groups. */
const initialMovesAtMs = 500;
/** The time, in ms, by which the groups are usually ready for transactions. */
const readyMs = 800;

const groupNames = ['east', 'north', 'west'] as const;

const faultKinds: readonly SketchedKind[] = [
  ...(['crash', 'kill', 'crashAll', 'pause', 'isolate', 'transfer'] as const),
  ...(['stall', 'partition', 'deafen', 'mute', 'loss', 'delay', 'duplication', 'replay'] as const),
] satisfies readonly FaultKind[];

/**
 * A dense run has more transactions, and mostly groups of one server: replication takes most of a
 * run's time, but few bugs of transactions need it.
 */
export function transactionSchedules({ isDense = false } = {}): fc.Arbitrary<GroupsSchedule> {
  const [minLength, maxLength] = isDense ? [15, 40] : [4, 40];
  const window = fc.record({ sketch: arbitrarySketch(faultPhaseMs), group: fc.nat(2) });
  return fc
    .record({
      groupCount: isDense ? fc.constantFrom(3, 3, 3, 3, 2) : fc.constantFrom(3, 3, 2),
      servers: isDense ? fc.constantFrom(1, 1, 1, 1, 3) : fc.constantFrom(3, 3, 3, 1),
      transactions: fc.array(transactionSketch(isDense), { minLength, maxLength, size: 'max' }),
      moves: fc.array(moveSketch(), { maxLength: 4 }),
      kinds: fc.noShrink(fc.subarray([...faultKinds], { minLength: 1, maxLength: 4 })),
      windows: fc.array(window, { maxLength: 8, size: 'max' }),
      cutOffs: fc.array(cutOff(), { maxLength: 2 }),
      snapshotAfterEntries: fc.constantFrom(500_000, 5, 20),
    })
    .map(({ groupCount, servers, transactions, moves, kinds, windows, cutOffs, ...settings }) => {
      const groups = groupNames.slice(0, groupCount);
      const load = [
        ...initialMoves(groups),
        ...moves.map((item) => moveItem(item, groups)),
        ...transactionLoad(transactions),
      ];
      return {
        groups,
        servers,
        forMs: faultPhaseMs,
        quietMs: recoveryMs,
        settings,
        windows: windows.map(({ sketch, group }) =>
          windowOf(sketch, pickGroup(groups, group), kinds),
        ),
        load: [...load, lastRead].sort((a, b) => a.at - b.at),
        deviations: [],
        cutOffs: cutOffs.map(({ group, ...rest }) => ({
          ...rest,
          group: pickGroup(groups, group),
        })),
      };
    });
}

/**
 * Slows down a third of the clients. Their locks then last long enough to meet moves, snapshots and
 * the recovery coordinator. A slow reader of the same shards begins just before each of them.
 * In half of the runs, all coordinators also lose responses.
 */
export function withSlowClients(
  schedules: fc.Arbitrary<GroupsSchedule>,
): fc.Arbitrary<TransactionSchedule> {
  const delays = (...choicesMs: number[]) =>
    fc.array(fc.constantFrom(...choicesMs), { minLength: 3, maxLength: 5 });
  const sketch = fc.record({
    isSlow: fc.constantFrom(true, false, false),
    delaysMs: delays(0, 0, 0, 0, 20, 20, 60, 60, 250),
    duplicateAfterMs: fc.constantFrom(5, 40, 300),
    timeoutMs: fc.constantFrom(30, 150, 2_500),
    readerDelaysMs: delays(0, 0, 15, 40, 100),
  });
  const sketches = fc.noBias(fc.array(sketch, { minLength: 11, maxLength: 11 }));
  const losses = fc.noBias(fc.constantFrom({}, {}, { lossPeriod: 5 }, { lossPeriod: 11 }));
  return fc.tuple(schedules, sketches, losses).map(([base, drawn, loss]) => {
    const load = base.load.flatMap((item, n) => {
      const request = item.command as Partial<TransactionRequest>;
      const { isSlow, readerDelaysMs, ...faults } = drawn[n % drawn.length]!;
      if (request.steps === undefined || item.at > base.forMs || !isSlow) return [item];
      const steps = request.steps.map(({ key }): ListStep => ({ type: 'read', key }));
      return [
        { ...item, command: { steps, delaysMs: readerDelaysMs } },
        { ...item, command: { ...request, ...faults } },
      ];
    });
    return { ...base, ...loss, load };
  });
}

/** Adds moves that each take a shard of a transaction in progress, whichever group owns it. */
export function withContendedMoves(
  schedules: fc.Arbitrary<GroupsSchedule>,
): fc.Arbitrary<GroupsSchedule> {
  const sketch = fc.record({ step: fc.nat(9_999), delayMs: fc.nat(15), to: fc.nat(2) });
  return fc.tuple(schedules, fc.noBias(fc.array(sketch, { maxLength: 8 }))).map(([base, drawn]) => {
    const { groups, load, forMs } = base;
    const accesses = load.flatMap(({ at, command }) =>
      ((command as Partial<TransactionRequest>).steps ?? [])
        .filter(() => at <= forMs)
        .map(({ key }) => ({ at, shard: Number(key) })),
    );
    const moves = drawn.flatMap(({ step, delayMs, to }) => {
      const { at, shard } = accesses[step % accesses.length]!;
      const move = { at: Math.min(forMs, at + delayMs), shard, to };
      return groups.slice(1).map((_, n) => moveItem({ ...move, from: to + 1 + n }, groups));
    });
    return { ...base, load: [...load, ...moves].sort((a, b) => a.at - b.at) };
  });
}

/** Generates a time. Half of the times fall into short bursts, so that transactions overlap. */
function randomTime(): fc.Arbitrary<number> {
  const inBurst = fc.tuple(fc.nat(6), fc.nat(12)).map(([k, ms]) => readyMs + 250 * k + ms);
  return fc.oneof(fc.integer({ min: readyMs, max: faultPhaseMs }), inBurst);
}

type TransactionSketch =
  ReturnType<typeof transactionSketch> extends fc.Arbitrary<infer T> ? T : never;

/** Generates a transaction. The values of its appends are chosen later. */
function transactionSketch(isDense: boolean) {
  const isRead = isDense ? fc.constantFrom(false, false, false, true) : fc.boolean();
  const step = fc.record({ shard: fc.nat(listShardCount - 1), isRead });
  const commonFields = {
    at: randomTime(),
    client: fc.nat(5),
    steps: fc.array(step, { minLength: 1, maxLength: 5 }),
  };
  const singleClient = fc.record({
    ...commonFields,
    /** Makes the whole transaction read-only. */
    isReader: isDense ? fc.constant(false) : fc.boolean(),
    diesAfter: fc.option(fc.integer({ min: 1, max: 7 }), { freq: 4 }),
    askers: fc.constant(1),
  });
  /** Several clients that request the same transaction at once, and do not crash. */
  const burst = fc.record({
    ...commonFields,
    isReader: fc.constant(false),
    diesAfter: fc.constant(null),
    askers: fc.integer({ min: 3, max: 5 }),
  });
  return fc.oneof(
    { weight: 9, arbitrary: singleClient },
    { weight: isDense ? 2 : 1, arbitrary: burst },
  );
}

const lastRead: GroupLoadItem = {
  at: faultPhaseMs + recoveryMs / 2,
  client: 9,
  command: { steps: allReads } satisfies TransactionRequest,
};

/** Builds the load. Each appended value starts with the unique number of its transaction. */
function transactionLoad(sketches: readonly TransactionSketch[]): GroupLoadItem[] {
  const requests = sketches.flatMap((item) =>
    Array.from({ length: item.askers }, (_, i) => ({ ...item, client: (item.client + i) % 6 })),
  );
  return requests.map(({ at: ms, client, steps, isReader, diesAfter }, transactionId) => {
    const command: TransactionRequest = {
      steps: steps.map(({ shard, isRead }, step): ListStep => {
        const key = String(shard);
        return isRead || isReader
          ? { type: 'read', key }
          : { type: 'append', key, value: `${transactionId}.${step}` };
      }),
      ...(diesAfter !== null && !isReader && { diesAfter }),
    };
    return { at: ms, client, command };
  });
}

/** Moves shards from the first group to the others, before the transactions start. */
function initialMoves(groups: readonly string[]): GroupLoadItem[] {
  const size = Math.floor(listShardCount / groups.length);
  return groups.slice(1).map((to, i) => {
    const first = (i + 1) * size;
    const command = moveCommand({ first, last: first + size - 1, to });
    return { at: initialMovesAtMs, client: 8, group: groups[0]!, command };
  });
}

function moveSketch() {
  const shard = fc.nat(listShardCount - 1);
  return fc.record({ at: randomTime(), shard, from: fc.nat(2), to: fc.nat(2) });
}

/** Builds a request to move one shard. A group that does not own the shard rejects it. */
function moveItem(
  { at: ms, shard, from, to }: Record<'at' | 'shard' | 'from' | 'to', number>,
  groups: readonly string[],
): GroupLoadItem {
  const command = moveCommand({ first: shard, last: shard, to: pickGroup(groups, to) });
  return { at: ms, client: 8, group: pickGroup(groups, from === to ? from + 1 : from), command };
}

function cutOff(): fc.Arbitrary<Omit<CutOff, 'group'> & { readonly group: number }> {
  return fc.record({ at: randomTime(), dur: fc.integer({ min: 1, max: 800 }), group: fc.nat(2) });
}

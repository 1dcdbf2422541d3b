/** Short runs of programs that use `ShardedClient`. `clientPrograms.ts` plays them. */
import type { Shards } from '../../../../services/platform/sharding/shardable/shardRanges.js';
import type { GroupsSchedule } from '../../../../sim/groups/groupsSchedule.js';
import { Dice } from '../../../../testSupport/runs/dice.js';
import { byTime, shortRun } from '../layers/schedules/shortRun.js';
import { commandLengthMax, type PlannedCall } from './clientCalls.js';
import { type ListRequest, watchedShardCount } from './watchedLists.js';

export interface ProgramRun {
  readonly schedule: GroupsSchedule;
  readonly calls: readonly PlannedCall[];
  /** The operator makes these moves one after another, unless there is a `plan`. */
  readonly moves: readonly (Shards & { readonly to: string })[];
  readonly plan?: {
    readonly bytesPerSecond: number;
    /** Until this time, every destination reports too little memory. */
    readonly fullUntilMs: number;
    /** This group leaves after the calls, and its connections stop. */
    readonly leaving: string;
  };
  readonly batching: boolean | undefined;
  readonly timeoutMs: number | undefined;
  readonly hasCommandFor: boolean;
  /** Whether the codec supports reads across groups. */
  readonly hasIndexedReads: boolean;
}

/** The time at which the calls begin, in virtual ms. */
export const callsBeginMs = 400;

function drawCall(
  dice: Dice,
  shards: readonly number[],
  id: number,
): Omit<PlannedCall, 'at' | 'client'> {
  const method = dice.pick([
    'execute',
    'execute',
    'execute',
    'execute',
    'query',
    'watch',
    'transaction',
    'transaction',
    'read',
  ]);
  const isSingle = method !== 'transaction' && method !== 'read';
  const requests = dice.list(
    1,
    isSingle ? 1 : 3,
    (n): ListRequest => ({
      shard: dice.pick(shards),
      ...((method === 'execute' || method === 'transaction') && { value: `${id}.${n}` }),
      ...(method === 'watch' && { length: dice.between(0, 2) }),
    }),
  );
  const padded = (length: number) => ({ padding: 'x'.repeat(length) });
  const ofCommands = [
    { flaw: 'refused' },
    { flaw: 'throws' },
    padded(commandLengthMax),
    padded(750),
    padded(750),
  ] as const;
  const oddities: Partial<ListRequest>[] = [
    ...(requests[0]!.value === undefined ? [{}] : ofCommands),
    ...(isSingle ? [] : [{ flaw: 'all' } as const]),
  ];
  if (dice.oneIn(3)) requests.push({ ...requests.pop()!, ...dice.pick(oddities) });
  const limit = { [dice.pick(['timeoutMs', 'abortAfterMs'])]: dice.pick([1, 3, 10, 100]) };
  return { method, requests, ...(isSingle && dice.oneIn(4) && limit) };
}

export function programRun(seed: number): ProgramRun {
  const dice = new Dice(seed);
  const groups = ['east', 'north', 'west'].slice(0, dice.pick([2, 2, 3]));
  const shards = dice.subset(2, 3, [0, 2, 3, watchedShardCount - 1]);
  const bursts = dice.list(2, 5, () => ({
    at: callsBeginMs + dice.between(0, 60),
    client: dice.pick([0, 0, 1]),
  }));
  const calls = dice
    .list(8, 20, (id) => ({ ...dice.pick(bursts), ...drawCall(dice, shards, id) }))
    .sort(byTime);
  const schedule = shortRun(dice, {
    groups,
    servers: dice.pick([1, 1, 2]),
    setup: [],
    requests: bursts,
    workMs: 20,
  });
  const hasCommandFor = dice.oneIn(2);
  return {
    schedule: { ...schedule, load: [], ...(dice.oneIn(2) && { windows: [], cutOffs: [] }) },
    calls,
    moves: dice.list(1, 4, () => {
      const last = dice.pick(shards);
      return { first: Math.max(0, last - dice.between(0, 1)), last, to: dice.pick(groups) };
    }),
    ...(dice.oneIn(3) && {
      plan: {
        bytesPerSecond: dice.pick([0, 400, 8_000, 8_000]),
        fullUntilMs: dice.pick([0, 0, 700]),
        leaving: dice.pick(groups),
      },
    }),
    batching: dice.pick([true, true, true, false, undefined]),
    timeoutMs: dice.pick([undefined, undefined, undefined, 10]),
    hasCommandFor,
    hasIndexedReads: !hasCommandFor || dice.oneIn(2),
  };
}

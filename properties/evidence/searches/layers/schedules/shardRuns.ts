/** Short runs of sharded test machines: moves, transactions, and the router of `ShardedClient`. */
import type { GroupLoadItem, GroupsSchedule } from '../../../../../sim/groups/groupsSchedule.js';
import type { ListStep } from '../../../../../sim/transactions/transaction.js';
import type { Dice } from '../../../../../testSupport/runs/dice.js';
import { joinEvent, planCommand } from '../../../../services/shards/planCommands.js';
import { sumShardCount } from '../moves/expiringSums.js';
import type { TransactionSchedule } from '../transactions/runTransactionSchedule.js';
import { listShardCount } from '../transactions/shardedLists.js';
import type { TransactionRequest } from '../transactions/transactionClients.js';
import { DirectMoves, ledMs, operatorClient, planEvent, shortRun } from './shortRun.js';

const groupNames = ['east', 'north', 'west'] as const;
/** The time by which the setup is usually complete, in virtual ms. */
const readyMs = ledMs + 50;

function drawTimes(dice: Dice): () => number {
  const spanMs = dice.pick([10, 40, 120]);
  return () => readyMs + dice.between(0, spanMs);
}

/** One or two shards move back and forth in several chunks, while clients use them. */
export function moveRun(dice: Dice): GroupsSchedule {
  const groups = groupNames.slice(0, dice.pick([2, 2, 3]));
  const shards = dice.subset(1, 2, [0, 3, 4, 7]);
  // A move takes about 15 ms. The next one begins before, just as, or after it ends.
  const gapMs = dice.pick([5, 15, 30, 30, 120]);
  const moveTimesMs = dice.list(2, 4, (n) => readyMs + n * gapMs + dice.between(0, 8));
  const time = () => dice.pick(moveTimesMs) + dice.between(-5, 20);
  const add = () => ({ command: { shard: dice.pick(shards), by: dice.between(1, 99) } });
  const calls = dice.list(2, 5, () => ({
    at: time(),
    client: dice.between(0, 1),
    ...(dice.oneIn(3) ? { query: { shard: dice.pick(shards) } } : add()),
    ...(!dice.oneIn(6) && { abortAfterMs: dice.pick([4, 10, 20]) }),
  }));
  const planned = (at: number, n: number): GroupLoadItem => {
    const event = n === 0 ? joinEvent(groups.slice(1)) : planEvent(dice, groups, shards);
    return { at, client: operatorClient, group: groups[0]!, command: planCommand(event) };
  };
  const moves = dice.oneIn(4)
    ? moveTimesMs.map(planned)
    : new DirectMoves(dice, groups, sumShardCount).draw(moveTimesMs, shards);
  return shortRun<unknown>(dice, {
    groups,
    servers: dice.pick([1, 1, 2]),
    setup: dice.list(1, 3, () => ({ at: ledMs, client: 0, ...add() })),
    requests: [...moves, ...calls],
    workMs: 15,
    last: shards.map((shard) => ({ client: 0, query: { shard } })),
  });
}

/** Gives each group but the first two shards. Returns one or two busy shards of every group. */
function distribute(dice: Dice, groups: readonly string[]) {
  const moves = new DirectMoves(dice, groups, listShardCount);
  const setup = groups.slice(1).map((to, n) => moves.move(ledMs, 2 * n + 2, 2 * n + 3, to));
  const shards = groups.flatMap((_, n) => dice.subset(1, 2, [2 * n, 2 * n + 1]));
  return { moves, setup, shards };
}

const readOf = (shard: number): ListStep => ({ type: 'read', key: String(shard) });

/** Returns the steps of transaction `id`. Some use a shard twice. */
function drawSteps(dice: Dice, shards: readonly number[], id: number): ListStep[] {
  const used = dice.subset(dice.pick([1, 2, 2]), Math.min(4, shards.length), shards);
  if (dice.oneIn(5)) return used.map(readOf);
  return [...used, ...(dice.oneIn(3) ? [dice.pick(used)] : [])].map((shard, n) =>
    dice.oneIn(4) ? readOf(shard) : { type: 'append', key: String(shard), value: `${id}.${n}` },
  );
}

/** A few transactions contend for shards. Their coordinators may be slow, or die at any step. */
export function transactionRun(dice: Dice): TransactionSchedule {
  const groups = groupNames.slice(0, dice.pick([2, 3, 3]));
  const [{ moves, setup, shards }, time] = [distribute(dice, groups), drawTimes(dice)];
  const faults = dice.subset<() => Partial<TransactionRequest>>(1, 2, [
    () => ({}),
    () => ({ diesAfter: dice.between(2, 7) }),
    () => ({ delaysMs: dice.list(3, 5, () => dice.pick([0, 0, 15, 40])) }),
    () => ({
      delaysMs: dice.list(3, 5, () => dice.pick([0, 0, 0, 20, 60, 250])),
      duplicateAfterMs: dice.pick([5, 40, 300]),
      timeoutMs: dice.pick([30, 150, 2_500]),
    }),
  ]);
  const transactions = dice.list(2, 4, (id) => ({
    at: time(),
    client: dice.pick([0, 0, 0, 1]),
    command: { steps: drawSteps(dice, shards, id), ...(dice.oneIn(2) && dice.pick(faults)()) },
  }));
  // Calls that one client makes at the same moment share their messages.
  const burstMs = dice.pick(transactions).at + dice.between(0, 25);
  const [areReads, ends] = [dice.oneIn(2), [shards[0]!, shards.at(-1)!]];
  const burst = (dice.oneIn(3) ? [10, 11, 12] : []).map((id) => {
    const steps = areReads ? dice.subset(2, 2, shards).map(readOf) : drawSteps(dice, ends, id);
    return { at: burstMs, client: 0, command: { steps } };
  });
  const moveTimesMs = dice.list(
    0,
    dice.pick([0, 2]),
    () => dice.pick(transactions).at + dice.between(0, 15),
  );
  const schedule = shortRun<unknown>(dice, {
    groups,
    servers: dice.pick([1, 1, 1, 2]),
    setup,
    requests: [...transactions, ...burst, ...moves.draw(moveTimesMs, shards)],
    workMs: 20,
  });
  return {
    ...schedule,
    ...(!dice.oneIn(6) && { knownOwners: groups.flatMap((group) => [group, group]) }),
    ...(dice.oneIn(3) && { lossPeriod: dice.pick([4, 5, 7]) }),
  };
}

/** The router of `ShardedClient` sends bursts of calls, while shards move or a group is lost. */
export function clientRun(dice: Dice): GroupsSchedule {
  const groups = groupNames.slice(0, dice.pick([2, 2, 3]));
  const [{ moves, setup, shards }, time] = [distribute(dice, groups), drawTimes(dice)];
  const bursts = dice.list(2, 3, () => ({ at: time(), client: dice.pick([0, 0, 1]) }));
  const calls = dice.list(4, 9, (id) => {
    const steps = drawSteps(dice, shards, id).slice(0, dice.pick([1, 1, 3]));
    const isQuery = steps.every(({ type }) => type === 'read');
    return { ...dice.pick(bursts), ...(isQuery ? { query: steps } : { command: steps }) };
  });
  const timesMs = dice.list(1, 2, () => dice.pick(bursts).at - dice.between(0, 8));
  const isPlanned = dice.oneIn(5);
  const asList = (item: GroupLoadItem) => ({ ...item, command: [item.command] });
  const join = { at: ledMs, client: operatorClient, command: joinEvent(groups.slice(1)) };
  const changes = isPlanned
    ? timesMs.map((at) => ({ ...join, at, command: planEvent(dice, groups.slice(1), shards) }))
    : moves.draw(timesMs, shards);
  const schedule = shortRun<unknown>(dice, {
    groups,
    servers: dice.pick([1, 1, 2]),
    setup: (isPlanned ? [join] : setup).map(asList),
    requests: [...calls, ...changes.map(asList)],
    workMs: 15,
    last: [{ client: 0, query: shards.map(readOf) }],
  });
  return isPlanned && dice.oneIn(2)
    ? { ...schedule, losses: [{ at: time(), group: groups[1]! }] }
    : schedule;
}

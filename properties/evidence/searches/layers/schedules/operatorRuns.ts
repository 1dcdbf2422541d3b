/** Short runs of key-value processes with `raftchart shards` commands, or the loss of a group. */
import { slotCount } from '../../../../../services/platform/redis/protocol/keySlot.js';
import { groupName } from '../../../../../services/platform/sharding/admin/groupName.js';
import type { Dice } from '../../../../../testSupport/runs/dice.js';
import { slotOfKey } from '../../../../services/kv/kvHistory.js';
import { joinEventFor, type KvSchedule, planRequest } from '../../../../services/kv/kvSchedules.js';
import type { OperatorSchedule, OperatorStep } from '../moves/shardOperator.js';
import { byTime, operatorClient, shortRun } from './shortRun.js';

/** Three groups own one of these keys each. */
const keys = ['a', 'b', 'c'];
const unknownGroup = groupName('main', 9);
/** The time by which the groups have joined the plan and have their ids, in ms. */
const readyMs = 1_500;

/** Returns a run whose clients use the keys from `atMs` on. Half of the runs have no faults. */
function clusterRun(dice: Dice, atMs: number, spanMs: number, servers: number): KvSchedule {
  const groups = dice.list(2, 3, (n) => groupName('main', n + 1));
  const write = (n: number, names: readonly string[]) =>
    `MSET ${names.map((key, k) => `${key} v${n + 1}${k}.<200>`).join(' ')}`;
  const requests = dice.list(3, 7, (n) => ({
    at: atMs + dice.between(0, spanMs),
    client: dice.between(0, 2),
    command: [dice.oneIn(4) ? 'MGET a b c' : write(n, dice.subset(1, 3, keys))],
  }));
  const setup = keys.map((key, n) => ({
    at: atMs - 100,
    client: 0,
    command: [write(10 + n, [key])],
  }));
  return {
    ...shortRun(dice, { groups, servers, setup, requests, workMs: 15 }),
    sites: dice.oneIn(2) ? groups.map((group) => [group]) : [groups],
    ...(dice.oneIn(2) && { windows: [], cutOffs: [] }),
  };
}

function drawMove(dice: Dice, groups: readonly string[]) {
  const slot = slotOfKey(dice.pick(keys));
  const [first, last] = [dice.pick([slot, slot, 0]), dice.pick([slot, slot, slotCount - 1])];
  return { type: 'move', first, last, group: dice.pick(groups) } as const;
}

export function adminRun(dice: Dice): OperatorSchedule {
  const schedule = clusterRun(dice, readyMs, dice.pick([40, 300]), dice.pick([1, 1, 2]));
  const { groups, windows, cutOffs, sites } = schedule;
  const isCalm = windows.length + cutOffs!.length === 0;
  const steps = (...requests: OperatorStep['request'][]) =>
    requests.map((request) => ({ request }));
  const [group, last] = [dice.pick(groups), groups.at(-1)!];
  const leave = { type: 'leave', groups: [group] } as const;
  if (isCalm && sites!.length > 1 && dice.oneIn(3)) {
    const moveAll = (to: string) =>
      ({ type: 'move', first: 0, last: slotCount - 1, group: to }) as const;
    const request = dice.pick([moveAll(groups[0]!), moveAll(last), { ...leave, groups: [last] }]);
    return {
      ...schedule,
      quietMs: 60_000,
      operator: { at: readyMs, steps: [{ request, down: last }] },
    };
  }
  const stories: readonly (() => OperatorStep[])[] = [
    () => steps(drawMove(dice, groups)),
    () => steps(drawMove(dice, groups), { type: 'rebalance' }),
    () => steps({ type: 'repair', groups: dice.subset(1, 2, groups) }),
    () => [
      ...steps({ type: 'limit', bytesPerSecond: 400 }),
      { request: drawMove(dice, groups), ...(isCalm && { interruptAfterMs: 150 }) },
      ...steps({ type: 'cancel' }, { type: 'limit', bytesPerSecond: 0 }),
    ],
    // Requests that must change nothing.
    () =>
      dice.subset(
        2,
        3,
        steps(
          joinEventFor(schedule, [group]),
          {
            type: 'join',
            groups: { [dice.pick(['other', unknownGroup])]: dice.pick([[], ['no port']]) },
          },
          { type: 'leave', groups: dice.pick([groups, [unknownGroup]]) },
          { type: 'lose', groups: [isCalm ? group : unknownGroup] },
          { type: 'move', first: 0, last: slotCount, group },
          drawMove(dice, [unknownGroup]),
          { type: 'limit', bytesPerSecond: -1 },
          { type: 'repair', groups: [unknownGroup] },
        ),
      ),
    () => [
      ...(isCalm && sites!.length > 1 ? steps({ type: 'locate', groups: { [last]: [] } }) : []),
      ...steps({ ...joinEventFor(schedule, [last]), type: 'locate' }),
    ],
  ];
  // A group that has left stops soon, so only a prompt command can add it again.
  const ending = steps(leave, joinEventFor(schedule, [group])).slice(
    0,
    dice.between(0, isCalm ? 2 : 1),
  );
  const drawn = dice.subset(1, 2, stories).flatMap((story) => story());
  return { ...schedule, operator: { at: readyMs, steps: [...drawn, ...ending] } };
}

/**
 * A group is lost in the middle of moves and transactions. In half of the runs, which need Raft
 * itself, it is recovered from a server that has missed some of them.
 */
export function lossRun(dice: Dice): KvSchedule {
  const isRecovered = dice.oneIn(2);
  const [atMs, spanMs] = [readyMs + (isRecovered ? 1_000 : 0), dice.pick([15, 60])];
  const schedule = clusterRun(dice, atMs, spanMs, isRecovered ? 3 : 1);
  const time = () => atMs + dice.between(0, spanMs + 10);
  const [group, at, lagMs] = [dice.pick(schedule.groups), time(), dice.pick([5, 20, 80])];
  const moves = dice.list(1, 3, () => ({
    at: time() - 15,
    client: operatorClient,
    command: [planRequest(schedule, drawMove(dice, schedule.groups))],
  }));
  const lag = { at: at - lagMs, dur: lagMs, group, fault: { kind: 'isolate', server: 2 } } as const;
  return {
    ...schedule,
    abstractLog: !isRecovered,
    forMs: atMs + 600,
    windows: isRecovered ? [lag] : schedule.windows,
    losses: [{ at, group, ...(isRecovered && { survivor: 2 }) }],
    load: [...schedule.load, ...moves].sort(byTime),
  };
}

import { checkSame } from '../../../../../properties/evidence/searches/components/checks.js';
import { recordOf } from '../../../../../properties/evidence/searches/components/draws.js';
import { ManualClock } from '../../../../../testSupport/manualClock.js';
import type { Dice } from '../../../../../testSupport/runs/dice.js';
import { check } from '../../../../../testSupport/runs/programChecks.js';
import { PeerMonitor } from './peerMonitor.js';

type Statuses = Record<string, any>;
type Handler = (group: string, command: any) => unknown;

const names = ['a', 'b', 'c', 'd'];
const shard = { first: 0, last: 0 };

function statusOf(planner: string): object {
  const plan = {
    number: 1,
    planner,
    groups: recordOf(names, () => []),
    ranges: [{ ...shard, group: 'a' }],
  };
  return { plan, owned: [], open: [], identity: {}, nextMove: 1, transactions: [] };
}

/** Runs the monitor for 5 s. Requests fail at first, and always if their group has no status. */
function monitor(dice: Dice, statuses: Statuses, handle: Handler, midway: () => void): void {
  const clock = new ManualClock();
  let isStopped = false;
  const later = (run: () => unknown, done: (result: unknown) => void) => {
    check(!isStopped, 'a stopped monitor sends a request');
    const isLost = clock.monotonicMs() < 1_100 && dice.oneIn(6);
    clock.schedule(dice.pick([1, 5, 40]), () => done(isLost ? undefined : run()));
  };
  const control = (group: string, command: unknown, done: () => void) =>
    later(() => handle(group, command) ?? {}, done);
  const read = (group: string) => statuses[group] && { ...statuses[group] };
  const status = (group: string, done: () => void) => later(() => read(group), done);
  const peers = { status, control, endTransaction: control };
  const options = {
    group: 'b',
    clock,
    peers,
    status: () => read('b'),
    randomId: () => 'r',
    log() {},
  };
  const running = new PeerMonitor(options as never);
  clock.advance(2_500);
  midway();
  clock.advance(2_500);
  running.stop();
  isStopped = true;
  clock.advance(50);
  checkSame('the timers after a stop', clock.timers, 0);
}

/** Draws transactions that involve `b`. The first participant of a live one still holds locks. */
function drawTransactions(dice: Dice, statuses: Statuses) {
  return dice.list(0, 3, (transaction) => {
    const [from, state] = [dice.pick(['a', 'b']), dice.pick(['live', 'committed', 'undecided'])];
    const holders = from === 'a' ? dice.pick([['b'], ['b', 'c']]) : ['c'];
    const lock = { from, transaction, state };
    for (const name of state === 'live' ? [from, ...holders] : holders)
      statuses[name].transactions.push(lock);
    return lock;
  });
}

export function playRecovery(dice: Dice): void {
  const planner = dice.pick(['a', 'b']);
  const statuses: Statuses = recordOf(names, () => statusOf(planner));
  const { b: ours, c, d } = statuses;
  const transactions = drawTransactions(dice, statuses);
  let obstacle = dice.pick([undefined, undefined, 'silent', 'legacyPlanner', 'legacySender']);
  if (obstacle === 'silent') statuses.d = undefined;
  if (obstacle === 'legacyPlanner') statuses[planner].identity = undefined;
  if (obstacle === 'legacySender' || dice.oneIn(2)) c.identity = undefined;
  c.open = [{ ...shard, to: obstacle === 'legacySender' ? 'b' : 'a' }];
  ours.recovery = { id: 'r', comparedWith: [] };
  const release = (name: string, isOver: (lock: any) => boolean) => {
    statuses[name].transactions = statuses[name].transactions.filter((lock: any) => !isOver(lock));
  };
  const end: Handler = (group, { transaction, isDone }) => {
    const lock = transactions[transaction]!;
    const isCommitted = lock.state === 'committed';
    check(group > lock.from, 'a group that cannot take part is asked');
    if (statuses[group].transactions.includes(lock))
      checkSame('the end of an orphan', isDone ? 'committed' : 'undecided', lock.state);
    else check(!isDone, 'a group without locks is told to commit');
    release(group, (other) => other === lock);
    return { verdict: 'ended', answers: isCommitted && group === 'd' ? [] : undefined };
  };
  const compared = new Set<string>();
  const handle: Handler = (group, command) => {
    if (command.order === 'compared') return compared.add(command.group);
    checkSame('the obstacle to a step of a recovery', obstacle, undefined);
    if (command.order === 'end') return end(group, command);
    const locks = [
      ...ours.transactions,
      ...c.transactions.filter((lock: any) => lock.from === 'b'),
    ];
    checkSame('the locks of a group that settles', locks, []);
    const due = ours.recovery.isSettled
      ? [planner, { order: 'amend', amendment: { type: 'reconcile', plan: 1 } }]
      : ['b', { order: 'settle', id: 'r' }];
    checkSame('the next step of a recovery', [group, command], due);
    ours.recovery = ours.recovery.isSettled ? undefined : { id: 'r', isSettled: true };
    return {};
  };
  monitor(dice, statuses, handle, () => {
    [obstacle, statuses.d, c.identity, statuses[planner].identity] = [undefined, d, {}, {}];
    for (const name of names) release(name, (lock) => lock.state === 'live');
  });
  checkSame('the recovery that remains', ours.recovery, undefined);
  check(planner === 'b' || compared.size === 0, 'a plan that is not provisional is compared');
}

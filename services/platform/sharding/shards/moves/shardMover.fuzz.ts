/**
 * Runs a leader's rebalancer and mover against model destinations, with locks, full memory, skewed
 * clocks, lost requests and changes of the leader. Each shard must arrive whole, within the limits
 * on rate and memory, and the source must record the decision that the destination has made.
 */

import {
  checkFields,
  checkSame,
} from '../../../../../properties/evidence/searches/components/checks.js';
import { recordOf } from '../../../../../properties/evidence/searches/components/draws.js';
import { ManualClock } from '../../../../../testSupport/manualClock.js';
import type { Dice } from '../../../../../testSupport/runs/dice.js';
import { check } from '../../../../../testSupport/runs/programChecks.js';
import type { Shards } from '../../shardable/shardRanges.js';
import { numbersBelow, rangesOf, shardsIn } from '../../testSupport/shardLists.fixture.js';
import { Destinations } from './destinations.js';
import { Rebalancer } from './rebalancer.js';
import { ShardMover } from './shardMover.js';

interface Move extends Shards {
  readonly move: number;
  readonly to: string;
  readonly lockedMs: number;
  readonly startMs: number;
  /** When the move gets a prerequisite, as by an upgrade of the source. */
  readonly neededMs: number;
  /** When the destination begins to meet that prerequisite. */
  readonly metMs: number;
  readonly chunkCount: number;
  attempt: number;
  chunks: number[];
  isTaken?: boolean;
  wasUnmet?: boolean;
}

type Callback = (result?: any) => void;
type Source = ReturnType<typeof drawSource>;

const bytesOf = (shards: Shards): number => 100 * shardsIn([shards]).length;

export function playOutgoingMoves(dice: Dice): void {
  const source = drawSource(dice);
  const { clock, owners } = source;
  let leader = lead(source);
  for (let round = dice.between(1, 4); round > 0; round--) {
    clock.advance(dice.pick([5, 20, 60, 700]));
    if (dice.oneIn(2)) continue;
    leader.stop();
    leader = lead(source);
  }
  Object.assign(source, { isFaulty: false, obstacle: undefined });
  source.plan.seeking = undefined;
  leader.reconcile();
  clock.advance(20_000);
  const kept = numbersBelow(owners.length).filter((shard) => owners[shard] === 'a');
  checkSame('the shards and moves that remain', [[...source.owned], source.open], [kept, []]);
  checkSame(
    'the obstacles and timers at rest',
    [leader.destinations.blocked, clock.timers],
    [[], 0],
  );
  leader.stop();
}

function drawSource(dice: Dice) {
  const owners = dice.list(1, 8, () => dice.pick(['a', 'b', 'b', 'c']));
  const shards = numbersBelow(owners.length);
  const obstacle = dice.oneIn(2)
    ? undefined
    : dice.pick(['memory', 'pending', 'data', 'untold', 'recovery']);
  const plan = {
    groups: recordOf(['a', 'b', 'c', 'd'], () => []),
    ranges: ['a', 'b', 'c']
      .flatMap((group) =>
        rangesOf(shards.filter((shard) => owners[shard] === group)).map((range) => ({
          ...range,
          group,
        })),
      )
      .sort((a, b) => a.first - b.first),
    moveBytesPerSecond: dice.pick([undefined, 1_000, 5_000]),
    emptied: dice.pick([undefined, { a: 2 }]),
    seeking: obstacle === 'recovery' ? 1 : undefined,
  };
  return {
    dice,
    owners,
    plan,
    obstacle,
    clock: new ManualClock(),
    owned: new Set(shards),
    open: [] as Move[],
    skewMs: dice.pick([0, 20, -20, 500, -500]),
    isVolatile: dice.oneIn(3),
    isFaulty: true,
    term: 0,
    moveCount: 0,
  };
}

function lead(source: Source) {
  const { dice, clock, plan, open, skewMs, isVolatile } = source;
  const [term, electedMs] = [++source.term, clock.monotonicMs()];
  let [begunBytes, unusedProbes] = [0, 0];
  const fails = () => source.isFaulty && dice.oneIn(6);
  const later = (run: () => void) => {
    check(term === source.term, 'a former leader sends a request');
    clock.schedule(dice.between(1, 5), run);
  };
  const destinations = new Destinations(clock, (_, done) =>
    later(() => {
      const { obstacle } = source;
      const bytes = obstacle === 'memory' ? 199 : 1_600;
      const room = { server: 's', bytes, isPending: obstacle === 'pending' };
      const obstacleFor = () => (obstacle === 'data' ? 'unfit' : undefined);
      if (fails()) return done(undefined);
      unusedProbes++;
      done({ wallMs: clock.wallMs() + skewMs, room, obstacleFor, isVolatile });
    }),
  );
  const checkLimits = (shards: Shards) => {
    checkSame('the obstacle to a move that begins', source.obstacle, undefined);
    check(!isVolatile || unusedProbes-- > 0, 'a move to a volatile group has no probe of its own');
    const senders = 4 - new Set(source.owners.filter((name) => name !== 'a')).size;
    const bytesPerMs = (plan.moveBytesPerSecond ?? Infinity) / senders / 1_000;
    check(begunBytes <= bytesPerMs * (clock.monotonicMs() - electedMs + 2), 'moves are too fast');
    begunBytes += bytesOf(shards);
  };
  const propose = (command: any, done: Callback) => {
    if (command.order === 'begin') checkLimits(command);
    const apply = () => {
      (command.order === 'begin' ? beginMove : endMove)(source, command);
      reconcile();
    };
    later(() => {
      if (term !== source.term) return done(false);
      const hasFailed = fails();
      if (!hasFailed) apply();
      // An entry may be applied after its proposal has timed out.
      else if (command.order === 'end') clock.schedule(150, () => term === source.term && apply());
      done(!hasFailed);
    });
  };
  const execute = (to: string, command: any) =>
    callbackPromise((resolve, reject) => {
      const verdict = fails()
        ? 'lost'
        : command.of
          ? testPrerequisite(source, command.of)
          : receive(source, to, command);
      const isError = verdict === 'lost' || verdict === 'unmet' || fails();
      later(() => (isError ? reject(verdict) : resolve({ verdict })));
    });
  const options: any = {
    group: 'a',
    destinations,
    leaderContext: { clock, term, propose },
    neighbours: { execute },
    machine: machineOf(source),
    codec: { order: (command: unknown) => command, readAnswer: (result: unknown) => result },
    exchange: {
      sendPlan: (_: string, done: Callback) => later(() => done(fails() ? undefined : {})),
    },
    status: () => ({ owned: rangesOf(source.owned), open, plan }),
    table: () => ({ open, plan, floor: 0, nextMove: source.moveCount + 1 }),
    mayBegin: () => source.obstacle !== 'untold',
    isLocked: (move: Move) => clock.monotonicMs() < move.startMs + move.lockedMs,
    onDecided: (move: Move, isTaken: boolean, bytes: number) =>
      rebalancer.onDecided(move, isTaken, bytes),
  };
  const rebalancer = new Rebalancer(options);
  const parts = [new ShardMover(options), rebalancer];
  function reconcile(): void {
    for (const part of parts) part.reconcile();
  }
  function stop(): void {
    for (const part of parts) part.stop();
  }
  return { destinations, reconcile, stop };
}

/** Returns a promise whose callbacks run in virtual time, without a microtask. */
function callbackPromise(then: (resolve: Callback, reject: Callback) => void): object {
  // oxlint-disable-next-line unicorn/no-thenable
  return { then };
}

function machineOf({ dice, clock, skewMs }: Source): object {
  return {
    bytesOf,
    fit: dice.pick([undefined, ({ first }: Shards) => first + dice.between(-1, 1)]),
    prerequisiteOf: (move: Move) =>
      clock.monotonicMs() < move.neededMs
        ? undefined
        : { command: { of: move }, isUnmet: (error: string) => error === 'unmet' },
    give(move: Move, cursor: number | undefined, _: number, offsetMs: number) {
      const nowMs = clock.monotonicMs();
      check(nowMs < move.neededMs || nowMs >= move.metMs, 'a group gets data that it cannot store');
      const isClose =
        Math.abs(skewMs) <= 20 ? offsetMs === 0 : offsetMs >= skewMs && offsetMs <= skewMs + 5;
      check(isClose, 'the clock offset is wrong', offsetMs, skewMs);
      const place = cursor ?? 0;
      return { piece: [place], next: place + 1 < move.chunkCount ? place + 1 : undefined };
    },
  };
}

function beginMove(source: Source, command: Shards & { to: string }): void {
  const { dice, clock, owned, owners, open, isFaulty } = source;
  const isDue = (shard: number) =>
    owned.has(shard) && owners[shard] === command.to && !shardsIn(open).includes(shard);
  check(shardsIn([command]).every(isDue), 'a move is not due', command);
  open.push({
    ...command,
    move: ++source.moveCount,
    startMs: clock.monotonicMs(),
    lockedMs: isFaulty ? dice.pick([0, 0, 0, 9, 490, 550, Infinity]) : 0,
    neededMs: clock.monotonicMs() + (isFaulty ? dice.pick([0, 8, 16, 30, Infinity]) : Infinity),
    metMs: clock.monotonicMs() + dice.pick([0, 50, 1_500]),
    chunkCount: dice.between(1, 3),
    attempt: 0,
    chunks: [],
  });
}

function endMove({ open, owned }: Source, command: { move: number; isTaken: boolean }): void {
  const move = open.find((other) => other.move === command.move);
  if (move === undefined) return;
  const mayAbort = move.lockedMs > 500 || move.wasUnmet === true;
  const decision = move.isTaken ?? (mayAbort ? false : undefined);
  checkSame('the recorded decision', command.isTaken, decision);
  open.splice(open.indexOf(move), 1);
  if (command.isTaken) for (const shard of shardsIn([move])) owned.delete(shard);
}

/** Returns whether the destination meets the prerequisite of a move. */
function testPrerequisite({ clock }: Source, move: Move): string {
  if (clock.monotonicMs() >= move.metMs) return 'met';
  move.wasUnmet = true;
  return 'unmet';
}

/** Returns the destination's verdict on a chunk. */
function receive({ dice, open, plan, isFaulty }: Source, to: string, command: any): string {
  const move = open.find((other) => other.move === command.move)!;
  check(move !== undefined, 'a chunk of a move that has ended is sent', command);
  checkFields(
    'the route of a chunk',
    { ...command, to },
    { from: 'a', to: move.to, life: plan.emptied?.a },
  );
  check(command.attempt >= move.attempt, 'the number of an attempt decreases');
  if (command.attempt > move.attempt) [move.attempt, move.chunks] = [command.attempt, []];
  move.chunks.push(command.bytes[0]);
  checkSame(
    'the chunks of an attempt',
    move.chunks,
    numbersBelow(command.pieces ?? command.place + 1),
  );
  if (move.isTaken === undefined) {
    if (command.order === 'stage') return 'staged';
    checkFields('the move to decide', command, {
      pieces: move.chunkCount,
      first: move.first,
      last: move.last,
    });
    if (isFaulty && dice.oneIn(5)) return 'incomplete';
    move.isTaken = !isFaulty || !dice.oneIn(4);
  }
  return move.isTaken ? 'taken' : 'refused';
}

/** Tests what a server promises to a state machine that reads ahead in the log. */

import { expect, it, vi } from 'vitest';
import { appendEntries } from '../properties/testSupport/charts/script.js';
import { ActorHarness, stateMachineOf } from '../properties/testSupport/harnesses/actorHarness.js';
import type { LeaderContext } from './applying/leaderContext.js';
import type { LogAhead } from './applying/logAhead.js';
import { DecodedCommands } from './applying/logAhead.js';

function start() {
  const given = {} as { log: LogAhead<Uint8Array>; leader: LeaderContext<Uint8Array> };
  const gate = vi.fn(() => true);
  const stateMachine = stateMachineOf({
    lookAhead(log) {
      given.log = log;
      return gate;
    },
    lead(leader) {
      given.leader = leader;
      return () => {};
    },
  });
  return { s1: new ActorHarness({ stateMachine }), log: given.log, given, gate };
}

it('lets a leader decide only after it has committed in its term', () => {
  const { s1, log } = start();
  const steps = [
    () => s1.asFollower(),
    () => s1.asLeader(),
    () => s1.isReplicated(),
    () => s1.receives(appendEntries({ term: 9 })),
  ];
  expect(steps.map((step) => step() && log.role())).toEqual([
    'leaderless',
    'leading',
    'deciding',
    'following',
  ]);
});

it('appends one decision in a tick, before a handover and not during it', () => {
  const { s1, log } = start();
  const { lastIndex } = s1.asServing().actor;
  expect(log.handOver('S3')).toBe(true);
  log.decide(Uint8Array.of(1));
  log.decide(Uint8Array.of(2));
  s1.clock.settle();
  expect(log.handOver('S2')).toBe(false);
  log.decide(Uint8Array.of(3));
  s1.clock.settle();
  expect([
    log.decisionAt(lastIndex),
    log.decisionAt(lastIndex + 1),
    log.entryAt(lastIndex + 2),
  ]).toEqual([undefined, Uint8Array.of(1), undefined]);
  expect([s1.actor.unappliedBytes, s1.failures]).toEqual([1, []]);
});

it('sends a decision in one message with its entry, and counts the time as work', () => {
  const { s1, log } = start();
  s1.asServing();
  log.beforeAppend((index) => {
    s1.clock.stall(3);
    log.decide(log.callsAt(index).commands[0]!.map((byte) => byte + 1));
  });
  const { index } = s1.proposes(7)!;
  s1.clock.turn();
  log.beforeAppend(() => {});
  s1.clock.advance(1);
  expect(
    s1
      .sentOf('AppendEntriesRequest')
      .at(-1)!
      .entries.map(({ bytes }) => bytes[0]),
  ).toEqual([7, 8]);
  expect([s1.actor.workMs, log.entryAt(index + 2)]).toEqual([3, undefined]);
});

it('applies a postponed entry when the state machine resumes', () => {
  const { s1, log, gate } = start();
  const { endings } = s1.asServing().proposes(1)!;
  gate.mockReturnValue(false);
  s1.clock.settle();
  s1.isReplicated();
  gate.mockReturnValue(true);
  expect(endings).toEqual([]);
  log.resume();
  expect(endings).toMatchObject([{ type: 'done' }]);
});

it('runs ahead once in a tick, and never after an exception has stopped the server', () => {
  const { s1, log } = start();
  s1.asServing();
  const work = vi.fn(() => s1.clock.stall(3));
  for (const run of [work, () => JSON.parse('{'), work]) {
    log.runAhead(run);
    log.runAhead(run);
    s1.clock.advance(1);
    if (!s1.actor.isStopped) expect(s1.actor.workMs).toBe(3);
  }
  expect([work.mock.calls, s1.failures]).toEqual([
    [[s1.actor.lastApplied + 1]],
    [expect.any(SyntaxError)],
  ]);
});

it('tells followers early that its own entry is committed, but not a client’s', () => {
  const { s1, log, given } = start();
  s1.asServing();
  log.beforeAppend(() => {});
  const lagAfter = (propose: () => unknown) => {
    propose();
    s1.clock.settle();
    s1.isReplicated().clock.advance(2);
    return s1.actor.commitIndex - s1.sentOf('AppendEntriesRequest').at(-1)!.leaderCommit;
  };
  expect(lagAfter(() => given.leader.propose(Uint8Array.of(1), () => {}))).toBe(0);
  expect(lagAfter(() => s1.proposes(2))).toBe(1);
});

it('a command that was read ahead is applied as the same object, unless it was far ahead', () => {
  const bytes = Uint8Array.of(1);
  const decode = vi.fn(() => ({}));
  const commands = new DecodedCommands(decode);
  const log = {
    callsAt: (index: number) => ({ commands: [index === 0 ? undefined : bytes] }),
    decisionAt: () => bytes,
  };
  const view = commands.viewOf(log as never, () => bytes);
  const [first] = view.callsAt(1).commands;
  expect(
    [view.decisionAt(1), commands.take(bytes, 1), commands.take(bytes, 1)].map(
      (it) => it === first,
    ),
  ).toEqual([true, true, false]);
  expect([1_025, 1_026].map((index) => view.decisionAt(index) === commands.take(bytes, 1))).toEqual(
    [true, false],
  );
  expect(commands.take(bytes, 1)).toEqual({});
  decode.mockImplementation(() => JSON.parse('{'));
  expect([0, 1].map((index) => view.callsAt(index).commands)).toEqual([[undefined], []]);
});

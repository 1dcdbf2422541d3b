/** Tests what a server promises to a state machine that reads ahead in the log. */

import { describe, expect, it, vi } from 'vitest';
import { proposal } from '../../machines/state/entry.js';
import { appendEntries, appended } from '../../testSupport/charts/script.js';
import { ActorHarness, stateMachineOf } from '../../testSupport/harnesses/actorHarness.js';
import type { LeaderContext } from '../applying/leaderContext.js';
import type { LogAhead } from '../applying/logAhead.js';
import { DecodedCommands } from '../applying/logAhead.js';

function start(voters = ['S1', 'S2', 'S3']) {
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
  return { s1: new ActorHarness({ stateMachine, voters }), log: given.log, given, gate };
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

it('announces the commit of its own entry even if an earlier entry commits first', () => {
  const { s1, log, given } = start();
  const { index, term } = s1.asServing().proposes(1)!;
  log.beforeAppend(() => {});
  given.leader.propose(Uint8Array.of(2), () => {});
  s1.clock.settle();
  s1.receives(appended({ term, match: index })).clock.advance(3);
  s1.isReplicated().clock.advance(2);
  expect(s1.sentOf('AppendEntriesRequest').at(-1)!.leaderCommit).toBe(index + 1);
});

it.each([
  [['S1'], false],
  [['S1', 'S2'], true],
])('with the voters %j, has peers: %s', (voters, hasPeers) => {
  const { s1, log } = start(voters);
  s1.asFollower();
  expect(log.hasPeers()).toBe(hasPeers);
});

it('after a crash, notes each entry only while it runs, and removes the note at a stop', () => {
  const { s1, log } = start();
  const progressNote = { read: () => 'running', write: vi.fn(), remove: vi.fn() };
  Object.assign(s1.store, { progressNote });
  s1.asServing().proposes(7);
  s1.clock.settle();
  log.runAhead((index) => log.onRunAhead(index));
  s1.clock.settle();
  const notes = progressNote.write.mock.calls.flat();
  expect(notes).toEqual(['1 1 configuration', '2 2 noOp', 'running', '3 2 command', 'running']);
  s1.actor.stop(() => {});
  expect(progressNote.remove).toHaveBeenCalledOnce();
});

describe('a timer that is due', () => {
  /** Returns a leader that has appended a command, and then a tick as entry 4. */
  function startTicking() {
    const { s1, log } = start();
    const views: unknown[] = [];
    s1.actor.stateMachine.dueMs = () => 0;
    s1.asServing().proposes(1);
    s1.clock.settle();
    log.beforeAppend(() => views.push([log.entryAt(4) !== undefined, s1.log.lastIndex]));
    s1.clock.advance(1);
    return { s1, views };
  }

  it('gets a further tick as soon as the previous one is applied, and no earlier', () => {
    const { s1 } = startTicking();
    s1.receives(appended({ term: 2, match: 3 })).clock.advance(5);
    expect(s1.log.lastIndex).toBe(4);
    s1.isReplicated().clock.advance(1);
    expect(s1.log.entryAt(5)?.kind).toBe('tick');
  });

  it('lets the state machine see the tick before it is appended', () => {
    expect(startTicking().views).toContainEqual([true, 3]);
  });

  it('does not wait for a tick that was lost with an earlier term', () => {
    const { s1 } = startTicking();
    s1.receives(appendEntries({ term: 3, prevIndex: 2, prevTerm: 2, terms: [3] }));
    s1.asLeader().clock.advance(1);
    expect(s1.log.entryAt(5)).toMatchObject({ kind: 'tick', term: 4 });
  });

  it('gets no tick until a pause of writes has ended', () => {
    const { s1 } = startTicking();
    s1.actor.pause.begin('backup', 100);
    s1.isReplicated().clock.advance(5);
    expect(s1.log.lastIndex).toBe(4);
    s1.actor.pause.end('backup');
    s1.clock.advance(1);
    expect(s1.log.entryAt(5)?.kind).toBe('tick');
  });
});

describe('a follower that is writing new entries', () => {
  function commit(size: number) {
    const { s1, log } = start();
    log.beforeAppend(() => {});
    const { lastIndex: prevLogIndex, term, snapshot } = s1.asFollower().actor;
    const fields = { ...proposal('command', new Uint8Array(size)), term: term + 1, stampMs: 0 };
    const entries = [1, 2].map((n) => ({ ...fields, index: prevLogIndex + n }));
    const previous = { prevLogIndex, prevLogTerm: snapshot!.context.log.termAt(prevLogIndex)! };
    const index = prevLogIndex + 1;
    const send = (leaderCommit: number) =>
      s1.receives({ ...appendEntries({ term: term + 1 }), ...previous, entries, leaderCommit });
    return { s1, index, send };
  }

  it.each([300, 100_000])('applies %i committed bytes within a heartbeat', (size) => {
    const { s1, index, send } = commit(size);
    send(index);
    expect(s1.actor.lastApplied).toBeLessThan(index);
    s1.clock.advance(50);
    expect(s1.actor.lastApplied).toBe(index);
  });

  it('applies at once when its whole log is committed', () => {
    const { s1, index, send } = commit(300);
    send(index);
    send(index + 1);
    expect(s1.actor.lastApplied).toBe(index + 1);
  });

  it.each(['before', 'after'])('delays no read that arrives %s the commit', (order) => {
    const { s1, index, send } = commit(300);
    const done = vi.fn();
    if (order === 'after') send(index);
    s1.actor.whenApplied(index, done);
    if (order === 'before') send(index);
    s1.clock.advance(0);
    expect(done).toHaveBeenCalledExactlyOnceWith(undefined);
  });
});

it('holds a due tick for the next group commit', () => {
  let dueMs: number | undefined;
  const s1 = new ActorHarness({ stateMachine: stateMachineOf({ dueMs: () => dueMs }) }).asServing();
  const { index } = s1.proposes(1)!;
  s1.clock.settle();
  s1.actor.groupCommit.onDecision(index + 1);
  dueMs = 0;
  s1.isReplicated().clock.advance(5);
  expect(s1.actor.lastIndex).toBe(index);
  s1.actor.groupCommit.release();
  s1.clock.settle();
  expect(s1.actor.lastIndex).toBe(index + 1);
});

/** Tests that a server actor that stops or fails releases everything and settles all requests. */
import type { Subject } from 'rxjs';
import { describe, expect, it, vi } from 'vitest';
import { InvariantBroken } from '../../machines/basics/invariant.js';
import { appendEntries, requestVote } from '../../testSupport/charts/script.js';
import { ActorHarness, stateMachineOf } from '../../testSupport/harnesses/actorHarness.js';
import { ManualClock } from '../../testSupport/manualClock.js';
import type { LeaderContext } from '../applying/leaderContext.js';
import { RequestTimer } from '../observing/requestTimer.js';
import { memoryNetwork } from '../transport/memoryTransport.js';

/** Stops the server, and counts the calls of its stop callback. */
function stop(s1: ActorHarness): { count: number } {
  const stops = { count: 0 };
  s1.actor.stop(() => stops.count++);
  return stops;
}

function isObserved(stream: unknown): boolean {
  return (stream as Subject<unknown>).observed;
}

/** Returns a leader with pending reads and proposals at every stage. */
function busyLeader(stage = new ActorHarness()) {
  const s1 = stage.asServing();
  const reads = [s1.reads()];
  s1.clock.settle();
  reads.push(s1.reads());
  const proposed = [s1.proposes(1)!, s1.proposes(2)!];
  s1.clock.settle();
  proposed.push(s1.proposes(3)!); // not yet appended
  return { s1, asked: reads, proposed };
}

describe('a stopped server', () => {
  it('leaves no timer, closes its store once, and calls back', () => {
    const s1 = new ActorHarness().asServing();
    const stops = stop(s1);
    s1.clock.settle();
    expect(stops.count).toBe(1);
    expect([s1.clock.timers, s1.clock.deferred, s1.store.closed]).toEqual([0, 0, 1]);
    expect(s1.status.role).toBe('stopped');
  });

  it('cancels the timer for a future tick', () => {
    const stateMachine = stateMachineOf({ dueMs: () => 1e9 });
    const s1 = new ActorHarness({ stateMachine }).asServing();
    stop(s1);
    expect(s1.clock.timers).toBe(0);
  });

  it('starts no timer if its store reports a full disk while closing', () => {
    const s1 = new ActorHarness().asServing();
    stop(s1);
    s1.store.reportFreeSpace(false);
    expect([s1.clock.timers, s1.eventsOf('diskChanged')]).toEqual([0, []]);
  });

  it('unsubscribes from its transport', () => {
    const transport = memoryNetwork({ defer: (run) => run() }).transport('S1');
    const s1 = new ActorHarness({ voters: ['S1'], transport }).asServing();
    const hasSubscribers = () =>
      [transport.messages$, transport.notices$].map((item) => isObserved(item));
    expect(hasSubscribers()).toEqual([true, true]);
    stop(s1);
    expect(hasSubscribers()).toEqual([false, false]);
  });

  it('calls back once for each repeated stop', () => {
    const s1 = new ActorHarness().asServing();
    const stops = [stop(s1), stop(s1)];
    s1.clock.settle();
    stops.push(stop(s1));
    s1.clock.settle();
    expect(stops.map(({ count }) => count)).toEqual([1, 1, 1]);
    expect(s1.failures).toEqual([]);
  });

  it('settles each pending request once', () => {
    const { s1, asked: reads, proposed } = busyLeader();
    stop(s1);
    const outcomes = () => [reads, proposed.map(({ endings }) => endings.map(({ type }) => type))];
    const expected = [
      [['the server stopped'], ['the server stopped']],
      [['unknown'], ['unknown'], ['unknown']],
    ];
    expect(outcomes()).toEqual(expected);
    s1.clock.advance(20_000);
    expect(outcomes()).toEqual(expected);
  });

  it('accepts no more requests or messages', () => {
    const s1 = new ActorHarness().asServing();
    stop(s1);
    expect(s1.proposes(1)).toBeUndefined();
    expect(s1.reads()).toEqual(['server S1 does not lead']);
    const { term } = s1.status;
    s1.receives(requestVote({ term: 99 }));
    s1.clock.advance(5_000);
    expect(s1.status.term).toBe(term);
    expect(s1.clock.timers).toBe(0);
  });

  it('leaves no timer if it was stopped during an apply', () => {
    const s1 = new ActorHarness().asServing();
    s1.actor.applied$.subscribe(() => stop(s1));
    s1.proposes(1);
    s1.clock.settle();
    s1.isReplicated();
    expect(s1.status).toMatchObject({ role: 'stopped', lastApplied: 3 });
    expect(s1.clock.timers).toBe(0);
  });

  it('completes its streams', () => {
    const s1 = new ActorHarness().asServing();
    const ended: string[] = [];
    const onComplete = (name: string) => ({ complete: () => void ended.push(name) });
    s1.actor.steps$.subscribe(onComplete('steps$'));
    s1.actor.applied$.subscribe(onComplete('applied$'));
    s1.actor.events$.subscribe(onComplete('events$'));
    stop(s1);
    s1.clock.settle();
    expect(ended).toEqual(['steps$', 'applied$', 'events$']);
  });

  it('cannot be started afterwards', () => {
    const s1 = new ActorHarness().bootstrapped();
    const stops = stop(s1);
    s1.clock.settle();
    expect(stops.count).toBe(1);
    s1.starts();
    expect(s1.started).toMatchObject([{ message: expect.stringContaining('stopped') }]);
    expect([s1.status.role, s1.clock.timers]).toEqual(['stopped', 0]);
  });

  it('aborts a startup in progress', () => {
    const s1 = new ActorHarness().bootstrapped();
    s1.actor.start((error) => s1.started.push(error));
    const stops = stop(s1);
    s1.clock.settle();
    expect(stops.count).toBe(1);
    expect(s1.started).toMatchObject([{ message: expect.stringContaining('stopped') }]);
    expect([s1.status.role, s1.clock.timers]).toEqual(['stopped', 0]);
  });
});

describe('a server whose store fails', () => {
  it('stops, emits the error once, and settles all requests', () => {
    const { s1, asked: reads, proposed } = busyLeader();
    s1.store.fail('the disk failed');
    s1.store.fail('the disk failed again');
    s1.clock.advance(20_000);
    expect(s1.failures).toEqual([new Error('the disk failed')]);
    expect(s1.status.role).toBe('stopped');
    expect(reads).toEqual([['the disk failed'], ['the disk failed']]);
    for (const { endings } of proposed) {
      expect(endings).toEqual([{ type: 'unknown', reason: 'the disk failed' }]);
    }
    expect([s1.clock.timers, s1.store.closed]).toEqual([0, 1]);
  });

  it('sends no more messages, even those that waited for a write', () => {
    const s1 = new ActorHarness().asFollower();
    s1.sendToActor(requestVote({ term: 2 }));
    s1.clock.turn();
    s1.store.fail('the disk failed');
    s1.clock.settle();
    expect(s1.sent).toEqual([]);
  });

  it('can still be stopped', () => {
    const s1 = new ActorHarness().asServing();
    s1.store.fail('the disk failed');
    const stops = stop(s1);
    s1.clock.settle();
    expect(stops.count).toBe(1);
    expect(s1.failures).toHaveLength(1);
  });

  it('leaves no timer if the failure is synchronous', () => {
    const s1 = new ActorHarness().asFollower();
    s1.store.append = () => s1.store.fail('the disk failed');
    s1.receives(requestVote({ term: 2 }));
    expect(s1.failures).toEqual([new Error('the disk failed')]);
    expect([s1.clock.timers, s1.sent.length]).toEqual([0, 0]);
  });

  it('emits the error before its streams complete', () => {
    const s1 = new ActorHarness().asServing();
    const emitted: string[] = [];
    s1.actor.events$.subscribe({
      next: (event) => emitted.push(event.type === 'failed' ? event.error.message : event.type),
      complete: () => emitted.push('end'),
    });
    s1.store.fail('the disk failed');
    s1.clock.settle();
    expect(emitted).toEqual(['changed', 'the disk failed', 'end']);
  });
});

describe('a server that detects a violated invariant', () => {
  it('stops instead of overwriting a committed entry', () => {
    const s1 = new ActorHarness().asServing();
    const written = s1.store.writes.length;
    s1.receives(appendEntries({ term: 3, prevIndex: 1, prevTerm: 1, terms: [3] }));
    expect(s1.failures).toHaveLength(1);
    expect(s1.failures[0]).toBeInstanceOf(InvariantBroken);
    expect(s1.failures[0]).toMatchObject({ law: 'Leader Completeness' });
    expect(s1.log.termAt(2)).toBe(2);
    expect(s1.store.writes).toHaveLength(written);
    expect([s1.status.role, s1.clock.timers]).toEqual(['stopped', 0]);
  });

  it('stops on an error in a later apply slice', () => {
    const s1 = new ActorHarness({
      stateMachine: stateMachineOf({
        tick(at) {
          if (at > 5_000) throw new Error('no such time');
        },
      }),
    }).asFollower();
    const terms = Array<number>(6_000).fill(2);
    const entries = appendEntries({ term: 2, prevIndex: 1, prevTerm: 1, terms }).entries;
    const noOps = entries.map((item) => ({ ...item, kind: 'noOp' as const }));
    s1.receives(
      appendEntries({ term: 2, prevIndex: 1, prevTerm: 1, entries: noOps, commit: 6_000 }),
    );
    expect(s1.failures).toEqual([new Error('no such time')]);
    expect(s1.clock.timers).toBe(0);
  });
});

it('a stop ends each wait for an index or for members, also a later one', () => {
  const s1 = new ActorHarness().asServing();
  const done = vi.fn();
  for (let round = 0; round < 2; round++) {
    s1.actor.whenApplied(99, done);
    s1.actor.whenMembersChange(99, done);
    stop(s1);
  }
  expect(done.mock.calls).toEqual(Array.from({ length: 4 }, () => ['the server stopped']));
});

it.each([
  ['pause', 'stopped'],
  ['pause', 'deposed'],
  ['group commit', 'stopped'],
  ['group commit', 'deposed'],
])('a leader task’s proposal that waits for a %s is not done if the server is %s', (wait, fate) => {
  let context!: LeaderContext<Uint8Array>;
  const s1 = new ActorHarness({
    stateMachine: stateMachineOf({
      lead(given) {
        context = given;
        return () => {};
      },
    }),
  }).asServing();
  if (wait === 'pause') s1.actor.pause.begin('backup', 100);
  else s1.actor.groupCommit.onDecision(99);
  const [onSettled, { lastIndex }] = [vi.fn(), s1.actor];
  context.propose(Uint8Array.of(1), onSettled);
  s1.clock.settle();
  if (fate === 'stopped') stop(s1);
  else s1.receives(appendEntries({ term: 9 }));
  s1.clock.settle();
  expect([onSettled.mock.calls, s1.actor.lastIndex]).toEqual([[[false]], lastIndex]);
});

it('a server refuses invalid settings, and knows no members before it starts', () => {
  expect(() => new ActorHarness({ settings: { heartbeatMs: -1 } })).toThrow('heartbeatMs');
  expect(new ActorHarness().actor.members()).toBeUndefined();
});

it('an observer of steps that stops the server prevents the effects of that step', () => {
  const s1 = new ActorHarness().asFollower();
  s1.actor.steps$.subscribe(() => stop(s1));
  s1.receives(appendEntries({ term: 9 }));
  expect([s1.sent, s1.events, s1.clock.timers]).toEqual([[], [], 0]);
});

it('a listener of timings gets those of included timers, until it is removed', () => {
  const clock = new ManualClock();
  const [outer, inner, kept, removed] = [
    new RequestTimer(clock),
    new RequestTimer(clock),
    vi.fn(),
    vi.fn(),
  ];
  outer.include(inner);
  outer.listen(kept);
  outer.listen(removed)();
  const done = inner.time('read', () => {});
  clock.advance(3);
  done({ type: 'done' });
  expect([kept.mock.calls, removed.mock.calls]).toEqual([[['read', 'done', 3]], []]);
});

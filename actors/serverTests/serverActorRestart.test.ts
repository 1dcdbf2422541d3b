/** Tests what a server takes over from its store, and how it catches up with its log. */
import { describe, expect, it, vi } from 'vitest';
import { configuration, encodeConfiguration } from '../../machines/state/configuration.js';
import {
  appendEntries,
  appended,
  entry,
  members,
  requestVote,
} from '../../testSupport/charts/script.js';
import {
  ActorHarness,
  type ActorHarnessOptions,
  stateMachineOf,
} from '../../testSupport/harnesses/actorHarness.js';

const afterFirst = { term: 2, prevIndex: 1, prevTerm: 1 };

/** Starts a new server on the store of `before`. The store recovers `commitIndex`. */
function restart(before: ActorHarness, options: ActorHarnessOptions = {}, commitIndex = 0) {
  const { store, clock, actor } = before;
  actor.stop(() => {});
  clock.settle();
  const s1 = new ActorHarness({ store, clock, ...options });
  s1.store.open = (done) => store.open((error, found) => done(error, { ...found, commitIndex }));
  return s1.starts();
}

describe('a restarted server', () => {
  it('fails rather than replace an entry that it has recorded as committed', () => {
    const [before, committed] = [new ActorHarness(), vi.fn()];
    Object.assign(before.store, { committed });
    const s1 = restart(before.asServing(), {}, committed.mock.lastCall![0]);
    s1.receives(appendEntries({ ...afterFirst, term: 3, terms: [3] }));
    expect(s1.failures).toMatchObject([{ code: 'RAFT_COMMITTED_LOST' }]);
  });

  it('does not report a change of members again', () => {
    const changed = encodeConfiguration(configuration(2, members(['S1', 'S2']), [], { level: 3 }));
    const entries = [entry(2, 2, changed, 'configuration')];
    const message = appendEntries({ ...afterFirst, entries, commit: 2 });
    const before = new ActorHarness().asFollower().receives(message);
    const after = restart(before, {}, 2).receives(message);
    expect([before, after].map((s1) => s1.eventsOf('membersChanged').length)).toEqual([1, 0]);
  });

  it.each([
    ['asFollower', 1],
    ['asServing', 0],
  ] as const)('votes at once only if it has never had a leader: %s', (role, votes) => {
    const s1 = restart(new ActorHarness()[role]()).receives(requestVote({ term: 3 }));
    expect(s1.sentOf('RequestVoteResponse')).toHaveLength(votes);
  });

  it.each([
    [1, 0],
    [2, 2],
  ])(
    'with version %i of its charts keeps the entries after %i for followers',
    (active, baseIndex) => {
      const before = new ActorHarness().asServing();
      before.actor.takeSnapshot();
      before.clock.settle();
      const stateMachine = stateMachineOf({
        stateReports: { versions: () => ({ active }) as never },
      });
      expect(restart(before, { stateMachine }).status).toMatchObject({
        baseIndex,
        snapshotIndex: 2,
      });
    },
  );

  it('tells its state machine when the replay ends', () => {
    const end = vi.fn();
    const stateMachine = stateMachineOf({ replay: () => end });
    const s1 = restart(new ActorHarness().asServing(), { stateMachine });
    for (const commit of [2, 3]) {
      s1.receives(appendEntries({ term: 3, prevIndex: 2, prevTerm: 2, terms: [3], commit }));
      expect(end).toHaveBeenCalledTimes(commit - 2);
    }
  });
});

describe('a new leader', () => {
  it.each([
    [1_000, false],
    [1_001, true],
  ])('with %i unapplied entries expects a long replay: %s', (count, isReplaying) => {
    // The state machine waits for a decision, which is not a replay.
    const stateMachine = stateMachineOf({ lookAhead: () => () => false });
    const s1 = new ActorHarness({ stateMachine }).asFollower();
    s1.receives(appendEntries({ ...afterFirst, terms: Array<number>(count - 2).fill(2) }));
    expect(s1.asLeader().actor.isReplayingLeader).toBe(isReplaying);
    expect(s1.isReplicated().actor.isReplayingLeader).toBe(false);
  });

  it('has ended its replay once it has applied its no-op', () => {
    const s1 = new ActorHarness({ turnLimits: { entriesPerTurnMax: 1 } }).asLeader();
    s1.proposes(1);
    s1.clock.settle();
    s1.sendToActor(appended({ term: 2, match: 3 }));
    for (const lastApplied of [1, 2]) {
      s1.clock.turn();
      expect(s1.actor.lastApplied).toBe(lastApplied);
      expect([s1.actor.isCatchingUp, s1.actor.isReplayingLeader]).toEqual([true, lastApplied < 2]);
    }
  });
});

it('a follower is catching up until it has the entries that the leader has committed', () => {
  const s1 = new ActorHarness().asFollower();
  const isCatchingUpWith = (terms: number[]) =>
    s1.receives(appendEntries({ ...afterFirst, terms, commit: 2 })).actor.isCatchingUp;
  expect([[], [2]].map(isCatchingUpWith)).toEqual([true, false]);
});

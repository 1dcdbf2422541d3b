/** Tests how a server actor takes snapshots and starts from them (§7). */
import { describe, expect, it } from 'vitest';
import { proposal } from '../../machines/state/entry.js';
import type { LogBase } from '../../machines/state/log.js';
import { appendEntries } from '../../testSupport/charts/script.js';
import {
  ActorHarness,
  listHarness,
  listStateMachine,
  stateMachineOf,
} from '../../testSupport/harnesses/actorHarness.js';
import { slow } from '../../testSupport/sampling.js';

/**
 * Returns a leader that takes a snapshot every `entries` entries, and keeps no trailing entries.
 */
function snapshottingLeader(entries: number) {
  const settings = { snapshotAfterEntries: entries, trailingEntriesMax: 0 };
  const { s1, state } = listHarness({ settings });
  s1.asServing();
  /** Proposes and commits one command per byte. */
  const commit = (...bytes: readonly number[]) => {
    for (const byte of bytes) s1.proposes(byte);
    s1.clock.settle();
    s1.isReplicated();
  };
  return { s1, state, serves: commit };
}

const base: LogBase = { index: 50, term: 2, stampMs: 50 };

describe('a server that takes snapshots', () => {
  it('takes one automatically at the threshold, and compacts its log', () => {
    const { s1, serves: commit } = snapshottingLeader(10);
    commit(1, 2, 3, 4, 5, 6, 7);
    expect(s1.eventsOf('snapshotTaken')).toEqual([]);
    commit(8);
    expect(s1.eventsOf('snapshotTaken')).toMatchObject([{ index: 10 }]);
    expect(s1.status).toMatchObject({ snapshotIndex: 10, baseIndex: 10, lastIndex: 10 });
    expect(s1.store.compacted).toEqual([10]);
    commit(9);
    expect(s1.status).toMatchObject({ snapshotIndex: 10, lastIndex: 11, lastApplied: 11 });
  });

  it('keeps trailing entries for slow followers', () => {
    const settings = { snapshotAfterEntries: 10, trailingEntriesMax: 4 };
    const { s1 } = listHarness({ settings });
    s1.asServing();
    for (let byte = 0; byte < 8; byte++) s1.proposes(byte);
    s1.clock.settle();
    s1.isReplicated();
    expect(s1.status).toMatchObject({ snapshotIndex: 10, baseIndex: 6 });
    expect(s1.log.firstIndex).toBe(7);
  });

  it('takes one on request, one at a time', () => {
    const { s1, serves: commit } = snapshottingLeader(1_000);
    commit(1, 2);
    expect(s1.actor.takeSnapshot()).toBeUndefined();
    expect(s1.actor.takeSnapshot()).toContain('already');
    s1.clock.settle();
    expect(s1.eventsOf('snapshotTaken')).toMatchObject([{ index: 4 }]);
    expect(s1.actor.takeSnapshot()).toBeUndefined();
    s1.actor.stop(() => {});
    expect(s1.actor.takeSnapshot()).toContain('does not run');
    expect(listHarness().s1.actor.takeSnapshot()).toContain('does not run');
  });

  it('keeps running if writing one fails', () => {
    const { s1, serves: commit } = snapshottingLeader(10);
    s1.store.failing.add('commit');
    commit(1, 2, 3, 4, 5, 6, 7, 8, 9);
    expect(s1.eventsOf('snapshotFailed')).toHaveLength(1);
    expect(s1.status).toMatchObject({ role: 'leader', lastApplied: 11, snapshotIndex: 0 });
    expect([s1.failures, s1.store.compacted]).toEqual([[], []]);
  });

  it('stops if the state machine’s snapshot method throws', () => {
    const { stateMachine } = listStateMachine();
    const snapshot = () => {
      throw new Error('out of order');
    };
    const s1 = new ActorHarness({ stateMachine: { ...stateMachine, snapshot } }).asServing();
    s1.actor.takeSnapshot();
    s1.clock.settle();
    expect(s1.failures).toEqual([new Error('out of order')]);
  });
});

describe('a starting server', () => {
  it('restores its snapshot, then applies the log after it', () => {
    const { s1: before, serves: commit } = snapshottingLeader(10);
    commit(1, 2, 3, 4, 5, 6, 7, 8);
    commit(9, 10);
    before.actor.stop(() => {});
    before.clock.settle();
    const { s1, state } = listHarness({ store: before.store, clock: before.clock });
    s1.starts();
    expect(s1.started).toEqual([undefined]);
    expect(s1.status).toMatchObject({ lastApplied: 10, commitIndex: 10, lastIndex: 12 });
    expect(state).toEqual([1, 2, 3, 4, 5, 6, 7, 8]);
    expect(s1.actor.snapshot!.context.configuration.members).toHaveLength(3);
    s1.asServing();
    expect(state).toEqual([1, 2, 3, 4, 5, 6, 7, 8, 9, 10]);
    expect(s1.applied.map(({ index }) => index)).toEqual([11, 12, 13]);
  });

  it('fails cleanly on an unreadable snapshot', () => {
    const { s1: before } = listHarness();
    before.bootstrapped();
    before.store.putSnapshot(base, [Uint8Array.of(1, 2, 3)], () => before.clock.settle());
    const { s1 } = listHarness({ store: before.store, clock: before.clock });
    s1.starts();
    expect(s1.started).toMatchObject([{ code: 'RAFT_STORE_DAMAGED' }]);
    expect([s1.store.closed, s1.store.openSnapshots, s1.clock.timers]).toEqual([1, 0, 0]);
    expect(s1.status.role).toBe('stopped');
  });

  it('calls back if it is stopped while restoring its snapshot', () => {
    const { s1: before, serves: commit } = snapshottingLeader(4);
    commit(1, 2, 3);
    before.actor.stop(() => {});
    before.clock.settle();
    for (let turns = 0; turns < 4; turns++) {
      const { s1 } = listHarness({ store: before.store, clock: before.clock });
      const callbacks: string[] = [];
      s1.actor.start((error) => callbacks.push(error === undefined ? 'started' : error.message));
      for (let turn = 0; turn < turns; turn++) s1.clock.turn();
      s1.actor.stop(() => callbacks.push('stopped'));
      s1.clock.settle();
      expect(callbacks.toSorted().at(-1)).toBe('stopped');
      expect(callbacks).toHaveLength(2);
      expect([s1.clock.timers, s1.clock.deferred, s1.store.openSnapshots]).toEqual([0, 0, 0]);
    }
  });
});

describe('a stopped server', () => {
  it('releases everything at any tick while a snapshot is taken', () => {
    for (let turns = 0; turns < 12; turns++) {
      const { s1, serves: commit } = snapshottingLeader(1_000);
      commit(1, 2);
      s1.actor.takeSnapshot();
      for (let turn = 0; turn < turns; turn++) s1.clock.turn();
      const before = s1.events.length;
      s1.actor.stop(() => {});
      s1.clock.settle();
      expect([s1.clock.timers, s1.clock.deferred, s1.store.openSnapshots]).toEqual([0, 0, 0]);
      expect([s1.events.length, s1.failures]).toEqual([before, []]);
    }
  });
});

describe('a server with a budget for its log', () => {
  const stateMachine = stateMachineOf({
    stateReports: { logBudget: () => ({ entries: 10, bytes: 4_000 }) },
  });
  const kilobyte = Array.from({ length: 1_000 }, () => 0);

  /** Sends the next `count` entries as committed ones. */
  function sendEntries(s1: ActorHarness, count: number): void {
    const { lastIndex, lastTerm } = s1.log;
    const entries = Array.from({ length: count }, (_, n) => ({
      ...proposal('command', Uint8Array.of(1)),
      index: lastIndex + 1 + n,
      term: 2,
      stampMs: 0,
    }));
    s1.sendToActor({
      ...appendEntries({ term: 2 }),
      prevLogIndex: lastIndex,
      prevLogTerm: lastTerm,
      entries,
      leaderCommit: lastIndex + count,
    });
  }

  it.each([
    ['entries', [1], 20],
    ['bytes', kilobyte, 9],
  ])('refuses commands at twice its %s until a snapshot succeeds', (_, command, lastIndex) => {
    const s1 = new ActorHarness({ stateMachine, voters: ['S1'] }).asServing();
    s1.store.failing.add('write');
    for (let count = 0; count < 50 && s1.proposes(...command); count++) s1.clock.settle();
    s1.clock.advance(5_000);
    expect(s1.status.lastIndex).toBe(lastIndex);
    expect(s1.refusal(1)).toEqual({
      refusal: 'RAFT_OVERLOADED',
      reason: expect.stringContaining('cannot write a snapshot'),
    });
    expect(s1.eventsOf('diskChanged')).toMatchObject([{ disk: 'full', cause: 'snapshots' }]);
    s1.store.failing.clear();
    s1.clock.advance(2_000);
    expect(s1.refusal(1)).toBeUndefined();
  });

  it('takes no entries once a snapshot hangs, but does while it is only slow', slow, () => {
    const s1 = new ActorHarness({ stateMachine }).asFollower();
    s1.store.createSnapshot = () => {};
    const lastIndexes = [0, 0, 30_000, 0, 0].map((waitMs) => {
      sendEntries(s1, 10);
      s1.clock.settle();
      s1.clock.advance(waitMs);
      return s1.status.lastIndex;
    });
    expect(lastIndexes).toEqual([11, 21, 31, 41, 41]);
  });

  it('stores entries no faster than it applies them', () => {
    const s1 = new ActorHarness({
      stateMachine,
      turnLimits: { entriesPerTurnMax: 1 },
    }).asFollower();
    let lagMax = 0;
    s1.actor.applied$.subscribe(({ entry: { index } }) => {
      lagMax = Math.max(lagMax, s1.log.lastIndex - index);
      if (index < 200) sendEntries(s1, 5);
    });
    sendEntries(s1, 5);
    s1.clock.settle();
    expect(s1.status.lastApplied).toBeGreaterThanOrEqual(200);
    expect(lagMax).toBeLessThanOrEqual(20);
  });

  it('holds back clients beyond it, and keeps half of it behind a snapshot', () => {
    const s1 = new ActorHarness({ stateMachine }).asServing();
    const isBehind = [1, 2, 3, 4, 5].map(
      () => s1.proposes(...kilobyte) && s1.actor.isReplicationBehind,
    );
    expect(isBehind).toEqual([false, false, false, false, true]);
    s1.clock.settle();
    expect(s1.isReplicated().log.bytesFrom(0)).toBe(2_000);
  });
});

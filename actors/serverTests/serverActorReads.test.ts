/** Tests linearizable reads at a server actor (§8, thesis §6.4), and how they advance log time. */
import { describe, expect, it } from 'vitest';
import { appendEntries, appended, conflicted } from '../../testSupport/charts/script.js';
import {
  ActorHarness,
  type ActorHarnessOptions,
  stateMachineOf,
} from '../../testSupport/harnesses/actorHarness.js';

/**
 * Returns a leader whose state machine has a timer at `dueMs`. A tick fires it; a command resets
 * it.
 */
function leaderWithTimer(dueMs: number | undefined, options: ActorHarnessOptions = {}) {
  const due: { ms: number | undefined } = { ms: dueMs };
  const ticks: number[] = [];
  const stateMachine = stateMachineOf({
    apply: ([byte]) => {
      due.ms = byte! * 1_000;
    },
    dueMs: () => due.ms,
    tick(at) {
      ticks.push(at);
      if (due.ms !== undefined && due.ms <= at) due.ms = undefined;
    },
  });
  const s1 = new ActorHarness({ stateMachine, ...options }).asServing();
  const tickEntries = () => s1.log.slice(1, 100).filter(({ kind }) => kind === 'tick');
  /** Advances time while S2 acknowledges everything. */
  const serveFor = (ms: number) => {
    for (let elapsedMs = 0; elapsedMs < ms; elapsedMs += 50) {
      s1.clock.advance(50);
      s1.isReplicated();
    }
  };
  return { s1, due, ticks, tickEntries, serveFor };
}

describe('a read', () => {
  it('fails on a follower', () => {
    expect(new ActorHarness().asFollower().reads()).toEqual(['server S1 does not lead']);
  });

  it('is served once a majority acknowledges a round that started after it', () => {
    const s1 = new ActorHarness().asServing();
    const outcome = s1.reads();
    s1.receives(appended({ term: 2, match: 2, round: s1.round })); // responds to an earlier round
    expect(outcome).toEqual([]);
    s1.receives(appended({ term: 2, match: 2, round: s1.round }));
    expect(outcome).toEqual(['ok']);
  });

  it('shares its round with the other reads of its tick', () => {
    const s1 = new ActorHarness().asServing();
    const outcomes = [s1.reads(), s1.reads(), s1.reads()];
    s1.clock.settle();
    expect(s1.round).toBe(1);
    s1.receives(appended({ term: 2, match: 2, round: 1 }));
    expect(outcomes).toEqual([['ok'], ['ok'], ['ok']]);
  });

  it('waits for the next round if one is in flight', () => {
    const s1 = new ActorHarness().asServing();
    const first = s1.reads();
    s1.clock.settle();
    const second = s1.reads();
    s1.receives(appended({ term: 2, match: 2, round: 1 }));
    expect([first, second, s1.round]).toEqual([['ok'], [], 2]);
    s1.receives(appended({ term: 2, match: 2, round: 2 }));
    expect(second).toEqual(['ok']);
  });

  it('needs no round on a single server', () => {
    const s1 = new ActorHarness({ voters: ['S1'] }).asServing();
    const outcome = s1.reads();
    s1.clock.settle();
    expect(outcome).toEqual(['ok']);
  });

  it('waits for the no-op, so that it sees earlier leaders’ commits (§8)', () => {
    const s1 = new ActorHarness().asLeader();
    const outcome = s1.reads();
    s1.clock.settle();
    const { term } = s1.status;
    s1.receives(appended({ term, match: 1, round: s1.round }));
    expect(outcome).toEqual([]);
    s1.receives(appended({ term, match: 2, round: s1.round }));
    expect(s1.status.lastApplied).toBe(2);
    expect(outcome).toEqual(['ok']);
  });

  it('fails if the leader is deposed before the round is confirmed', () => {
    const s1 = new ActorHarness().asServing();
    const outcomes = [s1.reads()];
    s1.clock.settle();
    outcomes.push(s1.reads());
    s1.receives(appendEntries({ term: 3, prevIndex: 2, prevTerm: 2 }));
    expect(outcomes).toEqual([
      ['server S1 is no longer the leader'],
      ['server S1 is no longer the leader'],
    ]);
  });

  it('fails if the leader is deposed before its no-op commits', () => {
    const s1 = new ActorHarness().asLeader();
    const outcome = s1.reads();
    s1.clock.settle();
    const { term } = s1.status;
    const rejection = { prevIndex: 1, conflictTerm: 0, conflictIndex: 1, round: s1.round };
    s1.receives(conflicted({ term, ...rejection })); // a rejection acknowledges no entries
    expect(outcome).toEqual([]);
    s1.receives(appendEntries({ term: term + 1 }));
    expect(outcome).toEqual(['server S1 is no longer the leader']);
  });

  it('waits for the remaining apply slices', () => {
    const s1 = new ActorHarness().asServing();
    for (let i = 0; i < 5_000; i++) s1.proposes(1);
    s1.clock.settle();
    const { term, lastIndex } = s1.status;
    const outcome = s1.reads();
    s1.clock.settle();
    const seen: number[] = [];
    s1.actor.read(() => seen.push(s1.status.lastApplied));
    s1.receives(appended({ term, match: lastIndex, round: s1.round }));
    expect(outcome).toEqual(['ok']);
    s1.isReplicated();
    expect(seen).toEqual([lastIndex]);
  });
});

describe('log time', () => {
  it('is advanced by a tick before a read, if a timer is due', () => {
    const { s1, ticks, tickEntries } = leaderWithTimer(undefined);
    s1.proposes(1); // due at 1,000 ms
    s1.clock.settle();
    s1.isReplicated();
    s1.clock.stall(2_000);
    const outcome = s1.reads();
    s1.clock.settle();
    s1.receives(appended({ term: 2, match: 3, round: s1.round }));
    expect(outcome).toEqual([]);
    expect(tickEntries()).toMatchObject([{ index: 4, stampMs: s1.clock.wallMs() }]);
    const before = ticks.length;
    s1.isReplicated();
    expect(ticks.slice(before)).toEqual([s1.clock.wallMs()]);
    expect(outcome).toEqual(['ok']);
    expect(s1.status.logTimeMs).toBe(s1.clock.wallMs());
  });

  it('is not advanced by a read if no timer is due', () => {
    const { s1, tickEntries } = leaderWithTimer(1_000_000);
    const outcome = s1.reads();
    s1.clock.settle();
    s1.isReplicated();
    expect(outcome).toEqual(['ok']);
    expect(tickEntries()).toEqual([]);
  });

  it('fails a read whose tick is lost with its leader', () => {
    const { s1 } = leaderWithTimer(100);
    const outcome = s1.reads();
    s1.clock.settle();
    s1.receives(appended({ term: 2, match: 2, round: s1.round }));
    s1.receives(appendEntries({ term: 3, prevIndex: 2, prevTerm: 2, terms: [3, 3], commit: 4 }));
    expect(outcome).toEqual(['the leader changed during the read']);
  });

  it('advances on an idle leader when a timer is due', () => {
    const { ticks, tickEntries, serveFor, s1 } = leaderWithTimer(undefined);
    s1.proposes(2); // due at 2,000 ms
    s1.clock.settle();
    s1.isReplicated();
    serveFor(1_000);
    expect(tickEntries()).toEqual([]);
    serveFor(2_000);
    expect(tickEntries()).toHaveLength(1);
    const { stampMs } = tickEntries()[0]!;
    expect(stampMs).toBeGreaterThanOrEqual(2_000);
    expect(stampMs).toBeLessThan(2_100);
    expect(ticks.at(-1)).toBe(stampMs);
  });

  it('advances sooner if a command sets an earlier timer', () => {
    const { s1, tickEntries, serveFor } = leaderWithTimer(1_000_000);
    s1.proposes(1); // due at 1,000 ms
    s1.clock.settle();
    serveFor(1_200);
    expect(tickEntries()).toHaveLength(1);
  });

  it('advances on time despite a wall-clock jump', () => {
    const { s1, tickEntries, serveFor } = leaderWithTimer(5_000);
    s1.clock.wallAheadMs = -10_000;
    serveFor(4_500);
    expect(tickEntries()).toEqual([]);
    serveFor(1_500);
    expect(tickEntries()).toHaveLength(1);
  });

  it('handles a timer years ahead without overflowing the platform’s timers', () => {
    const { s1, due, tickEntries } = leaderWithTimer(undefined);
    const waits: number[] = [];
    const schedule = s1.clock.schedule.bind(s1.clock);
    s1.clock.schedule = (ms, run) => {
      waits.push(ms);
      return schedule(ms, run);
    };
    Object.defineProperty(due, 'ms', { get: () => 1e12, set: () => {} });
    s1.proposes(1);
    s1.clock.settle();
    s1.isReplicated();
    expect(Math.max(...waits)).toBeLessThan(2 ** 31);
    expect(Math.max(...waits)).toBeGreaterThan(2 ** 29);
    expect(tickEntries()).toEqual([]);
  });

  it('is not advanced by a deposed leader', () => {
    const { s1, tickEntries } = leaderWithTimer(undefined);
    s1.proposes(1); // due at 1,000 ms
    s1.clock.settle();
    s1.isReplicated();
    for (let elapsedMs = 0; elapsedMs < 3_000; elapsedMs += 50) {
      s1.receives(appendEntries({ term: 3, prevIndex: 3, prevTerm: 2 }));
      s1.clock.advance(50);
    }
    expect(s1.status.role).toBe('follower');
    expect(tickEntries()).toEqual([]);
  });

  it('stops the server if dueMs throws', () => {
    let isBroken = false;
    const stateMachine = stateMachineOf({
      dueMs() {
        if (isBroken) throw new Error('no idea');
        return 1_000;
      },
    });
    const s1 = new ActorHarness({ stateMachine }).asServing();
    isBroken = true;
    for (let elapsedMs = 0; elapsedMs < 2_000 && s1.status.role !== 'stopped'; elapsedMs += 50) {
      s1.clock.advance(50);
      s1.isReplicated();
    }
    expect(s1.failures).toEqual([new Error('no idea')]);
    expect(s1.status.role).toBe('stopped');
  });
});

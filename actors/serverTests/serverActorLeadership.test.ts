/**
 * Tests a leader's backpressure, unhealthy disks, leadership transfer and loss, and their events.
 */
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { proposal } from '../../machines/state/entry.js';
import { appendEntries, appended, entry, requestVote } from '../../testSupport/charts/script.js';
import { ActorHarness } from '../../testSupport/harnesses/actorHarness.js';
import { slow } from '../../testSupport/sampling.js';

const uncommittedBytesMax = 100;

/** Returns a serving leader with a limit of 100 uncommitted bytes. */
function serving(): ActorHarness {
  return new ActorHarness({ settings: { uncommittedBytesMax } }).asServing();
}

/** Returns a command of `count` bytes. */
function bytes(count: number): number[] {
  return Array<number>(count).fill(1);
}

/** Advances time while a follower responds to heartbeats without acknowledging new entries. */
function keepQuorumFor(s1: ActorHarness, ms: number): void {
  for (let elapsedMs = 0; elapsedMs < ms; elapsedMs += 50) {
    s1.clock.advance(50);
    const { term, commitIndex } = s1.status;
    if (s1.status.role === 'leader') s1.receives(appended({ term, match: commitIndex }));
  }
}

/** Lets a new leader overwrite all uncommitted entries. */
function overwriteUncommitted(s1: ActorHarness): void {
  const { commitIndex, term } = s1.status;
  const prevTerm = s1.log.termAt(commitIndex)!;
  const entries = [entry(commitIndex + 1, term + 1)];
  s1.receives(appendEntries({ term: term + 1, prevIndex: commitIndex, prevTerm, entries }));
}

/** Proposes one-byte commands until one is rejected, and returns how many were accepted. */
function remainingCapacity(s1: ActorHarness): number {
  let accepted = 0;
  while (accepted < 1_000 && s1.proposes(1) !== undefined) accepted++;
  return accepted;
}

describe('a leader with too many uncommitted bytes', () => {
  it('rejects proposals with a reason, until some entries commit', () => {
    const s1 = serving();
    expect(s1.proposes(...bytes(60))).toBeDefined();
    expect(s1.proposes(...bytes(60))).toBeDefined(); // crosses the limit
    const rejection = s1.refusal(1)!;
    expect(rejection).toMatchObject({ refusal: 'RAFT_OVERLOADED' });
    for (const fragment of ['120', '100']) expect(rejection.reason).toContain(fragment);
    s1.clock.settle();
    expect(s1.refusal(1)).toBeDefined();
    const { term } = s1.status;
    s1.receives(appended({ term, match: 3 }));
    expect(s1.refusal(1)).toBeUndefined();
  });

  it('has a separate allowance for the proposals of its state machine', () => {
    const s1 = serving();
    const own = proposal('command', new Uint8Array(60));
    const isAccepted = () => 'index' in s1.actor.propose(own, () => {}, true);
    for (let round = 0; round < 2; round++) {
      s1.proposes(...bytes(500));
      expect([isAccepted(), isAccepted(), isAccepted()]).toEqual([true, true, false]);
      s1.clock.settle();
      s1.isReplicated();
    }
  });

  it('accepts a command above the limit if nothing else is pending', () => {
    const s1 = serving();
    expect(s1.proposes(...bytes(500))).toBeDefined();
    expect(s1.refusal(1)).toMatchObject({ refusal: 'RAFT_OVERLOADED' });
    s1.clock.settle();
    s1.isReplicated();
    expect(s1.proposes(...bytes(500))).toBeDefined();
  });

  it('still confirms reads', () => {
    const s1 = serving();
    s1.proposes(...bytes(200));
    const outcomes = s1.reads();
    s1.clock.settle();
    s1.isReplicated();
    expect(outcomes).toEqual(['ok']);
  });

  it('does not count overwritten entries after re-election', () => {
    const s1 = serving();
    for (let round = 0; round < 5; round++) {
      s1.proposes(...bytes(150));
      s1.clock.settle();
      expect(s1.refusal(1)).toMatchObject({ refusal: 'RAFT_OVERLOADED' });
      overwriteUncommitted(s1);
      s1.asServing();
    }
    expect(remainingCapacity(s1)).toBe(uncommittedBytesMax);
  });

  it('counts uncommitted entries of an earlier term', () => {
    const s1 = serving();
    s1.proposes(...bytes(150));
    s1.clock.settle();
    // S2 leads, and has that entry too
    s1.receives(appendEntries({ term: 3, prevIndex: 3, prevTerm: 2 }));
    s1.asLeader();
    expect(s1.status).toMatchObject({ role: 'leader', commitIndex: 2 });
    expect(s1.refusal(1)).toMatchObject({ refusal: 'RAFT_OVERLOADED' });
    s1.isReplicated();
    expect(remainingCapacity(s1)).toBe(uncommittedBytesMax);
  });

  it('keeps an exact count under random events', slow, async () => {
    const action = fc.constantFrom('propose', 'turn', 'replicate', 'overrule', 'lose', 'elect');
    const property = fc.property(fc.array(action, { maxLength: 40, size: 'max' }), (actions) => {
      const s1 = serving();
      for (const step of actions) {
        const { role, term, lastIndex } = s1.status;
        if (step === 'propose') s1.proposes(...bytes(30));
        else if (step === 'turn') s1.clock.turn();
        else if (step === 'replicate' && role === 'leader') s1.isReplicated();
        else if (step === 'overrule') overwriteUncommitted(s1);
        else if (step === 'elect' && role !== 'leader') s1.asLeader();
        else if (step === 'lose') {
          const prevTerm = s1.log.termAt(lastIndex)!;
          s1.receives(appendEntries({ term: term + 1, prevIndex: lastIndex, prevTerm }));
        }
      }
      if (s1.status.role !== 'leader') s1.asLeader();
      s1.clock.settle();
      s1.isReplicated();
      expect(remainingCapacity(s1)).toBe(uncommittedBytesMax);
    });
    await fc.assert(property, { seed: 1, numRuns: 40 });
  });
});

describe('a leader whose disk is full', () => {
  it('rejects commands, polls for free space, and recovers', () => {
    const s1 = new ActorHarness({ voters: ['S1'] }).asServing();
    s1.store.reportFreeSpace(false);
    expect(s1.refusal(1)).toMatchObject({ refusal: 'RAFT_OVERLOADED' });
    expect(s1.refusal(1)!.reason).toContain('full');
    expect(s1.status.disk).toBe('full');
    s1.clock.advance(1_000);
    expect(s1.store.freeSpaceChecks).toBe(1);
    expect(s1.status.disk).toBe('ok');
    expect(s1.refusal(1)).toBeUndefined();
    expect(s1.eventsOf('diskChanged').map(({ disk }) => disk)).toEqual(['full', 'ok']);
  });

  it('starts a leadership transfer on its next heartbeat', () => {
    const s1 = serving();
    s1.store.reportFreeSpace(false);
    s1.clock.advance(50);
    expect(s1.eventsOf('transferStarted')).toEqual([{ type: 'transferStarted', to: 'S2' }]);
    expect(s1.sentOf('TimeoutNowRequest').length).toBeGreaterThan(0);
  });

  it('does not campaign until it has free space', () => {
    const s1 = new ActorHarness().asFollower();
    s1.store.reportFreeSpace(false);
    s1.store.findRoom = () => {};
    s1.clock.advance(5_000);
    expect(s1.status).toMatchObject({ role: 'follower', term: 1 });
    s1.store.reportFreeSpace(true);
    s1.clock.advance(500);
    expect(s1.status.role).toBe('preCandidate');
  });
});

describe('a leader whose disk hangs', () => {
  it('reports a stall after an election timeout, starts a transfer, and recovers', () => {
    const s1 = serving();
    s1.store.hang();
    s1.proposes(1);
    keepQuorumFor(s1, 350);
    expect(s1.status.disk).toBe('ok');
    keepQuorumFor(s1, 150);
    expect(s1.status.disk).toBe('stalled');
    expect(s1.eventsOf('transferStarted')).toHaveLength(1);
    s1.store.resumeWrites();
    expect(s1.status.disk).toBe('ok');
    expect(s1.eventsOf('diskChanged').map(({ disk }) => disk)).toEqual(['stalled', 'ok']);
  });
});

describe('a leader that transfers leadership', () => {
  it('rejects proposals meanwhile, and serves again if the transfer fails', () => {
    const s1 = serving();
    s1.proposes(1);
    s1.clock.settle();
    expect(s1.actor.transferLeadership('S2')).toBeUndefined();
    expect(s1.status.transferTo).toBe('S2');
    expect(s1.refusal(1)).toMatchObject({ refusal: 'RAFT_NOT_LEADER' });
    expect(s1.refusal(1)!.reason).toContain('S2');
    keepQuorumFor(s1, 500);
    expect(s1.status).toMatchObject({ role: 'leader', transferTo: undefined });
    expect(s1.eventsOf('transferAborted')).toEqual([{ type: 'transferAborted', to: 'S2' }]);
    expect(s1.refusal(1)).toBeUndefined();
  });

  it('sends TimeoutNow only once the target has caught up', () => {
    const s1 = serving();
    s1.proposes(1);
    s1.clock.settle();
    s1.actor.transferLeadership('S2');
    s1.clock.settle();
    expect(s1.sentOf('TimeoutNowRequest')).toEqual([]);
    s1.isReplicated();
    expect(s1.sentOf('TimeoutNowRequest')).toHaveLength(1);
    s1.receives(requestVote({ term: 3, isTransfer: true }));
    expect(s1.eventsOf('leadershipLost')).toMatchObject([{ reason: 'newerTerm' }]);
    expect(s1.eventsOf('transferAborted')).toEqual([]);
    expect(s1.sentOf('RequestVoteResponse')).toMatchObject([{ voteGranted: true, term: 3 }]);
  });

  it('returns the reason if the transfer cannot start', () => {
    const s1 = new ActorHarness().asFollower();
    expect(s1.actor.transferLeadership('S2')).toContain('does not lead');
    s1.asLeader(); // its no-op is not committed
    expect(s1.actor.transferLeadership('S2')).toContain('only just elected');
    s1.isReplicated();
    for (const invalidTarget of ['S1', 'S9']) {
      expect(s1.actor.transferLeadership(invalidTarget)).toContain(invalidTarget);
    }
    const alone = new ActorHarness({ voters: ['S1'] }).asServing();
    expect(alone.actor.transferLeadership(undefined)).toContain('no voter');
    expect(s1.eventsOf('transferStarted')).toEqual([]);
  });
});

describe('a leader without responses', () => {
  it('steps down after an election timeout, and fails its pending reads', () => {
    const s1 = serving();
    const proposed = s1.proposes(1)!;
    const outcomes = s1.reads();
    s1.clock.advance(350);
    expect([s1.status.role, outcomes]).toEqual(['leader', []]);
    s1.clock.advance(150);
    expect(s1.status).toMatchObject({ leaderId: undefined, term: 2 });
    expect(s1.status.role).not.toBe('leader');
    expect(s1.eventsOf('leadershipLost')).toEqual([
      { type: 'leadershipLost', term: 2, reason: 'noQuorum' },
    ]);
    expect(outcomes).toEqual(['server S1 is no longer the leader']);
    expect(proposed.endings).toEqual([]); // it may still commit
    expect(s1.refusal(1)).toMatchObject({ refusal: 'RAFT_NOT_LEADER' });
  });

  it('stays leader while one follower responds', () => {
    const s1 = serving();
    keepQuorumFor(s1, 3_000);
    expect(s1.status).toMatchObject({ role: 'leader', term: 2 });
  });
});

describe('a server’s observers', () => {
  it('learn of a process pause and its duration', () => {
    const s1 = new ActorHarness().asFollower();
    s1.clock.stall(5_200);
    s1.clock.wake();
    expect(s1.eventsOf('stalled')).toEqual([{ type: 'stalled', ms: 5_000 }]);
  });

  it('learn when and why an election starts, and when it is won', () => {
    const s1 = new ActorHarness().asServing();
    expect(s1.events).toEqual([
      { type: 'electionStarted', term: 2, reason: 'leaderSilent' },
      { type: 'electionWon', term: 2 },
    ]);
  });

  it('see the number of open sessions in the status', () => {
    const s1 = new ActorHarness().asServing();
    s1.actor.propose(proposal('openSession'), () => {});
    s1.clock.settle();
    s1.isReplicated();
    expect(s1.status.sessions).toBe(1);
  });
});

/**
 * Leader leases: after a recent response from a majority, the leader serves reads locally, because
 * that majority withholds its votes until the lease ends (thesis §6.4.1).
 */
import { expect } from 'vitest';
import { type Cases, runCases } from '../../testSupport/charts/cases.js';
import {
  appendEntries,
  appended,
  conflicted,
  fiveServers,
  installed,
  logOfTerms,
  members,
  requestPreVote,
  requestVote,
} from '../../testSupport/charts/script.js';
import type { ServerHarness, StartServer } from '../../testSupport/charts/serverHarness.js';

const leaseReads = { leaseReads: true };

/** Whether a read at time `ms` is served under the lease, without any message. */
function isLeased(s1: ServerHarness, ms: number): boolean {
  s1.nowMs = ms;
  s1.receivesRead(7);
  const confirmed = s1.effects.filter((effect) => effect.type === 'confirmReads');
  expect(s1.sends.length > 0).toBe(confirmed.length === 0);
  return confirmed.length === 1;
}

/** Delivers, at `atMs`, a follower's response to a request sent at `sentMs`. */
function respond(s1: ServerHarness, from: string, sentMs: number, atMs: number): ServerHarness {
  s1.nowMs = atMs;
  const { currentTerm: term, log } = s1.context;
  return s1.receives(appended({ from, term, match: log.lastIndex, sentMs }));
}

/** Returns a serving leader whose request S2 acknowledged immediately, at 1000 ms. */
function leaderWithLease(start: StartServer, settings = {}): ServerHarness {
  const s1 = start({ settings: { ...leaseReads, ...settings } }).asServing();
  return respond(s1, 'S2', 1_000, 1_000);
}

const withLease: Cases = {
  'a lease lasts for at most 200 ms, less the drift': (start) => {
    const s1 = leaderWithLease(start, { electionTimeoutMinMs: 8_000, electionTimeoutMaxMs: 9_000 });
    expect([isLeased(s1, 1_179), isLeased(s1, 1_180)]).toEqual([true, false]);
  },

  'a follower with a shorter election timeout shortens the lease': (start) => {
    const s1 = start({ settings: leaseReads }).asServing();
    const s2 = start({ id: 'S2', log: [1, 2], settings: { electionTimeoutMinMs: 100 } });
    s1.nowMs = 100;
    s1.receives(s2.receives(s1.firesHeartbeat().sends[0]!.message).answer);
    s1.nowMs = 300;
    s1.receives(s2.receives(s1.firesHeartbeat().sends[0]!.message).answer);
    expect([isLeased(s1, 379), isLeased(s1, 380)]).toEqual([true, false]);
  },

  'a follower states its grant only if that is shorter than the longest lease': (start) => {
    const responses = [199, 200].map((electionTimeoutMinMs) => {
      const s1 = start({ settings: { electionTimeoutMinMs } });
      return s1.receives(appendEntries({ term: 2, prevIndex: 0, prevTerm: 0 })).answer;
    });
    expect(responses).toMatchObject([{ leaseMs: 199, conflictIndex: 199 }, { conflictIndex: 0 }]);
  },

  'a leader that is no voter holds no lease': (start) => {
    const s1 = start({ settings: leaseReads }).asServing().requestsMembers(['S2']);
    expect(isLeased(s1, 1)).toBe(true);
    expect(s1.isReplicated().firesHeartbeat().context.configuration.voters).toEqual([['S2']]);
    expect(isLeased(s1, 2)).toBe(false);
  },

  'a read under a lease is confirmed immediately, at the commit index': (start) => {
    const s1 = leaderWithLease(start).receivesRead(7);
    expect(s1.effects).toEqual([{ type: 'confirmReads', batch: 7, readIndex: 2 }]);
    respond(s1.receivesCommands(1).saves(), 'S2', 1_001, 1_002).receivesRead(8);
    expect(s1.effects).toEqual([{ type: 'confirmReads', batch: 8, readIndex: 3 }]);
  },

  'a lease lasts for the minimum election timeout, minus the allowed clock drift': (start) => {
    expect(isLeased(leaderWithLease(start), 1_179)).toBe(true);
    expect(isLeased(leaderWithLease(start), 1_180)).toBe(false);
    expect(isLeased(leaderWithLease(start, { clockDriftPercentMax: 50 }), 1_099)).toBe(true);
    expect(isLeased(leaderWithLease(start, { clockDriftPercentMax: 50 }), 1_100)).toBe(false);
    expect(isLeased(leaderWithLease(start, { electionTimeoutMinMs: 100 }), 1_090)).toBe(false);
  },

  'a lease starts when the request was sent, not when the response arrives': (start) => {
    const s1 = start({ settings: leaseReads }).asServing();
    respond(s1, 'S2', 1_000, 1_150);
    expect(isLeased(s1, 1_179)).toBe(true);
    expect(isLeased(s1, 1_180)).toBe(false);
  },

  'requests carry their send time, and responses echo it': (start) => {
    const s1 = start({ settings: leaseReads }).asServing();
    s1.nowMs = 1_234.9;
    for (const { message } of s1.firesHeartbeat().sent('AppendEntriesRequest')) {
      expect(message.sentMs).toBe(1_234);
    }
    for (const { message } of s1.receivesCommands(1).sent('AppendEntriesRequest')) {
      expect(message.sentMs).toBe(1_234);
    }
    const s2 = start({ id: 'S2' });
    s2.receives(appendEntries({ from: 'S1', term: 1, prevIndex: 1, prevTerm: 1, sentMs: 77 }));
    expect(s2.answer).toMatchObject({ success: true, sentMs: 77 });
    const { message } = start({ id: 'S2' })
      .receives({ ...appendEntries({ from: 'S1', term: 1, prevIndex: 9 }), sentMs: 78 })
      .sent('AppendEntriesResponse')[0]!;
    expect(message).toMatchObject({ success: false, sentMs: 78 });
  },

  'an immediate response to a covered snapshot grants no lease': (start) => {
    const s1 = start({ settings: leaseReads }).asServing();
    s1.nowMs = 1_000;
    s1.receives(installed({ term: 2, index: 1, sentMs: 1_000 }));
    expect(isLeased(s1, 1_001)).toBe(false);
  },

  'a late response to an older request does not shorten the lease': (start) => {
    const s1 = respond(leaderWithLease(start), 'S2', 500, 1_001);
    expect(isLeased(s1, 1_179)).toBe(true);
  },

  'a lease needs recent responses from a majority': (start) => {
    const s1 = start({ voters: fiveServers, settings: leaseReads }).asServing();
    respond(s1, 'S2', 1_000, 1_000);
    expect(isLeased(s1, 1_001)).toBe(false);
    respond(s1, 'S2', 1_000, 1_001);
    respond(s1, 'S3', 900, 1_002);
    expect(isLeased(s1, 1_079)).toBe(true);
    expect(isLeased(s1, 1_080)).toBe(false);
  },

  'a joint configuration needs a majority of each half for a lease (§6)': (start) => {
    const initialMembers = members(['S1', 'S2', 'S3']);
    const joint = { to: members(['S1', 'S4', 'S5']), outgoing: initialMembers };
    const entries = logOfTerms([1, 1], initialMembers, joint);
    const s1 = start({ entries, settings: leaseReads }).asServing();
    respond(s1, 'S2', 1_000, 1_000);
    expect(isLeased(respond(s1, 'S3', 1_000, 1_000), 1_001)).toBe(false);
    expect(isLeased(respond(s1, 'S4', 1_001, 1_001), 1_002)).toBe(true);
  },

  'learners do not count toward a lease': (start) => {
    const s1 = start({ learners: ['L1', 'L2'], settings: leaseReads }).asServing();
    respond(s1, 'L1', 1_000, 1_000);
    expect(isLeased(respond(s1, 'L2', 1_000, 1_000), 1_001)).toBe(false);
  },
};

const withoutLease: Cases = {
  'leases are not used unless enabled': (start) => {
    expect(isLeased(leaderWithLease(start, { leaseReads: false }), 1_001)).toBe(false);
  },

  'a rejection grants no lease, since its request may be from an older term': (start) => {
    const s1 = start({ settings: leaseReads }).asServing();
    s1.nowMs = 1_000;
    const rejection = { term: 2, prevIndex: 2, conflictTerm: 0, conflictIndex: 2 };
    s1.receives({ ...conflicted(rejection), sentMs: 1_000 });
    expect(isLeased(s1, 1_001)).toBe(false);
    s1.receives(installed({ term: 2, index: 1, offset: 5, sentMs: 1_001 }));
    expect(isLeased(s1, 1_002)).toBe(false);
  },

  'a response without a send time grants no lease, even at clock time 0': (start) => {
    const s1 = start({ settings: leaseReads }).asLeader();
    s1.receives(installed({ from: 'S2', term: s1.context.currentTerm, index: 1 }));
    expect(s1.context.leadership!.progress.S2!.answeredSentMs).toBe(Number.NEGATIVE_INFINITY);
  },

  'a new leader has no lease before any response': (start) => {
    const s1 = start({ settings: leaseReads });
    s1.nowMs = 1_000;
    expect(isLeased(s1.asLeader(), 1_000)).toBe(false);
  },

  'there is no lease before the no-op is committed (§8)': (start) => {
    const s1 = start({ log: [1, 1], settings: leaseReads }).asLeader();
    const { currentTerm: term } = s1.context;
    s1.nowMs = 1_000;
    s1.receives(appended({ term, match: 2, sentMs: 1_000 }));
    expect(s1.context.commitIndex).toBe(0);
    expect(isLeased(s1, 1_001)).toBe(false);
    respond(s1.saves(), 'S2', 1_002, 1_002);
    expect(isLeased(s1, 1_003)).toBe(true);
  },

  'TimeoutNow ends the lease, since it bypasses stickiness': (start) => {
    const s1 = leaderWithLease(start).requestsTransfer('S2');
    expect(s1.sent('TimeoutNowRequest')).toHaveLength(1);
    expect(isLeased(s1, 1_001)).toBe(false);
  },

  'leases stay off after an aborted transfer, since TimeoutNow may still arrive': (start) => {
    const s1 = leaderWithLease(start).requestsTransfer('S2');
    s1.nowMs = 1_400;
    respond(s1, 'S3', 1_399, 1_399);
    s1.nowMs = 1_400;
    expect(s1.firesHeartbeat().value).toEqual({ leader: 'serving' });
    respond(s1, 'S2', 1_400, 1_400);
    expect(isLeased(s1, 1_401)).toBe(false);
  },

  'a transfer keeps the lease until TimeoutNow is sent': (start) => {
    const s1 = leaderWithLease(start).receivesCommands(1).requestsTransfer('S3');
    expect(s1.sent('TimeoutNowRequest')).toEqual([]);
    expect(isLeased(s1, 1_001)).toBe(true);
  },

  'leases resume in the leader’s next term': (start) => {
    const s1 = leaderWithLease(start).requestsTransfer('S2');
    s1.receives(appended({ term: 9, match: 1 })).asServing();
    respond(s1, 'S2', 3_000, 3_000);
    expect(isLeased(s1, 3_001)).toBe(true);
  },
};

const followerSide: Cases = {
  'a follower withholds its vote for the minimum election timeout after a request': (start) => {
    const s2 = start({ id: 'S2', settings: leaseReads });
    s2.nowMs = 1_000;
    s2.receives(appendEntries({ from: 'S1', term: 1 }));
    s2.nowMs = 1_199;
    expect(s2.receives(requestVote({ from: 'S3', term: 2 })).effects).toEqual([]);
  },

  'a restarted server withholds its vote for the minimum election timeout': (start) => {
    const s1 = start({ settings: leaseReads });
    s1.nowMs = 199;
    expect(s1.receives(requestVote({ term: 2 })).effects).toEqual([]);
    expect(s1.receives(requestPreVote({ term: 2 })).answer).toMatchObject({ voteGranted: false });
    s1.nowMs = 200;
    s1.receives(requestVote({ term: 2 }));
    expect(s1.context).toMatchObject({ currentTerm: 2, votedFor: 'S2' });
  },

  'without leases, a restarted server votes immediately': (start) => {
    const s1 = start().receives(requestVote({ term: 2 }));
    expect(s1.context).toMatchObject({ currentTerm: 2, votedFor: 'S2' });
  },
};

export const leases: Cases = { ...withLease, ...withoutLease, ...followerSide };

runCases(import.meta.filename, 'Leases (thesis §6.4.1)', leases);

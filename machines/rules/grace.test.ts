/** Grace periods, after a blocking entry and after a restart. */
import { expect } from 'vitest';
import { type Cases, runCases } from '../../testSupport/charts/cases.js';
import { appendEntries, requestPreVote, requestVote } from '../../testSupport/charts/script.js';
import type { ServerHarness } from '../../testSupport/charts/serverHarness.js';

function at(nowMs: number, s1: ServerHarness): ServerHarness {
  s1.nowMs = nowMs;
  return s1;
}

const blocked = (s1: ServerHarness, ms: number) => s1.step({ type: 'entryBlocked', ms, atMs: 0 });
const heartbeat = appendEntries({ term: 2, prevIndex: 1, prevTerm: 1 });
const electionTimer = [{ type: 'setTimer', timer: 'election' }];

export const grace: Cases = {
  'a blocked follower waits as long again before it campaigns': (start) => {
    const s1 = blocked(start(), 1_000);
    expect(s1.effects).toMatchObject(electionTimer);
    expect(at(999, s1).timesOut().effects).toMatchObject(electionTimer);
    expect(at(1_000, s1).timesOut().role).toBe('preCandidate');
  },

  'a follower in grace ignores candidates, except in a transfer': (start) => {
    const s1 = at(999, blocked(start(), 1_000));
    expect(s1.receives(requestPreVote({ term: 2 })).effects).toEqual([]);
    expect(s1.receives(requestVote({ term: 2 })).effects).toEqual([]);
    expect(s1.receives(requestVote({ term: 2, isTransfer: true })).context.votedFor).toBe('S2');
  },

  'grace lasts for at most five of the longest election timeouts': (start) => {
    const s1 = blocked(start(), 18_000);
    expect(at(1_999, s1).timesOut().role).toBe('follower');
    expect(at(2_000, s1).timesOut().role).toBe('preCandidate');
  },

  'grace ends with the connection of the leader': (start) => {
    const s1 = blocked(start().receives(heartbeat), 3_000);
    s1.step({ type: 'connectionEnded', from: 'S2', atMs: 10 });
    expect(at(300, s1).timesOut().role).toBe('preCandidate');
  },

  'a blocked leader sends heartbeats without a quorum for as long again': (start) => {
    const transferring = start().asServing().requestsTransfer('S2');
    for (const s1 of [start().asLeader(), start().asServing(), transferring]) {
      expect(blocked(s1, 1_000).sent('AppendEntriesRequest')).toHaveLength(2);
      expect(at(999, s1).firesHeartbeat().sent('AppendEntriesRequest')).toHaveLength(2);
      expect(s1.receives(requestPreVote({ term: 9 })).effects).toEqual([]);
      expect(at(1_000, s1).firesHeartbeat().role).toBe('follower');
    }
  },

  'a restarted server keeps a lease that it may have granted under other settings': (start) => {
    const s1 = at(199, start({ earlierLeaseMs: 200 }));
    expect(s1.timesOut().role).toBe('follower');
    expect(s1.receives(requestVote({ term: 2 })).effects).toEqual([]);
    expect(at(200, s1).receives(requestVote({ term: 2 })).context.votedFor).toBe('S2');
  },

  'a restarted sole voter does not wait': (start) => {
    expect(start({ voters: ['S1'], earlierLeaseMs: 200 }).timesOut().role).toBe('candidate');
  },

  'a server that adopts the term of a rival answers it, although it has become busy': (start) => {
    for (const role of ['asPreCandidate', 'asCandidate'] as const) {
      const s1 = at(300, start().receives(heartbeat))[role]().isSlow(0, 0, 1_000);
      expect(s1.receives(requestVote({ term: 9 })).answer).toMatchObject({ voteGranted: true });
    }
  },

  'a leader in grace that adopts the term of a candidate answers it': (start) => {
    const s1 = at(900, blocked(start().asServing(), 1_000));
    expect(s1.receives(requestVote({ term: 9 })).answer).toMatchObject({ term: 9 });
  },
};

runCases(import.meta.filename, 'Grace periods', grace);

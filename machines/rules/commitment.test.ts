/** When a leader may commit an entry, and how followers learn of it (§5.3, §5.4.2, Figure 8). */
import { expect } from 'vitest';
import { type Cases, runCases } from '../../testSupport/charts/cases.js';
import { exchangeMessages } from '../../testSupport/charts/exchangeMessages.js';
import {
  appendEntries,
  appended,
  conflicted,
  fiveServers,
} from '../../testSupport/charts/script.js';
import type { ServerHarness } from '../../testSupport/charts/serverHarness.js';

const acknowledge = (s1: ServerHarness, from: string, match: number) =>
  s1.receives(appended({ from, term: s1.context.currentTerm, match }));

const applyEffects = (s1: ServerHarness) => s1.effects.filter((effect) => effect.type === 'apply');

const byMajority: Cases = {
  'an entry on a majority is committed and applied (§5.3)': (start) => {
    const s1 = start({ voters: fiveServers }).asLeader().saves();
    acknowledge(s1, 'S2', 2);
    expect(applyEffects(s1)).toEqual([]);
    acknowledge(s1, 'S3', 2);
    expect(applyEffects(s1)).toEqual([{ type: 'apply', commitIndex: 2 }]);
    expect(s1.context.commitIndex).toBe(2);
  },

  'the leader counts itself only once the entry is durable locally': (start) => {
    const s1 = start().asServing().receivesCommands(1);
    expect(s1.context.commitIndex).toBe(2);
    acknowledge(s1, 'S2', 3);
    expect(s1.context.commitIndex).toBe(2);
    s1.saves();
    expect(applyEffects(s1)).toEqual([{ type: 'apply', commitIndex: 3 }]);
  },

  'the followers can form a majority without the leader': (start) => {
    const s1 = start().asServing().receivesCommands(1);
    acknowledge(s1, 'S2', 3);
    acknowledge(s1, 'S3', 3);
    expect(s1.context.commitIndex).toBe(3);
  },

  'a single server commits once the entry is durable': (start) => {
    const s1 = start({ voters: ['S1'] })
      .timesOut()
      .saves();
    expect(s1.context.commitIndex).toBe(0);
    s1.saves();
    expect(s1.context.commitIndex).toBe(2);
    s1.receivesCommands(1, 1);
    expect(s1.context.commitIndex).toBe(2);
    expect(applyEffects(s1.saves())).toEqual([{ type: 'apply', commitIndex: 4 }]);
  },

  'a duplicate acknowledgement counts once': (start) => {
    const s1 = start({ voters: fiveServers }).asLeader().saves();
    acknowledge(s1, 'S2', 2);
    acknowledge(s1, 'S2', 2);
    expect(s1.context.commitIndex).toBe(0);
  },

  'a late response never lowers the commit index': (start) => {
    const s1 = start().asServing().receivesCommands(1).isReplicated();
    expect(s1.context.commitIndex).toBe(3);
    acknowledge(s1, 'S2', 1);
    s1.saves(1);
    expect(s1.context.commitIndex).toBe(3);
    expect(applyEffects(s1)).toEqual([]);
  },

  'a rejection commits nothing': (start) => {
    const s1 = start().asLeader().saves();
    s1.receives(conflicted({ term: 2, prevIndex: 2, conflictTerm: 0, conflictIndex: 2 }));
    expect(s1.context.commitIndex).toBe(0);
  },
};

const currentTermRule: Cases = {
  'an entry of an older term is not committed by counting replicas (§5.4.2)': (start) => {
    const s1 = start({ voters: fiveServers, log: [1, 2], term: 3 }).asLeader();
    s1.saves();
    for (const from of s1.others) acknowledge(s1, from, 2);
    expect(s1.context.commitIndex).toBe(0);
  },

  'older entries commit with the first entry of the leader’s term (§5.4.2)': (start) => {
    const s1 = start({ voters: fiveServers, log: [1, 2], term: 3 })
      .asLeader()
      .saves();
    acknowledge(s1, 'S2', 3);
    acknowledge(s1, 'S3', 3);
    expect(applyEffects(s1)).toEqual([{ type: 'apply', commitIndex: 3 }]);
  },

  'an uncommitted entry on a majority can be overwritten (Figure 8, c and d)': (start) => {
    const voters = fiveServers;
    const s1 = start({ id: 'S1', voters, log: [1, 2], term: 3 })
      .asLeader()
      .saves();
    const s2 = start({ id: 'S2', voters, log: [1, 2] });
    const s3 = start({ id: 'S3', voters, log: [1] });
    s3.receives(appendEntries({ from: 'S1', term: 4, prevIndex: 1, prevTerm: 1, terms: [2] }));
    acknowledge(s1, 'S2', 2);
    acknowledge(s1, 'S3', 2);
    expect(s1.context.commitIndex).toBe(0);

    const s5 = start({ id: 'S5', voters, log: [1, 3], term: 4 }).asLeader();
    exchangeMessages(s5, s2, s3);
    for (const server of [s2, s3, s5]) expect(server.logTerms).toEqual([1, 3, 5]);
  },

  'a server without a committed entry cannot win an election (Figure 8, e)': (start) => {
    const voters = fiveServers;
    const s1 = start({ id: 'S1', voters, log: [1, 2], term: 3 }).asLeader();
    const s2 = start({ id: 'S2', voters, log: [1, 2] });
    const s3 = start({ id: 'S3', voters, log: [1] });
    exchangeMessages(s1, s2, s3);
    expect(s1.context.commitIndex).toBe(3);

    const s5 = start({ id: 'S5', voters, log: [1, 3], term: 4 }).asCandidate();
    for (const server of [s1, s2, s3]) server.nowMs = 1_000;
    exchangeMessages(s5, s1, s2, s3);
    expect(s5.value).toEqual({ candidate: 'lost' });
    for (const server of [s1, s2, s3]) expect(server.logTerms).toEqual([1, 2, 4]);
  },

  'a write from an earlier term does not count as the leader’s replica': (start) => {
    const s1 = start();
    s1.receives(appendEntries({ term: 1, prevIndex: 1, prevTerm: 1, terms: [1, 1, 1, 1] }));
    const staleWrite = s1.context.writeNumber;
    s1.receives(appendEntries({ from: 'S3', term: 2, prevIndex: 1, prevTerm: 1, terms: [2] }));
    s1.nowMs = 1_000;
    s1.asCandidate();
    for (const from of s1.others) {
      s1.receives({ type: 'RequestVoteResponse', from, term: 3, voteGranted: true, atMs: 0 });
    }
    expect(s1.logTerms).toEqual([1, 2, 3]);
    s1.saves(staleWrite);
    expect(s1.context.leadership!.durableIndex).toBe(0);
    acknowledge(s1, 'S2', 3);
    expect(s1.context.commitIndex).toBe(0);
    s1.saves();
    expect(s1.context.commitIndex).toBe(3);
  },

  'a leader serves once its no-op is committed (§8)': (start) => {
    const s1 = start().asLeader();
    expect(s1.value).toEqual({ leader: 'establishing' });
    s1.saves();
    expect(s1.value).toEqual({ leader: 'establishing' });
    acknowledge(s1, 'S2', 1);
    expect(s1.value).toEqual({ leader: 'establishing' });
    acknowledge(s1, 'S2', 2);
    expect(s1.value).toEqual({ leader: 'serving' });
  },
};

const commitNotices: Cases = {
  'a commit schedules one early heartbeat': (start) => {
    const earlyHeartbeat = { type: 'setTimer', timer: 'heartbeat', minMs: 10, maxMs: 10 };
    const s1 = start().asLeader().saves();
    expect(acknowledge(s1, 'S2', 2).timers).toEqual([earlyHeartbeat]);
    s1.firesHeartbeat().receivesCommands(1).receivesCommands(1).saves();
    acknowledge(s1, 'S2', 3);
    expect(s1.timers).toEqual([earlyHeartbeat]);
    acknowledge(s1, 'S2', 4);
    expect(s1.context.commitIndex).toBe(4);
    expect(s1.timers).toEqual([]);

    s1.firesHeartbeat();
    for (const { message } of s1.sent('AppendEntriesRequest')) {
      expect(message).toMatchObject({ leaderCommit: 4, entries: [] });
    }
    expect(s1.timers).toEqual([{ ...earlyHeartbeat, minMs: 50, maxMs: 50 }]);
    s1.firesHeartbeat().receivesCommands(1).saves();
    acknowledge(s1, 'S3', 5);
    expect(s1.timers).toEqual([earlyHeartbeat]);
  },

  'heartbeats slow down only while nothing is left to replicate, on a calm host': (start) => {
    const s1 = start({ settings: { slowIdleHeartbeats: true } }).asServing();
    const intervalMs = () => (s1.firesHeartbeat().timers[0] as { minMs: number }).minMs;
    expect(intervalMs()).toBe(90);
    s1.receivesCommands(1).isReplicated(['S2']);
    expect(intervalMs()).toBe(50);
    s1.isReplicated();
    expect(intervalMs()).toBe(90);
    s1.isSlow(0, 20);
    expect(intervalMs()).toBe(50);
  },

  'requests with entries carry the commit index': (start) => {
    const s1 = start().asServing().receivesCommands(1);
    expect(s1.sends).toMatchObject([
      { message: { leaderCommit: 2, entries: [{ index: 3 }] } },
      { message: { leaderCommit: 2, entries: [{ index: 3 }] } },
    ]);
  },

  'sending entries cancels the early heartbeat, but never delays the regular one': (start) => {
    const s1 = start().asServing();
    s1.nowMs = 100;
    s1.firesHeartbeat().receivesCommands(1).isReplicated();
    s1.nowMs = 115;
    expect(s1.receivesCommands(1).timers).toMatchObject([{ timer: 'heartbeat', minMs: 35 }]);
    expect(s1.isReplicated(['S2']).timers).toMatchObject([{ minMs: 10 }]);
    s1.nowMs = 141;
    expect(s1.receivesCommands(1).timers).toEqual([]);
    expect(s1.isReplicated(['S2']).timers).toEqual([]);
  },

  'the early heartbeat stays if some follower gets no entries': (start) => {
    const s1 = start({ settings: { messagesInFlightMax: 1 } }).asServing();
    s1.firesHeartbeat().receivesCommands(1).isReplicated(['S2']).receivesCommands(1);
    expect(s1.sends).toMatchObject([{ to: 'S2' }]);
    expect(s1.timers).toEqual([]);
  },

  'all servers reach the same commit index (§5.3)': (start) => {
    const s1 = start().asLeader();
    const s2 = start({ id: 'S2' });
    const s3 = start({ id: 'S3' });
    exchangeMessages(s1, s2, s3);
    exchangeMessages(s1.receivesCommands(1, 2, 3), s2, s3);
    exchangeMessages(s1.firesHeartbeat(), s2, s3);
    for (const server of [s1, s2, s3]) {
      expect(server.logTerms).toEqual([1, 2, 2, 2, 2]);
      expect(server.context.commitIndex).toBe(5);
    }
  },
};

export const commitment: Cases = { ...byMajority, ...currentTermRule, ...commitNotices };

runCases(import.meta.filename, 'Commitment (§5.3, §5.4)', commitment);

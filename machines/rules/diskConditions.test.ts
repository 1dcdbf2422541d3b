/**
 * Unhealthy disks. A server with a stalled or full disk keeps running, but does not campaign and
 * gives up leadership. With a full disk it accepts no entries.
 */
import { expect } from 'vitest';
import { type Cases, runCases } from '../../testSupport/charts/cases.js';
import {
  appendEntries,
  appended,
  preVote,
  requestPreVote,
  requestVote,
  timeoutNow,
} from '../../testSupport/charts/script.js';

const electionTimer = { type: 'setTimer', timer: 'election', minMs: 200, maxMs: 400 };

const unhealthyConditions = ['stalled', 'full'] as const;

const campaigning: Cases = {
  'every role records the disk condition without other effects': (start) => {
    for (const s1 of [
      start(),
      start().asPreCandidate(),
      start().asCandidate(),
      start().asLeader(),
      start().asServing(),
      start().asServing().requestsTransfer('S2'),
    ]) {
      const { value } = s1;
      for (const disk of ['full', 'stalled', 'ok'] as const) {
        s1.diskIs(disk);
        expect(s1.context.disk).toBe(disk);
        expect(s1.value).toEqual(value);
        expect(s1.effects).toEqual([]);
      }
    }
  },

  'a follower with an unhealthy disk does not campaign': (start) => {
    for (const disk of unhealthyConditions) {
      const s1 = start().diskIs(disk).timesOut();
      expect(s1.role).toBe('follower');
      expect(s1.effects).toEqual([electionTimer]);
      expect(s1.diskIs('ok').timesOut().role).toBe('preCandidate');
    }
  },

  'a pre-candidate or candidate with an unhealthy disk gives up at its next timeout': (start) => {
    for (const disk of unhealthyConditions) {
      for (const s1 of [start().asPreCandidate(), start().asCandidate()]) {
        s1.diskIs(disk).timesOut();
        expect(s1.role).toBe('follower');
        expect(s1.effects).toEqual([electionTimer]);
      }
    }
  },

  'an election in progress continues': (start) => {
    const s1 = start().asPreCandidate().diskIs('stalled');
    s1.receives(preVote({ term: 1, forTerm: 2, granted: true }));
    expect(s1.role).toBe('candidate');
  },

  'a server with an unhealthy disk ignores TimeoutNow': (start) => {
    for (const disk of unhealthyConditions) {
      const s1 = start()
        .diskIs(disk)
        .receives(timeoutNow({ term: 1 }));
      expect(s1.role).toBe('follower');
      expect(s1.sends).toEqual([]);
    }
  },

  'a server with an unhealthy disk still votes': (start) => {
    for (const disk of unhealthyConditions) {
      const s1 = start().diskIs(disk);
      expect(s1.receives(requestPreVote({ term: 2 })).answer).toMatchObject({ voteGranted: true });
      s1.receives(requestVote({ term: 2 }));
      expect(s1.answer).toMatchObject({ voteGranted: true });
      expect(s1.writes.at(-1)).toMatchObject({ votedFor: 'S2', isVote: true });
    }
  },
};

const fullDisk: Cases = {
  'a full disk drops entries without a response, but records the leader contact': (start) => {
    const s1 = start().diskIs('full');
    s1.nowMs = 70;
    const message = { term: 1, prevIndex: 1, prevTerm: 1, terms: [1], commit: 2 };
    s1.receives(appendEntries({ ...message, from: 'S3' }));
    expect(s1.effects).toEqual([electionTimer]);
    expect(s1.context).toMatchObject({ leaderId: 'S3', leaderContactMs: 70, commitIndex: 0 });
    expect(s1.logTerms).toEqual([1]);
    s1.diskIs('ok').receives(appendEntries({ ...message, from: 'S3' }));
    expect(s1.answer).toMatchObject({ success: true, matchIndex: 2 });
    expect(s1.context.commitIndex).toBe(2);
  },

  'a full disk still responds to heartbeats and advances the commit index': (start) => {
    const s1 = start({ log: [1, 1, 1] }).diskIs('full');
    s1.receives(appendEntries({ term: 1, prevIndex: 3, prevTerm: 1, commit: 3 }));
    expect(s1.answer).toMatchObject({ success: true, matchIndex: 3 });
    expect(s1.context.commitIndex).toBe(3);
    s1.receives(appendEntries({ term: 1, prevIndex: 7, prevTerm: 1 }));
    expect(s1.answer).toMatchObject({ success: false, conflictIndex: 4 });
  },

  'a full disk still rejects older terms and adopts newer ones': (start) => {
    const s1 = start({ term: 4 }).diskIs('full');
    s1.receives(appendEntries({ term: 3, prevIndex: 1, prevTerm: 1, terms: [3] }));
    expect(s1.answer).toMatchObject({ success: false, term: 4 });
    s1.receives(appendEntries({ term: 5, prevIndex: 1, prevTerm: 1, terms: [5] }));
    expect(s1.sends).toEqual([]);
    expect(s1.context).toMatchObject({ currentTerm: 5, leaderId: 'S2' });
    expect(s1.logTerms).toEqual([1]);
  },

  'a stalled disk accepts entries, and acknowledges them once durable': (start) => {
    const s1 = start().diskIs('stalled');
    s1.receives(appendEntries({ term: 1, prevIndex: 1, prevTerm: 1, terms: [1] }));
    expect(s1.answer).toMatchObject({ success: true, matchIndex: 2 });
    expect(s1.sends[0]!.awaits).toBe(s1.writes[0]!.number);
  },
};

const transferring: Cases = {
  'a leader with an unhealthy disk starts a transfer on its next heartbeat': (start) => {
    for (const disk of unhealthyConditions) {
      const s1 = start().asServing().diskIs(disk);
      s1.nowMs = 30;
      s1.firesHeartbeat();
      expect(s1.value).toEqual({ leader: 'transferring' });
      expect(s1.context.leadership!.transfer).toEqual({ to: 'S2', sinceMs: 30, isTold: true });
      expect(s1.sent('TimeoutNowRequest').map(({ to }) => to)).toEqual(['S2']);
      expect(s1.sent('AppendEntriesRequest').map(({ to }) => to)).toEqual(['S2', 'S3']);
      expect(s1.timers).toEqual([{ type: 'setTimer', timer: 'heartbeat', minMs: 50, maxMs: 50 }]);
    }
  },

  'the transfer targets the most up-to-date follower, once it has caught up': (start) => {
    const s1 = start().asServing().receivesCommands(1).receivesCommands(1);
    s1.receives(appended({ from: 'S3', term: 2, match: 3 }));
    s1.diskIs('stalled').firesHeartbeat();
    expect(s1.context.leadership!.transfer).toMatchObject({ to: 'S3', isTold: false });
    s1.receives(appended({ from: 'S3', term: 2, match: 4 }));
    expect(s1.sent('TimeoutNowRequest').map(({ to }) => to)).toEqual(['S3']);
  },

  'a single server remains leader': (start) => {
    const s1 = start({ voters: ['S1'] })
      .asServing()
      .isReplicated()
      .diskIs('full')
      .firesHeartbeat();
    expect(s1.value).toEqual({ leader: 'serving' });
  },

  'a leader whose no-op is uncommitted starts no transfer': (start) => {
    const s1 = start().asLeader().diskIs('stalled').firesHeartbeat();
    expect(s1.value).toEqual({ leader: 'establishing' });
  },

  'a failed transfer is retried while the disk is unhealthy': (start) => {
    const s1 = start().asServing().diskIs('full').firesHeartbeat();
    s1.nowMs = 399;
    s1.receives(appended({ from: 'S3', term: 2, match: 2 }));
    s1.nowMs = 400;
    expect(s1.firesHeartbeat().value).toEqual({ leader: 'serving' });
    expect(s1.firesHeartbeat().value).toEqual({ leader: 'transferring' });
    s1.nowMs = 799;
    s1.receives(appended({ from: 'S3', term: 2, match: 2 }));
    s1.nowMs = 800;
    s1.firesHeartbeat().diskIs('ok');
    expect(s1.firesHeartbeat().value).toEqual({ leader: 'serving' });
  },
};

export const diskConditions: Cases = { ...campaigning, ...fullDisk, ...transferring };

runCases(import.meta.filename, 'Unhealthy disks', diskConditions);

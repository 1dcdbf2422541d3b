/** InstallSnapshot from the leader's side (§7, Figure 13). */
import { expect } from 'vitest';
import { type Cases, runCases } from '../../testSupport/charts/cases.js';
import {
  appended,
  conflicted,
  entriesAfter,
  installed,
  logBase,
} from '../../testSupport/charts/script.js';
import {
  chunksTo,
  entriesTo2,
  leaderOfTen,
  noTrailingEntries,
  progressOf2,
  sendingTo2,
} from '../../testSupport/snapshots/snapshotFixtures.js';

const starting: Cases = {
  'a follower that needs compacted entries gets the snapshot (§7)': (start) => {
    const s1 = sendingTo2(start);
    expect(progressOf2(s1)).toMatchObject({ state: 'snapshotting', nextIndex: 7 });
    expect(s1.effects).toEqual([
      {
        type: 'sendChunk',
        to: 'S2',
        message: {
          type: 'InstallSnapshotRequest',
          from: 'S1',
          atMs: 0,
          term: 2,
          base: logBase(6, 1),
          offset: 0,
          bytes: new Uint8Array(0),
          isLast: false,
          sentMs: 0,
        },
      },
    ]);
  },

  'a follower that has the snapshot’s last entry gets entries': (start) => {
    const s1 = leaderOfTen(start).takesSnapshot(6);
    s1.receives(conflicted({ term: 2, prevIndex: 9, conflictTerm: 0, conflictIndex: 7 }));
    expect(s1.chunks).toEqual([]);
    expect(entriesTo2(s1)).toEqual([[7, 8, 9, 10]]);
  },

  'a follower whose conflicting term starts before the log gets the snapshot': (start) => {
    const s1 = leaderOfTen(start).takesSnapshot(6);
    s1.receives(conflicted({ term: 2, prevIndex: 9, conflictTerm: 1, conflictIndex: 2 }));
    expect(entriesTo2(s1)).toEqual([[10]]);
    const farAhead = start({
      log: [1, 1, 3, 3, 3],
      settings: noTrailingEntries,
      term: 3,
    }).asLeader();
    farAhead.isReplicated(['S3']).takesSnapshot(4);
    farAhead.receives(conflicted({ term: 4, prevIndex: 5, conflictTerm: 2, conflictIndex: 3 }));
    expect(chunksTo(farAhead)).toEqual([[4, 0]]);
  },

  'compaction immediately starts a transfer to a follower that it leaves behind': (start) => {
    const s1 = leaderOfTen(start, { ...noTrailingEntries, messagesInFlightMax: 1 });
    s1.receives(appended({ term: 2, match: 9 }));
    s1.receivesCommands(1).receivesCommands(1).saves();
    s1.receives(appended({ from: 'S3', term: 2, match: 11 }));
    s1.receives(appended({ from: 'S3', term: 2, match: 12 }));
    expect(progressOf2(s1)).toMatchObject({ state: 'replicating', nextIndex: 11 });
    expect(chunksTo(s1.takesSnapshot(11))).toEqual([[11, 0]]);
    expect(chunksTo(s1, 'S3')).toEqual([]);
    expect(progressOf2(s1)).toMatchObject({ state: 'snapshotting', inFlight: [] });
  },

  'the transfer uses the newest snapshot, even if the log starts earlier': (start) => {
    const settings = { trailingEntriesMax: 3 };
    const s1 = leaderOfTen(start, settings).takesSnapshot(9);
    expect(s1.context.log.base.index).toBe(6);
    s1.receives(conflicted({ term: 2, prevIndex: 9, conflictTerm: 0, conflictIndex: 3 }));
    expect(chunksTo(s1)).toEqual([[9, 0]]);
  },

  'a transfer keeps its snapshot despite later compaction': (start) => {
    const s1 = sendingTo2(start).takesSnapshot(9);
    expect(s1.chunks).toEqual([]);
    s1.receives(installed({ term: 2, index: 6, offset: 50 }));
    expect(chunksTo(s1)).toEqual([[6, 50]]);
  },

  'a new leader with a compacted log still probes from its last entry': (start) => {
    const base = logBase(6, 1);
    const s1 = start({ base, entries: entriesAfter(6, [1, 1]) }).asLeader();
    expect(progressOf2(s1)).toMatchObject({ state: 'probing', nextIndex: 9, isProbed: true });
    s1.receives(conflicted({ term: 2, prevIndex: 8, conflictTerm: 0, conflictIndex: 7 }));
    expect(entriesTo2(s1)).toEqual([[7, 8, 9]]);
    s1.receives(conflicted({ term: 2, prevIndex: 6, conflictTerm: 0, conflictIndex: 3 }));
    expect(chunksTo(s1)).toEqual([[6, 0]]);
  },
};

const sending: Cases = {
  'each chunk is sent after the previous one is acknowledged': (start) => {
    const s1 = sendingTo2(start);
    s1.nowMs = 30;
    s1.receives(installed({ term: 2, index: 6, offset: 100 }));
    expect(s1.chunks).toMatchObject([{ to: 'S2', message: { offset: 100, sentMs: 30, term: 2 } }]);
    s1.receives(installed({ term: 2, index: 6, offset: 180 }));
    expect(chunksTo(s1)).toEqual([[6, 180]]);
  },

  'a duplicate response does not resend the chunk': (start) => {
    const s1 = sendingTo2(start);
    const response = installed({ term: 2, index: 6, offset: 100 });
    expect(s1.receives(response).chunks).toHaveLength(1);
    expect(s1.receives(response).chunks).toEqual([]);
  },

  'the transfer restarts if the follower requests offset 0': (start) => {
    const s1 = sendingTo2(start).receives(installed({ term: 2, index: 6, offset: 100 }));
    s1.receives(installed({ term: 2, index: 6, offset: 0 }));
    expect(chunksTo(s1)).toEqual([[6, 0]]);
  },

  'a response for another snapshot sends no chunk': (start) => {
    const s1 = sendingTo2(start);
    s1.receives(installed({ term: 2, index: 5, offset: 100 }));
    expect(s1.chunks).toEqual([]);
    expect(s1.role).toBe('leader');
    s1.receives(installed({ from: 'S3', term: 2, index: 6, offset: 100 }));
    expect(s1.chunks).toEqual([]);
  },

  'a response from an unknown server is ignored': (start) => {
    const s1 = sendingTo2(start);
    const { context } = s1;
    s1.receives(installed({ from: 'S9', term: 2, index: 6, offset: 100 }));
    s1.receives(installed({ from: 'S9', term: 2, index: 6 }));
    expect(s1.effects).toEqual([]);
    expect(s1.context).toEqual(context);
  },

  'a response from an older term is ignored (raft.tla DropStaleResponse)': (start) => {
    const s1 = sendingTo2(start);
    const { context } = s1;
    s1.receives(installed({ term: 1, index: 6, offset: 100 }));
    s1.receives(installed({ term: 1, index: 6 }));
    expect(s1.effects).toEqual([]);
    expect(s1.context).toEqual(context);
  },

  'an unacknowledged chunk is resent on a heartbeat after an election timeout': (start) => {
    const s1 = sendingTo2(start).receives(installed({ term: 2, index: 6, offset: 100 }));
    s1.nowMs = 399;
    s1.receives(appended({ from: 'S3', term: 2, match: 10 }));
    expect(s1.firesHeartbeat().chunks).toEqual([]);
    s1.nowMs = 400;
    expect(chunksTo(s1.firesHeartbeat())).toEqual([[6, 100]]);
    expect(s1.firesHeartbeat().chunks).toEqual([]);
    s1.receives(appended({ from: 'S3', term: 2, match: 10 }));
    s1.nowMs = 799;
    s1.receives(appended({ from: 'S3', term: 2, match: 10 }));
    expect(s1.firesHeartbeat().chunks).toEqual([]);
    s1.nowMs = 800;
    expect(chunksTo(s1.firesHeartbeat())).toEqual([[6, 100]]);
  },

  'heartbeats continue during a transfer, with prevLogIndex 0': (start) => {
    const s1 = sendingTo2(start).firesHeartbeat();
    const [to2, to3] = s1.sent('AppendEntriesRequest');
    expect(to2).toMatchObject({
      to: 'S2',
      message: { prevLogIndex: 0, prevLogTerm: 0, entries: [], leaderCommit: 10 },
    });
    expect(to3).toMatchObject({ to: 'S3', message: { prevLogIndex: 10, prevLogTerm: 2 } });
    expect(s1.receivesRead(1).sent('AppendEntriesRequest')[0]!.message.prevLogIndex).toBe(0);
  },

  'AppendEntries responses below the snapshot do not interrupt the transfer': (start) => {
    const s1 = sendingTo2(start);
    const { installing } = progressOf2(s1);
    s1.receives(appended({ term: 2, match: 0 }));
    s1.receives(conflicted({ term: 2, prevIndex: 9, conflictTerm: 0, conflictIndex: 2 }));
    s1.receives(conflicted({ term: 2, prevIndex: 0, conflictTerm: 0, conflictIndex: 1 }));
    expect(s1.effects).toEqual([]);
    expect(progressOf2(s1)).toMatchObject({ state: 'snapshotting', nextIndex: 7, installing });
    s1.receives(appended({ term: 2, match: 5 }));
    expect(progressOf2(s1)).toMatchObject({ state: 'snapshotting', matchIndex: 5, installing });
  },

  'no entries are sent during a transfer': (start) => {
    const s1 = sendingTo2(start).receivesCommands(1).receivesCommands(1);
    expect(entriesTo2(s1)).toEqual([]);
    expect(s1.sends.map(({ to }) => to)).toEqual(['S3']);
  },
};

const ending: Cases = {
  'replication resumes once the snapshot is installed': (start) => {
    const s1 = sendingTo2(start).receives(installed({ term: 2, index: 6 }));
    expect(entriesTo2(s1)).toEqual([[7, 8, 9, 10]]);
    expect(progressOf2(s1)).toMatchObject({
      state: 'replicating',
      matchIndex: 6,
      nextIndex: 11,
      installing: undefined,
    });
  },

  'replication resumes if the follower already has the snapshot’s entries': (start) => {
    const s1 = sendingTo2(start).receives(appended({ term: 2, match: 7 }));
    expect(entriesTo2(s1)).toEqual([[8, 9, 10]]);
  },

  'a follower that was behind the snapshot counts toward later commits': (start) => {
    const s1 = start({ voters: ['S1', 'S2'], settings: noTrailingEntries }).asServing();
    s1.takesSnapshot(2).receivesCommands(1).saves();
    s1.receives(conflicted({ term: 2, prevIndex: 3, conflictTerm: 0, conflictIndex: 1 }));
    s1.receives(appended({ term: 2, match: 2 }));
    expect(s1.context.commitIndex).toBe(2);
    s1.receives(appended({ term: 2, match: 3 }));
    expect(s1.context.commitIndex).toBe(3);
  },

  'a follower that is still behind the log gets the newer snapshot': (start) => {
    const s1 = sendingTo2(start).takesSnapshot(8).takesSnapshot(9);
    expect(s1.context.log.base.index).toBe(9);
    s1.receives(installed({ term: 2, index: 6 }));
    expect(chunksTo(s1)).toEqual([[9, 0]]);
    expect(progressOf2(s1)).toMatchObject({ state: 'snapshotting', matchIndex: 6, nextIndex: 10 });
    s1.receives(installed({ term: 2, index: 9 }));
    expect(entriesTo2(s1)).toEqual([[10]]);
  },

  'a transfer of an unreadable snapshot restarts with a newer one, once': (start) => {
    const failed = { type: 'snapshotFailed', base: logBase(6, 1), to: 'S2', atMs: 0 } as const;
    const s1 = sendingTo2(start);
    expect(s1.step(failed).effects).toEqual([]);
    expect(chunksTo(s1.takesSnapshot(8).step(failed))).toEqual([[8, 0]]);
    expect(s1.step(failed).effects).toEqual([]);
  },

  'a duplicate completion of the first snapshot does not end the second transfer': (start) => {
    const s1 = sendingTo2(start).takesSnapshot(8).takesSnapshot(9);
    s1.receives(installed({ term: 2, index: 6 })).receives(installed({ term: 2, index: 6 }));
    expect(s1.effects).toEqual([]);
    expect(progressOf2(s1)).toMatchObject({ state: 'snapshotting', matchIndex: 6 });
  },

  'a deposed leader stops the transfer': (start) => {
    const s1 = sendingTo2(start).receives(appended({ term: 9, match: 1 }));
    s1.receives(installed({ term: 2, index: 6, offset: 100 }));
    s1.receives(installed({ term: 9, index: 6, offset: 100 }));
    expect(s1.effects).toEqual([]);
    s1.asLeader();
    expect(progressOf2(s1)).toMatchObject({ state: 'probing', installing: undefined });
  },
};

export const sendingSnapshots: Cases = { ...starting, ...sending, ...ending };

runCases(import.meta.filename, 'Sending snapshots (§7)', sendingSnapshots);

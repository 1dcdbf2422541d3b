/** InstallSnapshot from the follower's side (§7, Figure 13). */
import { expect } from 'vitest';
import { type Cases, runCases } from '../../testSupport/charts/cases.js';
import {
  appendEntries,
  configurationEntry,
  logBase,
  logOfTerms,
  members,
  snapshotAt,
} from '../../testSupport/charts/script.js';
import {
  chunkWrites,
  completing,
  followerOfThree,
  requestedChunks,
  snapshotChunk,
} from '../../testSupport/snapshots/snapshotFixtures.js';

const electionTimer = { type: 'setTimer', timer: 'election', minMs: 200, maxMs: 400 };

const chunks: Cases = {
  'a request from an older term is rejected with the current term (Figure 13, 1)': (start) => {
    for (const s1 of [
      start({ term: 4 }),
      start({ term: 4 }).asPreCandidate(),
      start({ term: 3 }).asCandidate(),
      start({ term: 3 }).asLeader(),
    ]) {
      const { value, context } = s1;
      s1.receives(snapshotChunk({ term: 3 }));
      expect(s1.answer).toMatchObject({ term: 4, baseIndex: 9, offset: 0, isInstalled: false });
      expect(chunkWrites(s1)).toEqual([]);
      expect(s1.value).toEqual(value);
      expect(s1.context).toEqual(context);
    }
  },

  'the first chunk starts a new file (Figure 13, 2)': (start) => {
    const s1 = followerOfThree(start).receives(snapshotChunk({ length: 12 }));
    expect(s1.effects).toEqual([
      {
        type: 'storeChunk',
        base: logBase(9, 2),
        offset: 0,
        bytes: new Uint8Array(12),
        isLast: false,
      },
      electionTimer,
    ]);
  },

  'a written chunk is acknowledged with the next offset (Figure 13, 3 and 4)': (start) => {
    const s1 = followerOfThree(start).receives(snapshotChunk({ length: 12 }));
    expect(s1.sends).toEqual([]);
    s1.storesChunk();
    expect(s1.sent('InstallSnapshotResponse')).toMatchObject([
      { to: 'S2', message: { term: 2, baseIndex: 9, offset: 12, isInstalled: false } },
    ]);
    s1.receives(snapshotChunk({ offset: 12, length: 30 }));
    expect(chunkWrites(s1)).toEqual([[9, 12, 30, false]]);
    expect(requestedChunks(s1.storesChunk())).toEqual([[9, 42]]);
  },

  'an acknowledgement waits for the term write, but not for entries': (start) => {
    const s1 = start({ log: [1, 1, 1] });
    s1.receives(appendEntries({ term: 2, prevIndex: 3, prevTerm: 1, terms: [2] }));
    const { voteNumber, writeNumber } = s1.context;
    expect(writeNumber).toBe(voteNumber + 1);
    s1.receives(snapshotChunk()).storesChunk();
    expect(s1.sends).toMatchObject([{ awaits: voteNumber }]);
  },

  'log and commit index are unchanged until the snapshot is stored (Figure 13, 4)': (start) => {
    const s1 = followerOfThree(start);
    const { log, commitIndex, snapshot, configuration } = s1.context;
    s1.receives(snapshotChunk()).storesChunk();
    s1.receives(snapshotChunk({ offset: 10, isLast: true }));
    expect(s1.context).toMatchObject({ commitIndex, snapshot, configuration });
    expect(s1.context.log).toBe(log);
    expect(s1.sends).toEqual([]);
  },

  'a chunk counts as leader contact and restarts the election timer': (start) => {
    for (const offset of [0, 99]) {
      const s1 = followerOfThree(start);
      s1.nowMs = 70;
      s1.receives(snapshotChunk({ from: 'S3', offset }));
      expect(s1.timers).toEqual([electionTimer]);
      expect(s1.context).toMatchObject({ leaderId: 'S3', leaderContactMs: 70 });
    }
  },

  'a chunk from the current or a newer term makes the receiver a follower (§5.1, §5.2)': (
    start,
  ) => {
    for (const s1 of [
      start({ term: 4 }),
      start({ term: 4 }).asPreCandidate(),
      start({ term: 3 }).asCandidate(),
      start({ term: 3 }).asLeader(),
    ]) {
      s1.receives(snapshotChunk({ term: 5 }));
      expect(s1.role).toBe('follower');
      expect(s1.context).toMatchObject({ currentTerm: 5, votedFor: undefined, leaderId: 'S2' });
      expect(chunkWrites(s1)).toEqual([[9, 0, 10, false]]);
      expect(s1.context.leadership).toBeUndefined();
    }
    for (const s1 of [start({ term: 4 }).asPreCandidate(), start({ term: 3 }).asCandidate()]) {
      s1.receives(snapshotChunk({ term: 4 }));
      expect(s1.role).toBe('follower');
      expect(s1.context.leaderId).toBe('S2');
      expect(chunkWrites(s1)).toEqual([[9, 0, 10, false]]);
    }
  },

  'a leader rejects a snapshot from an older term': (start) => {
    const s1 = start()
      .asServing()
      .receives(snapshotChunk({ term: 1 }));
    expect(s1.role).toBe('leader');
    expect(chunkWrites(s1)).toEqual([]);
    expect(s1.answer).toMatchObject({ term: 2, isInstalled: false });
  },
};

const installing: Cases = {
  'a log without the snapshot’s last entry is discarded (Figure 13, 7)': (start) => {
    for (const log of [[1], [1, 1, 1], [1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1]]) {
      const s1 = completing(start({ log, term: 2 })).storesSnapshot(snapshotAt(9, 2));
      expect(s1.context.log).toMatchObject({ base: logBase(9, 2), lastIndex: 9, length: 0 });
      expect(s1.writes).toEqual([
        {
          type: 'persist',
          number: s1.context.writeNumber,
          currentTerm: 2,
          votedFor: undefined,
          isVote: false,
          base: logBase(9, 2),
          entries: [],
          lastIndex: 9,
        },
      ]);
    }
  },

  'a log with the snapshot’s last entry keeps its suffix (Figure 13, 6)': (start) => {
    const s1 = start({ log: [1, 1, 2, 2, 2], term: 2 });
    completing(s1, 3).storesSnapshot(snapshotAt(3, 2));
    expect(s1.context.log.base).toEqual(logBase(3, 2));
    expect(s1.logTerms).toEqual([2, 2]);
    expect(s1.writes).toEqual([]);
    const { log } = s1.receives(
      appendEntries({ term: 2, prevIndex: 5, prevTerm: 2, terms: [2] }),
    ).context;
    expect(log.lastIndex).toBe(6);
  },

  'the state machine is restored from the snapshot (Figure 13, 8)': (start) => {
    const longer = start({ log: [1, 1, 2, 2, 2], term: 2 });
    for (const [s1, index] of [
      [followerOfThree(start), 9],
      [longer, 4],
    ] as const) {
      completing(s1, index).storesSnapshot(snapshotAt(index, 2));
      expect(s1.context.commitIndex).toBe(index);
      expect(s1.context.snapshot).toEqual(snapshotAt(index, 2));
      expect(s1.context.installation).toBeUndefined();
      const base = logBase(index, 2);
      expect(s1.effects).toContainEqual({ type: 'restore', base });
      expect(s1.effects).toContainEqual({ type: 'compact', index });
    }
  },

  'the final response waits until the log is durable': (start) => {
    const s1 = completing(followerOfThree(start)).storesSnapshot(snapshotAt(9, 2));
    expect(s1.sent('InstallSnapshotResponse')).toMatchObject([
      { to: 'S2', message: { baseIndex: 9, isInstalled: true }, awaits: s1.writes[0]!.number },
    ]);
    const longer = start({ log: [1], term: 2 });
    longer.receives(appendEntries({ term: 2, prevIndex: 1, prevTerm: 1, terms: [2, 2, 2] }));
    completing(longer, 3).storesSnapshot(snapshotAt(3, 2));
    expect(longer.sends).toMatchObject([{ message: { isInstalled: true }, awaits: 1 }]);
  },

  'the snapshot’s configuration applies unless the suffix has a later one (§7)': (start) => {
    const voters = ['S1', 'S2', 'S9'];
    const s1 = completing(followerOfThree(start)).storesSnapshot(snapshotAt(9, 2, voters));
    expect(s1.context.configuration.voters).toEqual([voters]);
    const entries = [
      ...logOfTerms([1, 1, 2]),
      configurationEntry(4, 2, members(['S1', 'S2', 'S7'])),
    ];
    const longer = completing(start({ entries, term: 2 }), 3);
    longer.storesSnapshot(snapshotAt(3, 2, voters));
    expect(longer.context.configuration).toMatchObject({ index: 4, voters: [['S1', 'S2', 'S7']] });
  },

  'a snapshot that is already committed is acknowledged but not installed': (start) => {
    const s1 = completing(followerOfThree(start), 4);
    s1.receives(appendEntries({ term: 2, prevIndex: 3, prevTerm: 1, terms: [2, 2], commit: 5 }));
    const { log, commitIndex, snapshot } = s1.context;
    s1.storesSnapshot(snapshotAt(4, 2));
    expect(s1.context).toMatchObject({ commitIndex, snapshot, installation: undefined });
    expect(s1.context.log).toBe(log);
    expect(s1.effects).toMatchObject([
      { type: 'send', to: 'S2', message: { isInstalled: true }, awaits: s1.context.writeNumber },
    ]);
  },

  'a pre-candidate still installs a completed snapshot': (start) => {
    const s1 = completing(followerOfThree(start));
    s1.timesOut();
    s1.storesSnapshot(snapshotAt(9, 2));
    expect(s1.role).toBe('preCandidate');
    expect(s1.context.commitIndex).toBe(9);
  },

  'a leader does not install a completed snapshot (Leader Completeness)': (start) => {
    const s1 = completing(followerOfThree(start)).asLeader();
    const { log, snapshot, commitIndex } = s1.context;
    s1.storesSnapshot(snapshotAt(9, 2));
    expect(s1.effects).toEqual([]);
    expect(s1.context).toMatchObject({ snapshot, commitIndex, installation: undefined });
    expect(s1.context.log).toBe(log);
  },

  'replication resumes after the snapshot (AppendEntries 2)': (start) => {
    const s1 = completing(followerOfThree(start)).storesSnapshot(snapshotAt(9, 2));
    s1.receives(appendEntries({ term: 2, prevIndex: 9, prevTerm: 2, terms: [2], commit: 10 }));
    expect(s1.answer).toMatchObject({ success: true, matchIndex: 10 });
    expect(s1.context.commitIndex).toBe(10);
  },

  'a later snapshot replaces an earlier one': (start) => {
    const s1 = completing(followerOfThree(start)).storesSnapshot(snapshotAt(9, 2));
    completing(s1, 20).storesSnapshot(snapshotAt(20, 2));
    expect(s1.context).toMatchObject({ commitIndex: 20, snapshot: snapshotAt(20, 2) });
    expect(s1.context.log.base).toEqual(logBase(20, 2));
  },
};

export const installSnapshots: Cases = { ...chunks, ...installing };

runCases(import.meta.filename, 'InstallSnapshot (§7, Figure 13)', installSnapshots);

/**
 * Snapshot chunks under loss, duplication, reordering and disk failure, and when another snapshot
 * or leader intervenes (§7).
 */
import { expect } from 'vitest';
import { type Cases, runCases } from '../../testSupport/charts/cases.js';
import { appendEntries, logBase, snapshotAt } from '../../testSupport/charts/script.js';
import {
  chunkWrites,
  completing,
  followerOfThree,
  requestedChunks,
  snapshotChunk,
} from '../../testSupport/snapshots/snapshotFixtures.js';

const electionTimer = { type: 'setTimer', timer: 'election', minMs: 200, maxMs: 400 };

const faults: Cases = {
  'a chunk after a gap gets a response with the expected offset': (start) => {
    const s1 = followerOfThree(start).receives(snapshotChunk()).storesChunk();
    s1.receives(snapshotChunk({ offset: 20, sentMs: 55 }));
    expect(chunkWrites(s1)).toEqual([]);
    expect(requestedChunks(s1)).toEqual([[9, 10]]);
    expect(s1.answer).toMatchObject({ sentMs: 55 });
  },

  'offset 0 is requested if the first chunk was lost': (start) => {
    const s1 = followerOfThree(start).receives(snapshotChunk({ offset: 20 }));
    expect(chunkWrites(s1)).toEqual([]);
    expect(requestedChunks(s1)).toEqual([[9, 0]]);
    expect(s1.context.installation).toBeUndefined();
  },

  'a duplicate chunk is written once and acknowledged once': (start) => {
    const s1 = followerOfThree(start).receives(snapshotChunk());
    s1.nowMs = 30;
    s1.receives(snapshotChunk());
    expect(chunkWrites(s1)).toEqual([]);
    expect(s1.sends).toEqual([]);
    expect(requestedChunks(s1.storesChunk())).toEqual([[9, 10]]);
  },

  'a duplicate chunk counts as leader contact': (start) => {
    for (const s1 of [
      followerOfThree(start).receives(snapshotChunk()),
      completing(followerOfThree(start)),
    ]) {
      s1.nowMs = 30;
      s1.receives(snapshotChunk());
      expect(s1.effects).toEqual([electionTimer]);
      expect(s1.context.leaderContactMs).toBe(30);
    }
  },

  'a duplicate of a written chunk gets a response with the next offset': (start) => {
    const s1 = followerOfThree(start).receives(snapshotChunk());
    s1.storesChunk().receives(snapshotChunk());
    expect(chunkWrites(s1)).toEqual([]);
    expect(requestedChunks(s1)).toEqual([[9, 10]]);
    expect(chunkWrites(s1.receives(snapshotChunk({ offset: 10 })))).toEqual([[9, 10, 10, false]]);
  },

  'chunks are written one at a time': (start) => {
    const s1 = followerOfThree(start)
      .receives(snapshotChunk())
      .receives(snapshotChunk({ offset: 10 }));
    expect(chunkWrites(s1)).toEqual([]);
    s1.storesChunk().receives(snapshotChunk({ offset: 10 }));
    expect(chunkWrites(s1)).toEqual([[9, 10, 10, false]]);
  },

  'a duplicate of the last chunk is ignored during finalization': (start) => {
    const s1 = completing(followerOfThree(start));
    const { installation } = s1.context;
    completing(s1);
    expect(chunkWrites(s1)).toEqual([]);
    expect(s1.context.installation).toEqual(installation);
    expect(s1.sends).toEqual([]);
    s1.storesSnapshot(snapshotAt(9, 2));
    expect(s1.context.commitIndex).toBe(9);
    expect(s1.answer).toMatchObject({ isInstalled: true });
  },

  'a duplicate chunk after installation is acknowledged as installed': (start) => {
    const s1 = completing(followerOfThree(start)).storesSnapshot(snapshotAt(9, 2));
    completing(s1);
    expect(chunkWrites(s1)).toEqual([]);
    expect(s1.answer).toMatchObject({ baseIndex: 9, isInstalled: true });
  },

  'the completed write of an outdated chunk is ignored': (start) => {
    const s1 = followerOfThree(start)
      .receives(snapshotChunk({ index: 8 }))
      .receives(snapshotChunk({ index: 9 }));
    for (const [base, offset] of [
      [logBase(8, 2), 10],
      [logBase(9, 2), 7],
    ] as const) {
      s1.step({ type: 'chunkStored', base, offset, atMs: 0 });
      expect(s1.effects).toEqual([]);
      expect(s1.context.installation!.state).toBe('storing');
    }
    expect(requestedChunks(s1.storesChunk())).toEqual([[9, 10]]);
    s1.step({ type: 'chunkStored', base: logBase(9, 2), offset: 10, atMs: 0 });
    expect(s1.effects).toEqual([]);
  },

  'a failed write abandons the installation, which restarts at offset 0': (start) => {
    const s1 = followerOfThree(start).receives(snapshotChunk()).storesChunk();
    s1.receives(snapshotChunk({ offset: 10 })).failsToStore(logBase(9, 2));
    expect(s1.sends).toEqual([]);
    expect(requestedChunks(s1.receives(snapshotChunk({ offset: 10 })))).toEqual([[9, 0]]);
    expect(chunkWrites(s1.receives(snapshotChunk()))).toEqual([[9, 0, 10, false]]);
    completing(s1.failsToStore(logBase(9, 2))).failsToStore(logBase(9, 2));
    expect(chunkWrites(s1.receives(snapshotChunk()))).toEqual([[9, 0, 10, false]]);
  },

  'a failure of an older snapshot is ignored': (start) => {
    const s1 = followerOfThree(start)
      .receives(snapshotChunk({ index: 8 }))
      .receives(snapshotChunk({ index: 9 }));
    s1.failsToStore(logBase(8, 2)).storesChunk();
    expect(requestedChunks(s1)).toEqual([[9, 10]]);
    const idle = followerOfThree(start).failsToStore(logBase(8, 2));
    expect(idle.effects).toEqual([]);
  },

  'a failure of a snapshot with the same index but another term is ignored': (start) => {
    const s1 = followerOfThree(start).receives(snapshotChunk());
    s1.failsToStore(logBase(9, 1)).storesChunk();
    expect(requestedChunks(s1)).toEqual([[9, 10]]);
  },

  'a failure is ignored while no write is in progress': (start) => {
    const s1 = followerOfThree(start).receives(snapshotChunk()).storesChunk();
    s1.failsToStore(logBase(9, 2));
    expect(chunkWrites(s1.receives(snapshotChunk({ offset: 10 })))).toEqual([[9, 10, 10, false]]);
  },

  'storing another snapshot does not end the current installation': (start) => {
    const s1 = followerOfThree(start).receives(snapshotChunk({ index: 12 }));
    s1.storesSnapshot(snapshotAt(9, 2));
    expect(s1.context.commitIndex).toBe(9);
    expect(s1.sends).toEqual([]);
    expect(requestedChunks(s1.storesChunk())).toEqual([[12, 10]]);
  },
};

const competingSnapshots: Cases = {
  'a newer snapshot from the same leader restarts the installation (Figure 13, 5)': (start) => {
    for (const s1 of [
      followerOfThree(start).receives(snapshotChunk()),
      followerOfThree(start).receives(snapshotChunk()).storesChunk(),
      completing(followerOfThree(start)),
    ]) {
      s1.receives(snapshotChunk({ index: 12, length: 5 }));
      expect(chunkWrites(s1)).toEqual([[12, 0, 5, false]]);
      expect(requestedChunks(s1.storesChunk())).toEqual([[12, 5]]);
    }
  },

  'only the first chunk of a newer snapshot restarts the installation': (start) => {
    const s1 = followerOfThree(start).receives(snapshotChunk()).storesChunk();
    s1.receives(snapshotChunk({ index: 12, offset: 10 }));
    expect(chunkWrites(s1)).toEqual([]);
    expect(requestedChunks(s1)).toEqual([[12, 0]]);
    expect(chunkWrites(s1.receives(snapshotChunk({ offset: 10 })))).toEqual([[9, 10, 10, false]]);
  },

  'a late chunk of an older snapshot never restarts the installation': (start) => {
    const s1 = followerOfThree(start)
      .receives(snapshotChunk({ index: 12 }))
      .storesChunk();
    s1.receives(snapshotChunk({ index: 9 }));
    expect(chunkWrites(s1)).toEqual([]);
    expect(requestedChunks(s1)).toEqual([[9, 0]]);
    expect(chunkWrites(s1.receives(snapshotChunk({ index: 12, offset: 10 })))).toEqual([
      [12, 10, 10, false],
    ]);
  },

  'a newer leader restarts the installation, even with an older snapshot': (start) => {
    for (const s1 of [
      followerOfThree(start).receives(snapshotChunk()),
      followerOfThree(start).receives(snapshotChunk()).storesChunk(),
      completing(followerOfThree(start)),
    ]) {
      s1.receives(snapshotChunk({ from: 'S3', term: 3, index: 8, length: 5 }));
      expect(chunkWrites(s1)).toEqual([[8, 0, 5, false]]);
      s1.storesChunk();
      expect(s1.sent('InstallSnapshotResponse')).toMatchObject([
        { to: 'S3', message: { term: 3, baseIndex: 8, offset: 5 } },
      ]);
    }
  },

  'a newer leader’s chunks do not continue another leader’s snapshot': (start) => {
    const s1 = followerOfThree(start).receives(snapshotChunk()).storesChunk();
    s1.receives(snapshotChunk({ from: 'S3', term: 3, offset: 10 }));
    expect(chunkWrites(s1)).toEqual([]);
    expect(requestedChunks(s1)).toEqual([[9, 0]]);
  },

  'a superseded snapshot is installed but not acknowledged': (start) => {
    const s1 = completing(followerOfThree(start)).receives(
      snapshotChunk({ from: 'S3', term: 3, index: 12 }),
    );
    s1.storesSnapshot(snapshotAt(9, 2));
    expect(s1.context.commitIndex).toBe(9);
    expect(s1.sends).toEqual([]);
  },

  'a snapshot of already committed entries is acknowledged without a transfer': (start) => {
    const s1 = followerOfThree(start);
    s1.receives(appendEntries({ term: 2, prevIndex: 3, prevTerm: 1, terms: [2], commit: 4 }));
    s1.receives(snapshotChunk({ index: 4, sentMs: 55, offset: 30 }));
    expect(chunkWrites(s1)).toEqual([]);
    expect(s1.answer).toMatchObject({ baseIndex: 4, isInstalled: true, sentMs: 55 });
    expect(s1.sends[0]!.awaits).toBe(s1.context.writeNumber);
    expect(s1.timers).toEqual([electionTimer]);
    expect(chunkWrites(s1.receives(snapshotChunk({ index: 5 })))).toEqual([[5, 0, 10, false]]);
  },
};

export const snapshotChunks: Cases = { ...faults, ...competingSnapshots };

runCases(import.meta.filename, 'Snapshot chunks (§7)', snapshotChunks);

/** Detection of servers that lost durable state, as after a restore from an old backup. */
import { expect } from 'vitest';
import { type Cases, runCases } from '../../testSupport/charts/cases.js';
import {
  appendEntries,
  appended,
  conflicted,
  entriesAfter,
  installSnapshot,
} from '../../testSupport/charts/script.js';
import { progressOf2, sendingTo2 } from '../../testSupport/snapshots/snapshotFixtures.js';
import type { Entry } from '../state/entry.js';

const twoLeaders: Cases = {
  'a follower throws on a second leader in the same term': (start) => {
    const s1 = start().receives(appendEntries({ from: 'S2', term: 5 }));
    expect(() => s1.receives(appendEntries({ from: 'S3', term: 5 }))).toThrow(
      'Election Safety does not hold: S2 and S3 lead term 5: a server has lost its vote',
    );
  },

  'a leader throws on a second leader in its term': (start) => {
    for (const message of [appendEntries, installSnapshot]) {
      const s1 = start().asLeader();
      const { currentTerm: term } = s1.context;
      expect(() => s1.receives(message({ term, index: 1 } as never))).toThrow(`lead term ${term}`);
    }
  },

  'a follower throws on a different entry with the same index and term': (start) => {
    const [local] = entriesAfter(1, [1]) as [Entry];
    const sendEntry = (entry: Entry) =>
      start({ log: [1, 1] }).receives(
        appendEntries({ term: 2, prevIndex: 1, prevTerm: 1, entries: [entry] }),
      );
    expect(sendEntry(local).answer).toMatchObject({ success: true, matchIndex: 2 });
    expect(() => sendEntry({ ...local, stampMs: local.stampMs + 1 })).toThrow(
      'Log Matching does not hold: two different entries have index 2 in term 1',
    );
  },
};

const lostEntries: Cases = {
  'the leader resends entries that a follower acknowledged and then lost': (start) => {
    const s1 = start({ log: [1, 1, 1] }).asLeader();
    const { currentTerm: term } = s1.context;
    s1.nowMs = 100;
    s1.receives(appended({ from: 'S2', term, match: 4 }));
    const shortLog = { from: 'S2', term, prevIndex: 4, conflictTerm: 0, conflictIndex: 2 };
    s1.nowMs = 200;
    s1.receives({ ...conflicted(shortLog), sentMs: 99 });
    expect(s1.context.leadership!.progress.S2).toMatchObject({ matchIndex: 4, nextIndex: 5 });
    s1.receives({ ...conflicted(shortLog), sentMs: 150 });
    expect(s1.context.leadership!.progress.S2).toMatchObject({ matchIndex: 0 });
    expect(s1.answer).toMatchObject({ type: 'AppendEntriesRequest', prevLogIndex: 1 });
  },

  'a stale rejection during a snapshot transfer is not mistaken for lost entries': (start) => {
    const s1 = sendingTo2(start);
    s1.nowMs = 100;
    s1.receives(appended({ from: 'S2', term: 2, match: 3 }));
    const shortLog = { from: 'S2', term: 2, prevIndex: 5, conflictTerm: 0, conflictIndex: 3 };
    s1.receives({ ...conflicted(shortLog), sentMs: 50 });
    expect(progressOf2(s1)).toMatchObject({ state: 'snapshotting', matchIndex: 3 });
  },
};

runCases(import.meta.filename, 'Lost durable state', { ...twoLeaders, ...lostEntries });

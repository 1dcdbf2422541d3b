/** AppendEntries from the follower's side (Figure 2, AppendEntries 1 to 5; §5.3). */
import { expect } from 'vitest';
import { type Cases, runCases } from '../../testSupport/charts/cases.js';
import { appendEntries, entriesAfter, entry, logBase } from '../../testSupport/charts/script.js';
import type { AppendEntriesResponse } from '../state/messages.js';

const consistencyCheck: Cases = {
  'rejects a request whose previous entry is missing (AppendEntries 2)': (start) => {
    const s1 = start({ log: [1, 1, 2] });
    s1.receives(appendEntries({ term: 4, prevIndex: 7, prevTerm: 3, terms: [4], round: 6 }));
    expect(s1.answer).toMatchObject({
      success: false,
      term: 4,
      matchIndex: 7,
      conflictTerm: 0,
      conflictIndex: 4,
      round: 6,
    });
    expect(s1.logTerms).toEqual([1, 1, 2]);
  },

  'rejects a term mismatch, and reports the conflicting term’s first index (§5.3)': (start) => {
    const s1 = start({ log: [1, 2, 2, 2, 3] });
    s1.receives(appendEntries({ term: 5, prevIndex: 4, prevTerm: 4, terms: [5] }));
    expect(s1.answer).toMatchObject({
      success: false,
      matchIndex: 4,
      conflictTerm: 2,
      conflictIndex: 2,
    });
    expect(s1.logTerms).toEqual([1, 2, 2, 2, 3]);
  },

  'reports its first index if the conflicting term extends into the snapshot': (start) => {
    const base = logBase(10, 2);
    const s1 = start({ base, entries: entriesAfter(10, [2, 2]) });
    s1.receives(appendEntries({ term: 5, prevIndex: 12, prevTerm: 4 }));
    expect(s1.answer).toMatchObject({ success: false, conflictTerm: 2, conflictIndex: 11 });
  },

  'records the leader even when it rejects the entries': (start) => {
    const s1 = start();
    s1.nowMs = 70;
    s1.receives(appendEntries({ from: 'S3', term: 1, prevIndex: 7, prevTerm: 1 }));
    expect(s1.context).toMatchObject({ leaderId: 'S3', leaderContactMs: 70 });
  },

  'accepts a request with prevLogIndex 0': (start) => {
    const s1 = start({ entries: [] }).receives(appendEntries({ term: 1, terms: [1, 1] }));
    expect(s1.answer).toMatchObject({ success: true, matchIndex: 2 });
    expect(s1.logTerms).toEqual([1, 1]);
  },

  'accepts a request whose previous entry is the snapshot’s last': (start) => {
    const base = logBase(10, 2);
    const s1 = start({ base, entries: [] });
    s1.receives(appendEntries({ term: 2, prevIndex: 10, prevTerm: 2, terms: [2] }));
    expect(s1.answer).toMatchObject({ success: true, matchIndex: 11 });
    expect(s1.logTerms).toEqual([2]);
  },

  'rejects a term mismatch at the snapshot’s last entry (AppendEntries 2)': (start) => {
    const s1 = start({ base: logBase(10, 2), entries: [] });
    s1.receives(appendEntries({ term: 3, prevIndex: 10, prevTerm: 3, terms: [3] }));
    expect(s1.answer).toMatchObject({ success: false, matchIndex: 10 });
  },

  'skips entries that its snapshot covers': (start) => {
    const base = logBase(10, 2);
    const s1 = start({ base, entries: entriesAfter(10, [2]) });
    s1.receives(appendEntries({ term: 2, prevIndex: 7, prevTerm: 1, terms: [1, 2, 2, 2, 2] }));
    expect(s1.answer).toMatchObject({ success: true, matchIndex: 12 });
    expect(s1.logTerms).toEqual([2, 2]);
    expect(s1.writes).toMatchObject([{ entries: [{ index: 12 }] }]);
  },
};

const appending: Cases = {
  'appends new entries (AppendEntries 4)': (start) => {
    const s1 = start({ log: [1, 1] });
    const entries = [entry(3, 2), entry(4, 2)];
    s1.receives(appendEntries({ term: 2, prevIndex: 2, prevTerm: 1, entries }));
    expect(s1.logTerms).toEqual([1, 1, 2, 2]);
    expect(s1.context.log.entryAt(3)).toEqual(entries[0]);
    expect(s1.writes.at(-1)).toMatchObject({
      currentTerm: 2,
      entries,
      lastIndex: 4,
      isVote: false,
    });
    expect(s1.answer).toMatchObject({ success: true, matchIndex: 4 });
  },

  'a conflicting entry is deleted with all that follow it (AppendEntries 3)': (start) => {
    const s1 = start({ log: [1, 1, 2, 2, 2] });
    s1.receives(appendEntries({ term: 3, prevIndex: 2, prevTerm: 1, terms: [3] }));
    expect(s1.logTerms).toEqual([1, 1, 3]);
    expect(s1.writes.at(-1)).toMatchObject({ entries: [{ index: 3, term: 3 }], lastIndex: 3 });
    expect(s1.answer).toMatchObject({ success: true, matchIndex: 3 });
  },

  'keeps the matching entries before a conflict, without rewriting them': (start) => {
    const s1 = start({ log: [1, 1, 2, 2] });
    s1.receives(appendEntries({ term: 3, prevIndex: 1, prevTerm: 1, terms: [1, 2, 3, 3] }));
    expect(s1.logTerms).toEqual([1, 1, 2, 3, 3]);
    expect(s1.writes.at(-1)!.entries.map(({ index }) => index)).toEqual([4, 5]);
  },

  'keeps its suffix when a late duplicate carries a prefix (AppendEntries 3)': (start) => {
    const s1 = start({ log: [1, 1, 2, 2, 2] });
    s1.receives(appendEntries({ term: 2, prevIndex: 1, prevTerm: 1, terms: [1, 2] }));
    expect(s1.logTerms).toEqual([1, 1, 2, 2, 2]);
    expect(s1.writes).toEqual([]);
    expect(s1.answer).toMatchObject({ success: true, matchIndex: 3 });
  },

  'acknowledges only up to the request’s last index': (start) => {
    const s1 = start({ log: [1, 1, 2, 2, 2] });
    s1.receives(appendEntries({ term: 3, prevIndex: 2, prevTerm: 1, round: 9 }));
    expect(s1.logTerms).toEqual([1, 1, 2, 2, 2]);
    expect(s1.answer).toMatchObject({ success: true, matchIndex: 2, round: 9 });
  },

  'handles a duplicate request idempotently': (start) => {
    const message = appendEntries({ term: 1, prevIndex: 1, prevTerm: 1, terms: [1, 1], commit: 2 });
    const s1 = start().receives(message);
    const { context } = s1;
    const first = s1.answer as AppendEntriesResponse;
    s1.receives(message);
    expect(s1.context).toEqual(context);
    expect(s1.answer).toEqual(first);
    expect(s1.writes).toEqual([]);
  },

  'throws instead of overwriting a committed entry (Leader Completeness)': (start) => {
    const s1 = start({ log: [1, 1, 1] });
    s1.receives(appendEntries({ term: 1, prevIndex: 3, prevTerm: 1, commit: 2 }));
    const { snapshot } = s1;
    expect(() =>
      s1.receives(appendEntries({ term: 2, prevIndex: 1, prevTerm: 1, terms: [2] })),
    ).toThrow('Leader Completeness');
    expect(s1.snapshot).toBe(snapshot);
  },
};

const committing: Cases = {
  'applies what the leader has committed (AppendEntries 5)': (start) => {
    const s1 = start({ log: [1, 1, 1] });
    s1.receives(appendEntries({ term: 1, prevIndex: 3, prevTerm: 1, commit: 2 }));
    expect(s1.context.commitIndex).toBe(2);
    expect(s1.effects).toContainEqual({ type: 'apply', commitIndex: 2 });
    s1.receives(appendEntries({ term: 1, prevIndex: 3, prevTerm: 1, commit: 2 }));
    expect(s1.effects.some((effect) => effect.type === 'apply')).toBe(false);
  },

  'commits no further than the request’s last index (AppendEntries 5)': (start) => {
    const s1 = start({ log: [1, 1, 2, 2, 2] });
    s1.receives(appendEntries({ term: 3, prevIndex: 2, prevTerm: 1, commit: 5 }));
    expect(s1.context.commitIndex).toBe(2);
    s1.receives(appendEntries({ term: 3, prevIndex: 2, prevTerm: 1, terms: [3], commit: 5 }));
    expect(s1.context.commitIndex).toBe(3);
    expect(s1.logTerms).toEqual([1, 1, 3]);
  },

  'never lowers its commit index': (start) => {
    const s1 = start({ log: [1, 1, 1] });
    s1.receives(appendEntries({ term: 1, prevIndex: 3, prevTerm: 1, commit: 3 }));
    s1.receives(appendEntries({ term: 1, prevIndex: 3, prevTerm: 1, commit: 1 }));
    expect(s1.context.commitIndex).toBe(3);
    expect(s1.effects.some((effect) => effect.type === 'apply')).toBe(false);
    s1.receives(appendEntries({ term: 1, prevIndex: 1, prevTerm: 1, commit: 3 }));
    expect(s1.context.commitIndex).toBe(3);
  },

  'commits nothing from a rejected request': (start) => {
    const s1 = start({ log: [1, 1, 2] });
    s1.receives(appendEntries({ term: 3, prevIndex: 3, prevTerm: 3, commit: 3 }));
    expect(s1.context.commitIndex).toBe(0);
    s1.receives(appendEntries({ term: 2, prevIndex: 3, prevTerm: 2, commit: 3 }));
    expect(s1.context.commitIndex).toBe(0);
  },
};

export const following: Cases = { ...consistencyCheck, ...appending, ...committing };

runCases(import.meta.filename, 'AppendEntries (§5.3)', following);

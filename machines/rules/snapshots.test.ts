/** Log compaction (§7): which entries it removes, and which it keeps for slow followers. */
import { expect } from 'vitest';
import { type Cases, runCases } from '../../testSupport/charts/cases.js';
import {
  conflicted,
  entry,
  fiveServers,
  installed,
  logBase,
  logOfTerms,
} from '../../testSupport/charts/script.js';
import {
  chunksTo,
  entriesTo2,
  leaderOfTen,
  noTrailingEntries,
  sendingTo2,
} from '../../testSupport/snapshots/snapshotFixtures.js';

const compacting: Cases = {
  'a snapshot removes the entries that it covers (§7)': (start) => {
    const s1 = leaderOfTen(start).takesSnapshot(6);
    expect(s1.context.log.base).toEqual(logBase(6, 1));
    expect(s1.logTerms).toEqual([1, 1, 1, 2]);
    expect(s1.context.snapshot.base).toEqual(logBase(6, 1));
    expect(s1.effects).toEqual([{ type: 'compact', index: 6 }]);
    expect(s1.context.commitIndex).toBe(10);
  },

  'a snapshot can compact the whole log': (start) => {
    const s1 = leaderOfTen(start).takesSnapshot(10);
    expect(s1.context.log).toMatchObject({ lastIndex: 10, lastTerm: 2, length: 0 });
    s1.receivesCommands(1);
    expect(s1.logTerms).toEqual([2]);
    expect(s1.context.log.lastIndex).toBe(11);
  },

  'trailingEntriesMax entries are kept for slow followers': (start) => {
    const s1 = leaderOfTen(start, { trailingEntriesMax: 4 }).takesSnapshot(7);
    expect(s1.context.log.firstIndex).toBe(4);
    expect(s1.context.snapshot.base.index).toBe(7);
    expect(s1.effects).toEqual([{ type: 'compact', index: 3 }]);
    const all = leaderOfTen(start, { trailingEntriesMax: 100 }).takesSnapshot(7);
    expect(all.context.log.firstIndex).toBe(1);
  },

  'trailingBytesMax limits the entries kept': (start) => {
    const entries = [
      ...logOfTerms([1]),
      ...[100, 40, 40, 20, 7].map((length, i) => entry(i + 2, 1, new Uint8Array(length))),
    ];
    const firstIndexKept = (trailingBytesMax: number) => {
      const s1 = start({ entries, settings: { trailingBytesMax } });
      s1.asLeader().isReplicated();
      return s1.takesSnapshot(5).context.log.firstIndex;
    };
    expect(firstIndexKept(200)).toBe(2);
    expect(firstIndexKept(199)).toBe(3);
    expect(firstIndexKept(100)).toBe(3);
    expect(firstIndexKept(99)).toBe(4);
    expect(firstIndexKept(19)).toBe(6);
    expect(firstIndexKept(0)).toBe(6);
  },

  'a follower compacts by the same rule': (start) => {
    const s1 = start({ log: [1, 1, 1, 1], settings: { trailingEntriesMax: 1 } });
    s1.takesSnapshot(3);
    expect(s1.role).toBe('follower');
    expect(s1.context.log.base.index).toBe(2);
    expect(s1.effects).toEqual([{ type: 'compact', index: 2 }]);
    expect(s1.context.leadership).toBeUndefined();
  },

  'compaction works in every role': (start) => {
    const log = [1, 1, 1, 1];
    const settings = noTrailingEntries;
    for (const s1 of [
      start({ log, settings }).asPreCandidate(),
      start({ log, settings }).asCandidate(),
      start({ log, settings }).asLeader(),
    ]) {
      const { value } = s1;
      expect(s1.takesSnapshot(3).value).toEqual(value);
      expect(s1.context.log.base.index).toBe(3);
    }
  },

  'an older snapshot is ignored': (start) => {
    const s1 = leaderOfTen(start, { trailingEntriesMax: 9 }).takesSnapshot(8);
    const { context } = s1;
    for (const index of [7, 8]) {
      s1.takesSnapshot(index);
      expect(s1.effects).toEqual([]);
      expect(s1.context).toEqual(context);
    }
  },

  'the snapshot supplies the configuration if the log has none (§7)': (start) => {
    const s1 = leaderOfTen(start).takesSnapshot(6);
    const { snapshot, log } = s1.context;
    const restarted = start({
      base: log.base,
      entries: log.slice(log.firstIndex, log.length),
      snapshot,
    });
    expect(restarted.context.configuration).toEqual(s1.context.configuration);
    expect(restarted.others).toEqual(['S2', 'S3']);
    expect(restarted.context.commitIndex).toBe(6);
  },
};

const retaining: Cases = {
  'entries after a snapshot are kept while it is being sent': (start) => {
    const s1 = sendingTo2(start).takesSnapshot(9);
    expect(s1.context.log.base.index).toBe(6);
    expect(s1.context.snapshot.base.index).toBe(9);
    s1.receives(installed({ term: 2, index: 6 }));
    expect(entriesTo2(s1)).toEqual([[7, 8, 9, 10]]);
  },

  'those entries are compacted after two more snapshots, and the newest is sent': (start) => {
    const s1 = sendingTo2(start).takesSnapshot(8);
    expect(s1.context.log.base.index).toBe(6);
    expect(s1.takesSnapshot(9).context.log.base.index).toBe(9);
    s1.receives(installed({ term: 2, index: 6 }));
    expect(entriesTo2(s1)).toEqual([]);
    expect(chunksTo(s1)).toEqual([[9, 0]]);
  },

  'with two transfers, entries are kept only for the more recent snapshot': (start) => {
    const s1 = leaderOfTen(start, noTrailingEntries, fiveServers).takesSnapshot(6);
    const reject = (from: string) =>
      s1.receives(conflicted({ from, term: 2, prevIndex: 9, conflictTerm: 0, conflictIndex: 2 }));
    reject('S2').takesSnapshot(8);
    expect(chunksTo(reject('S4'), 'S4')).toEqual([[8, 0]]);
    expect(s1.context.log.base.index).toBe(6);
    expect(s1.takesSnapshot(9).context.log.base.index).toBe(8);
    s1.receives(installed({ from: 'S2', term: 2, index: 6 }));
    expect(chunksTo(s1)).toEqual([[9, 0]]);
    s1.receives(installed({ from: 'S4', term: 2, index: 8 }));
    expect(chunksTo(s1, 'S4')).toEqual([]);
  },
};

export const snapshots: Cases = { ...compacting, ...retaining };

runCases(import.meta.filename, 'Snapshots (§7)', snapshots);

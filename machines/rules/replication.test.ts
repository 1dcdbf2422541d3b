/** Replication from the leader's side (§5.3): probing until the logs match, then pipelining. */
import { expect } from 'vitest';
import { type Cases, runCases } from '../../testSupport/charts/cases.js';
import { appended, conflicted } from '../../testSupport/charts/script.js';
import type { ServerHarness } from '../../testSupport/charts/serverHarness.js';
import { proposal } from '../state/entry.js';

/** Returns the entry indexes sent to a server, one list per message. */
function entriesTo(s1: ServerHarness, to: string): number[][] {
  const messages = s1.sent('AppendEntriesRequest').filter((sent) => sent.to === to);
  return messages.map(({ message }) => message.entries.map(({ index }) => index));
}

const appending: Cases = {
  'a new leader appends a no-op and sends it to all followers (§5.4.2, §8)': (start) => {
    const s1 = start({ log: [1, 1, 2], term: 4 }).asLeader();
    expect(s1.logTerms).toEqual([1, 1, 2, 5]);
    expect(s1.context.log.entryAt(4)).toMatchObject({ kind: 'noOp', index: 4, term: 5 });
    expect(s1.writes).toMatchObject([{ currentTerm: 5, votedFor: 'S1', entries: [{ index: 4 }] }]);
    for (const { message } of s1.sent('AppendEntriesRequest')) {
      expect(message).toMatchObject({
        from: 'S1',
        term: 5,
        prevLogIndex: 3,
        prevLogTerm: 2,
        leaderCommit: 0,
        entries: [{ kind: 'noOp' }],
      });
    }
    expect(s1.sends.map(({ to }) => to)).toEqual(['S2', 'S3']);
  },

  'leader state is reset in each term': (start) => {
    const s1 = start().asServing().receivesRead(1);
    s1.receives(appended({ term: 9, match: 1 })).asLeader();
    expect(s1.context.leadership).toMatchObject({ round: 0, reads: [], durableIndex: 0 });
    for (const progress of Object.values(s1.context.leadership!.progress)) {
      expect(progress).toMatchObject({ state: 'probing', matchIndex: 0, nextIndex: 3, round: 0 });
    }
  },

  'appends proposals to its log with its term (Leader Append-Only)': (start) => {
    const s1 = start({ log: [1, 2] })
      .asServing()
      .receivesCommands(5, 6);
    expect(s1.logTerms).toEqual([1, 2, 3, 3, 3]);
    const proposed = s1.context.log.slice(4, 2);
    expect(proposed).toMatchObject([
      { index: 4, term: 3, kind: 'command' },
      { index: 5, term: 3, kind: 'command' },
    ]);
    expect(proposed.map(({ bytes }) => bytes.length)).toEqual([5, 6]);
    expect(s1.writes).toMatchObject([{ entries: proposed, lastIndex: 5 }]);
  },

  'keeps a proposal’s session fields and payload unchanged': (start) => {
    const bytes = Uint8Array.of(1, 2, 3);
    const proposed = {
      kind: 'command',
      sessionId: 7,
      sequence: 8,
      firstUnacknowledged: 6,
      bytes,
    } as const;
    const s1 = start().asServing();
    s1.step({ type: 'ClientRequest', proposals: [proposed], wallMs: 0, atMs: 0 });
    expect(s1.context.log.entryAt(3)).toEqual({ ...proposed, index: 3, term: 2, stampMs: 1 });
    expect(s1.context.log.entryAt(3)!.bytes).toBe(bytes);
  },

  'timestamps entries with its wall clock, and never goes backwards': (start) => {
    const s1 = start().asServing();
    const proposals = [proposal('command')];
    for (const wallMs of [5_000, 3_000, 6_000]) {
      s1.step({ type: 'ClientRequest', proposals, wallMs, atMs: 0 });
    }
    const stamps = s1.context.log.slice(3, 3).map(({ stampMs }) => stampMs);
    expect(stamps).toEqual([5_000, 5_000, 6_000]);
  },

  'replicates to learners (thesis §4.2.1)': (start) => {
    const s1 = start({ voters: ['S1', 'S2'], learners: ['S3'] })
      .asServing()
      .receivesCommands(1);
    expect(entriesTo(s1, 'S3')).toEqual([[3]]);
  },

  'ignores responses from unknown servers': (start) => {
    const s1 = start().asServing();
    const { context } = s1;
    s1.receives(appended({ from: 'S9', term: 2, match: 2 }));
    s1.receives(
      conflicted({ from: 'S9', term: 2, prevIndex: 1, conflictTerm: 0, conflictIndex: 1 }),
    );
    expect(s1.effects).toEqual([]);
    expect(s1.context).toEqual(context);
  },

  'throws if a follower acknowledges an index beyond the log (Log Matching)': (start) => {
    const s1 = start().asServing();
    expect(() => s1.receives(appended({ term: 2, match: 3 }))).toThrow('Log Matching');
  },
};

const probing: Cases = {
  'probes with one message at a time until the logs match': (start) => {
    const s1 = start().asLeader();
    expect(entriesTo(s1, 'S2')).toEqual([[2]]);
    s1.receivesCommands(1);
    expect(entriesTo(s1, 'S2')).toEqual([]);
    s1.receives(appended({ term: 2, match: 2 }));
    expect(entriesTo(s1, 'S2')).toEqual([[3]]);
  },

  'recovers from a lost probe with a heartbeat': (start) => {
    const s1 = start().asLeader().firesHeartbeat();
    expect(s1.sends[0]!.message).toMatchObject({ prevLogIndex: 1, prevLogTerm: 1, entries: [] });
    s1.receives(appended({ term: 2, match: 1 }));
    expect(entriesTo(s1, 'S2')).toEqual([[2]]);
  },

  'ignores a rejection of an earlier probe': (start) => {
    const s1 = start({ log: [1, 1, 1, 1] }).asLeader();
    const reject = (prevIndex: number) =>
      s1.receives(conflicted({ term: 2, prevIndex, conflictTerm: 0, conflictIndex: 3 }));
    reject(3);
    expect(s1.sends).toEqual([]);
    expect(s1.context.leadership!.progress.S2).toMatchObject({ nextIndex: 5, isProbed: true });
    reject(4);
    expect(entriesTo(s1, 'S2')).toEqual([[3, 4, 5]]);
    reject(4);
    expect(s1.sends).toEqual([]);
  },

  'never probes below matchIndex': (start) => {
    const s1 = start({ log: [1, 1, 1] }).asLeader();
    s1.receives(appended({ term: 2, match: 3 }));
    s1.receives(conflicted({ term: 2, prevIndex: 4, conflictTerm: 0, conflictIndex: 1 }));
    expect(s1.context.leadership!.progress.S2).toMatchObject({
      state: 'probing',
      matchIndex: 3,
      nextIndex: 4,
    });
    expect(entriesTo(s1, 'S2')).toEqual([[4]]);
  },
};

const replicating: Cases = {
  'pipelines messages without waiting for responses': (start) => {
    const s1 = start().asServing();
    expect(entriesTo(s1.receivesCommands(1), 'S2')).toEqual([[3]]);
    expect(entriesTo(s1.receivesCommands(1), 'S2')).toEqual([[4]]);
    expect(s1.sent('AppendEntriesRequest')[0]!.message).toMatchObject({
      prevLogIndex: 3,
      prevLogTerm: 2,
    });
  },

  'limits the messages in flight, and sends more after a response': (start) => {
    const s1 = start({ settings: { messagesInFlightMax: 2 } }).asServing();
    s1.receivesCommands(1).receivesCommands(1);
    expect(entriesTo(s1.receivesCommands(1), 'S2')).toEqual([]);
    expect(entriesTo(s1.receivesCommands(1), 'S2')).toEqual([]);
    s1.receives(appended({ term: 2, match: 3 }));
    expect(entriesTo(s1, 'S2')).toEqual([[5, 6]]);
    s1.receives(appended({ term: 2, match: 6 }));
    expect(entriesTo(s1, 'S2')).toEqual([]);
    expect(entriesTo(s1.receivesCommands(1), 'S2')).toEqual([[7]]);
  },

  'limits the bytes in flight': (start) => {
    const s1 = start({ settings: { bytesInFlightMax: 100 } }).asServing();
    expect(entriesTo(s1.receivesCommands(60), 'S2')).toEqual([[3]]);
    expect(entriesTo(s1.receivesCommands(60), 'S2')).toEqual([[4]]);
    expect(entriesTo(s1.receivesCommands(1), 'S2')).toEqual([]);
    s1.receives(appended({ term: 2, match: 3 }));
    expect(entriesTo(s1, 'S2')).toEqual([[5]]);
    expect(s1.context.leadership!.progress.S2!.bytesInFlight).toBe(61);
  },

  'limits the entries per message': (start) => {
    const s1 = start({ settings: { entriesPerMessageMax: 2 } }).asServing();
    expect(entriesTo(s1.receivesCommands(1, 1, 1, 1, 1), 'S2')).toEqual([[3, 4], [5, 6], [7]]);
  },

  'limits the bytes per message, but sends a larger entry alone': (start) => {
    const s1 = start({ settings: { bytesPerMessageMax: 10 } }).asServing();
    expect(entriesTo(s1.receivesCommands(5, 5, 1, 30, 9, 2), 'S2')).toEqual([
      [3, 4],
      [5],
      [6],
      [7],
      [8],
    ]);
  },

  'a late response does not lower matchIndex': (start) => {
    const s1 = start().asServing().receivesCommands(1).receivesCommands(1);
    s1.receives(appended({ term: 2, match: 4 }));
    s1.receives(appended({ term: 2, match: 3 }));
    expect(s1.context.leadership!.progress.S2).toMatchObject({ matchIndex: 4, nextIndex: 5 });
  },

  'ignores a stale rejection at or below matchIndex': (start) => {
    const s1 = start({ log: [1, 1, 1] }).asServing();
    const { progress } = s1.context.leadership!;
    s1.receives(conflicted({ term: 2, prevIndex: 4, conflictTerm: 0, conflictIndex: 3 }));
    expect(s1.sends).toEqual([]);
    expect(s1.context.leadership!.progress).toEqual(progress);
  },

  'resends lost entries when a heartbeat reveals the gap': (start) => {
    const s1 = start().asServing().receivesCommands(60).receivesCommands(60);
    s1.firesHeartbeat();
    expect(s1.sends[0]!.message).toMatchObject({ prevLogIndex: 4, entries: [] });
    s1.receives(conflicted({ term: 2, prevIndex: 4, conflictTerm: 0, conflictIndex: 3 }));
    expect(entriesTo(s1, 'S2')).toEqual([[3, 4]]);
    s1.receives(appended({ term: 2, match: 4 }));
    expect(s1.context.leadership!.progress.S2).toMatchObject({
      state: 'replicating',
      nextIndex: 5,
      inFlight: [],
      bytesInFlight: 0,
    });
  },

  'a heartbeat uses matchIndex while a large entry is in flight': (start) => {
    const s1 = start({ settings: { bytesPerMessageMax: 10 } })
      .asServing()
      .receivesCommands(11);
    s1.nowMs = 199;
    expect(s1.firesHeartbeat().sends[0]!.message).toMatchObject({
      prevLogIndex: 2,
      prevLogTerm: 2,
    });
    s1.receives(appended({ from: 'S3', term: 2, match: 2 }));
    s1.nowMs = 200;
    expect(s1.firesHeartbeat().sends[0]!.message).toMatchObject({
      prevLogIndex: 3,
      prevLogTerm: 2,
    });
  },

  'a heartbeat uses index 0 if matchIndex was compacted': (start) => {
    const settings = { bytesPerMessageMax: 10, trailingEntriesMax: 0 };
    const s1 = start({ settings }).asServing().receivesCommands(11).saves();
    s1.receives(appended({ from: 'S3', term: 2, match: 3 }));
    s1.takesSnapshot(3).firesHeartbeat();
    expect(s1.sends[0]).toMatchObject({ to: 'S2', message: { prevLogIndex: 0, prevLogTerm: 0 } });
  },

  'a rejection clears a full window': (start) => {
    const s1 = start({ settings: { messagesInFlightMax: 1, bytesInFlightMax: 10 } }).asServing();
    s1.receivesCommands(10).receivesCommands(10);
    s1.receives(conflicted({ term: 2, prevIndex: 3, conflictTerm: 0, conflictIndex: 3 }));
    expect(entriesTo(s1, 'S2')).toEqual([[3, 4]]);
  },

  'tracks flow control separately for each follower': (start) => {
    const s1 = start().asLeader().saves();
    s1.receives(appended({ from: 'S2', term: 2, match: 2 }));
    s1.receivesCommands(1);
    expect(entriesTo(s1, 'S2')).toEqual([[3]]);
    expect(entriesTo(s1, 'S3')).toEqual([]);
    s1.receives(appended({ from: 'S3', term: 2, match: 2 }));
    expect(entriesTo(s1, 'S3')).toEqual([[3]]);
  },
};

export const replication: Cases = { ...appending, ...probing, ...replicating };

runCases(import.meta.filename, 'Replication (§5.3)', replication);

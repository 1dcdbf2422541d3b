/** Tests that each situation counter counts what its name says. */
import { describe, expect, it } from 'vitest';
import type { ServerContext } from '../../machines/state/context.js';
import type { Leadership } from '../../machines/state/leadership.js';
import { Log } from '../../machines/state/log.js';
import type { Installation } from '../../machines/state/snapshotInstallation.js';
import { entriesAfter, logBase, snapshotAt } from '../../testSupport/charts/script.js';
import { ScriptedDiskRun } from '../../testSupport/runs/scriptedDiskRun.js';
import { electionSituations, leadershipSituations, logSituations } from './situationCounters.js';

/** Returns the counters that are not zero. */
function nonZeroCounts(run: ScriptedDiskRun): Record<string, number> {
  const counts = Object.entries(run.watch.sometimes);
  return Object.fromEntries(counts.filter(([, count]) => count > 0));
}

/** Builds a log from the terms of its entries. */
function logOf(...terms: number[]): Log {
  return Log.empty().append(entriesAfter(0, terms));
}

function leading(patch: Partial<Leadership> = {}): Leadership {
  const defaults = { progress: {}, reads: [], round: 0, transfer: undefined, noOpIndex: 1 };
  return { ...defaults, ...patch } as unknown as Leadership;
}

const timeout = { type: 'timer.election', atMs: 0 } as const;
const heartbeat = { type: 'timer.heartbeat', atMs: 0 } as const;

function append(term: number, overrides: object = {}) {
  const defaults = { from: 'x', atMs: 0, entries: [], prevLogIndex: 0 };
  return { type: 'AppendEntriesRequest', ...defaults, term, ...overrides } as never;
}

describe('sightings of elections', () => {
  it('count a split vote when neither of two candidates wins', () => {
    const run = new ScriptedDiskRun(electionSituations);
    for (const id of ['a', 'b']) run.becomes(id, 'candidate').steps(id, { currentTerm: 2 });
    run.becomes('a', 'preCandidate').steps('a', {}, timeout);
    expect(nonZeroCounts(run)).toEqual({ 'votes were split, and nobody was elected': 1 });
  });

  it('count no split vote for a lone candidate, or if a candidate won', () => {
    const run = new ScriptedDiskRun(electionSituations);
    run.becomes('a', 'candidate').steps('a', { currentTerm: 2 });
    run.becomes('a', 'preCandidate').steps('a', {}, timeout);
    for (const id of ['b', 'c']) run.becomes(id, 'candidate').steps(id, { currentTerm: 3 });
    run.becomes('b', 'leader').steps('b', { leadership: leading() });
    run.becomes('c', 'preCandidate').steps('c', {}, timeout);
    expect(nonZeroCounts(run)).toEqual({});
  });

  it('count votes that are refused for a stale log, and votes that are granted twice', () => {
    const request = {
      type: 'RequestVoteRequest',
      from: 'c',
      atMs: 0,
      term: 2,
      isTransfer: false,
    } as const;
    const run = new ScriptedDiskRun(electionSituations);
    run.steps('a', { currentTerm: 2, log: logOf(1, 2) });
    run.steps('a', {}, { ...request, lastLogIndex: 5, lastLogTerm: 1 });
    expect(nonZeroCounts(run)).toEqual({
      'a vote was refused because the candidate’s log was behind': 1,
    });
    const repeated = { ...request, lastLogIndex: 2, lastLogTerm: 2 };
    run.steps('a', { votedFor: 'c' }, repeated);
    run.steps('a', {}, repeated);
    expect(nonZeroCounts(run)['a repeated vote request was granted again']).toBe(1);
  });

  it('count candidates that yield to a leader, and stale leaders', () => {
    const run = new ScriptedDiskRun(electionSituations);
    run.becomes('a', 'candidate').steps('a', { currentTerm: 2 });
    run.becomes('a', 'follower').steps('a', {}, append(2));
    run.becomes('a', 'preCandidate').steps('a', {}, timeout);
    run.becomes('a', 'follower').steps('a', {}, append(2));
    run.becomes('b', 'leader').steps('b', { leadership: leading(), currentTerm: 2 });
    run.becomes('c', 'leader').steps('c', { leadership: leading(), currentTerm: 3 });
    run.steps('b', {}, heartbeat);
    run.steps('c', {}, append(2));
    run.becomes('b', 'follower').steps('b', { leadership: undefined }, heartbeat);
    expect(nonZeroCounts(run)).toEqual({
      'a candidate yielded to the leader of its term': 1,
      'a pre-candidate yielded to a leader': 1,
      'two leaders of different terms were active at once': 1,
      'a leader of an older term was rejected': 1,
      'a leader stepped down after losing its quorum': 1,
    });
  });
});

describe('sightings of logs', () => {
  it('count commits of entries from an earlier term, but not from the current one', () => {
    const run = new ScriptedDiskRun(logSituations);
    run.steps('a', { currentTerm: 2, log: logOf(1, 2, 2), leadership: leading() });
    run.steps('a', { commitIndex: 2 });
    run.steps('a', { commitIndex: 3 });
    expect(nonZeroCounts(run)).toEqual({
      'entries of an earlier term were committed by a later leader': 1,
    });
  });

  it('count a conflict hint that skips more than one entry', () => {
    const run = new ScriptedDiskRun(logSituations);
    const withNextIndex = (nextIndex: number) => ({
      leadership: leading({ progress: { b: { nextIndex } } as never }),
    });
    const refusal = { type: 'AppendEntriesResponse', from: 'b', success: false, conflictTerm: 1 };
    run.steps('a', withNextIndex(9));
    run.steps('a', withNextIndex(8), { ...refusal, matchIndex: 8 } as never);
    expect(nonZeroCounts(run)).toEqual({});
    run.steps('a', withNextIndex(3), { ...refusal, matchIndex: 7 } as never);
    expect(nonZeroCounts(run)).toEqual({ 'a conflict hint skipped a term': 1 });
  });

  it('count late duplicates', () => {
    const run = new ScriptedDiskRun(logSituations);
    run.steps('a', { log: logOf(1, 1, 1) });
    run.steps('a', {}, append(1, { entries: entriesAfter(0, [1, 1, 1]) }));
    expect(nonZeroCounts(run)).toEqual({});
    run.steps('a', {}, append(1, { entries: entriesAfter(0, [1]) }));
    expect(nonZeroCounts(run)).toEqual({ 'a follower received entries that it already had': 1 });
  });

  it('count situations during and after a snapshot transfer', () => {
    const run = new ScriptedDiskRun(logSituations);
    const chunk = { type: 'InstallSnapshotRequest', offset: 0 } as never;
    const installing = (offset: number) => ({ installation: { offset } as Installation });
    run.steps('a', installing(1), chunk);
    run.steps('a', installing(2), chunk);
    run.steps('b', { commitIndex: 4 });
    const base = logBase(3, 1);
    run.steps('a', {}, { type: 'snapshotStored' } as never, [{ type: 'restore', base }]);
    const taken = { type: 'snapshotTaken', snapshot: snapshotAt(5, 1), atMs: 0 } as const;
    run.steps('a', {}, taken);
    run.steps('b', {}, taken);
    expect(nonZeroCounts(run)).toEqual({
      'commands were committed while a snapshot was installed': 1,
      'the installation of a snapshot restarted': 1,
      'a server took a snapshot after restoring one': 1,
    });
  });
});

describe('sightings of reads and transfers', () => {
  const reading: Partial<Leadership> = { reads: [{ batch: 1, round: 1, readIndex: 1 }], round: 1 };
  const transfer = { to: 'b', sinceMs: 0, isTold: false };

  function runWithLeader(patch: Partial<ServerContext> = {}): ScriptedDiskRun {
    const run = new ScriptedDiskRun(leadershipSituations);
    run.steps('a', { leadership: leading(), commitIndex: 1, ...patch });
    return run;
  }

  it('count how reads are confirmed or abandoned', () => {
    const run = runWithLeader();
    const request = { type: 'ReadRequest', batch: 1, atMs: 0 } as const;
    const confirmation = { type: 'confirmReads', batch: 1, readIndex: 1 } as const;
    run.steps('a', {}, request, [confirmation]);
    run.steps('a', { leadership: leading({ ...reading, noOpIndex: 2 }) }, request);
    run.steps('a', { leadership: leading({ round: 1 }) }, undefined, [confirmation]);
    run.steps('a', { leadership: leading(reading) }, request);
    run.steps('a', { leadership: undefined });
    expect(nonZeroCounts(run)).toEqual({
      'a read was served under a lease': 1,
      'a read came before the no-op was committed': 1,
      'a round of heartbeats confirmed a read': 1,
      'a leader was deposed with reads in flight': 1,
    });
  });

  it('count transfers that succeed, are aborted, or are caused by a bad disk', () => {
    const run = runWithLeader({ disk: 'full' });
    run.steps('a', { leadership: leading({ transfer }) }, heartbeat);
    run.steps('a', { leadership: leading() }, heartbeat);
    run.steps('b', { currentTerm: 2 }, { type: 'TimeoutNowRequest', from: 'a', atMs: 0, term: 1 });
    run.steps('b', { leadership: leading() });
    expect(nonZeroCounts(run)).toEqual({
      'a leader with a faulty disk transferred leadership': 1,
      'a leadership transfer was aborted': 1,
      'a leadership transfer succeeded': 1,
    });
  });
});

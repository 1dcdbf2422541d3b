/** Tests of the invariants on messages: each must detect a run that violates it. */
import { describe, expect, it } from 'vitest';
import type { DiskCondition, ServerContext } from '../../../machines/state/context.js';
import type { Effect, SetTimer, StoreChunk } from '../../../machines/state/effects.js';
import type { Leadership } from '../../../machines/state/leadership.js';
import type { AppendEntriesResponse, Message } from '../../../machines/state/messages.js';
import { initialProgress } from '../../../machines/state/progress.js';
import { afterChunkAccepted } from '../../../machines/state/snapshotInstallation.js';
import { entry, logBase } from '../../../testSupport/charts/script.js';
import { ScriptedDiskRun } from '../../../testSupport/runs/scriptedDiskRun.js';
import {
  chunksInOrder,
  committedEntriesMatch,
  electionTimeouts,
  faithfulMessages,
  obeysTimeoutNow,
  unhealthyLeadersHandOver,
} from './messageLaws.js';

const append = {
  type: 'AppendEntriesRequest',
  from: 'a',
  atMs: 0,
  term: 1,
  prevLogIndex: 3,
  prevLogTerm: 1,
  entries: [entry(4, 1)],
  leaderCommit: 2,
  round: 7,
  sentMs: 5,
} as const;

function sends(to: string, message: Message): Effect {
  return { type: 'send', to, message, awaits: 0 };
}

describe('Faithful Messages', () => {
  it('breaks when a message arrives with altered content', () => {
    for (const change of [
      { term: 2 },
      { leaderCommit: 7, round: 2 },
      { entries: [] },
      { entries: [{ ...entry(4, 1), sequence: 1 }] },
      { from: 'c' },
    ]) {
      const run = new ScriptedDiskRun(faithfulMessages);
      run.steps('a', {}, undefined, [sends('b', append)]);
      const violation = run.steps('b', {}, { ...append, ...change });
      expect(violation, JSON.stringify(change)).toContain('has not sent b');
    }
  });

  it('breaks when a vote request loses its transfer flag', () => {
    const run = new ScriptedDiskRun(faithfulMessages);
    const rest = { from: 'a', atMs: 0, term: 2, lastLogIndex: 3, lastLogTerm: 1 };
    const vote = { type: 'RequestVoteRequest', ...rest, isTransfer: true } as const;
    run.steps('a', {}, undefined, [sends('b', vote)]);
    expect(run.steps('b', {}, { ...vote, isTransfer: false })).toContain('RequestVoteRequest');
  });

  it('holds for late and duplicated messages', () => {
    const run = new ScriptedDiskRun(faithfulMessages);
    run.steps('a', {}, undefined, [sends('b', append)]);
    for (const atMs of [90, 91]) expect(run.steps('b', {}, { ...append, atMs })).toBeUndefined();
    expect(run.watch.sometimes).toEqual({ 'a message arrived as it was sent': 2 });
  });
});

describe('Election Timeouts', () => {
  const timer: SetTimer = { type: 'setTimer', timer: 'election', minMs: 200, maxMs: 400 };

  it('breaks when a message from the leader does not reset the timer', () => {
    const run = new ScriptedDiskRun(electionTimeouts);
    expect(run.steps('b', {}, append)).toContain('did not reset');
    expect(run.steps('b', {}, append, [{ ...timer, timer: 'heartbeat' }])).toContain('not reset');
    expect(run.steps('b', {}, append, [timer])).toBeUndefined();
  });

  it('breaks when the timeout is not randomized', () => {
    const run = new ScriptedDiskRun(electionTimeouts);
    expect(run.steps('b', {}, undefined, [{ ...timer, maxMs: 200 }])).toContain('fixed election');
  });

  it('ignores messages of older terms', () => {
    const run = new ScriptedDiskRun(electionTimeouts);
    expect(run.steps('b', { currentTerm: 2 }, append)).toBeUndefined();
  });
});

describe('Leader’s Word', () => {
  const timeoutNow = { type: 'TimeoutNowRequest', from: 'a', atMs: 0, term: 1 } as const;

  it('breaks when a follower does not campaign immediately on TimeoutNow', () => {
    const run = new ScriptedDiskRun(obeysTimeoutNow);
    expect(run.becomes('b', 'preCandidate').steps('b', {}, timeoutNow)).toContain('immediately');
  });

  it('breaks when a server obeys a TimeoutNow of an older term', () => {
    const run = new ScriptedDiskRun(obeysTimeoutNow);
    run.starts('b', { term: 2 });
    expect(run.becomes('b', 'candidate').steps('b', { currentTerm: 3 }, timeoutNow)).toContain(
      'obeys',
    );
  });

  it('holds for a follower that campaigns immediately, and for one that cannot campaign', () => {
    const run = new ScriptedDiskRun(obeysTimeoutNow);
    expect(
      run.becomes('b', 'candidate').steps('b', { currentTerm: 2 }, timeoutNow),
    ).toBeUndefined();
    run.steps('c', { disk: 'full' });
    expect(run.steps('c', {}, timeoutNow)).toBeUndefined();
  });
});

describe('Committed Entries Match', () => {
  const refusal: AppendEntriesResponse = {
    type: 'AppendEntriesResponse',
    from: 'b',
    atMs: 0,
    term: 1,
    success: false,
    matchIndex: 3,
    conflictTerm: 0,
    conflictIndex: 1,
    round: 7,
    sentMs: 5,
    configurationIndex: 0,
  };

  it('breaks when a server rejects entries after a committed entry', () => {
    const run = new ScriptedDiskRun(committedEntriesMatch);
    run.steps('b', { commitIndex: 3 });
    expect(run.steps('b', {}, append, [sends('a', refusal)])).toContain('rejects entries after');
  });

  it('holds if it accepts them, or rejects entries after an uncommitted entry', () => {
    const run = new ScriptedDiskRun(committedEntriesMatch);
    run.steps('b', { commitIndex: 2 });
    expect(run.steps('b', {}, append, [sends('a', refusal)])).toBeUndefined();
    run.steps('b', { commitIndex: 3 });
    const accepted = { ...refusal, success: true };
    expect(run.steps('b', {}, append, [sends('a', accepted)])).toBeUndefined();
  });
});

describe('Pieces In Order', () => {
  function chunk(index: number, offset: number): StoreChunk {
    const bytes = new Uint8Array(10);
    return { type: 'storeChunk', base: logBase(index, 1), offset, bytes, isLast: false };
  }

  it('breaks when a chunk does not start where the previous one ends', () => {
    for (const wrong of [chunk(5, 20), chunk(5, 5), chunk(6, 10)]) {
      const run = new ScriptedDiskRun(chunksInOrder);
      expect(run.steps('b', {}, undefined, [chunk(5, 0)])).toBeUndefined();
      expect(run.steps('b', {}, undefined, [wrong])).toContain('after byte 10');
    }
  });

  it('breaks when an older snapshot replaces a newer one', () => {
    const run = new ScriptedDiskRun(chunksInOrder);
    const request = { from: 'a', term: 1, offset: 0, bytes: new Uint8Array(10), isLast: false };
    const installation = afterChunkAccepted({ ...request, base: logBase(5, 1) });
    run.steps('b', { installation });
    const base = logBase(4, 1);
    const type = 'InstallSnapshotRequest';
    const older = { type, ...request, base, atMs: 0, sentMs: 0 } as const;
    expect(run.steps('b', {}, older, [chunk(4, 0)])).toContain('abandons snapshot 5 for 4');
  });

  it('holds for consecutive chunks, and for a transfer that restarts', () => {
    const run = new ScriptedDiskRun(chunksInOrder);
    for (const next of [chunk(5, 0), chunk(5, 10), chunk(5, 0), chunk(6, 0), chunk(6, 10)]) {
      expect(run.steps('b', {}, undefined, [next])).toBeUndefined();
    }
    expect(run.watch.sometimes).toEqual({ 'a snapshot arrived in several chunks': 2 });
  });
});

describe('Fit Leaders', () => {
  const heartbeat = { type: 'timer.heartbeat', atMs: 1_000 } as const;

  /** A leader with commit index 4 that last got a response from `b` at `contactMs`. */
  function leaderState(
    disk: DiskCondition,
    contactMs: number,
    noOpIndex = 4,
  ): Pick<ServerContext, 'disk' | 'commitIndex' | 'leadership'> {
    const progress = { b: initialProgress(1, contactMs), c: initialProgress(1, 0) };
    const leadership = { progress, transfer: undefined, noOpIndex } as unknown as Leadership;
    return { disk, commitIndex: 4, leadership };
  }

  it('breaks when a leader with a bad disk keeps leading although a voter responds', () => {
    const run = new ScriptedDiskRun(unhealthyLeadersHandOver);
    run.steps('a', leaderState('full', 950));
    expect(run.steps('a', {}, heartbeat)).toContain('a disk that is full');
  });

  it('holds if no voter responds, the disk works, or the no-op is not committed', () => {
    for (const state of [
      leaderState('full', 0),
      leaderState('ok', 950),
      leaderState('full', 950, 5),
    ]) {
      const run = new ScriptedDiskRun(unhealthyLeadersHandOver);
      run.steps('a', state);
      expect(run.steps('a', {}, heartbeat)).toBeUndefined();
    }
  });

  it('holds if the leader starts a transfer', () => {
    const run = new ScriptedDiskRun(unhealthyLeadersHandOver);
    const { leadership } = leaderState('stalled', 950);
    run.steps('a', leaderState('stalled', 950));
    const transfer = { to: 'b', sinceMs: 1_000, isTold: false };
    const transferring = { ...leadership!, transfer };
    expect(run.steps('a', { leadership: transferring }, heartbeat)).toBeUndefined();
  });
});

import { describe, expect, it } from 'vitest';
import type { Leadership } from '../../../machines/state/leadership.js';
import type { Progress } from '../../../machines/state/progress.js';
import { initialProgress } from '../../../machines/state/progress.js';
import { ScriptedDiskRun } from '../../../testSupport/runs/scriptedDiskRun.js';
import { accurateProgress } from './accurateProgress.js';

/** A leader's state, with its own durable index and its progress for `b`. */
function leaderState(
  durableIndex: number,
  followerProgress: Partial<Progress>,
): Partial<{ leadership: Leadership }> {
  const progress = { b: { ...initialProgress(4, 0), ...followerProgress } };
  return { leadership: { durableIndex, noOpWrite: 1, progress } as unknown as Leadership };
}

/** Server `a` has three entries of term 1 on its disk, and `b` two of them. */
function runWithLogs(): ScriptedDiskRun {
  const run = new ScriptedDiskRun(accurateProgress);
  run.starts('a', { log: [1, 1, 1] });
  run.starts('b', { log: [1, 1] });
  return run;
}

describe('True Progress', () => {
  it('breaks when a leader counts what a follower’s disk does not have', () => {
    const run = runWithLogs();
    expect(run.steps('a', leaderState(3, { matchIndex: 2, nextIndex: 4 }))).toBeUndefined();
    expect(run.steps('a', leaderState(3, { matchIndex: 3, nextIndex: 4 }))).toContain(
      'not on its disk',
    );
  });

  it('breaks when matchIndex decreases, or nextIndex is not above it', () => {
    for (const [followerProgress, message] of [
      [{ matchIndex: 1, nextIndex: 4 }, 'decreased from 2 to 1'],
      [{ matchIndex: 2, nextIndex: 2 }, 'not above matchIndex'],
    ] as const) {
      const run = runWithLogs();
      run.steps('a', leaderState(3, { matchIndex: 2, nextIndex: 4 }));
      expect(run.steps('a', leaderState(3, followerProgress))).toContain(message);
    }
  });

  it('breaks when a leader counts an entry of its own before its disk has it', () => {
    const run = runWithLogs();
    run.writes('a', { entries: [1] });
    expect(run.steps('a', leaderState(4, {}))).toContain('which its disk does not have');
  });

  it('breaks when a leader does not count its own durable entries', () => {
    const run = runWithLogs();
    run.steps('a', leaderState(3, {}));
    run.writes('a', { entries: [1, 1] });
    expect(run.persisted('a', 1, leaderState(4, {}))).toContain('up to 4, and has 5 on disk');
  });

  it('holds for a response that a follower sent before it moved to a later term', () => {
    const run = runWithLogs();
    run.writes('b', { term: 2, entries: [2], from: 2 });
    expect(run.persisted('b')).toBeUndefined();
    expect(run.steps('a', leaderState(3, { matchIndex: 2, nextIndex: 4 }))).toBeUndefined();
    const later = { ...leaderState(3, { matchIndex: 2, nextIndex: 4 }), currentTerm: 2 };
    expect(run.steps('a', later)).toContain('not on its disk');
  });

  it('holds when a new term resets the progress, and for a damaged disk', () => {
    const run = runWithLogs();
    run.steps('a', leaderState(3, { matchIndex: 2, nextIndex: 4 }));
    const next = { ...leaderState(3, { matchIndex: 0, nextIndex: 4 }), currentTerm: 2 };
    expect(run.steps('a', next)).toBeUndefined();
    run.watch.folderReplaced?.('b');
    expect(run.steps('a', leaderState(3, { matchIndex: 3, nextIndex: 4 }))).toBeUndefined();
    expect(run.watch.sometimes).toEqual({ 'a leader advanced a follower’s matchIndex': 2 });
  });
});

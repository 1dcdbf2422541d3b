/** Tests of the durability invariants: each must detect a run that violates it. */
import { describe, expect, it } from 'vitest';
import { emptyRecovered } from '../../../actors/store/wal/walFolder.js';
import type { ServerId } from '../../../machines/state/entry.js';
import type { Leadership } from '../../../machines/state/leadership.js';
import { entriesAfter, logBase } from '../../../testSupport/charts/script.js';
import { ScriptedDiskRun } from '../../../testSupport/runs/scriptedDiskRun.js';
import { wholeRecovery } from './crashConsistency.js';
import { diskLaws } from './diskLaws.js';
import { durableCommits } from './durableCommits.js';
import { durableVotes } from './durableVotes.js';

const leadership = {} as Leadership;

/** A vote from `from` for a candidate of term 2. */
function vote(from: ServerId) {
  return { type: 'RequestVoteResponse', from, atMs: 0, term: 2, voteGranted: true } as const;
}

/** A candidate of term 2 whose own vote is saved. */
function runWithCandidate(): ScriptedDiskRun {
  const run = new ScriptedDiskRun(durableVotes);
  run.writes('a', { term: 2, votedFor: 'a' });
  expect(run.persisted('a', 1, { votesGranted: ['a'] })).toBeUndefined();
  return run;
}

describe('Durable Votes', () => {
  it('breaks when a candidate counts a vote that the voter has not saved', () => {
    const run = runWithCandidate();
    run.writes('b', { term: 2, votedFor: 'a' });
    expect(run.steps('a', { votesGranted: ['a', 'b'] }, vote('b'))).toContain('b has not saved');
  });

  it('breaks when a candidate counts its own vote before that is durable', () => {
    const run = new ScriptedDiskRun(durableVotes);
    run.writes('a', { term: 2, votedFor: 'a' });
    expect(run.steps('a', { votesGranted: ['a', 'c'] }, vote('c'))).toContain('a has not saved');
  });

  it('breaks when a leader has no quorum of votes', () => {
    const run = runWithCandidate();
    expect(run.steps('a', { leadership }, vote('b'))).toContain('without the votes of a quorum');
  });

  it('breaks when a server saves two votes in one term, even across a restart', () => {
    const run = new ScriptedDiskRun(durableVotes);
    run.writes('b', { term: 2, votedFor: 'a' });
    expect(run.persisted('b')).toBeUndefined();
    run.writes('b', { term: 2, votedFor: 'c' });
    expect(run.persisted('b')).toContain('b voted for a and c');
    expect(run.starts('b', { term: 2, votedFor: 'c' })).toContain('b voted for a and c');
  });

  it('holds for saved votes, and for a vote lost in a crash before it was counted', () => {
    const run = runWithCandidate();
    run.writes('b', { term: 2, votedFor: 'c' });
    expect(run.starts('b', { term: 1 })).toBeUndefined();
    run.writes('b', { term: 2, votedFor: 'a' });
    expect(run.persisted('b')).toBeUndefined();
    const elected = run.steps('a', { votesGranted: ['a', 'b'], leadership }, vote('b'));
    expect(elected).toBeUndefined();
    expect(run.watch.sometimes).toEqual({
      'a vote was saved': 2,
      'a quorum of saved votes elected a leader': 1,
    });
  });

  it('exempts a server whose folder was replaced', () => {
    const run = new ScriptedDiskRun(durableVotes);
    run.starts('b', { term: 2, votedFor: 'a' });
    run.watch.folderReplaced?.('b');
    expect(run.starts('b', { term: 2, votedFor: 'c' })).toBeUndefined();
  });

  it('keeps tracking a server whose folder is damaged while it runs', () => {
    const run = runWithCandidate();
    run.writes('b', { term: 2, votedFor: 'a' });
    run.watch.folderReplaced?.('b');
    expect(run.persisted('b')).toBeUndefined();
    const elected = run.steps('a', { votesGranted: ['a', 'b'], leadership }, vote('b'));
    expect(elected).toBeUndefined();
  });
});

/** Leader `a` has committed entry 1, which is durable on `a` and `b`. */
function runWithCommit(): ScriptedDiskRun {
  const run = new ScriptedDiskRun(durableCommits);
  for (const id of ['a', 'b']) {
    run.writes(id, { entries: [1] });
    run.persisted(id);
  }
  run.steps('a', { leadership });
  expect(run.steps('a', { commitIndex: 1 })).toBeUndefined();
  return run;
}

describe('Durable Commits', () => {
  it('breaks when an entry is committed before a quorum has synced it', () => {
    const run = new ScriptedDiskRun(durableCommits);
    run.writes('a', { entries: [1] });
    run.persisted('a', 1, { leadership });
    run.writes('b', { entries: [1] });
    expect(run.steps('a', { commitIndex: 1 })).toContain('entry 1 of term 1 is committed');
  });

  it('breaks when another server of the quorum has a different entry at that index', () => {
    const run = new ScriptedDiskRun(durableCommits);
    run.writes('b', { entries: [2] });
    run.persisted('b');
    run.writes('a', { entries: [1] });
    expect(run.persisted('a', 1, { leadership, commitIndex: 1 })).toContain('entry 1 of term 1');
  });

  it('breaks when a committed entry is overwritten later, or gone after a restart', () => {
    const overwriting = runWithCommit();
    overwriting.writes('b', { entries: [2], from: 1 });
    expect(overwriting.persisted('b')).toContain('entry 1 of term 1');
    expect(runWithCommit().starts('b')).toContain('entry 1 of term 1');
  });

  it('holds if a snapshot covers the entry, or a quorum still has it', () => {
    const run = runWithCommit();
    run.writes('c', { base: logBase(3, 1) });
    expect(run.persisted('c')).toBeUndefined();
    expect(run.starts('b')).toBeUndefined();
    expect(run.watch.sometimes).toEqual({
      'an entry was durable on a quorum': 1,
      'a leader committed an entry before syncing its own copy': 0,
    });
  });

  it('exempts a server whose folder is damaged, and keeps tracking it', () => {
    const run = runWithCommit();
    run.watch.folderReplaced?.('a');
    run.writes('a', { entries: [1] });
    run.writes('b', { entries: [1] });
    run.persisted('b');
    expect(run.persisted('a', 2, { commitIndex: 2 })).toBeUndefined();
    expect(run.starts('a')).toBeUndefined();
    expect(run.starts('b')).toContain('entry 1 of term 1');
  });

  it('holds for a leader whose own disk is late, and counts it', () => {
    const run = new ScriptedDiskRun(durableCommits);
    for (const id of ['b', 'c']) {
      run.writes(id, { entries: [1] });
      run.persisted(id);
    }
    run.writes('a', { entries: [1] });
    expect(run.steps('a', { leadership, commitIndex: 1 })).toBeUndefined();
    expect(run.watch.sometimes).toMatchObject({
      'a leader committed an entry before syncing its own copy': 1,
    });
  });
});

/** Server `a` has synced a vote and two entries, and has written a third entry. */
function runWithWrites(): ScriptedDiskRun {
  const run = new ScriptedDiskRun(wholeRecovery);
  run.writes('a', { term: 2, votedFor: 'b' });
  run.writes('a', { votedFor: 'b', entries: [2, 2] });
  run.persisted('a');
  run.writes('a', { votedFor: 'b', entries: [2] });
  return run;
}

describe('Whole Recovery', () => {
  it('breaks when durable state is missing', () => {
    const lost = [
      { term: 1, log: [2, 2] },
      { term: 2, log: [2, 2] },
      { term: 2, votedFor: 'c', log: [2, 2] },
      { term: 2, votedFor: 'b', log: [2] },
      { term: 2, votedFor: 'b', log: [1, 2] },
      { term: 2, votedFor: 'b', base: logBase(1, 2) },
    ];
    for (const recovered of lost) {
      expect(runWithWrites().starts('a', recovered), JSON.stringify(recovered)).toContain(
        'a had saved term 2',
      );
    }
  });

  it('breaks when a server recovers state that was never written', () => {
    for (const recovered of [
      { term: 3, votedFor: 'b', log: [2, 2] },
      { term: 2, votedFor: 'b', log: [2, 2, 2, 2] },
      { term: 2, votedFor: 'b', log: [2, 2, 1] },
    ]) {
      expect(runWithWrites().starts('a', recovered), JSON.stringify(recovered)).toContain(
        'never wrote',
      );
    }
  });

  it('breaks when a later write survives without an earlier one', () => {
    const run = runWithWrites();
    run.writes('a', { term: 3 });
    expect(run.starts('a', { term: 3, log: [2, 2] })).toContain('never wrote');
  });

  it('holds whether or not unsynced writes survive, and counts both cases', () => {
    for (const [log, lost, recovered] of [
      [[2, 2], 1, 0],
      [[2, 2, 2], 0, 1],
    ] as const) {
      const run = runWithWrites();
      expect(run.starts('a', { term: 2, votedFor: 'b', log })).toBeUndefined();
      expect(Object.values(run.watch.sometimes)).toEqual([lost, recovered, 0, 0]);
    }
  });

  it('holds for a crash in the middle of a write, if a prefix of its parts survives', () => {
    const starts = (recovered: { term: number; votedFor: string; log: readonly number[] }) => {
      const run = runWithWrites();
      run.writes('a', { term: 3, votedFor: 'c', entries: [3, 3], from: 2 });
      return run.starts('a', recovered);
    };
    const termAndVote = { term: 3, votedFor: 'c' };
    for (const log of [
      [2, 2, 2],
      [2, 3],
      [2, 3, 3],
    ])
      expect(starts({ ...termAndVote, log }), log.join()).toBeUndefined();
    expect(starts({ ...termAndVote, log: [2, 2, 3] })).toContain('never wrote');
    expect(starts({ term: 2, votedFor: 'b', log: [2, 3] })).toContain('never wrote');
  });

  it('holds after a snapshot, even one that does not match the log (Figure 13)', () => {
    const termAndVote = { term: 2, votedFor: 'b' } as const;
    expect(
      runWithWrites().starts('a', { ...termAndVote, base: logBase(1, 2), log: [2] }),
    ).toBeUndefined();
    expect(runWithWrites().starts('a', { ...termAndVote, base: logBase(9, 2) })).toBeUndefined();
    expect(runWithWrites().starts('a', { term: 4, base: logBase(9, 4) })).toBeUndefined();
    expect(
      runWithWrites().starts('a', { ...termAndVote, base: logBase(9, 2), log: [2] }),
    ).toContain('never wrote');
  });

  it('also checks a copy of the folder whenever a segment is created or deleted', () => {
    const copied = (terms: readonly number[], votedFor = 'b') => {
      const entries = entriesAfter(0, terms);
      const recovered = { ...emptyRecovered, currentTerm: 2, votedFor, entries };
      return runWithWrites().watch.folderCopied!('a', recovered);
    };
    expect(copied([2, 2])).toBeUndefined();
    expect(copied([2, 2, 2])).toBeUndefined();
    expect(copied([2])).toContain('a had saved term 2 and the log up to 2');
    expect(copied([2, 2], 'c')).toContain('never wrote');
    const { watch } = new ScriptedDiskRun(wholeRecovery);
    expect(watch.folderCopied!('a', emptyRecovered)).toBeUndefined();
  });

  it('exempts a replaced folder, and counts torn batches', () => {
    const run = runWithWrites();
    run.watch.folderReplaced?.('a');
    expect(run.starts('a')).toBeUndefined();
    run.watch.tornTailCut?.('a', 7);
    expect(run.watch.sometimes).toMatchObject({ 'recovery removed a torn write': 1 });
  });
});

describe('the durability invariants', () => {
  it('are each stated in a sentence, and start each run with fresh counters', () => {
    for (const law of diskLaws) {
      expect(law.sentence).toMatch(/^[A-Z].*\.$/u);
      const watch = law.watch();
      expect(Object.values(watch.sometimes).every((count) => count === 0)).toBe(true);
      expect(law.watch().sometimes).not.toBe(watch.sometimes);
    }
  });
});

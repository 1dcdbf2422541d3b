/** Tests of the Raft invariants: each must detect a hand-written run that violates it. */
import { describe, expect, it } from 'vitest';
import { entry, logBase } from '../../testSupport/charts/script.js';
import { ScriptedRun } from '../../testSupport/runs/scriptedRun.js';
import { electionSafety } from './raft/electionSafety.js';
import { leaderAppendOnly } from './raft/leaderAppendOnly.js';
import { leaderCompleteness } from './raft/leaderCompleteness.js';
import { logMatching } from './raft/logMatching.js';
import { monotonicTerm } from './raft/monotonicTerm.js';
import { raftLaws } from './raft/raftLaws.js';
import { readsAreFresh } from './raft/readsAreFresh.js';
import { stateMachineSafety } from './raft/stateMachineSafety.js';

describe('Election Safety', () => {
  it('breaks when two servers are elected in one term', () => {
    const run = new ScriptedRun(electionSafety);
    expect(run.becomes('a', { role: 'leader', term: 2 })).toBeUndefined();
    expect(run.becomes('a', { role: 'follower', term: 3 })).toBeUndefined();
    expect(run.becomes('b', { role: 'leader', term: 2 })).toContain('a and b');
  });

  it('breaks when one server is elected twice in a term, as after losing state in a crash', () => {
    const run = new ScriptedRun(electionSafety);
    run.becomes('a', { role: 'leader', term: 2 });
    run.starts('a', { term: 2 });
    expect(run.becomes('a', { role: 'leader', term: 2 })).toContain('term 2');
  });

  it('holds for one leader per term, and counts won and lost elections', () => {
    const run = new ScriptedRun(electionSafety);
    run.becomes('a', { role: 'candidate', term: 2 });
    run.becomes('b', { role: 'candidate', term: 2 });
    expect(run.becomes('a', { role: 'leader' })).toBeUndefined();
    expect(run.becomes('a', { role: 'leader' })).toBeUndefined();
    expect(run.becomes('b', { role: 'follower' })).toBeUndefined();
    expect(run.becomes('b', { role: 'leader', term: 3 })).toBeUndefined();
    expect(run.watch.sometimes).toEqual({ 'a leader was elected': 2, 'an election was lost': 1 });
  });
});

describe('Leader Append-Only', () => {
  const leading = { role: 'leader', term: 3, log: [1, 2, 3] } as const;

  it('breaks when a leader deletes an entry of its log, or overwrites one', () => {
    for (const log of [[1, 2], [1, 2, 4], [1, 2, 4, 4], []]) {
      const run = new ScriptedRun(leaderAppendOnly);
      run.becomes('a', leading);
      expect(run.becomes('a', { log }), log.join()).toContain('a lost entries');
    }
  });

  it('holds when a leader compacts its log, and breaks when it loses the tail (§7)', () => {
    const run = new ScriptedRun(leaderAppendOnly);
    run.becomes('a', leading);
    expect(run.becomes('a', { base: logBase(2, 2), log: [3] })).toBeUndefined();
    expect(run.becomes('a', { base: logBase(3, 3), log: [] })).toBeUndefined();
    expect(run.becomes('a', { base: logBase(2, 2), log: [] })).toContain('a lost entries');
  });

  it('holds when a leader appends, and when a follower overwrites', () => {
    const run = new ScriptedRun(leaderAppendOnly);
    run.becomes('a', leading);
    expect(run.becomes('a', { log: [1, 2, 3, 3] })).toBeUndefined();
    expect(run.watch.sometimes).toEqual({ 'a leader appended an entry': 1 });
    run.becomes('a', { role: 'follower', term: 4 });
    expect(run.becomes('a', { log: [1, 2] })).toBeUndefined();
  });
});

describe('Log Matching', () => {
  it('breaks when an index and a term name two entries', () => {
    const run = new ScriptedRun(logMatching);
    expect(run.writes('a', [1, 2], 1)).toBeUndefined();
    const other = [entry(1, 1), entry(2, 2, Uint8Array.of(99))];
    expect(run.writes('b', [1, 2], 1, other)).toContain('entry 2 of term 2 differs');
  });

  it('breaks when the logs differ before an entry that both have', () => {
    const run = new ScriptedRun(logMatching);
    run.writes('a', [1, 1, 3], 1);
    expect(run.writes('b', [1, 2, 3], 1)).toContain('entry 3 of term 3 differs');
  });

  it('breaks when a server restarts with a different entry than it had', () => {
    const run = new ScriptedRun(logMatching);
    run.writes('a', [1, 1], 1);
    run.writes('a', [1, 1, 2], 3);
    expect(run.starts('a', { log: [1, 2, 2] })).toContain('entry 3 of term 2 differs');
  });

  it('breaks when the entry before a compacted log differs (§7)', () => {
    const run = new ScriptedRun(logMatching);
    run.starts('b', { base: logBase(2, 2), log: [3] });
    expect(run.writes('a', [1, 2, 3], 1)).toBeUndefined();
    run.starts('c', { base: logBase(2, 1), log: [] });
    expect(run.starts('c', { base: logBase(2, 1), log: [3] })).toContain('entry 3 of term 3');
  });

  it('holds for logs with a common prefix, and counts the situations', () => {
    const run = new ScriptedRun(logMatching);
    expect(run.writes('a', [1, 1, 2], 1)).toBeUndefined();
    expect(run.writes('b', [1, 1, 3], 1)).toBeUndefined();
    expect(run.writes('a', [1, 1, 3], 3)).toBeUndefined();
    expect(run.starts('b', { log: [1, 1, 3] })).toBeUndefined();
    expect(run.watch.sometimes).toEqual({
      'an entry was in two logs': 6,
      'the end of a log was overwritten': 1,
    });
  });
});

describe('Leader Completeness', () => {
  const committed = { term: 2, log: [1, 2], commitIndex: 2, role: 'leader' } as const;

  it('breaks when a later leader lacks an entry that was committed', () => {
    for (const log of [[], [1], [1, 1], [1, 1, 1]]) {
      const run = new ScriptedRun(leaderCompleteness);
      run.becomes('a', committed);
      const violation = run.becomes('b', { role: 'leader', term: 3, log: [...log] });
      expect(violation, log.join()).toContain('without entry 2 of term 2');
    }
  });

  it('holds for a leader whose snapshot covers the entry (§7)', () => {
    const run = new ScriptedRun(leaderCompleteness);
    run.becomes('a', committed);
    for (const [base, log] of [
      [logBase(2, 2), []],
      [logBase(3, 2), []],
      [logBase(1, 1), [2]],
    ] as const) {
      expect(run.becomes('b', { role: 'leader', term: 3, base, log })).toBeUndefined();
      run.becomes('b', { role: 'follower' });
    }
    const base = logBase(1, 1);
    expect(run.becomes('c', { role: 'leader', term: 3, base, log: [] })).toContain(
      'without entry 2',
    );
    expect(run.watch.sometimes).toEqual({ 'a leader was elected after a commit': 4 });
  });

  it('holds for a leader that has the entry, and for an older-term leader that lacks it', () => {
    const run = new ScriptedRun(leaderCompleteness);
    run.becomes('a', committed);
    expect(run.becomes('b', { role: 'leader', term: 2, log: [1] })).toBeUndefined();
    expect(run.becomes('c', { role: 'leader', term: 3, log: [1, 2, 2] })).toBeUndefined();
    expect(run.watch.sometimes).toEqual({ 'a leader was elected after a commit': 1 });
  });
});

describe('State Machine Safety', () => {
  it('breaks when two servers apply different entries at one index', () => {
    for (const other of [entry(1, 2), entry(1, 1, Uint8Array.of(99))]) {
      const run = new ScriptedRun(stateMachineSafety);
      expect(run.applies('a', entry(1, 1))).toBeUndefined();
      expect(run.applies('b', other)).toContain('b applied entry 1');
    }
  });

  it('breaks as soon as two servers commit different entries', () => {
    const run = new ScriptedRun(stateMachineSafety);
    expect(run.becomes('a', { log: [1, 1], commitIndex: 2 })).toBeUndefined();
    expect(run.becomes('b', { log: [1, 2], commitIndex: 2 })).toContain('b committed entry 2');
  });

  it('breaks when a server applies an entry twice, or skips one', () => {
    for (const index of [1, 3]) {
      const run = new ScriptedRun(stateMachineSafety);
      run.starts('a');
      run.applies('a', entry(1, 1));
      expect(run.applies('a', entry(index, 1))).toContain(`applied entry ${index} after 1`);
    }
  });

  it('breaks when the last entry of a snapshot differs from the committed one (§7)', () => {
    const run = new ScriptedRun(stateMachineSafety);
    run.becomes('a', { log: [1, 1], commitIndex: 2 });
    expect(run.starts('b', { base: logBase(2, 2), commitIndex: 2 })).toContain('entry 2 of term 2');
    expect(run.installs('c', logBase(2, 2))).toContain('entry 2 of term 2');
  });

  it('breaks when a server does not continue right after an installed snapshot (§7)', () => {
    for (const index of [2, 4]) {
      const run = new ScriptedRun(stateMachineSafety);
      run.installs('a', logBase(2, 1));
      expect(run.applies('a', entry(index, 1))).toContain(`applied entry ${index} after 2`);
    }
  });

  it('holds for servers that continue after a snapshot, and counts them (§7)', () => {
    const run = new ScriptedRun(stateMachineSafety);
    run.becomes('a', { log: [1, 1, 1], commitIndex: 3 });
    expect(run.starts('b', { base: logBase(2, 1), commitIndex: 2 })).toBeUndefined();
    expect(run.becomes('b', { log: [1], commitIndex: 3 })).toBeUndefined();
    expect(run.applies('b', entry(3, 1))).toBeUndefined();
    expect(run.installs('c', logBase(2, 1))).toBeUndefined();
    expect(run.applies('c', entry(3, 1))).toBeUndefined();
    expect(run.watch.sometimes).toEqual({
      'a server started from a snapshot': 1,
      'a snapshot was installed': 1,
      'an entry was applied by two servers': 2,
    });
  });

  it('holds for servers that apply the same entries, also after a restart', () => {
    const run = new ScriptedRun(stateMachineSafety);
    for (const id of ['a', 'b', 'a']) {
      run.starts(id);
      expect(run.becomes(id, { log: [1, 1], commitIndex: 2 })).toBeUndefined();
      for (const index of [1, 2]) expect(run.applies(id, entry(index, 1))).toBeUndefined();
    }
    expect(run.watch.sometimes).toMatchObject({ 'an entry was applied by two servers': 2 });
  });
});

describe('Monotonic Term', () => {
  it('breaks when the term of a server decreases', () => {
    const run = new ScriptedRun(monotonicTerm);
    expect(run.becomes('a', { term: 3 })).toBeUndefined();
    expect(run.becomes('a', { term: 2 })).toContain('went back');
  });

  it('breaks when a server restarts below a term that it has led', () => {
    const run = new ScriptedRun(monotonicTerm);
    run.starts('a');
    run.becomes('a', { role: 'leader', term: 3 });
    expect(run.starts('a', { term: 2 })).toContain('led term 3');
  });

  it('holds when a restart loses a term that no other server relied on', () => {
    const run = new ScriptedRun(monotonicTerm);
    run.starts('a');
    run.becomes('a', { role: 'leader', term: 3 });
    run.becomes('a', { role: 'candidate', term: 4 });
    expect(run.starts('a', { term: 3 })).toBeUndefined();
    expect(run.watch.sometimes).toEqual({ 'a server restarted': 1 });
  });
});

describe('Fresh Reads', () => {
  it('breaks when a read misses a write that was acknowledged before it began', () => {
    const { watch } = new ScriptedRun(readsAreFresh);
    expect(watch.readAnswered?.('a', 4, 5, 5)).toContain('entry 4, when 5 was acknowledged');
    expect(watch.readAnswered?.('a', 4, 4, 6)).toContain('entry 4, when 6 was committed');
  });

  it('holds for fresh reads, and counts them', () => {
    const { watch } = new ScriptedRun(readsAreFresh);
    expect(watch.readAnswered?.('a', 5, 5, 5)).toBeUndefined();
    expect(watch.readAnswered?.('a', 6, 5, 6)).toBeUndefined();
    expect(watch.sometimes).toEqual({ 'a read was answered': 2 });
  });
});

describe('the Raft invariants', () => {
  it('are each stated in a sentence', () => {
    for (const { sentence } of raftLaws) expect(sentence).toMatch(/^[A-Z].*\.$/u);
  });

  it('start each run with fresh counters', () => {
    for (const law of raftLaws) {
      const watch = law.watch();
      expect(Object.values(watch.sometimes).every((count) => count === 0)).toBe(true);
      expect(law.watch().sometimes).not.toBe(watch.sometimes);
    }
  });
});

/** Tests of Leader Append-Only on long logs, which are checked incrementally. */
import { describe, expect, it } from 'vitest';
import { ScriptedRun } from '../../../testSupport/runs/scriptedRun.js';
import { leaderAppendOnly } from './leaderAppendOnly.js';

describe('Leader Append-Only, in a long log', () => {
  const terms = Array.from({ length: 100 }, () => 1);
  const overwritten = terms.with(40, 2);

  it('breaks within a few steps, wherever the entry is', () => {
    const run = new ScriptedRun(leaderAppendOnly);
    run.becomes('a', { role: 'leader', term: 3, log: terms });
    const violations = [1, 2, 3, 4].map(() => run.becomes('a', { log: overwritten }));
    expect(violations.find((violation) => violation !== undefined)).toContain('a lost entries');
  });

  it('breaks at the latest when the leader steps down', () => {
    const run = new ScriptedRun(leaderAppendOnly);
    run.becomes('a', { role: 'leader', term: 3, log: terms });
    expect(run.becomes('a', { log: overwritten })).toBeUndefined();
    expect(run.becomes('a', { role: 'follower', term: 4 })).toContain('while it led term 3');
  });

  it('holds when the step that deposes a leader also overwrites entries', () => {
    const run = new ScriptedRun(leaderAppendOnly);
    run.becomes('a', { role: 'leader', term: 3, log: [1, 3, 3] });
    expect(run.becomes('a', { role: 'follower', term: 4, log: [1, 4] })).toBeUndefined();
  });
});

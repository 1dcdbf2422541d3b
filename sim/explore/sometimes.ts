/**
 * Coverage of a search. Invariants hold trivially if no leader is elected and nothing is committed.
 */
import type { StateSpace } from './worlds.js';

/** Counts the distinct server steps, or histories, of each interesting kind. */
export function coverageOf({ steps, histories }: StateSpace): Record<string, number> {
  const counts = {
    'a leader was elected': 0,
    'an entry was committed': 0,
    'a suffix was overwritten': 0,
    'a leader was elected after a commit': 0,
  };
  for (const { before, after, historyDelta } of steps.all()) {
    if (historyDelta?.election !== undefined) counts['a leader was elected']++;
    if (historyDelta !== undefined && historyDelta.commits.length > 0)
      counts['an entry was committed']++;
    const logBefore = steps.servers.values[before]!.snapshot.context.log;
    const logAfter = steps.servers.values[after]!.snapshot.context.log;
    const index = Math.min(logBefore.lastIndex, logAfter.lastIndex);
    if (logBefore.termAt(index) !== logAfter.termAt(index)) counts['a suffix was overwritten']++;
  }
  for (const { elections, commits } of histories.values) {
    const isElectedAfterCommit = elections.some(({ term }) =>
      commits.some(({ inTerm }) => inTerm < term),
    );
    if (isElectedAfterCommit) counts['a leader was elected after a commit']++;
  }
  return counts;
}

/**
 * Leader Completeness: an entry that is committed in a term is in the logs of the leaders of all
 * later terms (Figure 3, §5.4). A candidate of an older term may still win late, and need not have
 * the entry.
 */
import { roleOf } from '../../../machines/server.js';
import type { Law } from '../../../sim/law.js';

interface CommittedEntry {
  readonly entryTerm: number;
  /** The term in which the entry was first committed. It may be later than the entry's own term. */
  readonly commitTerm: number;
}

export const leaderCompleteness: Law = {
  name: 'Leader Completeness',
  sentence: 'An entry committed in a term is in the log of every leader of a later term.',
  watch() {
    const committed: CommittedEntry[] = [];
    const sometimes = { 'a leader was elected after a commit': 0 };
    return {
      sometimes,
      step(server, { before, after }) {
        const { commitIndex, log, currentTerm } = after.context;
        for (let index = before!.context.commitIndex + 1; index <= commitIndex; index++) {
          const entryTerm = log.termAt(index);
          // Skip entries that arrived in a snapshot. They were recorded when another server
          // committed them.
          if (entryTerm !== undefined) committed[index] ??= { entryTerm, commitTerm: currentTerm };
        }
        if (roleOf(after) !== 'leader' || roleOf(before!) === 'leader') return undefined;
        // Find the last entry that was committed in an earlier term. By Log Matching, a log that
        // has this entry also has all earlier entries.
        let index = committed.length - 1;
        while (index > 0 && (committed[index]?.commitTerm ?? currentTerm) >= currentTerm) index--;
        if (index <= 0) return undefined;
        sometimes['a leader was elected after a commit']++;
        const isCompacted = index < log.base.index;
        if (isCompacted || log.termAt(index) === committed[index]!.entryTerm) return undefined;
        const missingEntryText = `entry ${index} of term ${committed[index]!.entryTerm}`;
        return `${server} leads term ${currentTerm} without ${missingEntryText}`;
      },
    };
  },
};

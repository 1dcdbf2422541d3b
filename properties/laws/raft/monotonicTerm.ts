/**
 * A running server's term never decreases (§5.1). A restarted server's term is at least the last
 * term in which it was leader.
 */
import type { ServerId } from '../../../machines/state/entry.js';
import type { Law } from '../../../sim/law.js';

export const monotonicTerm: Law = {
  name: 'Monotonic Term',
  sentence:
    'The term of a server never decreases while it runs, nor falls below a term that it has led.',
  watch() {
    const lastLedTerms = new Map<ServerId, number>();
    const sometimes = { 'a server restarted': 0 };
    return {
      sometimes,
      started(server, { after }) {
        const term = lastLedTerms.get(server);
        if (term === undefined) {
          lastLedTerms.set(server, 0);
          return undefined;
        }
        sometimes['a server restarted']++;
        if (after.context.currentTerm >= term) return undefined;
        return `${server} led term ${term}, but restarts in term ${after.context.currentTerm}`;
      },
      folderReplaced(server, isAnotherStore) {
        if (isAnotherStore) lastLedTerms.delete(server);
      },
      step(server, { before, after }) {
        const { currentTerm } = after.context;
        if (currentTerm < before!.context.currentTerm) return `the term of ${server} went back`;
        if (after.context.leadership !== undefined) lastLedTerms.set(server, currentTerm);
        return undefined;
      },
    };
  },
};

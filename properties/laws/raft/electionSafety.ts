/** Election Safety: at most one leader can be elected in a given term (Figure 3, §5.2). */

import { roleOf } from '../../../machines/server.js';
import type { ServerId } from '../../../machines/state/entry.js';
import type { Law } from '../../../sim/law.js';

export const electionSafety: Law = {
  name: 'Election Safety',
  sentence: 'At most one leader is elected in a term.',
  watch() {
    const leaders = new Map<number, ServerId>();
    const sometimes = { 'a leader was elected': 0, 'an election was lost': 0 };
    return {
      sometimes,
      step(server, { before, after }) {
        const role = roleOf(after);
        const previousRole = roleOf(before!);
        if (previousRole === 'candidate' && role !== 'candidate' && role !== 'leader') {
          sometimes['an election was lost']++;
        }
        if (role !== 'leader' || previousRole === 'leader') return undefined;
        const term = after.context.currentTerm;
        const earlierLeader = leaders.get(term);
        if (earlierLeader !== undefined)
          return `${earlierLeader} and ${server} were both elected in term ${term}`;
        leaders.set(term, server);
        sometimes['a leader was elected']++;
        return undefined;
      },
    };
  },
};

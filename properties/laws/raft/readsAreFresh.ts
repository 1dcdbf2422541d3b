/**
 * Linearizable reads: a read sees every write that was acknowledged before the read began (§8). The
 * read also sees every entry that was committed by then, because the leader applies those entries
 * before responding.
 */
import type { Law } from '../../../sim/law.js';

export const readsAreFresh: Law = {
  name: 'Fresh Reads',
  sentence: 'A read sees everything that was acknowledged to any client before it began.',
  watch() {
    const sometimes = { 'a read was answered': 0 };
    return {
      sometimes,
      readAnswered(server, appliedIndex, acknowledgedIndex, committedIndex) {
        sometimes['a read was answered']++;
        if (appliedIndex >= Math.max(acknowledgedIndex, committedIndex)) return undefined;
        const isAcknowledged = appliedIndex < acknowledgedIndex;
        const missedEntry = isAcknowledged
          ? `${acknowledgedIndex} was acknowledged before`
          : `${committedIndex} was committed before`;
        return `${server} served a read from entry ${appliedIndex}, when ${missedEntry}`;
      },
    };
  },
};

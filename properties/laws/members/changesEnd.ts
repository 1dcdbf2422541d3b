/** Liveness of changes. */
import type { Law } from '../../../sim/law.js';

/**
 * Bounded liveness: an undisturbed cluster leaves its joint configuration, even if the leader
 * changes (§6). A change that waits for a learner to catch up may keep waiting.
 */
export const changesEnd: Law = {
  name: 'Changes End',
  sentence: 'An undisturbed cluster does not stay in a joint configuration.',
  watch() {
    return {
      sometimes: {},
      changesOver: (areOver) =>
        areOver ? undefined : 'the cluster is still in a joint configuration',
    };
  },
};

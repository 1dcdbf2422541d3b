/** The durability invariants: state is durable before others rely on it, and survives restarts. */
import type { Law } from '../../../sim/law.js';
import { accurateProgress } from './accurateProgress.js';
import { wholeRecovery } from './crashConsistency.js';
import { durableCommits } from './durableCommits.js';
import { durableVotes } from './durableVotes.js';

export const diskLaws: readonly Law[] = [
  durableVotes,
  durableCommits,
  accurateProgress,
  wholeRecovery,
];

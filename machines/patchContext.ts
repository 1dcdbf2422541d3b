/** Copies the server context with some fields changed. `patch.ts` explains why it avoids spread. */
import type { ServerContext } from './context.js';
import { createPatcher } from './patch.js';

export const patchContext = createPatcher<ServerContext>((context) => ({
  id: context.id,
  settings: context.settings,
  currentTerm: context.currentTerm,
  votedFor: context.votedFor,
  log: context.log,
  commitIndex: context.commitIndex,
  configuration: context.configuration,
  leaderId: context.leaderId,
  leaderContactMs: context.leaderContactMs,
  leaderContactTerm: context.leaderContactTerm,
  graceEndMs: context.graceEndMs,
  earlierLeaseEndMs: context.earlierLeaseEndMs,
  writeNumber: context.writeNumber,
  voteNumber: context.voteNumber,
  savedIndex: context.savedIndex,
  savedSince: context.savedSince,
  votesGranted: context.votesGranted,
  votesRefused: context.votesRefused,
  campaigns: context.campaigns,
  askingSinceMs: context.askingSinceMs,
  hasYielded: context.hasYielded,
  leadership: context.leadership,
  snapshot: context.snapshot,
  installation: context.installation,
  disk: context.disk,
  pace: context.pace,
}));

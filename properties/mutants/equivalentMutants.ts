/**
 * Lists the redundant transitions and guards of the role statecharts.
 * `properties/removal.all.test.ts` removes each part of a statechart in turn. It checks that the
 * listed parts, and no others, can be removed without failing a test (they are equivalent mutants).
 */
import type { Role } from '../../machines/server.js';

const ignoredAnyway = 'an event without a transition is ignored anyway';
const followerAdoptsTerm =
  'the last transition leads to the follower, which adopts the term when it rereads the event';

/** The parts of each role's chart that exist only for readability, and why each is redundant. */
export const redundantParts: Readonly<Record<Role, Readonly<Record<string, string>>>> = {
  follower: {},
  preCandidate: {
    'PreVoteResponse line 3 (else ignore)': ignoredAnyway,
    'AppendEntriesRequest line 1 (isNewerTerm to follower updateTerm readAgain)':
      followerAdoptsTerm,
    'InstallSnapshotRequest line 1 (isNewerTerm to follower updateTerm readAgain)':
      followerAdoptsTerm,
    'RequestVoteResponse line 2 (isStale ignore)': ignoredAnyway,
    'RequestVoteResponse line 2, guard isStale': ignoredAnyway,
    'AppendEntriesResponse line 2 (isStale ignore)': ignoredAnyway,
    'AppendEntriesResponse line 2, guard isStale': ignoredAnyway,
    'InstallSnapshotResponse line 2 (isStale ignore)': ignoredAnyway,
    'InstallSnapshotResponse line 2, guard isStale': ignoredAnyway,
    'TimeoutNowRequest line 2 (else ignore)': ignoredAnyway,
  },
  candidate: {
    'AppendEntriesRequest line 1 (isNewerTerm to follower updateTerm readAgain)':
      followerAdoptsTerm,
    'InstallSnapshotRequest line 1 (isNewerTerm to follower updateTerm readAgain)':
      followerAdoptsTerm,
    'PreVoteResponse line 2 (else ignore)': ignoredAnyway,
    'AppendEntriesResponse line 2 (isStale ignore)': ignoredAnyway,
    'AppendEntriesResponse line 2, guard isStale': ignoredAnyway,
    'InstallSnapshotResponse line 2 (isStale ignore)': ignoredAnyway,
    'InstallSnapshotResponse line 2, guard isStale': ignoredAnyway,
    'TimeoutNowRequest line 2 (else ignore)': ignoredAnyway,
  },
  leader: {
    'RequestVoteResponse line 2 (else ignore)': ignoredAnyway,
    'PreVoteResponse line 2 (else ignore)': ignoredAnyway,
    'TimeoutNowRequest line 2 (else ignore)': ignoredAnyway,
  },
};

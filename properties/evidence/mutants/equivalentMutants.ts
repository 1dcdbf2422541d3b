/**
 * Lists the redundant transitions and guards of the role statecharts.
 * `removal.all.test.ts` removes each part of a statechart in turn. It checks that the
 * listed parts, and no others, can be removed without failing a test (they are equivalent mutants).
 */
import type { Role } from '../../../machines/server.js';

const ignoredEventReason = 'an event without a transition is ignored anyway';
const followerAdoptsTerm =
  'the last transition leads to the follower, which adopts the term when it rereads the event';

/** The parts of each role's chart that exist only for readability, and why each is redundant. */
export const redundantParts: Readonly<Record<Role, Readonly<Record<string, string>>>> = {
  follower: {},
  preCandidate: {
    'PreVoteResponse line 3 (else ignore)': ignoredEventReason,
    'AppendEntriesRequest line 1 (isNewerTerm to follower updateTerm readAgain)':
      followerAdoptsTerm,
    'InstallSnapshotRequest line 1 (isNewerTerm to follower updateTerm readAgain)':
      followerAdoptsTerm,
    'RequestVoteResponse line 2 (isStale ignore)': ignoredEventReason,
    'RequestVoteResponse line 2, guard isStale': ignoredEventReason,
    'AppendEntriesResponse line 2 (isStale ignore)': ignoredEventReason,
    'AppendEntriesResponse line 2, guard isStale': ignoredEventReason,
    'InstallSnapshotResponse line 2 (isStale ignore)': ignoredEventReason,
    'InstallSnapshotResponse line 2, guard isStale': ignoredEventReason,
    'TimeoutNowRequest line 2 (else ignore)': ignoredEventReason,
  },
  candidate: {
    'AppendEntriesRequest line 1 (isNewerTerm to follower updateTerm readAgain)':
      followerAdoptsTerm,
    'InstallSnapshotRequest line 1 (isNewerTerm to follower updateTerm readAgain)':
      followerAdoptsTerm,
    'PreVoteResponse line 2 (else ignore)': ignoredEventReason,
    'AppendEntriesResponse line 2 (isStale ignore)': ignoredEventReason,
    'AppendEntriesResponse line 2, guard isStale': ignoredEventReason,
    'InstallSnapshotResponse line 2 (isStale ignore)': ignoredEventReason,
    'InstallSnapshotResponse line 2, guard isStale': ignoredEventReason,
    'TimeoutNowRequest line 2 (else ignore)': ignoredEventReason,
  },
  leader: {
    'RequestVoteResponse line 2 (else ignore)': ignoredEventReason,
    'PreVoteResponse line 2 (else ignore)': ignoredEventReason,
    'TimeoutNowRequest line 2 (else ignore)': ignoredEventReason,
  },
};

/** The pre-candidate role: checks whether it could win before it raises its term (thesis §9.6). */
import { dropStale, raft, updateTerm } from './raft.js';

export const preCandidate = raft.createStateConfig({
  entry: 'startPreVote',
  always: { guard: 'hasMajority', target: 'candidate' },
  on: {
    'timer.election': [
      { guard: 'mayCampaign', target: 'preCandidate', reenter: true }, // no quorum: retry
      { target: 'follower' },
    ],
    PreVoteResponse: [
      updateTerm,
      { guard: 'isForThisPreVote', actions: 'countVote' },
      { actions: 'ignore' },
    ],
    AppendEntriesRequest: [
      updateTerm,
      { guard: 'isStale', actions: 'rejectAppend' },
      { target: 'follower', actions: 'readAgain' }, //        a leader exists
    ],
    InstallSnapshotRequest: [
      updateTerm,
      { guard: 'isStale', actions: 'rejectSnapshot' },
      { target: 'follower', actions: 'readAgain' },
    ],
    RequestVoteRequest: [
      updateTerm,
      { guard: 'mayGrantVote', target: 'follower', actions: 'grantVote' },
      { actions: 'refuseVote' },
    ],
    PreVoteRequest: [
      { guard: 'mayGrantPreVote', actions: 'grantPreVote' }, // several pre-votes per term are fine
      { actions: 'refusePreVote' },
    ],
    RequestVoteResponse: [updateTerm, dropStale],
    AppendEntriesResponse: [updateTerm, dropStale],
    InstallSnapshotResponse: [updateTerm, dropStale],
    TimeoutNowRequest: [updateTerm, { actions: 'ignore' }], // the leader will resend it
  },
});

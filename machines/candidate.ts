/** The candidate role: runs an election until it wins, times out, or finds a leader (§5.2). */
import { dropStale, raft, updateTerm } from './raft.js';

export const candidate = raft.createStateConfig({
  entry: 'startElection',
  initial: 'campaigning',
  states: {
    campaigning: {
      always: [
        { guard: 'hasMajority', target: '#raft.leader' },
        { guard: 'cannotWin', target: 'lost' },
      ],
    },
    lost: { entry: 'retrySoon' }, //                          too many rejections to reach a quorum
  },
  on: {
    'timer.election': [
      { guard: 'mayCampaign', target: 'preCandidate' }, //    split vote or lost: retry (§5.2)
      { target: 'follower' },
    ],
    persisted: { guard: 'isOwnVote', actions: 'countOwnVote' },
    RequestVoteResponse: [
      updateTerm,
      dropStale,
      { guard: 'isGranted', actions: 'countVote' },
      { actions: 'countRefusal' },
    ],
    AppendEntriesRequest: [
      updateTerm,
      { guard: 'isStale', actions: 'rejectAppend' },
      { target: 'follower', actions: 'readAgain' }, //        another server won this term (§5.2)
    ],
    InstallSnapshotRequest: [
      updateTerm,
      { guard: 'isStale', actions: 'rejectSnapshot' },
      { target: 'follower', actions: 'readAgain' },
    ],
    RequestVoteRequest: [updateTerm, { actions: 'refuseVote' }], // a candidate voted for itself
    PreVoteRequest: [
      { guard: 'mayGrantPreVote', actions: 'grantPreVote' },
      { actions: 'refusePreVote' },
    ],
    PreVoteResponse: [updateTerm, { actions: 'ignore' }],
    AppendEntriesResponse: [updateTerm, dropStale],
    InstallSnapshotResponse: [updateTerm, dropStale],
    TimeoutNowRequest: [updateTerm, { actions: 'ignore' }], // an election is already running
  },
});

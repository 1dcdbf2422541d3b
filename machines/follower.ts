/** The follower role: responds to candidates and leaders, and sends no requests (§5.2). */
import { raft, updateTerm } from './raft.js';

export const follower = raft.createStateConfig({
  entry: 'restartElectionTimer',
  on: {
    'timer.election': [
      { guard: 'isInGrace', actions: 'waitOutGrace' }, //     the leader may be blocked
      { guard: 'mayCampaign', target: 'preCandidate' },
      { actions: 'restartElectionTimer' }, //                 cannot campaign (thesis §4.2.1)
    ],
    AppendEntriesRequest: [
      updateTerm,
      { guard: 'isStale', actions: 'rejectAppend' }, //       (Figure 2, AppendEntries 1)
      { guard: 'hasNoRoom', actions: 'hearLeaderOnly' }, //   disk full: do not respond
      { guard: 'logOk', actions: 'acceptEntries' }, //        (Figure 2, AppendEntries 3 to 5)
      { actions: 'askForEarlierEntries' }, //                 log mismatch (AppendEntries 2, §5.3)
    ],
    RequestVoteRequest: [
      { guard: 'isDisturbing', actions: 'ignore' }, //        the leader is alive (thesis §4.2.3)
      updateTerm,
      { guard: 'mayGrantVote', actions: 'grantVote' }, //     (Figure 2, RequestVote 2; §5.4.1)
      { actions: 'refuseVote' }, //                           (Figure 2, RequestVote 1)
    ],
    PreVoteRequest: [
      { guard: 'isInGrace', actions: 'ignore' },
      { guard: 'hearsFromLeader', actions: 'refusePreVote' }, // (thesis §9.6)
      { guard: 'mayGrantPreVote', actions: 'grantPreVote' }, // term and vote stay unchanged
      { actions: 'refusePreVote' },
    ],
    InstallSnapshotRequest: [
      updateTerm,
      { guard: 'isStale', actions: 'rejectSnapshot' }, //     (Figure 13, step 1)
      { guard: 'isCovered', actions: 'acknowledgeSnapshot' }, // its entries are already committed
      { guard: 'isWantedChunk', actions: 'takeChunk' }, //    (Figure 13, steps 2 to 4)
      { actions: 'askForChunk' }, //                          wrong chunk: ask for the right one
    ],
    TimeoutNowRequest: [
      updateTerm,
      { guard: 'isStale', actions: 'ignore' },
      { guard: 'mayCampaign', target: 'candidate' }, //       leadership transfer skips pre-vote
    ],
    entryBlocked: { actions: ['beginGrace', 'restartElectionTimer'] },
    pieceArrived: { guard: 'isOfLeader', actions: 'waitOn' }, // counts as a heartbeat
    connectionEnded: { guard: 'isOfLeader', actions: 'waitNoLonger' }, // the leader is down
    RequestVoteResponse: [updateTerm], //                     late response to a past election
    PreVoteResponse: [updateTerm],
    AppendEntriesResponse: [updateTerm],
    InstallSnapshotResponse: [updateTerm],
  },
});

/** The leader role: appends entries, replicates them and advances the commit index (§5.3, §5.4). */
import { dropStale, raft, updateTerm } from './raft.js';

/** After a blocking entry, silent followers may only be slower at applying it. */
const waitInGrace = { guard: 'awaitsQuorumInGrace', actions: 'sendHeartbeats' } as const;

/** Steps down if no quorum responds, since a newer leader may exist (thesis §6.2). */
const checkQuorum = {
  guard: 'hasLostQuorum',
  target: '#raft.follower',
  actions: 'stepDown',
} as const;

export const leader = raft.createStateConfig({
  entry: 'becomeLeader',
  exit: 'leaveOffice',
  initial: 'establishing',
  states: {
    establishing: { always: { guard: 'hasCommittedNoOp', target: 'serving' } }, // (§5.4.2, §8)
    serving: {
      on: {
        TransferLeadership: { guard: 'mayTransfer', target: 'transferring' },
        ChangeMembers: { guard: 'mayChange', actions: 'changeMembers' }, // (§6)
        'timer.heartbeat': [
          waitInGrace,
          checkQuorum,
          {
            guard: 'shouldHandOver', //                       disk unhealthy, or server removed
            target: 'transferring',
            actions: 'sendHeartbeats',
          },
          { guard: 'isChangeDue', actions: ['continueChange', 'sendHeartbeats'] }, // (§6)
          { guard: 'mayResumeTick', actions: ['proposeTick', 'sendHeartbeats'] },
        ],
      },
    },
    transferring: {
      entry: 'startTransfer', //                              (thesis §3.10)
      exit: 'endTransfer',
      on: {
        ClientRequest: { actions: 'ignore' }, //              let the transfer target catch up
        tickDue: { actions: 'postponeTick' },
        'timer.heartbeat': [
          waitInGrace,
          checkQuorum,
          { guard: 'isTransferOverdue', target: 'serving', actions: 'sendHeartbeats' },
        ],
      },
    },
  },
  on: {
    ClientRequest: { actions: 'clientRequest' },
    ReadRequest: [
      { guard: 'holdsLease', actions: 'confirmByLease' }, //  (thesis §6.4.1)
      { actions: 'startReadRound' }, //                       (§8, thesis §6.4)
    ],
    'timer.heartbeat': [waitInGrace, checkQuorum, { actions: 'sendHeartbeats' }],
    heartbeatOverdue: { actions: 'showLife' }, //             after a pause, skip the quorum check
    entryBlocked: { actions: ['beginGrace', 'sendHeartbeats'] },
    tickDue: [{ guard: 'isDiskFull', actions: 'postponeTick' }, { actions: 'proposeTick' }],
    persisted: { guard: 'isOfThisTerm', actions: 'recordOwnMatch' },
    AppendEntriesResponse: [
      updateTerm,
      dropStale,
      { guard: 'isRefusal', actions: 'backTrack' }, //        (§5.3)
      { actions: 'recordMatch' }, //                          (§5.3, §5.4.2)
    ],
    InstallSnapshotResponse: [
      updateTerm,
      dropStale,
      { guard: 'isInstalled', actions: 'recordInstall' }, //  resume with AppendEntries
      { actions: 'sendNextChunk' }, //                        (§7)
    ],
    AppendEntriesRequest: [updateTerm, { actions: 'rejectAppend' }],
    InstallSnapshotRequest: [updateTerm, { actions: 'rejectSnapshot' }],
    RequestVoteRequest: [
      { guard: 'isDisturbingQuorum', actions: 'ignore' }, //  still has a quorum (thesis §4.2.3)
      updateTerm,
      { actions: 'refuseVote' },
    ],
    PreVoteRequest: [
      { guard: 'isInGrace', actions: 'ignore' },
      { guard: 'hearsFromQuorum', actions: 'refusePreVote' },
      { guard: 'mayGrantPreVote', actions: 'grantPreVote' },
      { actions: 'refusePreVote' },
    ],
    RequestVoteResponse: [updateTerm, { actions: 'ignore' }], // the election is already won
    PreVoteResponse: [updateTerm, { actions: 'ignore' }],
    TimeoutNowRequest: [updateTerm, { actions: 'ignore' }],
    snapshotStored: { actions: 'ignore' }, //                 a leader has all committed entries
  },
});

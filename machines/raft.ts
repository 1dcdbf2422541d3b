/**
 * Defines the XState `setup` that all roles share. It lists every guard and action, named as in the
 * paper (Figure 2) or raft.tla. The implementations are in `rules/`.
 */
import { raise, setup } from 'xstate';
import * as election from './rules/election.js';
import * as following from './rules/following.js';
import * as grace from './rules/grace.js';
import * as leading from './rules/leading.js';
import * as membership from './rules/membership.js';
import { noteSaved } from './rules/persistence.js';
import * as reading from './rules/reads.js';
import * as snapshots from './rules/snapshots.js';
import * as terms from './rules/terms.js';
import * as ticks from './rules/ticks.js';
import * as transfer from './rules/transfer.js';
import type { EventOf, ServerContext, ServerEvent, ServerInput } from './state/context.js';
import type { Effect } from './state/effects.js';
import type { Message } from './state/messages.js';
import { rule } from './xstate/rule.js';

interface GuardArguments {
  readonly context: ServerContext;
  readonly event: ServerEvent;
}

/** Wraps a predicate as an XState guard, for use only on transitions for the event type `T`. */
function guardFor<T extends ServerEvent['type']>(
  predicate: (context: ServerContext, event: EventOf<T>) => boolean,
) {
  return ({ context, event }: GuardArguments) => predicate(context, event as EventOf<T>);
}

export const raft = setup({
  types: {
    context: {} as ServerContext,
    events: {} as ServerEvent,
    input: {} as ServerInput,
  },
  guards: {
    // Guards on terms (§5.1)
    isNewerTerm: guardFor<Message['type']>((context, event) => event.term > context.currentTerm),
    isStale: guardFor<Message['type']>((context, event) => event.term < context.currentTerm),

    // Guards for AppendEntries (Figure 2)
    logOk: guardFor<'AppendEntriesRequest'>(following.logOk),
    isOfLeader: guardFor<'pieceArrived' | 'connectionEnded'>(
      (context, event) => event.from === context.leaderId,
    ),
    hasNoRoom: guardFor<'AppendEntriesRequest'>(
      (context, event) => context.disk === 'full' && event.entries.length > 0,
    ),
    isRefusal: guardFor<'AppendEntriesResponse'>((_, event) => !event.success),

    // Guards for elections (§5.2, §5.4.1)
    mayCampaign: ({ context }) => election.mayCampaign(context),
    isInGrace: guardFor<'timer.election' | 'PreVoteRequest'>(grace.isInGrace),
    hearsFromLeader: guardFor<'PreVoteRequest'>(election.hearsFromLeader),
    hearsFromQuorum: guardFor<'PreVoteRequest'>(election.hearsFromQuorum),
    isDisturbing: guardFor<'RequestVoteRequest'>(
      (context, event) => !event.isTransfer && election.isWaitingForLeader(context, event),
    ),
    isDisturbingQuorum: guardFor<'RequestVoteRequest'>(
      (context, event) => !event.isTransfer && election.hearsFromQuorum(context, event),
    ),
    mayGrantVote: guardFor<'RequestVoteRequest'>(
      (context, event) =>
        election.canVoteFor(context, event) && election.isUpToDate(context, event),
    ),
    mayGrantPreVote: guardFor<'PreVoteRequest'>(
      (context, event) => event.term > context.currentTerm && election.isUpToDate(context, event),
    ),
    isGranted: guardFor<'RequestVoteResponse'>((_, event) => event.voteGranted),
    isForThisPreVote: guardFor<'PreVoteResponse'>(
      (context, event) => event.voteGranted && event.forTerm === context.currentTerm + 1,
    ),
    hasMajority: ({ context }) => election.hasMajority(context),
    cannotWin: ({ context }) => election.cannotWin(context),

    // Guards for snapshots (§7, Figure 13)
    isCovered: guardFor<'InstallSnapshotRequest'>(snapshots.isCovered),
    isWantedChunk: guardFor<'InstallSnapshotRequest'>(snapshots.isWantedChunk),
    isStoringChunk: guardFor<'chunkStored'>(snapshots.isStoringChunk),
    isInstalled: guardFor<'InstallSnapshotResponse'>((_, event) => event.isInstalled),

    // Guards for the leader (§8, thesis §3.10, §6.2, §6.4)
    hasLostQuorum: guardFor<'timer.heartbeat'>(election.hasLostQuorum),
    awaitsQuorumInGrace: guardFor<'timer.heartbeat'>(
      (context, event) => grace.isInGrace(context, event) && election.hasLostQuorum(context, event),
    ),
    isDiskFull: ({ context }) => context.disk === 'full',
    mayResumeTick: ({ context }) => ticks.mayResumeTick(context),
    holdsLease: guardFor<'ReadRequest'>(reading.holdsLease),
    mayTransfer: guardFor<'TransferLeadership'>(transfer.mayTransfer),
    shouldHandOver: guardFor<'timer.heartbeat'>(transfer.shouldHandOver),
    isTransferOverdue: guardFor<'timer.heartbeat'>(transfer.isTransferOverdue),

    // Guards for membership changes (§6)
    mayChange: guardFor<'ChangeMembers'>(membership.mayChange),
    isChangeDue: guardFor<'timer.heartbeat'>(membership.isChangeDue),

    // Guards for completed disk writes
    isOwnVote: guardFor<'persisted'>((context, event) => event.number >= context.voteNumber),
    isOfThisTerm: guardFor<'persisted'>(
      (context, event) => event.number >= context.leadership!.noOpWrite,
    ),
    hasCommittedNoOp: ({ context }) => context.commitIndex >= context.leadership!.noOpIndex,
  },
  actions: {
    /** A placeholder action that carries effects. `createStepper` overrides it to collect them. */
    perform: (_args, _params: { effects: readonly Effect[] }) => {},
    /** Raises the event again, so that the target state handles it. */
    readAgain: raise(({ event }: GuardArguments) => event),

    updateTerm: rule(terms.updateTerm),
    ignore: rule(terms.ignore),
    restartElectionTimer: rule(terms.restartElectionTimer),
    waitOutGrace: rule(grace.waitOutGrace),
    beginGrace: rule(grace.beginGrace),

    startPreVote: rule(election.startPreVote),
    startElection: rule(election.startElection),
    countOwnVote: rule(election.countOwnVote),
    countVote: rule(election.countVote),
    countRefusal: rule(election.countRefusal),
    retrySoon: rule(election.retrySoon),
    grantVote: rule(election.grantVote),
    refuseVote: rule(election.refuseVote),
    grantPreVote: rule(election.grantPreVote),
    refusePreVote: rule(election.refusePreVote),

    rejectAppend: rule(following.rejectAppend),
    hearLeaderOnly: rule(following.hearLeaderOnly),
    waitOn: rule(following.waitOn),
    waitNoLonger: rule(following.waitNoLonger),
    acceptEntries: rule(following.acceptEntries),
    askForEarlierEntries: rule(following.askForEarlierEntries),

    becomeLeader: rule(leading.becomeLeader),
    leaveOffice: rule(leading.leaveOffice),
    clientRequest: rule(leading.clientRequest),
    sendHeartbeats: rule(leading.sendHeartbeats),
    showLife: rule(leading.showLife),
    recordMatch: rule(leading.recordMatch),
    recordOwnMatch: rule(leading.recordOwnMatch),
    backTrack: rule(leading.backTrack),
    startReadRound: rule(reading.startReadRound),
    confirmByLease: rule(reading.confirmByLease),
    proposeTick: rule(ticks.proposeTick),
    postponeTick: rule(ticks.postponeTick),
    stepDown: rule(leading.stepDown),

    startTransfer: rule(transfer.startTransfer),
    endTransfer: rule(transfer.endTransfer),

    changeMembers: rule(membership.changeMembers),
    continueChange: rule(membership.continueChange),

    compactLog: rule(snapshots.compactLog),
    recordInstall: rule(snapshots.recordInstall),
    sendNextChunk: rule(snapshots.sendNextChunk),
    rejectSnapshot: rule(snapshots.rejectSnapshot),
    acknowledgeSnapshot: rule(snapshots.acknowledgeSnapshot),
    takeChunk: rule(snapshots.takeChunk),
    askForChunk: rule(snapshots.askForChunk),
    acknowledgeChunk: rule(snapshots.acknowledgeChunk),
    installSnapshot: rule(snapshots.installSnapshot),
    abandonInstallation: rule(snapshots.abandonInstallation),

    noteSaved: rule(noteSaved),
    noteDisk: rule(terms.noteDisk),
    notePace: rule(terms.notePace),
  },
});

/** On a newer term, become a follower and handle the message again (raft.tla UpdateTerm). */
export const updateTerm = {
  guard: 'isNewerTerm',
  target: 'follower',
  actions: ['updateTerm', 'readAgain'],
} as const;

/** Drops a response from an older term (raft.tla DropStaleResponse). */
export const dropStale = { guard: 'isStale', actions: 'ignore' } as const;

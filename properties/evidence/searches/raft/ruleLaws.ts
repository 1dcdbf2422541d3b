/**
 * Invariants that check a rule of the protocol in the step that must obey it. A broken rule harms a
 * client only if further faults follow, so these fail in far more runs than the checks of results.
 *
 * They are not among `allLaws`, because a user's variant of the statechart may have other rules.
 */
import type { ServerStep } from '../../../../actors/serverActor.js';
import { followerTimer } from '../../../../machines/rules/timeouts.js';
import type { ServerContext } from '../../../../machines/state/context.js';
import type { ServerId } from '../../../../machines/state/entry.js';
import { leaseMsOf, type Message } from '../../../../machines/state/messages.js';
import { leaseMsMax } from '../../../../machines/state/settings.js';
import type { Law } from '../../../../sim/law.js';

/** Returns a violation. It calls `applies` whenever the rule has something to check. */
type StepCheck = (step: ServerStep, applies: () => void) => string | undefined;

/** Each server gets a check of its own, which also sees its restarts, as steps without an event. */
function ruleLaw(name: string, sentence: string, createCheck: () => StepCheck): Law {
  const situation = `the rule ${name} applied`;
  return {
    name,
    sentence,
    watch() {
      const checks = new Map<ServerId, StepCheck>();
      const sometimes = { [situation]: 0 };
      const applies = (): void => {
        sometimes[situation]!++;
      };
      const onStep = (id: ServerId, step: ServerStep): string | undefined => {
        if (!checks.has(id)) checks.set(id, createCheck());
        const problem = checks.get(id)!(step, applies);
        return problem && `${id} ${problem}`;
      };
      return { sometimes, step: onStep, started: onStep };
    },
  };
}

function sent<T extends Message['type']>(
  { effects }: ServerStep,
  type: T,
): Extract<Message, { type: T }> | undefined {
  for (const effect of effects)
    if (effect.type === 'send' && effect.message.type === type)
      return effect.message as Extract<Message, { type: T }>;
  return undefined;
}

/** Whether the server and the peers that agree are a majority of each set of voters. */
function hasMajority(
  { id, configuration }: ServerContext,
  agrees: (peer: ServerId) => boolean,
): boolean {
  return configuration.voters.every(
    (voters) => voters.filter((voter) => voter === id || agrees(voter)).length > voters.length / 2,
  );
}

/** Each successful AppendEntriesResponse grants a lease, and a transfer ends it (thesis §6.4.1). */
const leasesAreKept = ruleLaw(
  'Leases Are Kept',
  'A server neither campaigns nor votes within a lease that it has granted.',
  () => {
    let [endMs, survivesRestart] = [0, false];
    return (step, applies) => {
      const { event, after } = step;
      const { settings, currentTerm } = after.context;
      if (event === undefined) {
        // A server with a new data folder knows of no leader.
        if (!survivesRestart || currentTerm <= 1) endMs = 0;
        return undefined;
      }
      const isTransfer =
        event.type === 'TimeoutNowRequest' ||
        (event.type === 'RequestVoteRequest' && event.isTransfer);
      if (isTransfer && event.term >= step.before!.context.currentTerm) endMs = 0;
      const response = sent(step, 'AppendEntriesResponse');
      if (response?.success === true) {
        const leaseMs = Math.min(leaseMsOf(response), leaseMsMax);
        endMs = Math.max(endMs, event.atMs + leaseMs * (1 - settings.clockDriftPercentMax / 100));
        // The simulator skips the wait after a restart if the cluster does not read by leases.
        survivesRestart = settings.leaseReads;
      }
      // The only voter has no leader that could hold a lease.
      if (event.atMs >= endMs || hasMajority(after.context, () => false)) return undefined;
      applies();
      const campaigns = sent(step, 'PreVoteRequest') ?? sent(step, 'RequestVoteRequest');
      // A repeated vote for the leader itself takes nothing from that leader.
      const votes =
        sent(step, 'RequestVoteResponse')?.voteGranted &&
        currentTerm > after.context.leaderContactTerm;
      const preVotes = sent(step, 'PreVoteResponse')?.voteGranted;
      if (!campaigns && !votes && !preVotes) return undefined;
      return `${campaigns ? 'campaigns' : 'votes'} ${endMs - event.atMs} ms before its lease ends`;
    };
  },
);

/** A long entry extends a leader's wait by at most this many election timeouts. */
const graceTimeoutsMax = 5;

const leadersStepDown = ruleLaw(
  'Leaders Need a Quorum',
  'A leader steps down if no majority has responded for an election timeout (thesis §6.2).',
  () => {
    const contactsMs = new Map<ServerId, number>();
    let graceEndMs = 0;
    return ({ event, before, after: { context } }, applies) => {
      if (event === undefined) return undefined;
      const { leadership, settings, currentTerm, earlierLeaseEndMs } = context;
      const { atMs } = event;
      if (event.type === 'entryBlocked') {
        const graceMs = Math.min(event.ms, graceTimeoutsMax * settings.electionTimeoutMaxMs);
        graceEndMs = Math.max(graceEndMs, atMs + graceMs);
      }
      if (leadership === undefined) return undefined;
      // The wait for a peer begins with the election, or when the peer is added.
      for (const peer in leadership.progress)
        if (before!.context.leadership?.progress[peer] === undefined) contactsMs.set(peer, atMs);
      const isResponse =
        event.type === 'AppendEntriesResponse' || event.type === 'InstallSnapshotResponse';
      if (isResponse && event.term === currentTerm) contactsMs.set(event.from, atMs);
      if (event.type !== 'timer.heartbeat' || atMs < Math.max(graceEndMs, earlierLeaseEndMs))
        return undefined;
      applies();
      // One more heartbeat covers the time that a leader allows for the bytes in flight.
      const limitMs = followerTimer(context).maxMs + settings.heartbeatMs;
      if (hasMajority(before!.context, (peer) => atMs - contactsMs.get(peer)! <= limitMs))
        return undefined;
      return `still leads, although no majority has responded for ${limitMs} ms`;
    };
  },
);

const electionsNeedMajorities = ruleLaw(
  'Elections Need Majorities',
  'A candidate needs a majority of pre-votes or a TimeoutNow. A leader needs a majority of votes.',
  () => {
    const [preVoteTerms, voteTerms] = [new Map<ServerId, number>(), new Map<ServerId, number>()];
    return (step, applies) => {
      const {
        event,
        before,
        after: { context },
      } = step;
      if (event === undefined) return undefined;
      const term = before!.context.currentTerm;
      if (event.type === 'PreVoteResponse' && event.voteGranted && event.forTerm === term + 1)
        preVoteTerms.set(event.from, event.forTerm);
      if (event.type === 'RequestVoteResponse' && event.voteGranted && event.term === term)
        voteTerms.set(event.from, term);
      const wins = context.leadership !== undefined && before!.context.leadership === undefined;
      const campaigns = context.currentTerm > term && context.votedFor === context.id;
      if (!wins && !(campaigns && event.type !== 'TimeoutNowRequest')) return undefined;
      applies();
      const terms = wins ? voteTerms : preVoteTerms;
      if (hasMajority(before!.context, (peer) => terms.get(peer) === context.currentTerm))
        return undefined;
      return `${wins ? 'leads' : 'campaigns in'} term ${context.currentTerm} without a majority`;
    };
  },
);

const electionRestriction = ruleLaw(
  'Election Restriction',
  'A server votes only for a candidate whose log is at least as up-to-date as its own (§5.4.1).',
  () => (step, applies) => {
    const { event, after } = step;
    if (event?.type !== 'RequestVoteRequest' || !sent(step, 'RequestVoteResponse')?.voteGranted)
      return undefined;
    applies();
    const { lastTerm, lastIndex } = after.context.log;
    if ((event.lastLogTerm - lastTerm || event.lastLogIndex - lastIndex) >= 0) return undefined;
    return `votes for ${event.from}, whose log is behind entry ${lastIndex} of term ${lastTerm}`;
  },
);

const commitsOwnTerm = ruleLaw(
  'Commits Need the Current Term',
  'A leader advances its commit index only to an entry of its own term (§5.4.2).',
  () =>
    ({ before, after }, applies) => {
      const { leadership, commitIndex, log, currentTerm } = after.context;
      if (leadership === undefined || commitIndex <= before!.context.commitIndex) return undefined;
      applies();
      const term = log.termAt(commitIndex);
      return term === currentTerm
        ? undefined
        : `commits entry ${commitIndex} of term ${term} in term ${currentTerm}`;
    },
);

const transfersEnd = ruleLaw(
  'Transfers End',
  'A transfer blocks commands, and is aborted after an election timeout (thesis §3.10).',
  () => {
    let startMs = 0;
    return ({ event, before, after }, applies) => {
      const { leadership, log, settings, graceEndMs, earlierLeaseEndMs } = after.context;
      if (event === undefined || leadership?.transfer === undefined) return undefined;
      if (before!.context.leadership?.transfer === undefined) startMs = event.atMs;
      applies();
      if (event.type === 'ClientRequest' && log.lastIndex > before!.context.log.lastIndex)
        return `appends entry ${log.lastIndex} during a transfer`;
      const endMs = Math.max(
        startMs + settings.electionTimeoutMaxMs,
        graceEndMs,
        earlierLeaseEndMs,
      );
      if (event.type !== 'timer.heartbeat' || event.atMs <= endMs + 1) return undefined;
      return `has been transferring for ${event.atMs - startMs} ms`;
    };
  },
);

export const ruleLaws: readonly Law[] = [
  leasesAreKept,
  leadersStepDown,
  electionsNeedMajorities,
  electionRestriction,
  commitsOwnTerm,
  transfersEnd,
];

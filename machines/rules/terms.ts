/** Rules shared by all roles: term changes (§5.1), the election timer, and health updates. */

import { invariant } from '../basics/invariant.js';
import type { EventOf, RuleResult, ServerContext } from '../state/context.js';
import type { Message } from '../state/messages.js';
import { isQuorum } from '../state/quorum.js';
import { isWaitingForLeader } from './election.js';
import { persistVote } from './persistence.js';
import { electionResultTimer, followerTimer } from './timeouts.js';

/** Adopts a message's newer term, and clears the vote and the leader (raft.tla UpdateTerm). */
export function updateTerm(context: ServerContext, event: Message): RuleResult {
  invariant(event.term > context.currentTerm, 'Monotonic Term');
  const write = persistVote(context, event.term, undefined);
  return {
    patch: {
      currentTerm: event.term,
      votedFor: undefined,
      leaderId: undefined,
      writeNumber: write.number,
      voteNumber: write.number,
      ...(event.type === 'RequestVoteRequest' && withoutStickiness(context, event)),
    },
    effects: [write],
  };
}

/**
 * A server that adopts a candidate's term must also answer that candidate. It had given up on its
 * leader, but its timeout may have grown since, so that the last contact would look recent again.
 */
function withoutStickiness(
  context: ServerContext,
  event: EventOf<'RequestVoteRequest'>,
): RuleResult['patch'] {
  if (event.isTransfer || !isWaitingForLeader(context, event)) return {};
  const never = Number.NEGATIVE_INFINITY;
  return { leaderContactMs: never, graceEndMs: never, earlierLeaseEndMs: never };
}

/**
 * Restarts a follower's election timer (§5.2). If the follower has voted, the timeout allows time
 * for the election to finish. A healthy server that is a quorum by itself campaigns immediately.
 */
export function restartElectionTimer(context: ServerContext): RuleResult {
  const { id, configuration, disk, leaderId, votedFor } = context;
  const isSoleVoter = disk === 'ok' && isQuorum(configuration.voters, (voter) => voter === id);
  const hasVoted = leaderId === undefined && votedFor !== undefined;
  const timer = hasVoted ? electionResultTimer(context) : followerTimer(context);
  const effects = [isSoleVoter ? { ...timer, minMs: 0, maxMs: 0 } : timer];
  return { patch: { askingSinceMs: undefined }, effects };
}

/** Drops a message that is stale or would disrupt a live leader (raft.tla DropStaleResponse). */
export function ignore(_context: ServerContext, _event: EventOf<Message['type']>): RuleResult {
  return noChange;
}

export function noteDisk(_context: ServerContext, { disk }: EventOf<'diskChanged'>): RuleResult {
  return { patch: { disk }, effects: [] };
}

export function notePace({ pace }: ServerContext, event: EventOf<'paceMeasured'>): RuleResult {
  const { syncMs, pauseMs, crowdMs } = event;
  return { patch: { pace: { ...pace, syncMs, pauseMs, crowdMs } }, effects: [] };
}

export const noChange: RuleResult = { patch: {}, effects: [] };

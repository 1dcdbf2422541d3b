/** Election rules (§5.2, §5.4.1), with pre-vote and leader stickiness (thesis §9.6, §4.2.3). */

import { invariant } from '../basics/invariant.js';
import { serversOf } from '../state/configuration.js';
import type { EventOf, RuleResult, ServerContext } from '../state/context.js';
import type { Send } from '../state/effects.js';
import type { ServerId } from '../state/entry.js';
import type { Message } from '../state/messages.js';
import { isLost, isQuorum } from '../state/quorum.js';
import { isInGrace } from './grace.js';
import { persistVote, savedIndexPatch, send, sendAfterWrite } from './persistence.js';
import { electionResultTimer, estimatedElectionMs, followerTimer, retryTimer } from './timeouts.js';

// ---- candidate side

/** Sends PreVote requests to all peers without changing the term (thesis §9.6). */
export function startPreVote(
  context: ServerContext,
  { atMs }: { readonly atMs: number },
): RuleResult {
  const { id, currentTerm, log, askingSinceMs = atMs } = context;
  const request: Message = {
    type: 'PreVoteRequest',
    from: id,
    atMs: 0,
    term: currentTerm + 1,
    lastLogIndex: log.lastIndex,
    lastLogTerm: log.lastTerm,
  };
  return {
    patch: { leaderId: undefined, votesGranted: [id], votesRefused: [], askingSinceMs },
    effects: [retryTimer(context), ...broadcast(context, request, context.voteNumber)],
  };
}

/** Increments the term and votes for itself. Requests votes once both are durable (§5.2). */
export function startElection(
  context: ServerContext,
  event: { readonly type: string; readonly atMs: number },
): RuleResult {
  const { id, log } = context;
  const currentTerm = context.currentTerm + 1;
  const campaigns = context.campaigns + 1;
  const pace = { ...context.pace, roundTripMs: roundTripMs(context, event.atMs) };
  const write = persistVote(context, currentTerm, id);
  const request: Message = {
    type: 'RequestVoteRequest',
    from: id,
    atMs: 0,
    term: currentTerm,
    lastLogIndex: log.lastIndex,
    lastLogTerm: log.lastTerm,
    isTransfer: event.type === 'TimeoutNowRequest',
  };
  return {
    patch: {
      currentTerm,
      votedFor: id,
      leaderId: undefined,
      votesGranted: [],
      votesRefused: [],
      campaigns,
      askingSinceMs: undefined,
      hasYielded: false,
      pace,
      writeNumber: write.number,
      voteNumber: write.number,
    },
    effects: [
      write,
      electionResultTimer({ ...context, campaigns, pace }),
      ...broadcast(context, request, write.number),
    ],
  };
}

/** Estimates the round-trip time from the pre-vote's duration, capped to exclude outages. */
function roundTripMs({ askingSinceMs, pace, settings }: ServerContext, nowMs: number): number {
  if (askingSinceMs === undefined) return pace.roundTripMs;
  return Math.min(nowMs - askingSinceMs, settings.electionTimeoutMinMs);
}

/** Counts the candidate's own vote, once it is durable. */
export function countOwnVote(context: ServerContext, event: EventOf<'persisted'>): RuleResult {
  const votesGranted = withId(context.votesGranted, context.id);
  return { patch: { ...savedIndexPatch(context, event), votesGranted }, effects: [] };
}

/** Counts a granted vote, once for each voter (raft.tla HandleRequestVoteResponse). */
export function countVote(context: ServerContext, event: Message): RuleResult {
  return { patch: { votesGranted: withId(context.votesGranted, event.from) }, effects: [] };
}

export function countRefusal(context: ServerContext, event: Message): RuleResult {
  return { patch: { votesRefused: withId(context.votesRefused, event.from) }, effects: [] };
}

export function hasMajority({ configuration, votesGranted }: ServerContext): boolean {
  return isQuorum(configuration.voters, (id) => votesGranted.includes(id));
}

export function cannotWin({ configuration, votesRefused }: ServerContext): boolean {
  return isLost(configuration.voters, (id) => votesRefused.includes(id));
}

/** Schedules the next attempt after a lost election, with a short random delay (§5.2). */
export function retrySoon(context: ServerContext): RuleResult {
  return { patch: {}, effects: [retryTimer(context)] };
}

// ---- voter side

/** Whether the candidate's log is at least as up-to-date as this server's (§5.4.1). */
export function isUpToDate(
  { log }: ServerContext,
  event: { readonly lastLogIndex: number; readonly lastLogTerm: number },
): boolean {
  return (
    event.lastLogTerm > log.lastTerm ||
    (event.lastLogTerm === log.lastTerm && event.lastLogIndex >= log.lastIndex)
  );
}

/** Whether this server has voted for no other candidate in this term (Figure 2, RequestVote 2). */
export function canVoteFor(context: ServerContext, event: EventOf<'RequestVoteRequest'>): boolean {
  if (event.term !== context.currentTerm) return false;
  return context.votedFor === undefined || context.votedFor === event.from;
}

/** Grants the vote, and responds once the vote is durable (raft.tla HandleRequestVoteRequest). */
export function grantVote(
  context: ServerContext,
  event: EventOf<'RequestVoteRequest'>,
): RuleResult {
  if (context.votedFor === event.from) {
    return {
      patch: {},
      effects: [
        voteResponse(context, event.from, true, context.writeNumber),
        electionResultTimer(context),
      ],
    };
  }
  invariant(context.votedFor === undefined, 'Election Safety', 'a second vote in one term');
  const write = persistVote(context, context.currentTerm, event.from);
  return {
    patch: {
      votedFor: event.from,
      campaigns: 0,
      writeNumber: write.number,
      voteNumber: write.number,
    },
    effects: [
      write,
      voteResponse(context, event.from, true, write.number),
      electionResultTimer(context),
    ],
  };
}

export function refuseVote(
  context: ServerContext,
  event: EventOf<'RequestVoteRequest'>,
): RuleResult {
  return { patch: {}, effects: [voteResponse(context, event.from, false, context.writeNumber)] };
}

/**
 * Grants a pre-vote, without persisting anything (thesis §9.6). On a slow cluster, the server also
 * delays its own campaign, so that the two servers do not split the vote.
 */
export function grantPreVote(context: ServerContext, event: EventOf<'PreVoteRequest'>): RuleResult {
  const response = preVoteResponse(context, event, true);
  if (!shouldYield(context)) return { patch: {}, effects: [response] };
  return { patch: { hasYielded: true }, effects: [response, electionResultTimer(context)] };
}

/**
 * Whether to delay this server's own campaign in favour of a pre-candidate. If an election takes
 * longer than the random delay between candidates, votes would split repeatedly. A server that is
 * not campaigning therefore waits for the result. It does so only once, so that a pre-candidate
 * that cannot win does not block all other servers.
 */
function shouldYield(context: ServerContext): boolean {
  const { leadership, askingSinceMs, hasYielded, settings } = context;
  if (leadership !== undefined || askingSinceMs !== undefined || hasYielded) return false;
  return estimatedElectionMs(context) > settings.retryMinMs;
}

export function refusePreVote(
  context: ServerContext,
  event: EventOf<'PreVoteRequest'>,
): RuleResult {
  return { patch: {}, effects: [preVoteResponse(context, event, false)] };
}

/**
 * Whether this follower has heard from the leader within the minimum election timeout (leader
 * stickiness, thesis §4.2.3). That timeout is scaled by measured latencies.
 */
export function hearsFromLeader(context: ServerContext, event: { readonly atMs: number }): boolean {
  return event.atMs - context.leaderContactMs < followerTimer(context).minMs;
}

/** Whether this follower must ignore a candidate, because its leader may be alive. */
export function isWaitingForLeader(
  context: ServerContext,
  event: { readonly atMs: number },
): boolean {
  return hearsFromLeader(context, event) || isInGrace(context, event);
}

/** Whether a quorum has responded to this leader within the minimum election timeout. */
export function hearsFromQuorum(context: ServerContext, event: { readonly atMs: number }): boolean {
  return hasQuorumRespondedSince(context, event.atMs - context.settings.electionTimeoutMinMs);
}

/** Whether no quorum has responded to this leader for a maximum election timeout (thesis §6.2). */
export function hasLostQuorum(context: ServerContext, event: { readonly atMs: number }): boolean {
  return !hasQuorumRespondedSince(context, event.atMs - followerTimer(context).maxMs);
}

/**
 * The assumed worst-case throughput to a follower. In the quorum check, a follower with much data
 * in flight gets extra time to respond, based on this rate. The extra time grows if measurements
 * show that the cluster is slow.
 */
const worstCaseBytesPerMs = 10_000;

function hasQuorumRespondedSince(context: ServerContext, sinceMs: number): boolean {
  const { id, configuration, leadership, settings } = context;
  const slowdownFactor = followerTimer(context).minMs / settings.electionTimeoutMinMs;
  const hasResponded = (other: ServerId) => {
    const { contactMs = sinceMs, bytesInFlight = 0 } = leadership?.progress[other] ?? {};
    return contactMs + Math.floor((slowdownFactor * bytesInFlight) / worstCaseBytesPerMs) > sinceMs;
  };
  return isQuorum(configuration.voters, (other) => other === id || hasResponded(other));
}

/**
 * Whether this server may start an election. The server needs a healthy disk and must be a voter
 * (thesis §4.2.1). A removed server may campaign until its removal commits. It may be the only
 * server that has the removal entry, and the other servers still need its vote (thesis §4.2.2).
 */
export function mayCampaign({ id, configuration, commitIndex, disk }: ServerContext): boolean {
  const { voters, retired, index } = configuration;
  const isVoter = voters.some((voterSet) => voterSet.includes(id));
  return disk === 'ok' && (isVoter || (retired.includes(id) && index > commitIndex));
}

function voteResponse(
  context: ServerContext,
  to: ServerId,
  voteGranted: boolean,
  awaitedWrite: number,
): Send {
  const { id, currentTerm: term } = context;
  return sendAfterWrite(
    to,
    { type: 'RequestVoteResponse', from: id, atMs: 0, term, voteGranted },
    awaitedWrite,
  );
}

function preVoteResponse(
  context: ServerContext,
  request: EventOf<'PreVoteRequest'>,
  voteGranted: boolean,
): Send {
  return send(context, request.from, {
    type: 'PreVoteResponse',
    from: context.id,
    atMs: 0,
    term: context.currentTerm,
    forTerm: request.term,
    voteGranted,
  });
}

function broadcast(
  { id, configuration }: ServerContext,
  message: Message,
  awaitedWrite: number,
): Send[] {
  const others = serversOf(configuration).filter((other) => other !== id);
  return others.map((to) => ({ type: 'send', to, message: { ...message }, awaits: awaitedWrite }));
}

function withId(ids: readonly ServerId[], id: ServerId): readonly ServerId[] {
  return ids.includes(id) ? ids : [...ids, id];
}

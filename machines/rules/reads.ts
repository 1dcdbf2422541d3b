/** Leader rules for linearizable reads without log entries: ReadIndex and leases (thesis §6.4). */

import {
  type EventOf,
  patchContext,
  type RuleResult,
  type ServerContext,
} from '../state/context.js';
import type { Effect } from '../state/effects.js';
import { type Leadership, patchLeadership } from '../state/leadership.js';
import { leaseMsOf } from '../state/messages.js';
import { quorumValue } from '../state/quorum.js';
import { leaseMsMax, type Settings } from '../state/settings.js';
import { heartbeatEffect } from './sending.js';
import { flushDeferredFollowers } from './thriftyReplication.js';

/**
 * Records the read index and starts a heartbeat round to confirm leadership. The commit index may
 * be stale until this term's no-op commits, so the read index is never below the no-op's index.
 */
export function startReadRound(context: ServerContext, event: EventOf<'ReadRequest'>): RuleResult {
  const before = context.leadership!;
  const readIndex = Math.max(context.commitIndex, before.noOpIndex);
  const round = before.round + 1;
  const reads = [...before.reads, { batch: event.batch, round, readIndex }];
  const leadership = patchLeadership(before, { round, reads });
  const nextContext = patchContext(context, { leadership });
  const effects = Object.keys(leadership.progress).map((to) =>
    heartbeatEffect(nextContext, to, event.atMs),
  );
  // Send any entries that were held back for batching, because a follower may need them to serve
  // this read.
  const flushed = flushDeferredFollowers(nextContext, leadership, effects, event.atMs);
  return { patch: { leadership: confirmPendingReads(context, flushed, effects) }, effects };
}

/**
 * Whether the leader holds a lease. A lease exists if a quorum acknowledged a request so recently
 * that no server of that quorum can have voted since. Followers withhold votes for the minimum
 * election timeout after hearing from the leader (thesis §6.4.1). TimeoutNow bypasses that waiting
 * time, so sending TimeoutNow ends the lease.
 */
export function holdsLease(context: ServerContext, event: EventOf<'ReadRequest'>): boolean {
  const { id, configuration, settings } = context;
  const { progress, noOpIndex, hasToldTimeoutNow } = context.leadership!;
  if (!settings.leaseReads || hasToldTimeoutNow) return false;
  if (context.commitIndex < noOpIndex) return false;
  // The only remaining voter would not wait for a removed leader.
  if (!configuration.voters.some((voterSet) => voterSet.includes(id))) return false;
  const leaseMs = ownLeaseMs(settings) * (1 - settings.clockDriftPercentMax / 100);
  const leaseStartMs = quorumValue(configuration.voters, (server) =>
    server === id ? event.atMs : (progress[server]?.answeredSentMs ?? Number.NEGATIVE_INFINITY),
  );
  return event.atMs < leaseStartMs + leaseMs;
}

/**
 * Returns the time from which a success supports the lease. If the follower withholds its vote for
 * less than this leader's lease, the response counts as older by the difference.
 */
export function leaseStartOf(
  { settings }: ServerContext,
  response: EventOf<'AppendEntriesResponse'>,
): number {
  return response.sentMs - Math.max(0, ownLeaseMs(settings) - leaseMsOf(response));
}

function ownLeaseMs({ electionTimeoutMinMs }: Settings): number {
  return Math.min(electionTimeoutMinMs, leaseMsMax);
}

/** Confirms reads at the current commit index. Under a lease no other leader can exist. */
export function confirmByLease(
  { commitIndex }: ServerContext,
  { batch }: EventOf<'ReadRequest'>,
): RuleResult {
  return { patch: {}, effects: [{ type: 'confirmReads', batch, readIndex: commitIndex }] };
}

export function confirmPendingReads(
  { id, configuration }: ServerContext,
  leadership: Leadership,
  effects: Effect[],
): Leadership {
  const { progress, round } = leadership;
  const acknowledgedRound = quorumValue(configuration.voters, (server) =>
    server === id ? round : (progress[server]?.round ?? 0),
  );
  const unconfirmed = leadership.reads.filter((read) => read.round > acknowledgedRound);
  if (unconfirmed.length === leadership.reads.length) return leadership;
  for (const { batch, round: readRound, readIndex } of leadership.reads) {
    if (readRound <= acknowledgedRound) effects.push({ type: 'confirmReads', batch, readIndex });
  }
  return patchLeadership(leadership, { reads: unconfirmed });
}

/**
 * Adaptive election timeouts. A timeout is chosen at random between two bounds (§5.2). The bounds
 * are the configured values, scaled up by measured latencies. Each vote needs an fsync, and an
 * election succeeds only if the votes arrive before the next timeout (§5.6: broadcastTime «
 * electionTimeout).
 *
 * The bounds never fall below the settings, because leader stickiness and leases rely on the
 * minimum timeout.
 */
import type { ServerContext } from '../state/context.js';
import type { SetTimer } from '../state/effects.js';

type TimeoutInputs = Pick<ServerContext, 'settings' | 'pace'>;

/** The maximum factor by which measurements may scale a configured timeout. */
const scaleFactorMax = 10;

/** Returns a follower's election timer. Its timeout allows for late heartbeats on a busy host. */
export function followerTimer({ settings, pace }: TimeoutInputs): SetTimer {
  const { pauseMs, crowdMs, silenceMs } = pace;
  const heartbeatMs = settings.heartbeatMs + pauseMs;
  return electionTimer({ settings }, Math.max(heartbeatMs, crowdMs, silenceMs));
}

/**
 * Updates the longest recent gap between the current leader's messages, for a message that arrives
 * at `nowMs`. The result is capped at the maximum election timeout, since a longer gap may be a
 * partition. Old gaps decay by 1 ms for every 8 ms that pass.
 */
export function longestSilenceMs(context: ServerContext, nowMs: number): number {
  const { pace, settings, leaderContactMs, leaderContactTerm, currentTerm } = context;
  const { electionTimeoutMinMs, electionTimeoutMaxMs } = settings;
  const gapMs = nowMs - leaderContactMs;
  const isShortGap = gapMs <= electionTimeoutMinMs / 2;
  if (isShortGap && pace.silenceMs === 0) return 0;
  const decayedMs = Math.max(0, pace.silenceMs - gapMs / 8);
  if (isShortGap || leaderContactTerm !== currentTerm) return decayedMs;
  return Math.max(Math.min(gapMs, electionTimeoutMaxMs), decayedMs);
}

/**
 * Returns the election timer of a candidate or voter that awaits the election's result. The timeout
 * doubles with each failed election, up to a factor of four, since the peers' disks may be slower
 * than this server's.
 */
export function electionResultTimer(context: ServerContext): SetTimer {
  const backoffFactor = 2 ** Math.min(2, Math.max(0, context.campaigns - 1));
  return electionTimer(context, estimatedElectionMs(context) * backoffFactor, backoffFactor);
}

/** Returns the short timer for retrying a lost election or pre-vote. */
export function retryTimer({ settings }: ServerContext): SetTimer {
  const { retryMinMs: minMs, retryMaxMs: maxMs } = settings;
  return { type: 'setTimer', timer: 'election', minMs, maxMs };
}

/** Estimates an election's duration: a round trip, plus fsync and event-loop lag on each side. */
export function estimatedElectionMs({ pace }: ServerContext): number {
  return 2 * (pace.syncMs + pace.pauseMs) + pace.roundTripMs;
}

/**
 * Returns an election timer whose bounds are scaled up so that the minimum is twice `expectedMs`.
 * The scale factor is at least `scaleFactorMin`, and at most 10.
 */
function electionTimer(
  { settings }: Pick<TimeoutInputs, 'settings'>,
  expectedMs: number,
  scaleFactorMin = 1,
): SetTimer {
  const { electionTimeoutMinMs, electionTimeoutMaxMs } = settings;
  const uncappedFactor = Math.max(scaleFactorMin, (2 * expectedMs) / electionTimeoutMinMs);
  const factor = Math.min(scaleFactorMax, uncappedFactor);
  return {
    type: 'setTimer',
    timer: 'election',
    minMs: Math.ceil(electionTimeoutMinMs * factor),
    maxMs: Math.ceil(electionTimeoutMaxMs * factor),
  };
}

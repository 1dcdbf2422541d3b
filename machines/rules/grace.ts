/**
 * Grace periods, in which a server does not take the silence of its peers for a failure.
 *
 * An entry that blocks one server's event loop blocks the others too, and they may be slower. After
 * such an entry, a server therefore waits as long again: it neither campaigns nor votes, and a
 * leader skips its quorum check. The wait is bounded, because a server cannot tell a long entry
 * from a frozen process.
 *
 * A restarted server waits likewise until any lease that it may have granted has ended.
 */
import type { EventOf, RuleResult, ServerContext } from '../state/context.js';

/** The longest grace period, in maximum election timeouts. */
const graceTimeoutsMax = 5;

export function beginGrace(context: ServerContext, event: EventOf<'entryBlocked'>): RuleResult {
  const graceMs = Math.min(event.ms, graceTimeoutsMax * context.settings.electionTimeoutMaxMs);
  return { patch: { graceEndMs: Math.max(context.graceEndMs, event.atMs + graceMs) }, effects: [] };
}

export function isInGrace(context: ServerContext, { atMs }: { readonly atMs: number }): boolean {
  return atMs < context.graceEndMs || atMs < context.earlierLeaseEndMs;
}

/** Sets the election timer to the end of the grace period, plus the usual random part. */
export function waitOutGrace(
  context: ServerContext,
  { atMs }: EventOf<'timer.election'>,
): RuleResult {
  const { graceEndMs, earlierLeaseEndMs, settings } = context;
  const minMs = Math.ceil(Math.max(graceEndMs, earlierLeaseEndMs) - atMs);
  const maxMs = minMs + Math.ceil(settings.electionTimeoutMaxMs - settings.electionTimeoutMinMs);
  return { patch: {}, effects: [{ type: 'setTimer', timer: 'election', minMs, maxMs }] };
}

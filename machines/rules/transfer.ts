/** Leader rules for handing leadership over to another server (thesis §3.10). */
import { serversOf } from '../state/configuration.js';
import type { EventOf, RuleResult, ServerContext } from '../state/context.js';
import type { Effect } from '../state/effects.js';
import type { ServerId } from '../state/entry.js';
import type { Leadership } from '../state/leadership.js';
import { send } from './persistence.js';
import { flushDeferredFollowers } from './thriftyReplication.js';

/** Whether leadership can move to the requested voter or, if none is named, to a responsive one. */
export function mayTransfer(context: ServerContext, event: EventOf<'TransferLeadership'>): boolean {
  return transferTarget(context, event) !== undefined;
}

/** Whether to transfer leadership because the disk is unhealthy or the server was removed (§6). */
export function shouldHandOver(context: ServerContext, event: EventOf<'timer.heartbeat'>): boolean {
  const cannotLead = context.disk !== 'ok' || isRemoved(context);
  return cannotLead && transferTarget(context, event) !== undefined;
}

/** Chooses the target and blocks proposals. Sends TimeoutNow if the target has caught up. */
export function startTransfer(
  context: ServerContext,
  event: EventOf<'TransferLeadership' | 'timer.heartbeat'>,
): RuleResult {
  const to = transferTarget(context, event)!;
  const transfer = { to, sinceMs: event.atMs, isTold: false };
  const effects: Effect[] = [];
  const flushed = flushDeferredFollowers(context, context.leadership!, effects, event.atMs);
  const leadership = sendTimeoutNowIfCaughtUp(context, { ...flushed, transfer }, effects);
  return { patch: { leadership }, effects };
}

/** Whether the transfer has exceeded the maximum election timeout and should be aborted. */
export function isTransferOverdue(
  { leadership, settings }: ServerContext,
  event: { readonly atMs: number },
): boolean {
  return event.atMs - leadership!.transfer!.sinceMs >= settings.electionTimeoutMaxMs;
}

/** Whether this server's removal from the cluster is committed (thesis §4.2.2). */
function isRemoved({ id, configuration, commitIndex }: ServerContext): boolean {
  const isVoter = configuration.voters.some((voterSet) => voterSet.includes(id));
  return configuration.index <= commitIndex && !isVoter;
}

export function endTransfer({ leadership }: ServerContext): RuleResult {
  return { patch: { leadership: { ...leadership!, transfer: undefined } }, effects: [] };
}

/** Sends TimeoutNow, once for each transfer, when the target durably holds the whole log. */
export function sendTimeoutNowIfCaughtUp(
  context: ServerContext,
  leadership: Leadership,
  effects: Effect[],
): Leadership {
  const transfer = leadership.transfer!;
  const matchIndex = leadership.progress[transfer.to]?.matchIndex ?? 0;
  if (transfer.isTold || matchIndex < context.log.lastIndex) return leadership;
  effects.push(timeoutNowEffect(context, transfer.to));
  return { ...leadership, transfer: { ...transfer, isTold: true }, hasToldTimeoutNow: true };
}

export function timeoutNowEffect(context: ServerContext, to: ServerId): Effect {
  const { id, currentTerm: term } = context;
  return send(context, to, { type: 'TimeoutNowRequest', from: id, atMs: 0, term });
}

/** Returns the requested voter, or else the responsive voter with the highest `matchIndex`. */
export function transferTarget(
  { id, configuration, leadership, settings }: ServerContext,
  event: EventOf<'TransferLeadership' | 'timer.heartbeat'>,
  isEligible: (server: ServerId) => boolean = () => true,
): ServerId | undefined {
  const isVoter = (server: ServerId) =>
    configuration.voters.some((voterSet) => voterSet.includes(server));
  const others = serversOf(configuration).filter((server) => server !== id && isVoter(server));
  const requested = event.type === 'TransferLeadership' ? event.to : undefined;
  if (requested !== undefined) return others.find((server) => server === requested);
  const { progress } = leadership!;
  const responsive = others.filter((server) => {
    const silentMs = event.atMs - (progress[server]?.contactMs ?? Number.NEGATIVE_INFINITY);
    return silentMs < settings.electionTimeoutMinMs && isEligible(server);
  });
  return responsive.reduce<ServerId | undefined>(
    (best, server) =>
      best !== undefined && progress[best]!.matchIndex >= progress[server]!.matchIndex
        ? best
        : server,
    undefined,
  );
}

/** Client rules that open, replace and close the session (thesis §6.3). */
import type {
  CallOutcome,
  ClientContext,
  ClientEventOf,
  ClientRuleResult,
} from '../clientContext.js';
import {
  abandonedOutcome,
  closeRequestId,
  findInFlight,
  internalRequest,
  isForCurrentAttempt,
  keepWaiting,
  mayHaveEffect,
  notDoneOutcome,
  openRequestId,
  sendQueuedCommands,
  sendRequests,
  settleEffect,
  withoutRequests,
} from '../clientRequests.js';

// ---- guards

export function isOpened(_: ClientContext, { number, answer }: ClientEventOf<'answered'>) {
  return number === openRequestId && answer.type === 'done';
}

export function isExpired(client: ClientContext, event: ClientEventOf<'answered'>): boolean {
  const isCommand = findInFlight(client, event.number)?.kind === 'command';
  return isCommand && event.answer.type === 'expired' && isForCurrentAttempt(client, event);
}

/** Whether the session has been idle for longer than `sessionUnusedMs`. */
export function isUnused(client: ClientContext, { kind, atMs }: ClientEventOf<'ask'>): boolean {
  const hasCommandInFlight = client.inFlight.some((request) => request.kind === 'command');
  const unusedMs = atMs - client.usedMs;
  return kind === 'command' && !hasCommandInFlight && unusedMs > client.settings.sessionUnusedMs;
}

export function isCloseOverdue(client: ClientContext, { atMs }: ClientEventOf<'wake'>): boolean {
  const request = findInFlight(client, closeRequestId);
  return request !== undefined && request.dueMs <= atMs;
}

// ---- session lifecycle

export function openSession(client: ClientContext, { atMs }: { atMs: number }): ClientRuleResult {
  return sendRequests(client, [internalRequest(openRequestId, 'openSession')], atMs);
}

export function adoptSession(
  client: ClientContext,
  event: ClientEventOf<'answered'>,
): ClientRuleResult {
  const sessionId = (event.answer as Extract<CallOutcome, { type: 'done' }>).index;
  const openRequests = client.inFlight.filter(({ number }) => number === openRequestId);
  const clientWithSession = {
    ...withoutRequests(client, openRequests),
    sessionId,
    nextSequence: 1,
    usedMs: event.atMs,
  };
  return sendQueuedCommands(clientWithSession, event.atMs, []);
}

/**
 * Handles an expired session. Commands that may have been applied end as `unknown`, since a retry
 * in another session would not be deduplicated. The remaining commands are queued for the next
 * session.
 */
export function loseSession(
  client: ClientContext,
  { answer }: ClientEventOf<'answered'>,
): ClientRuleResult {
  const commands = client.inFlight.filter(({ kind }) => kind === 'command');
  const uncertainCommands = commands.filter(mayHaveEffect);
  const notApplied = commands.filter((request) => !mayHaveEffect(request));
  const remaining = withoutRequests(client, uncertainCommands);
  const requeued = notApplied.map((request) => ({
    ...request,
    state: 'waiting' as const,
    sequence: 0,
  }));
  const reason = 'reason' in answer ? answer.reason : '';
  const outcome = { type: 'unknown', cause: 'sessionExpired', reason } as const;
  return {
    patch: {
      ...remaining,
      sessionId: 0,
      waiting: [...requeued, ...client.waiting],
      inFlight: remaining.inFlight.filter(({ kind }) => kind !== 'command'),
    },
    effects: uncertainCommands.map(({ number }) => settleEffect(number, outcome)),
  };
}

/**
 * Abandons an idle session and queues the command for a new one. If the command were sent in a
 * session that has expired, its outcome would be `unknown`. The servers expire the abandoned
 * session on their own.
 */
export function leaveSession(client: ClientContext, event: ClientEventOf<'ask'>): ClientRuleResult {
  return keepWaiting({ ...client, sessionId: 0 }, event);
}

export function closeSession(client: ClientContext, { atMs }: { atMs: number }): ClientRuleResult {
  return sendRequests(client, [internalRequest(closeRequestId, 'closeSession')], atMs);
}

/** Fails every outstanding request because the client is stopping. */
export function settleAll(client: ClientContext): ClientRuleResult {
  const callerRequests = [...client.inFlight, ...client.waiting].filter(({ number }) => number > 0);
  return {
    patch: { waiting: [], inFlight: [], unansweredBytes: 0 },
    effects: callerRequests.map((request) =>
      settleEffect(request.number, abandonedOutcome(request, 'stopped', 'the client was stopped')),
    ),
  };
}

export function end(): ClientRuleResult {
  return { patch: { sessionId: 0, inFlight: [] }, effects: [{ type: 'stopped' }] };
}

export function refuseStopped(_: ClientContext, event: ClientEventOf<'ask'>): ClientRuleResult {
  const outcome = notDoneOutcome('stopped', 'the client was stopped');
  return { patch: {}, effects: [settleEffect(event.number, outcome)] };
}

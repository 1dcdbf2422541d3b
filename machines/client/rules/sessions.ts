/** Client rules that open, replace and close the session (thesis §6.3). */
import type {
  CallOutcome,
  CallResponse,
  ClientContext,
  ClientEventOf,
  ClientRequest,
  ClientRuleResult,
} from '../clientContext.js';
import {
  abandonedOutcome,
  closeRequestId,
  findInFlight,
  internalRequest,
  keepWaiting,
  mayHaveEffect,
  notDoneOutcome,
  openRequestId,
  sendQueuedCommands,
  sendRequests,
  settleEffect,
  unansweredAttempts,
  withoutRequests,
} from '../clientRequests.js';

// ---- guards

export function isOpened(_: ClientContext, { number, answer }: ClientEventOf<'answered'>) {
  return number === openRequestId && answer.type === 'done';
}

/** Whether the response says that the session has expired, and belongs to a pending command. */
export function isExpired(client: ClientContext, event: ClientEventOf<'answered'>): boolean {
  if (event.answer.type !== 'expired') return false;
  const request = findInFlight(client, event.number);
  return request?.kind === 'command' && unansweredAttempts(request).includes(event.attempt);
}

/** Whether every attempt of a command has had its response. */
export function isDrained({ inFlight }: ClientContext): boolean {
  return inFlight.every((it) => it.kind !== 'command' || unansweredAttempts(it).length === 0);
}

export function isDrainOverdue(client: ClientContext, { atMs }: ClientEventOf<'wake'>): boolean {
  return client.inFlight.some(({ kind, dueMs }) => kind === 'command' && dueMs <= atMs);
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
    nextSequence: firstSequenceAt(event.atMs),
    usedMs: event.atMs,
  };
  return sendQueuedCommands(clientWithSession, event.atMs, []);
}

/**
 * Departure from the thesis: a session's sequence numbers start at an arbitrary value.
 *
 * A cluster that is restored from a backup reissues log indexes, and with them the ids of sessions.
 * So a client that has survived the restore can share its session with another one. Their numbers
 * are then far apart, and neither gets the other's results. The commands with the higher numbers
 * acknowledge the lower ones, whose client is told that its session has expired.
 */
function firstSequenceAt(atMs: number): number {
  // The factor spreads the times over the range that V8 stores as small integers.
  return 1 + ((atMs * 1_000_003) & (2 ** 30 - 1));
}

/**
 * Records that one attempt found the session expired. The commands in flight are not retried in
 * it. Their other responses get `patienceMs` to arrive.
 */
export function drainSession(
  client: ClientContext,
  { number, attempt, answer, atMs }: ClientEventOf<'answered'>,
): ClientRuleResult {
  const dueMs = atMs + client.settings.patienceMs;
  const { reason } = answer as Extract<CallResponse, { type: 'expired' }>;
  const inFlight = client.inFlight.map((request): ClientRequest => {
    if (request.kind !== 'command') return request;
    const openAttempts = unansweredAttempts(request).filter(
      (other) => request.number !== number || other !== attempt,
    );
    return { ...request, state: 'resting', dueMs, openAttempts, reason };
  });
  return { patch: { sessionId: 0, inFlight }, effects: [{ type: 'wakeBy', atMs: dueMs }] };
}

/**
 * Ends a drained session. Commands that may have been applied end as `unknown`, since a retry in
 * another session would not be deduplicated. The others are queued for the next session, in order.
 */
export function loseSession(client: ClientContext): ClientRuleResult {
  const commands = client.inFlight.filter(({ kind }) => kind === 'command');
  const uncertainCommands = commands.filter(mayHaveEffect);
  const notApplied = commands.filter((request) => !mayHaveEffect(request));
  const remaining = withoutRequests(client, uncertainCommands);
  const requeued = notApplied.map((request) => ({
    ...request,
    state: 'waiting' as const,
    sequence: 0,
  }));
  return {
    patch: {
      ...remaining,
      waiting: [...requeued, ...client.waiting],
      inFlight: remaining.inFlight.filter(({ kind }) => kind !== 'command'),
    },
    effects: uncertainCommands.map(({ number, reason }) =>
      settleEffect(number, { type: 'unknown', cause: 'sessionExpired', reason }),
    ),
  };
}

/**
 * Abandons an idle session and queues the command for a new one. An idle connection may have
 * died unnoticed, and a lost attempt in an expired session would end as `unknown`. The servers
 * expire the abandoned session on their own.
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

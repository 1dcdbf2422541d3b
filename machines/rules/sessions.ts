/**
 * Client rules for the session: opened on demand, replaced when it expires or is idle, and closed
 * when the client stops (thesis §6.3).
 */
import type {
  CallOutcome,
  ClientContext,
  ClientEventOf,
  ClientStep,
} from '../client/clientContext.js';
import {
  closeNumber,
  isCurrent,
  keepWaiting,
  mayHaveEffect,
  notDone,
  openNumber,
  own,
  requestOf,
  sending,
  sendWaiting,
  settled,
  unanswered,
  without,
} from '../client/clientRequests.js';

// ---- guards

export function isOpened(_: ClientContext, { number, answer }: ClientEventOf<'answered'>) {
  return number === openNumber && answer.type === 'done';
}

/** Whether the servers report that the session has expired. */
export function isExpired(client: ClientContext, event: ClientEventOf<'answered'>): boolean {
  const isOfSession = requestOf(client, event.number)?.kind === 'command';
  return isOfSession && event.answer.type === 'expired' && isCurrent(client, event);
}

/** Whether the session has been idle for so long that it may have expired. */
export function isUnused(client: ClientContext, { kind, atMs }: ClientEventOf<'ask'>): boolean {
  const isUsed = client.inFlight.some((request) => request.kind === 'command');
  const unusedMs = atMs - client.usedMs;
  return kind === 'command' && !isUsed && unusedMs > client.settings.sessionUnusedMs;
}

/** Whether the request to close the session has timed out. */
export function isCloseOverdue(client: ClientContext, { atMs }: ClientEventOf<'wake'>): boolean {
  const request = requestOf(client, closeNumber);
  return request !== undefined && request.dueMs <= atMs;
}

// ---- session lifecycle

export function openSession(client: ClientContext, { atMs }: { atMs: number }): ClientStep {
  return sending(client, [own(openNumber, 'openSession')], atMs);
}

/** Stores the new session's id and sends the queued commands. */
export function adoptSession(client: ClientContext, event: ClientEventOf<'answered'>): ClientStep {
  const sessionId = (event.answer as Extract<CallOutcome, { type: 'done' }>).index;
  const opened = client.inFlight.filter(({ number }) => number === openNumber);
  const adopted = {
    ...without(client, opened),
    sessionId,
    nextSequence: 1,
    usedMs: event.atMs,
  };
  return sendWaiting(adopted, event.atMs, []);
}

/**
 * Handles an expired session. Commands that may have been applied end as `unknown`, since a retry
 * in another session would not be deduplicated. The others are queued for the next session.
 */
export function loseSession(
  client: ClientContext,
  { answer }: ClientEventOf<'answered'>,
): ClientStep {
  const commands = client.inFlight.filter(({ kind }) => kind === 'command');
  const lost = commands.filter(mayHaveEffect);
  const harmless = commands.filter((request) => !mayHaveEffect(request));
  const left = without(client, lost);
  const unsent = harmless.map((r) => ({ ...r, state: 'waiting' as const, sequence: 0 }));
  const reason = 'reason' in answer ? answer.reason : '';
  const outcome = { type: 'unknown', cause: 'sessionExpired', reason } as const;
  return {
    patch: {
      ...left,
      sessionId: 0,
      waiting: [...unsent, ...client.waiting],
      inFlight: left.inFlight.filter(({ kind }) => kind !== 'command'),
    },
    effects: lost.map(({ number }) => settled(number, outcome)),
  };
}

/**
 * Abandons an idle session and queues the command for a new one. If the old session had expired,
 * the command would end as `unknown`. The servers expire the old session on their own.
 */
export function leaveSession(client: ClientContext, event: ClientEventOf<'ask'>): ClientStep {
  return keepWaiting({ ...client, sessionId: 0 }, event);
}

/** Sends the request that closes the session. */
export function closeSession(client: ClientContext, { atMs }: { atMs: number }): ClientStep {
  return sending(client, [own(closeNumber, 'closeSession')], atMs);
}

/** Fails every outstanding request because the client is stopping. */
export function settleAll(client: ClientContext): ClientStep {
  const all = [...client.inFlight, ...client.waiting].filter(({ number }) => number > 0);
  return {
    patch: { waiting: [], inFlight: [], unansweredBytes: 0 },
    effects: all.map((request) =>
      settled(request.number, unanswered(request, 'stopped', 'the client was stopped')),
    ),
  };
}

export function end(): ClientStep {
  return { patch: { sessionId: 0, inFlight: [] }, effects: [{ type: 'stopped' }] };
}

export function refuseStopped(_: ClientContext, event: ClientEventOf<'ask'>): ClientStep {
  const outcome = notDone('stopped', 'the client was stopped');
  return { patch: {}, effects: [settled(event.number, outcome)] };
}

/**
 * Client rules for requests. Commands are sent in submission order, and retried with the same
 * session and sequence until they have a result (§8, thesis §6.3).
 */
import type {
  CallOutcome,
  ClientContext,
  ClientEventOf,
  ClientRequest,
  ClientStep,
} from '../client/clientContext.js';
import {
  asked,
  attempted,
  firstUnacknowledged,
  isCurrent,
  noStep,
  notDone,
  openNumber,
  requestOf,
  room,
  sendEffects,
  sending,
  sendWaiting,
  settled,
  unanswered,
  withBytes,
  without,
  withoutSent,
} from '../client/clientRequests.js';

// ---- guards

export function isOverloaded(client: ClientContext, { bytes }: ClientEventOf<'ask'>): boolean {
  const { unansweredMax, unansweredBytesMax } = client.settings;
  return (
    client.waiting.length + client.inFlight.length >= unansweredMax ||
    client.unansweredBytes + bytes.length > unansweredBytesMax
  );
}

/** Whether a command can be sent immediately: none is queued, and the window has space. */
export function maySend(client: ClientContext, event: ClientEventOf<'ask'>): boolean {
  const isNext = event.kind === 'command' && client.waiting.length === 0;
  return isNext && room(client) > 0;
}

/** Whether a response is stale. A result is accepted from any attempt of a pending request. */
export function isLate(client: ClientContext, event: ClientEventOf<'answered'>): boolean {
  return !isFinal(client, event) && !isCurrent(client, event);
}

/** Whether the response carries the result of a caller's pending request. */
export function isFinal(
  client: ClientContext,
  { number, answer }: ClientEventOf<'answered'>,
): boolean {
  const isAsked = number > 0 && requestOf(client, number) !== undefined;
  return isAsked && (answer.type === 'done' || answer.type === 'threw');
}

// ---- new requests

/** Rejects a request because too many are outstanding. */
export function refuseOverloaded(_: ClientContext, event: ClientEventOf<'ask'>): ClientStep {
  const reason = 'this client has too many outstanding requests';
  return { patch: {}, effects: [settled(event.number, notDone('overloaded', reason))] };
}

/** Sends a query. Queries are idempotent, so they need no session. */
export function sendQuery(client: ClientContext, event: ClientEventOf<'ask'>): ClientStep {
  return sending(withBytes(client, event), [asked(event)], event.atMs);
}

export function sendCommand(client: ClientContext, event: ClientEventOf<'ask'>): ClientStep {
  return sendWaiting({ ...withBytes(client, event), waiting: [asked(event)] }, event.atMs, []);
}

// ---- responses and timers

/** Completes a request, and sends the queued commands that then fit in the window. */
export function settle(client: ClientContext, event: ClientEventOf<'answered'>): ClientStep {
  const outcome = event.answer as CallOutcome;
  const left = withoutSent(client, requestOf(client, event.number)!);
  const used = { ...left, usedMs: event.atMs };
  return sendWaiting(used, event.atMs, [settled(event.number, outcome)]);
}

/** Schedules a retry with exponential backoff after an attempt that brought no result. */
export function restBeforeRetry(
  client: ClientContext,
  { number, answer, atMs }: ClientEventOf<'answered'>,
): ClientStep {
  const request = requestOf(client, number)!;
  const { retryMinMs, retryMaxMs } = client.settings;
  const restMs = Math.min(retryMaxMs, retryMinMs * 2 ** Math.min(30, request.attempts - 1));
  const resting: ClientRequest = {
    ...request,
    state: 'resting',
    dueMs: atMs + restMs,
    isUncertain: request.isUncertain || answer.type !== 'notDone',
    reason: 'reason' in answer ? answer.reason : request.reason,
  };
  return {
    patch: { inFlight: client.inFlight.map((r) => (r === request ? resting : r)) },
    effects: [{ type: 'wakeBy', atMs: Math.min(resting.dueMs, resting.deadlineMs) }],
  };
}

/** Cancels a request. A command that was sent and not rejected ends as `unknown`. */
export function giveUp(client: ClientContext, event: ClientEventOf<'abort'>): ClientStep {
  const isIt = ({ number }: ClientRequest) => number === event.number;
  const request = client.inFlight.find(isIt) ?? client.waiting.find(isIt);
  if (request === undefined) return noStep;
  const outcome = unanswered(request, 'aborted', 'aborted by its caller');
  return sendWaiting(without(client, [request]), event.atMs, [settled(event.number, outcome)]);
}

/** Fails the requests that are past their deadline, and resends those whose retry is due. */
export function keepTime(client: ClientContext, { atMs }: ClientEventOf<'wake'>): ClientStep {
  const all = [...client.inFlight, ...client.waiting];
  const late = all.filter(({ deadlineMs }) => deadlineMs <= atMs);
  const left = without(client, late);
  const isDue = ({ dueMs }: ClientRequest) => dueMs <= atMs;
  const due = left.inFlight.filter(isDue).map((request) => attempted(client, request, atMs));
  const again = new Map(due.map((request) => [request.number, request]));
  const inFlight = left.inFlight.map((request) => again.get(request.number) ?? request);
  const kept = { ...left, inFlight };
  const nextMs = Math.min(
    ...inFlight.map((request) => Math.min(request.dueMs, request.deadlineMs)),
    ...left.waiting.map(({ deadlineMs }) => deadlineMs),
  );
  return sendWaiting(kept, atMs, [
    ...late.map((request) => settled(request.number, timedOut(client, request))),
    ...due.flatMap((request) => sendEffects(client, request, firstUnacknowledged(kept))),
    { type: 'wakeBy', atMs: nextMs },
  ]);
}

/** Returns a timeout outcome. An unsent request reports why opening the session failed. */
function timedOut(client: ClientContext, request: ClientRequest): CallOutcome {
  const reason = request.reason || requestOf(client, openNumber)?.reason || '';
  const last = reason === '' ? '' : `; the last answer was: ${reason}`;
  return unanswered(request, 'timeout', `no answer within ${request.timeoutMs} ms${last}`);
}

export function ignore(): ClientStep {
  return noStep;
}

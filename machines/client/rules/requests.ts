/**
 * The client's rules for sending and retrying requests. Commands are sent in submission order, and
 * retried with the same session id and sequence number until they have a result (§8, thesis §6.3).
 */

import { minOf } from '../../basics/arrays.js';
import { isOverloadRefusal, overloadRefusal, rejectionLeadMs } from '../../state/outcome.js';
import type {
  CallOutcome,
  ClientContext,
  ClientEventOf,
  ClientRequest,
  ClientRuleResult,
} from '../clientContext.js';
import {
  abandonedOutcome,
  findInFlight,
  firstUnacknowledged,
  freeWindowSlots,
  isForCurrentAttempt,
  mayHaveEffect,
  noClientChange,
  notDoneOutcome,
  openRequestId,
  requestFromEvent,
  sendEffects,
  sendQueuedCommands,
  sendRequests,
  settleEffect,
  withNewAttempt,
  withoutInFlight,
  withoutRequests,
  withRequestBytes,
} from '../clientRequests.js';

// ---- guards

export function isOverloaded(client: ClientContext, { bytes }: ClientEventOf<'ask'>): boolean {
  const { unansweredMax, unansweredBytesMax } = client.settings;
  return (
    client.waiting.length + client.inFlight.length >= unansweredMax ||
    client.unansweredBytes + bytes.length > unansweredBytesMax
  );
}

/** Whether a command can be sent at once: none is queued, and the in-flight window has space. */
export function maySend(client: ClientContext, event: ClientEventOf<'ask'>): boolean {
  const isFirstInQueue = event.kind === 'command' && client.waiting.length === 0;
  return isFirstInQueue && freeWindowSlots(client) > 0;
}

/** Whether a response is stale: it answers an old attempt, and completes no pending request. */
export function isLate(client: ClientContext, event: ClientEventOf<'answered'>): boolean {
  return !isFinal(client, event) && !isForCurrentAttempt(client, event);
}

/** Whether the response carries the result of a caller's pending request. */
export function isFinal(
  client: ClientContext,
  { number, answer }: ClientEventOf<'answered'>,
): boolean {
  const isPending = number > 0 && findInFlight(client, number) !== undefined;
  return isPending && (answer.type === 'done' || answer.type === 'threw');
}

/** Whether the leader has refused a command for overload, and no other attempt can take effect. */
export function isRefused(client: ClientContext, event: ClientEventOf<'answered'>): boolean {
  if (event.number <= 0 || !isOverloadRefusal(event.answer)) return false;
  return !mayHaveEffect({ ...findInFlight(client, event.number)!, state: 'resting' });
}

// ---- new requests

/** Rejects a request because too many are outstanding. */
export function refuseOverloaded(_: ClientContext, event: ClientEventOf<'ask'>): ClientRuleResult {
  const reason = 'this client has too many outstanding requests';
  return { patch: {}, effects: [settleEffect(event.number, notDoneOutcome('overloaded', reason))] };
}

/** Sends a query. Queries are idempotent, so they need no session. */
export function sendQuery(client: ClientContext, event: ClientEventOf<'ask'>): ClientRuleResult {
  return sendRequests(withRequestBytes(client, event), [requestFromEvent(event)], event.atMs);
}

export function sendCommand(client: ClientContext, event: ClientEventOf<'ask'>): ClientRuleResult {
  return sendQueuedCommands(
    { ...withRequestBytes(client, event), waiting: [requestFromEvent(event)] },
    event.atMs,
    [],
  );
}

// ---- responses and timers

/** Completes a request, and sends the queued commands that now fit in the in-flight window. */
export function settle(client: ClientContext, event: ClientEventOf<'answered'>): ClientRuleResult {
  const outcome = event.answer as CallOutcome;
  const remaining = withoutInFlight(client, findInFlight(client, event.number)!);
  return sendQueuedCommands(remaining, event.atMs, [settleEffect(event.number, outcome)]);
}

/** Ends a refused command without a retry, which would add to the overload. */
export function settleRefused(
  client: ClientContext,
  event: ClientEventOf<'answered'>,
): ClientRuleResult {
  const remaining = withoutInFlight(client, findInFlight(client, event.number)!);
  const outcome = notDoneOutcome('overloaded', overloadRefusal.reason);
  return sendQueuedCommands(remaining, event.atMs, [settleEffect(event.number, outcome)]);
}

/** Schedules a retry with exponential backoff after an attempt that brought no result. */
export function restBeforeRetry(
  client: ClientContext,
  { number, answer, atMs }: ClientEventOf<'answered'>,
): ClientRuleResult {
  const request = findInFlight(client, number)!;
  const { retryMinMs, retryMaxMs } = client.settings;
  const backoffMs = Math.min(retryMaxMs, retryMinMs * 2 ** Math.min(30, request.attempts - 1));
  const isTooLate =
    request.kind === 'command' &&
    answer.type === 'notDone' &&
    atMs + backoffMs > request.deadlineMs - rejectionLeadMs(request.timeoutMs);
  const requestInBackoff: ClientRequest = {
    ...request,
    state: 'resting',
    dueMs: isTooLate ? request.deadlineMs : atMs + backoffMs,
    isUncertain: request.isUncertain || answer.type !== 'notDone',
    reason: 'reason' in answer ? answer.reason : request.reason,
  };
  return {
    patch: {
      inFlight: client.inFlight.map((other) => (other === request ? requestInBackoff : other)),
    },
    effects: [
      { type: 'wakeBy', atMs: Math.min(requestInBackoff.dueMs, requestInBackoff.deadlineMs) },
    ],
  };
}

/** Cancels a request. The outcome is `unknown` for a sent command that may have taken effect. */
export function giveUp(client: ClientContext, event: ClientEventOf<'abort'>): ClientRuleResult {
  const isAborted = ({ number }: ClientRequest) => number === event.number;
  const request = client.inFlight.find(isAborted) ?? client.waiting.find(isAborted);
  if (request === undefined) return noClientChange;
  const outcome = abandonedOutcome(request, 'aborted', 'aborted by its caller');
  return sendQueuedCommands(withoutRequests(client, [request]), event.atMs, [
    settleEffect(event.number, outcome),
  ]);
}

/** Fails the requests that are past their deadline, and resends those whose retry is due. */
export function keepTime(before: ClientContext, event: ClientEventOf<'wake'>): ClientRuleResult {
  const [{ atMs }, client] = [event, withRestartedTimeouts(before, event)];
  const requests = [...client.inFlight, ...client.waiting];
  const expired = requests.filter(({ deadlineMs }) => deadlineMs <= atMs);
  const remaining = withoutRequests(client, expired);
  const isDue = ({ dueMs }: ClientRequest) => dueMs <= atMs;
  const retries = remaining.inFlight
    .filter(isDue)
    .map((request) => withNewAttempt(client, request, atMs));
  const retriesById = new Map(retries.map((request) => [request.number, request]));
  const inFlight = remaining.inFlight.map((request) => retriesById.get(request.number) ?? request);
  const updated = { ...remaining, inFlight };
  const nextWakeMs = minOf([
    ...inFlight.map((request) => Math.min(request.dueMs, request.deadlineMs)),
    ...remaining.waiting.map(({ deadlineMs }) => deadlineMs),
  ]);
  return sendQueuedCommands(updated, atMs, [
    ...expired.map((request) => settleEffect(request.number, timeoutOutcome(client, request))),
    ...retries.flatMap((request) => sendEffects(client, request, firstUnacknowledged(updated))),
    { type: 'wakeBy', atMs: nextWakeMs },
  ]);
}

/** Only a command that waits for its turn gets more time, and not one whose attempts fail. */
function withRestartedTimeouts(
  client: ClientContext,
  { atMs, resultMs = Number.NEGATIVE_INFINITY }: ClientEventOf<'wake'>,
): ClientContext {
  const restart = (request: ClientRequest): ClientRequest => {
    const { restartsTimeout, state, dueMs, deadlineMs, timeoutMs } = request;
    if (!restartsTimeout || state === 'resting' || atMs < Math.min(dueMs, deadlineMs))
      return request;
    return { ...request, deadlineMs: Math.max(deadlineMs, resultMs + timeoutMs) };
  };
  return {
    ...client,
    inFlight: client.inFlight.map(restart),
    waiting: client.waiting.map(restart),
  };
}

/** Returns a timeout outcome. Its reason is the last failure of the request or of session setup. */
function timeoutOutcome(client: ClientContext, request: ClientRequest): CallOutcome {
  const reason = request.reason || findInFlight(client, openRequestId)?.reason || '';
  const lastReasonText = reason === '' ? '' : `; the last answer was: ${reason}`;
  return abandonedOutcome(
    request,
    'timeout',
    `no answer within ${request.timeoutMs} ms${lastReasonText}`,
  );
}

/** Handles a late response. It causes no retry, but can show that its attempt had no effect. */
export function ignore(client: ClientContext, event: ClientEventOf<'answered'>): ClientRuleResult {
  const request = findInFlight(client, event.number);
  if (request?.openAttempts === undefined || event.answer.type !== 'notDone') return noClientChange;
  const openAttempts = request.openAttempts.filter((attempt) => attempt !== event.attempt);
  const inFlight = client.inFlight.with(client.inFlight.indexOf(request), {
    ...request,
    openAttempts,
  });
  return { patch: { inFlight }, effects: [] };
}

/** Pure helpers that create, send and remove a client's requests, for the actions in `rules/`. */
import type {
  Call,
  CallFailureCause,
  CallKind,
  CallOutcome,
  ClientContext,
  ClientEffect,
  ClientEventOf,
  ClientRequest,
  ClientRuleResult,
} from './clientContext.js';

/** Ids of the internal requests that open and close the session. */
export const openRequestId = 0;
export const closeRequestId = -1;

const infiniteMs = Number.POSITIVE_INFINITY;
const noBytes = new Uint8Array(0);

export const noClientChange: ClientRuleResult = { patch: {}, effects: [] };

export function freeWindowSlots(client: ClientContext): number {
  return firstUnacknowledged(client) + client.settings.requestsInFlightMax - client.nextSequence;
}

/** Returns the lowest sequence number that still awaits a result. */
export function firstUnacknowledged({ inFlight, nextSequence }: ClientContext): number {
  return inFlight.find(({ sequence }) => sequence > 0)?.sequence ?? nextSequence;
}

/** Whether the event is the first response to the latest attempt of the request. */
export function isForCurrentAttempt(
  client: ClientContext,
  { number: requestId, attempt }: ClientEventOf<'answered'>,
): boolean {
  const request = findInFlight(client, requestId);
  return request !== undefined && request.state === 'sent' && request.attempts === attempt;
}

export function findInFlight({ inFlight }: ClientContext, id: number): ClientRequest | undefined {
  return inFlight.find((request) => request.number === id);
}

export function requestFromEvent({
  number: requestId,
  kind,
  bytes,
  timeoutMs,
  restartsTimeout,
  atMs,
}: ClientEventOf<'ask'>): ClientRequest {
  return {
    ...internalRequest(requestId, kind),
    bytes,
    timeoutMs,
    restartsTimeout,
    deadlineMs: atMs + timeoutMs,
  };
}

export function withRequestBytes(
  client: ClientContext,
  { bytes }: ClientEventOf<'ask'>,
): ClientContext {
  return { ...client, unansweredBytes: client.unansweredBytes + bytes.length };
}

/** Queues a command until a session is open and the in-flight limit leaves room for the command. */
export function keepWaiting(client: ClientContext, event: ClientEventOf<'ask'>): ClientRuleResult {
  const request = requestFromEvent(event);
  return {
    patch: { ...withRequestBytes(client, event), waiting: [...client.waiting, request] },
    effects: [{ type: 'wakeBy', atMs: request.deadlineMs }],
  };
}

export function internalRequest(requestId: number, kind: CallKind): ClientRequest {
  return {
    number: requestId,
    kind,
    bytes: noBytes,
    timeoutMs: infiniteMs,
    restartsTimeout: undefined,
    deadlineMs: infiniteMs,
    state: 'waiting',
    sequence: 0,
    attempts: 0,
    dueMs: infiniteMs,
    isUncertain: false,
    openAttempts: undefined,
    reason: '',
  };
}

/** Sends as many queued commands as the in-flight limit allows, if a session is open. */
export function sendQueuedCommands(
  client: ClientContext,
  atMs: number,
  effects: readonly ClientEffect[],
): ClientRuleResult {
  const sendCount =
    client.sessionId === 0 ? 0 : Math.min(client.waiting.length, freeWindowSlots(client));
  if (sendCount === 0) return { patch: client, effects };
  const { nextSequence, waiting } = client;
  const batch = waiting
    .slice(0, sendCount)
    .map((request, offset) => ({ ...request, sequence: nextSequence + offset }));
  const dequeuePatch = {
    waiting: waiting.slice(sendCount),
    nextSequence: nextSequence + sendCount,
    usedMs: atMs,
  };
  // Compute the lowest unacknowledged sequence number before the batch is added. Otherwise a
  // command could acknowledge another command of the same batch.
  const lowestUnacknowledged = firstUnacknowledged(client);
  const sendResult = sendRequests(
    { ...client, ...dequeuePatch },
    batch,
    atMs,
    lowestUnacknowledged,
  );
  return { patch: sendResult.patch, effects: [...effects, ...sendResult.effects] };
}

export function sendRequests(
  client: ClientContext,
  requests: readonly ClientRequest[],
  atMs: number,
  lowestUnacknowledged = firstUnacknowledged(client),
): ClientRuleResult {
  const sent = requests.map((request) => withNewAttempt(client, request, atMs));
  return {
    patch: { ...client, inFlight: [...client.inFlight, ...sent] },
    effects: sent.flatMap((request) => sendEffects(client, request, lowestUnacknowledged)),
  };
}

export function withNewAttempt(
  client: ClientContext,
  request: ClientRequest,
  atMs: number,
): ClientRequest {
  return {
    ...request,
    state: 'sent',
    attempts: request.attempts + 1,
    dueMs: atMs + client.settings.patienceMs,
    openAttempts: request.state === 'sent' ? unansweredAttempts(request) : request.openAttempts,
  };
}

export function sendEffects(
  { sessionId }: ClientContext,
  { number: requestId, kind, sequence, attempts, bytes, dueMs, deadlineMs }: ClientRequest,
  lowestUnacknowledged: number,
): readonly ClientEffect[] {
  const usesSession = kind === 'command' || kind === 'closeSession';
  const call: Call = {
    kind,
    sessionId: usesSession ? sessionId : 0,
    sequence,
    firstUnacknowledged: kind === 'command' ? lowestUnacknowledged : 0,
    bytes,
  };
  return [
    { type: 'send', number: requestId, attempt: attempts, call },
    { type: 'wakeBy', atMs: Math.min(dueMs, deadlineMs) },
  ];
}

/** Returns the attempts that have had no response. */
export function unansweredAttempts(request: ClientRequest): readonly number[] {
  const { state, attempts, openAttempts = [] } = request;
  return state === 'sent' ? [...openAttempts, attempts] : openAttempts;
}

/** Whether the request may take effect: it is in flight, or an attempt had an unknown outcome. */
export function mayHaveEffect({ state, isUncertain, openAttempts = [] }: ClientRequest): boolean {
  return state === 'sent' || isUncertain || openAttempts.length > 0;
}

/** Returns the outcome of an abandoned request: `unknown` if it may take effect, else `notDone`. */
export function abandonedOutcome(
  request: ClientRequest,
  cause: CallFailureCause,
  reason: string,
): CallOutcome {
  const isUnknown = request.kind === 'command' && mayHaveEffect(request);
  return { type: isUnknown ? 'unknown' : 'notDone', cause, reason };
}

export function notDoneOutcome(cause: CallFailureCause, reason: string): CallOutcome {
  return { type: 'notDone', cause, reason };
}

export function settleEffect(requestId: number, outcome: CallOutcome): ClientEffect {
  return { type: 'settle', number: requestId, outcome };
}

export function withoutRequests(
  client: ClientContext,
  requests: readonly ClientRequest[],
): ClientContext {
  const removed = new Set(requests);
  const isKept = (request: ClientRequest) => !removed.has(request);
  return {
    ...client,
    waiting: client.waiting.filter(isKept),
    inFlight: client.inFlight.filter(isKept),
    unansweredBytes: requests.reduce(
      (sum, request) => sum - request.bytes.length,
      client.unansweredBytes,
    ),
  };
}

/** Removes one in-flight request. It runs for every response, so it avoids `withoutRequests`. */
export function withoutInFlight(client: ClientContext, request: ClientRequest): ClientContext {
  return {
    ...client,
    inFlight: client.inFlight.toSpliced(client.inFlight.indexOf(request), 1),
    unansweredBytes: client.unansweredBytes - request.bytes.length,
  };
}

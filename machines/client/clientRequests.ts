/**
 * Pure helpers that create, send and remove a client's requests. The rules in `rules/requests.ts`
 * and `rules/sessions.ts` are built from them.
 */
import type {
  Call,
  CallCause,
  CallKind,
  CallOutcome,
  ClientContext,
  ClientEffect,
  ClientEventOf,
  ClientRequest,
  ClientStep,
} from './clientContext.js';

/** Ids of the internal requests that open and close the session. */
export const openNumber = 0;
export const closeNumber = -1;

const never = Number.POSITIVE_INFINITY;
const noBytes = new Uint8Array(0);

/** A rule result with no patch and no effects. */
export const noStep: ClientStep = { patch: {}, effects: [] };

/** Returns how many more commands fit in the session's in-flight window. */
export function room(client: ClientContext): number {
  return firstUnacknowledged(client) + client.settings.requestsInFlightMax - client.nextSequence;
}

/** Returns the lowest sequence number that still awaits a result. */
export function firstUnacknowledged({ inFlight, nextSequence }: ClientContext): number {
  return inFlight.find(({ sequence }) => sequence > 0)?.sequence ?? nextSequence;
}

/** Whether this is the first response to the request's latest attempt. */
export function isCurrent(
  client: ClientContext,
  { number, attempt }: ClientEventOf<'answered'>,
): boolean {
  const request = requestOf(client, number);
  return request !== undefined && request.state === 'sent' && request.attempts === attempt;
}

/** Finds the in-flight request with the given id. */
export function requestOf({ inFlight }: ClientContext, number: number): ClientRequest | undefined {
  return inFlight.find((request) => request.number === number);
}

/** Creates an unsent request from an `ask` event. */
export function asked({
  number,
  kind,
  bytes,
  timeoutMs,
  atMs,
}: ClientEventOf<'ask'>): ClientRequest {
  return { ...own(number, kind), bytes, timeoutMs, deadlineMs: atMs + timeoutMs };
}

/** Returns the context with a new request's size added to `unansweredBytes`. */
export function withBytes(client: ClientContext, { bytes }: ClientEventOf<'ask'>): ClientContext {
  return { ...client, unansweredBytes: client.unansweredBytes + bytes.length };
}

/** Queues a command until a session is open and the window has space. */
export function keepWaiting(client: ClientContext, event: ClientEventOf<'ask'>): ClientStep {
  const request = asked(event);
  return {
    patch: { ...withBytes(client, event), waiting: [...client.waiting, request] },
    effects: [{ type: 'wakeBy', atMs: request.deadlineMs }],
  };
}

/** Creates a request with no payload and no deadline. */
export function own(number: number, kind: CallKind): ClientRequest {
  return {
    number,
    kind,
    bytes: noBytes,
    timeoutMs: never,
    deadlineMs: never,
    state: 'waiting',
    sequence: 0,
    attempts: 0,
    dueMs: never,
    isUncertain: false,
    reason: '',
  };
}

/** Sends as many queued commands as the window allows, if a session is open. */
export function sendWaiting(
  client: ClientContext,
  atMs: number,
  effects: readonly ClientEffect[],
): ClientStep {
  const count = client.sessionId === 0 ? 0 : Math.min(client.waiting.length, room(client));
  if (count === 0) return { patch: client, effects };
  const { nextSequence, waiting } = client;
  const next = waiting.slice(0, count).map((r, at) => ({ ...r, sequence: nextSequence + at }));
  const rest = {
    waiting: waiting.slice(count),
    nextSequence: nextSequence + count,
    usedMs: atMs,
  };
  // Computed before the batch is added, so that no command acknowledges another of its batch.
  const first = firstUnacknowledged(client);
  const step = sending({ ...client, ...rest }, next, atMs, first);
  return { patch: step.patch, effects: [...effects, ...step.effects] };
}

/** Sends `requests` for the first time. */
export function sending(
  client: ClientContext,
  requests: readonly ClientRequest[],
  atMs: number,
  first = firstUnacknowledged(client),
): ClientStep {
  const sent = requests.map((request) => attempted(client, request, atMs));
  return {
    patch: { ...client, inFlight: [...client.inFlight, ...sent] },
    effects: sent.flatMap((request) => sendEffects(client, request, first)),
  };
}

/** Returns the request with one more attempt recorded. */
export function attempted(
  client: ClientContext,
  request: ClientRequest,
  atMs: number,
): ClientRequest {
  return {
    ...request,
    state: 'sent',
    attempts: request.attempts + 1,
    dueMs: atMs + client.settings.patienceMs,
    isUncertain: mayHaveEffect(request),
  };
}

/** Returns the effects that send an attempt and arm its retry timer. */
export function sendEffects(
  { sessionId }: ClientContext,
  { number, kind, sequence, attempts, bytes, dueMs, deadlineMs }: ClientRequest,
  first: number,
): readonly ClientEffect[] {
  const isOfSession = kind === 'command' || kind === 'closeSession';
  const call: Call = {
    kind,
    sessionId: isOfSession ? sessionId : 0,
    sequence,
    firstUnacknowledged: kind === 'command' ? first : 0,
    bytes,
  };
  return [
    { type: 'send', number, attempt: attempts, call },
    { type: 'wakeBy', atMs: Math.min(dueMs, deadlineMs) },
  ];
}

/** Whether an attempt is in flight, or an earlier one was not definitely rejected. */
export function mayHaveEffect({ state, isUncertain }: ClientRequest): boolean {
  return state === 'sent' || isUncertain;
}

/** Returns the outcome of an abandoned request. Only a command can end as `unknown`. */
export function unanswered(request: ClientRequest, cause: CallCause, reason: string): CallOutcome {
  const isUnknown = request.kind === 'command' && mayHaveEffect(request);
  return { type: isUnknown ? 'unknown' : 'notDone', cause, reason };
}

/** Returns the outcome of a request that was never sent. */
export function notDone(cause: CallCause, reason: string): CallOutcome {
  return { type: 'notDone', cause, reason };
}

/** Returns the effect that reports an outcome to the caller. */
export function settled(number: number, outcome: CallOutcome): ClientEffect {
  return { type: 'settle', number, outcome };
}

/** Returns the context with `requests` removed. */
export function without(client: ClientContext, requests: readonly ClientRequest[]): ClientContext {
  const gone = new Set(requests);
  const stays = (request: ClientRequest) => !gone.has(request);
  return {
    ...client,
    waiting: client.waiting.filter(stays),
    inFlight: client.inFlight.filter(stays),
    unansweredBytes: requests.reduce((sum, r) => sum - r.bytes.length, client.unansweredBytes),
  };
}

/** Removes one in-flight request: a fast path of `withoutRequests` for each response. */
export function withoutSent(client: ClientContext, request: ClientRequest): ClientContext {
  return {
    ...client,
    inFlight: client.inFlight.toSpliced(client.inFlight.indexOf(request), 1),
    unansweredBytes: client.unansweredBytes - request.bytes.length,
  };
}

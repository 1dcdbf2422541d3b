/**
 * A client for a group that other processes host. It sends requests to one of the group's servers,
 * as any Raft client would.
 *
 * Commands must take effect in submission order. If a request is rejected (for example during an
 * election), it is therefore retried only after all requests in flight have completed. The retry is
 * sent ahead of later requests.
 *
 * Writes of clients run in a session (`RemoteSession`), so they can also be retried when the
 * server that received them fails. A server may reject one write and accept the next, so a rejected
 * write is not retried if a later one may have taken effect. If the rejection itself was lost, only
 * the log indexes reveal the swap, and one of the two writes ends as unknown.
 *
 * On a timeout the connection is closed. This ensures that no request arrives after being reported
 * as not done. The timeout of a client's write restarts while earlier ones get their results.
 */

import { sessionLimits } from '../../../../actors/applying/sessions.js';
import type { RequestPort } from '../../../../actors/client/sessionClient.js';
import { decodeReport, type MembersReport } from '../../../../actors/membersFormat.js';
import { noTimeoutMs, WaitingCalls } from '../../../../actors/overload/waitingCalls.js';
import { SequenceMap } from '../../../../actors/pending/sequenceMap.js';
import type { Cancel, Clock } from '../../../../actors/time/clock.js';
import { backoffMs, defaultTimeoutMs, scheduleRetry } from '../../../../actors/time/retry.js';
import type { ForwardAnswer, ForwardRequest } from '../../../../actors/transport/transport.js';
import { minOf } from '../../../../machines/basics/arrays.js';
import { proposal } from '../../../../machines/state/entry.js';
import { isOverloadRefusal } from '../../../../machines/state/outcome.js';
import type { CommandPort, OnOutcome } from '../../redis/commandPort.js';
import { toPortOutcome } from './commandOutcome.js';

/** A connection to the servers of a group. */
export type GroupConnection = RequestPort & { close(done?: () => void): void };

export interface RemoteGroupOptions {
  /** Connects to the group. Returns undefined while its addresses are unknown. */
  readonly connect: () => GroupConnection | undefined;
  /** Returns why no request may be sent now, if there is a reason. Unsent requests then fail. */
  readonly obstacle?: () => string | undefined;
  /** Whether the current connection must be replaced before the next request. */
  readonly isOutdated?: () => boolean;
  readonly clock: Clock;
  /** Request timeout in ms. The default is 6,000, just above a server's own timeout of 5,000. */
  readonly timeoutMs?: number;
  /** Whether `execute` sends a command in a session. Default: never. */
  readonly needsSession?: ((command: Uint8Array) => boolean) | undefined;
  /** Whether the operator has declared the group lost. Writes in a session are then not retried. */
  readonly isGivenUp?: () => boolean;
}

interface RemoteRequest {
  readonly sequence: number;
  readonly message: ForwardRequest;
  deadlineMs: number;
  readonly done: (response: ForwardAnswer) => void;
  readonly needsSession: boolean;
  ticket: SessionTicket | undefined;
  /** How many times this write was sent in a session and ended with an unknown outcome. */
  uncertainCount: number;
  /** Whether the latest attempt ended as not done. */
  wasRefused: boolean;
}

/** A write fails after this many unknown outcomes, since its result may be too long to send. */
const uncertainCountMax = 4;

const openSessionRequest: ForwardRequest = proposal('openSession') as ForwardRequest;

/** The first byte of a members report, which is a JSON object. */
const openingBrace = 0x7b;

export class RemoteGroup implements Pick<CommandPort, 'execute' | 'query'>, RequestPort {
  readonly #options: RemoteGroupOptions;
  readonly #timeoutMs: number;
  #connection: GroupConnection | undefined;
  #lastSequence = 0;
  #queuedRequests: RemoteRequest[] = [];
  readonly #inFlight = new SequenceMap<RemoteRequest>();
  readonly #writes = new WaitingCalls();
  #rejectedRequests: RemoteRequest[] = [];
  #cancelRetry: Cancel | undefined;
  #cancelExpiry: Cancel | undefined;
  #session: RemoteSession | undefined;
  #isOpeningSession = false;
  #lastWriteMs = 0;
  /** The highest `sequence` of a write in a session that has taken effect. */
  #lastAppliedSequence = 0;
  /** The highest `sequence` of such a write with an unknown outcome since the latest retry. */
  #lastUncertainSequence = 0;
  #isClosed = false;

  constructor(options: RemoteGroupOptions) {
    this.#options = options;
    this.#timeoutMs = options.timeoutMs ?? 6_000;
  }

  execute(bytes: Uint8Array, done: OnOutcome): void {
    const needsSession = this.#options.needsSession?.(bytes) === true;
    if (this.#isGroupLost({ needsSession }))
      return done({ type: 'notDone', reason: 'its group was given up' });
    const { clock } = this.#options;
    if (!needsSession) return this.#enqueue('command', bytes, done);
    const nowMs = clock.monotonicMs();
    // An idle connection may be dead, and a lost attempt in an expired session ends as unknown.
    if (nowMs - this.#lastWriteMs > sessionLimits.sessionExpiryMs / 2) this.#session = undefined;
    this.#lastWriteMs = nowMs;
    const write = this.#writes.add(nowMs);
    const onOutcome: OnOutcome = (outcome) => {
      this.#writes.remove(write, outcome.type === 'done' ? clock.monotonicMs() : undefined);
      done(outcome);
    };
    this.#enqueue('command', bytes, onOutcome, true);
  }

  query(bytes: Uint8Array, done: OnOutcome, whenWritable = (run: () => void) => run()): void {
    whenWritable(() => this.#enqueue('query', bytes, done));
  }

  /** Fetches the group's members. `done` receives undefined if no server responds. */
  members(done: (report: MembersReport | undefined) => void): void {
    this.#enqueue('members', new Uint8Array(0), (outcome) => {
      const isReport = outcome.type === 'done' && outcome.value[0] === openingBrace;
      done(isReport ? decodeReport(outcome.value) : undefined);
    });
  }

  /** Fails all pending requests and releases the connection and timers. Idempotent. */
  close(done: () => void = () => {}): void {
    this.#isClosed = true;
    this.#cancelRetry?.();
    this.#cancelExpiry?.();
    const connection = this.#connection;
    this.#connection = undefined;
    if (connection === undefined) done();
    else connection.close(done);
    this.#failUnsent('this server is stopping');
  }

  #enqueue(
    kind: ForwardRequest['kind'],
    bytes: Uint8Array,
    done: OnOutcome,
    needsSession = false,
  ): void {
    const message = { kind, sessionId: 0, sequence: 0, firstUnacknowledged: 0, bytes };
    this.request(message, (response) => done(toPortOutcome(response)), needsSession);
  }

  request(message: ForwardRequest, done: RemoteRequest['done'], needsSession = false): void {
    const deadlineMs = this.#options.clock.monotonicMs() + this.#timeoutMs;
    this.#queuedRequests.push({
      sequence: ++this.#lastSequence,
      message,
      done,
      deadlineMs,
      needsSession,
      ticket: undefined,
      uncertainCount: 0,
      wasRefused: false,
    });
    this.#cancelExpiry ??= this.#options.clock.schedule(this.#timeoutMs, () =>
      this.#expireRequests(),
    );
    this.#sendQueued();
  }

  /** Sends the queued requests, unless an earlier one is waiting to be retried. */
  #sendQueued(): void {
    if (this.#isClosed) return this.#failUnsent('this server is stopping');
    if (this.#rejectedRequests.length > 0 || this.#cancelRetry !== undefined) return;
    if (this.#queuedRequests.length === 0) return;
    const obstacle = this.#options.obstacle?.();
    if (obstacle !== undefined) {
      // Drop the session, since it may have been opened in another group of the same name.
      this.#session = undefined;
      return this.#failUnsent(obstacle);
    }
    if (this.#connection !== undefined && this.#options.isOutdated?.() === true) {
      this.#disconnect();
      this.#session = undefined;
      // The requests in flight must fail first, so that their retries keep their order.
      if (this.#inFlight.size > 0) return this.#retrySoon();
    }
    this.#connection ??= this.#options.connect();
    const connection = this.#connection;
    if (connection === undefined) return this.#failUnsent('its addresses are not known here');
    for (const request of this.#queuedRequests.splice(0, this.#countSendable())) {
      const { sequence, message, ticket } = request;
      this.#inFlight.set(sequence, request);
      const remainingMs = this.#deadlineMsOf(request) - this.#options.clock.monotonicMs();
      // Without progress, the server ends the write after its own timeout, which must come first.
      const timeoutMs = remainingMs < defaultTimeoutMs ? remainingMs : noTimeoutMs;
      connection.request(
        ticket?.session.number(message, ticket, timeoutMs) ?? message,
        (response) => this.#onResponse(request, response),
      );
    }
    if (this.#queuedRequests[0]?.needsSession && this.#session === undefined)
      this.#openSession(connection);
  }

  /** Assigns session sequence numbers to queued writes. Returns how many requests can be sent. */
  #countSendable(): number {
    const index = this.#queuedRequests.findIndex((request) => {
      // A write that may have taken effect must stay in its session, even if that was replaced.
      if (!request.needsSession || request.uncertainCount > 0) return false;
      if (request.ticket?.session !== this.#session) request.ticket = this.#session?.issueTicket();
      return request.ticket === undefined;
    });
    return index < 0 ? this.#queuedRequests.length : index;
  }

  #openSession(connection: GroupConnection): void {
    if (this.#isOpeningSession) return;
    this.#isOpeningSession = true;
    connection.request(openSessionRequest, (response) => {
      this.#isOpeningSession = false;
      if (this.#isClosed) return;
      if (response.type !== 'done' || connection !== this.#connection) return this.#retrySoon();
      this.#session = new RemoteSession(response.index);
      this.#sendQueued();
    });
  }

  #onResponse(request: RemoteRequest, response: ForwardAnswer): void {
    if (this.#inFlight.take(request.sequence) === undefined) return;
    const { ticket } = request;
    const nowMs = this.#options.clock.monotonicMs();
    if (ticket !== undefined) {
      // An unresponsive server uses up the whole timeout, so restart it for the first retry.
      if (response.type === 'unknown' && request.uncertainCount++ === 0)
        request.deadlineMs = nowMs + this.#timeoutMs;
      request.wasRefused = response.type === 'notDone';
      if (response.type === 'unknown')
        this.#lastUncertainSequence = Math.max(this.#lastUncertainSequence, request.sequence);
      if (response.type === 'expired' && ticket.session === this.#session)
        this.#session = undefined;
      if (response.type === 'done')
        this.#lastAppliedSequence = Math.max(this.#lastAppliedSequence, request.sequence);
    }
    const mayWait =
      nowMs < this.#deadlineMsOf(request) && !this.#isClosed && !this.#isGroupLost(request);
    if (mayWait && isSafeToRetry(request, response)) this.#rejectedRequests.push(request);
    else finish(request, response);
    if (this.#rejectedRequests.length === 0 && ticket !== undefined) return this.#sendQueued();
    if (this.#rejectedRequests.length === 0 || this.#inFlight.size > 0 || this.#isClosed) return;
    this.#retryRejected();
  }

  /** Queues the rejected requests again, except writes that a later write may have overtaken. */
  #retryRejected(): void {
    const [applied, uncertain] = [this.#lastAppliedSequence, this.#lastUncertainSequence];
    this.#lastUncertainSequence = 0;
    const isOvertaken = ({ needsSession, sequence, wasRefused }: RemoteRequest) =>
      needsSession && (sequence < applied || (wasRefused && sequence < uncertain));
    const rejected = this.#rejectedRequests.splice(0);
    this.#queuedRequests = [...rejected.filter((r) => !isOvertaken(r)), ...this.#queuedRequests];
    this.#queuedRequests.sort((a, b) => a.sequence - b.sequence);
    this.#retrySoon();
    for (const overtaken of rejected.filter(isOvertaken))
      finish(overtaken, { type: 'notDone', reason: 'a later write may have overtaken it' });
  }

  #deadlineMsOf({ needsSession, deadlineMs }: RemoteRequest): number {
    if (!needsSession) return deadlineMs;
    return Math.max(deadlineMs, this.#writes.advancedMs + this.#timeoutMs);
  }

  #isGroupLost({ needsSession }: Pick<RemoteRequest, 'needsSession'>): boolean {
    return needsSession && this.#options.isGivenUp?.() === true;
  }

  #retrySoon(): void {
    this.#cancelRetry ??= scheduleRetry(this.#options.clock, 'request', () => {
      this.#cancelRetry = undefined;
      this.#sendQueued();
    });
  }

  #disconnect(): void {
    const connection = this.#connection;
    this.#connection = undefined;
    connection?.close();
  }

  /** Fails expired requests, and schedules itself for the next deadline. */
  #expireRequests(): void {
    const nowMs = this.#options.clock.monotonicMs();
    const isExpired = (request: RemoteRequest) => this.#deadlineMsOf(request) <= nowMs;
    // Closing the connection fails its pending requests. Those not yet sent are never sent.
    const isOpeningOverdue = this.#isOpeningSession && this.#queuedRequests.some(isExpired);
    if (isOpeningOverdue || this.#inFlight.all().some(isExpired)) this.#disconnect();
    const expired = [...this.#rejectedRequests, ...this.#queuedRequests].filter(isExpired);
    this.#rejectedRequests = this.#rejectedRequests.filter((request) => !isExpired(request));
    this.#queuedRequests = this.#queuedRequests.filter((request) => !isExpired(request));
    const pending = [...this.#inFlight.all(), ...this.#rejectedRequests, ...this.#queuedRequests];
    const nextDeadlineMs = minOf(pending.map((request) => this.#deadlineMsOf(request)));
    const { clock } = this.#options;
    this.#cancelExpiry =
      pending.length === 0
        ? undefined
        : clock.schedule(Math.max(backoffMs('request'), nextDeadlineMs - nowMs), () =>
            this.#expireRequests(),
          );
    for (const request of expired)
      finish(request, { type: 'notDone', reason: 'no leader was found in time' });
    this.#sendQueued();
  }

  #failUnsent(reason: string): void {
    for (const request of [...this.#rejectedRequests.splice(0), ...this.#queuedRequests.splice(0)])
      finish(request, { type: 'notDone', reason });
  }
}

/** Identifies a write by its session and its sequence number in that session. */
interface SessionTicket {
  readonly session: RemoteSession;
  readonly sequence: number;
}

/**
 * Numbers the writes that a `RemoteGroup` sends in one session (`actors/applying/sessions.ts`). The
 * group applies a numbered write once, however often it arrives.
 */
class RemoteSession {
  readonly #id: number;
  readonly #unfinished = new SequenceMap<SessionTicket>();
  #nextSequence = 1;
  #firstUnacknowledged = 1;
  /** The highest sequence number that has ended as done, and the log index of that write. */
  #doneSequence = 0;
  #doneIndex = 0;

  constructor(id: number) {
    this.#id = id;
  }

  /** Returns the ticket for the next write, or undefined while too many writes are unfinished. */
  issueTicket(): SessionTicket | undefined {
    const sequence = this.#nextSequence;
    if (sequence >= this.#firstUnacknowledged + sessionLimits.requestsInFlightMax) return undefined;
    const ticket = { session: this, sequence };
    this.#unfinished.set(this.#nextSequence++, ticket);
    return ticket;
  }

  /** Returns the request with the session id and sequence numbers filled in. */
  number(
    { kind, bytes }: ForwardRequest,
    { sequence }: SessionTicket,
    timeoutMs: number,
  ): ForwardRequest {
    const firstUnacknowledged = this.#firstUnacknowledged;
    return { kind, sessionId: this.#id, sequence, firstUnacknowledged, bytes, timeoutMs };
  }

  /** Records a write's log index. Returns false if it is out of order with a completed write. */
  recordIndex({ sequence }: SessionTicket, index: number): boolean {
    if (sequence < this.#doneSequence) return index <= this.#doneIndex;
    if (index < this.#doneIndex) return false;
    this.#doneSequence = sequence;
    this.#doneIndex = index;
    return true;
  }

  /** Records that a write will not be resent, so that the group may discard its cached result. */
  finish({ sequence }: SessionTicket): void {
    this.#unfinished.take(sequence);
    while (
      this.#firstUnacknowledged < this.#nextSequence &&
      this.#unfinished.get(this.#firstUnacknowledged) === undefined
    )
      this.#firstUnacknowledged++;
  }
}

function isSafeToRetry(request: RemoteRequest, response: ForwardAnswer): boolean {
  const { type } = response;
  const { message, ticket, uncertainCount } = request;
  if (type === 'notDone') return uncertainCount > 0 || !isOverloadRefusal(response);
  if (ticket === undefined) return type === 'unknown' && message.kind === 'query';
  if (type === 'expired') return uncertainCount === 0;
  return type === 'unknown' && uncertainCount < uncertainCountMax;
}

/** Ends a request. A failure becomes `unknown` if an earlier attempt may have taken effect. */
function finish({ ticket, uncertainCount, done }: RemoteRequest, response: ForwardAnswer): void {
  ticket?.session.finish(ticket);
  const isSwapped =
    response.type === 'done' && ticket?.session.recordIndex(ticket, response.index) === false;
  if (isSwapped && uncertainCount > 0)
    return done({ type: 'unknown', reason: 'it has swapped places with another write' });
  if (ticket !== undefined && uncertainCount === 0 && response.type === 'expired')
    return done({ type: 'notDone', reason: response.reason });
  if (uncertainCount === 0 || response.type === 'done') return done(response);
  done({ type: 'unknown', reason: 'reason' in response ? response.reason : response.message });
}

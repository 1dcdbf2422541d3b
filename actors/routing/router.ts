/**
 * Routes requests to the leader: directly if this server leads, otherwise over a forwarding stream.
 *
 * Requests are sent in order. One that is rejected as `notDone` is retried in its original order,
 * unless the leader is overloaded (`../overload/admissionQueue.ts`). The order of a session's
 * commands is that of their sequence numbers, since a client's retry arrives after later commands.
 *
 * The router's timeout restarts for a command with `noTimeoutMs` while earlier ones get results.
 *
 * While a known obstacle such as a full disk keeps a command here, it is rejected just before its
 * caller's timeout. The caller then knows the cause, and that the command has had no effect.
 *
 * If the leader is lost, an unanswered query or command of a session is retried too. Any other
 * command gets its outcome from this server's log (`forwardedCommands.ts`), or else ends as
 * `unknown`. Watches and membership reports need no leader, and are served locally.
 *
 * Large results do not cross the network: the leader returns only a log index, and this server
 * produces the result from its own state.
 */

import { minOf } from '../../machines/basics/arrays.js';
import type { ServerId } from '../../machines/state/entry.js';
import { isOverloadRefusal, rejectionLeadMs } from '../../machines/state/outcome.js';
import { RequestTimer } from '../observing/requestTimer.js';
import { noTimeoutMs, WaitingCalls } from '../overload/waitingCalls.js';
import { SequenceMap } from '../pending/sequenceMap.js';
import type { Cancel } from '../time/clock.js';
import { scheduleRetry } from '../time/retry.js';
import { transportResponses } from '../transport/pendingRequests.js';
import type {
  ForwardAnswer,
  ForwardRequest,
  ForwardStream,
  Transport,
} from '../transport/transport.js';
import { ForwardedCommands, type ForwardedCommandsOptions } from './forwardedCommands.js';
import {
  type Backpressure,
  backpressureOf,
  QueryEvaluator,
  type Respond,
  withResultLimit,
} from './queryEvaluator.js';
import {
  isCommand,
  needsNoLeader,
  RequestHandler,
  type RequestHandlerOptions,
} from './requestHandler.js';

export interface RouterOptions
  extends Omit<RequestHandlerOptions, 'queries'>,
    Pick<ForwardedCommandsOptions, 'random'> {
  readonly transport: Transport;
  /**
   * Request timeout, in ms (default 5,000). On timeout, a command that was already sent ends as
   * `unknown`, and any other request as `notDone`.
   */
  readonly timeoutMs?: number | undefined;
}

interface RoutedRequest {
  readonly id: number;
  readonly payload: ForwardRequest;
  readonly done: (response: ForwardAnswer) => void;
  readonly whenWritable: Backpressure;
  readonly deadlineMs: number;
  lastRejection?: string;
  /** For a command of a session, the latest term in which its response was lost. */
  readonly lostInTerm?: number;
}

const noBackpressure: Backpressure = (run) => run();

interface Route {
  readonly leaderId: ServerId;
  readonly term: number;
  readonly stream: ForwardStream | undefined;
  readonly inFlight: SequenceMap<RoutedRequest>;
  /** Requests that the leader rejected. To keep order, retries wait until none are in flight. */
  readonly rejectedRequests: RoutedRequest[];
  /** Whether the route is closing: it accepts no new requests, and waits for those in flight. */
  isDraining: boolean;
  /** Cancels the timer that closes the stream after a leader change. */
  cancelClose: Cancel | undefined;
}

/** How long the stream to a deposed leader stays open for its last responses, in ms. */
const deposedLeaderGraceMs = 100;
/** The assumed timeout for opening a session, in ms. Its client retries, and notes the cause. */
const openSessionTimeoutMs = 500;
const obstacleCheckMs = 20;

export class Router {
  readonly timer: RequestTimer;
  /** Times only the requests that native clients send to this server. */
  readonly clientTimer: RequestTimer;
  readonly #options: RouterOptions;
  readonly #timeoutMs: number;
  readonly #localHandler: RequestHandler;
  readonly #queries: QueryEvaluator;
  readonly #forwarded: ForwardedCommands;
  readonly #withoutTimeout = new WaitingCalls();
  #route: Route | undefined;
  #queue: RoutedRequest[] = [];
  #lastRequestId = 0;
  /** Whether a request is being sent. Requests that its callback makes are queued meanwhile. */
  #isSending = false;
  #isStopped = false;
  /** The leader's reason for the latest rejection, unless a request has succeeded since. */
  #lastRejection: string | undefined;
  #cancelExpiryCheck: Cancel | undefined;
  #cancelRetry: Cancel | undefined;
  #cancelObstacleCheck: Cancel | undefined;

  constructor(options: RouterOptions) {
    this.#options = options;
    this.#timeoutMs = options.timeoutMs ?? 5_000;
    const { actor, clock, encodeValue } = options;
    this.timer = new RequestTimer(clock);
    this.clientTimer = new RequestTimer(clock);
    this.#queries = new QueryEvaluator({ actor, clock, encodeValue });
    this.#localHandler = new RequestHandler({ ...options, queries: this.#queries });
    this.#forwarded = new ForwardedCommands({ ...options, queries: this.#queries });
    options.actor.events$.subscribe(({ type }) => type === 'changed' && this.#onLeaderChange());
    options.transport.forwarded$.subscribe((forwarded) => this.#localHandler.serve(forwarded));
    options.transport.clients$.subscribe((clientRequest) => {
      if (needsNoLeader(clientRequest)) this.#localHandler.serve(clientRequest);
      else
        this.request(
          clientRequest,
          this.clientTimer.time(clientRequest.kind === 'query' ? 'read' : 'write', (response) =>
            clientRequest.answer(response),
          ),
          backpressureOf(clientRequest),
        );
    });
  }

  /**
   * Routes a request and calls `done` once. `whenWritable` is a backpressure hook that signals when
   * the client can accept a response. No deadline applies while a query waits for that signal.
   */
  request(payload: ForwardRequest, done: Respond, whenWritable = noBackpressure): void {
    if (needsNoLeader(payload)) return this.#localHandler.handle(payload, done);
    if (this.#isStopped) return done({ type: 'notDone', reason: 'the server stopped' });
    const nowMs = this.#options.actor.requestClock.monotonicMs();
    const deadlineMs = nowMs + this.#timeoutMs;
    const respond = payload.timeoutMs === noTimeoutMs ? this.#trackProgress(nowMs, done) : done;
    const timedDone = this.timer.time(payload.kind === 'query' ? 'read' : 'write', respond);
    const id = ++this.#lastRequestId;
    const request: RoutedRequest = { id, payload, done: timedDone, whenWritable, deadlineMs };
    this.#cancelExpiryCheck ??= this.#options.actor.requestClock.schedule(this.#timeoutMs, () =>
      this.#failExpired(),
    );
    const route = this.#route;
    if (route === undefined || route.isDraining || this.#isSending || this.#queue.length > 0) {
      this.#queue.push(request);
      return this.#drainQueue();
    }
    // No earlier request waits, so skip the queue.
    this.#isSending = true;
    try {
      this.#send(route, request, 0);
    } finally {
      this.#isSending = false;
    }
    if (this.#queue.length > 0) this.#drainQueue();
  }

  /** Returns why requests wait, if that is known, for a caller whose own timeout comes first. */
  obstacle(): string | undefined {
    // A server with a full disk does not campaign, so full disks can leave a group leaderless.
    return this.#options.actor.diskFullReason ?? this.#lastRejection;
  }

  /** Fails unsent requests as `notDone`. Sent requests end when their stream or server stops. */
  stop(): void {
    this.#isStopped = true;
    this.#cancelExpiryCheck?.();
    this.#cancelRetry?.();
    this.#cancelObstacleCheck?.();
    this.#localHandler.stop();
    const route = this.#route;
    if (route !== undefined) {
      this.#requeueRejected(route);
      route.isDraining = true;
      closeStream(route);
    }
    this.#forwarded.abandonRecoveries('the server stopped');
    this.#rejectQueued();
    this.#queries.stop();
  }

  #trackProgress(nowMs: number, done: Respond): Respond {
    const { requestClock } = this.#options.actor;
    const call = this.#withoutTimeout.add(nowMs);
    return (response) => {
      const resultMs = response.type === 'done' ? requestClock.monotonicMs() : undefined;
      this.#withoutTimeout.remove(call, resultMs);
      done(response);
    };
  }

  #deadlineMsOf({ payload, deadlineMs }: RoutedRequest): number {
    if (payload.timeoutMs !== noTimeoutMs) return deadlineMs;
    return Math.max(deadlineMs, this.#withoutTimeout.advancedMs + this.#timeoutMs);
  }

  #onLeaderChange(): void {
    this.#localHandler.onLeaderChange();
    const { leaderId, term } = this.#options.actor;
    const route = this.#route;
    const isDeposed = route !== undefined && (route.leaderId !== leaderId || route.term !== term);
    if (isDeposed) {
      route.isDraining = true;
      route.cancelClose ??= this.#options.clock.schedule(deposedLeaderGraceMs, () =>
        route.stream?.close(),
      );
    }
    this.#drainQueue();
  }

  /** Sends the queued requests. If a callback makes new requests meanwhile, they are sent last. */
  #drainQueue(): void {
    if (this.#isSending) return;
    this.#isSending = true;
    try {
      while (!this.#isStopped && this.#sendQueued());
    } finally {
      this.#isSending = false;
    }
    if (this.#isStopped) this.#rejectQueued();
    else this.#scheduleObstacleCheck();
  }

  #scheduleObstacleCheck(): void {
    if (this.#queue.length === 0) return;
    this.#cancelObstacleCheck ??= this.#options.clock.schedule(obstacleCheckMs, () => {
      this.#cancelObstacleCheck = undefined;
      this.#rejectObstructed();
      this.#scheduleObstacleCheck();
    });
  }

  #rejectObstructed(): void {
    const reason = this.obstacle();
    if (reason === undefined) return;
    const due = new Set(this.#queue.filter((request) => this.#isCallerDue(request)));
    this.#queue = this.#queue.filter((request) => !due.has(request));
    for (const { done } of due) done({ type: 'notDone', reason });
  }

  /** Whether a response must leave now to arrive within the caller's own timeout. */
  #isCallerDue(request: RoutedRequest): boolean {
    const [{ payload }, deadlineMs] = [request, this.#deadlineMsOf(request)];
    const timeoutMs = payload.kind === 'openSession' ? openSessionTimeoutMs : payload.timeoutMs;
    if (timeoutMs === undefined) return false;
    const waitedMs = this.#options.actor.requestClock.monotonicMs() + this.#timeoutMs - deadlineMs;
    // This router's own timeout would end a retry in flight as unknown, too.
    const limitMs = Math.min(timeoutMs, this.#timeoutMs);
    return waitedMs >= limitMs - rejectionLeadMs(limitMs);
  }

  /**
   * Sends the queued requests. Sends nothing while the leader is unknown, or while earlier requests
   * are in flight on a closing route. Returns true if it should be called again.
   */
  #sendQueued(): boolean {
    if (this.#route?.isDraining && this.#route.inFlight.size === 0) this.#dropRoute(this.#route);
    this.#route ??= this.#findRoute();
    const route = this.#route;
    if (route === undefined || route.isDraining) return false;
    const requests = inSessionOrder(this.#queue);
    this.#queue = [];
    let sentCount = 0;
    const newDeadlineMs = this.#options.actor.requestClock.monotonicMs() + this.#timeoutMs;
    while (sentCount < requests.length && !route.isDraining) {
      const request = requests[sentCount++]!;
      this.#send(route, request, newDeadlineMs - request.deadlineMs);
    }
    if (sentCount < requests.length) this.#requeue(requests.slice(sentCount));
    return this.#queue.length > 0;
  }

  #dropRoute(route: Route): void {
    closeStream(route);
    this.#requeueRejected(route);
    this.#route = undefined;
  }

  #requeueRejected({ rejectedRequests }: Route): void {
    if (rejectedRequests.length > 0) this.#requeue(rejectedRequests.splice(0));
  }

  /** Keeps the queue in order of arrival. */
  #requeue(requests: readonly RoutedRequest[]): void {
    this.#queue = [...requests, ...this.#queue].sort((a, b) => a.id - b.id);
  }

  #rejectQueued(): void {
    for (const request of this.#queue.splice(0)) {
      request.done({ type: 'notDone', reason: 'the server stopped' });
    }
  }

  #findRoute(): Route | undefined {
    const { actor, transport } = this.#options;
    const { leaderId, term } = actor;
    if (leaderId === undefined || this.#cancelRetry !== undefined) return undefined;
    // A request in flight here would hold up all later ones, even after a hand-over.
    if (actor.isReplayingLeader) {
      for (const request of this.#queue) request.lastRejection = 'the leader is replaying its log';
      this.#retryLater();
      return undefined;
    }
    const stream = leaderId === actor.id ? undefined : transport.forward(leaderId, term);
    return {
      leaderId,
      term,
      stream,
      inFlight: new SequenceMap(),
      rejectedRequests: [],
      isDraining: false,
      cancelClose: undefined,
    };
  }

  #send(route: Route, request: RoutedRequest, waitedMs: number): void {
    route.inFlight.set(request.id, request);
    const respond = (response: ForwardAnswer) => this.#onResponse(route, request, response);
    const { payload } = request;
    const timeoutMs = Math.max(0, (payload.timeoutMs ?? this.#timeoutMs) - waitedMs);
    if (route.stream === undefined) return this.#localHandler.handle(payload, respond, timeoutMs);
    if (payload.kind === 'query') route.stream.request(withResultLimit(payload), respond);
    else
      route.stream.request(
        this.#forwarded.tag(request.id, payload, route.term, timeoutMs),
        respond,
      );
  }

  #onResponse(route: Route, request: RoutedRequest, response: ForwardAnswer): void {
    const isLost = response.type === 'unknown' && !this.#isStopped;
    // The session deduplicates a retry. A retry by the client would be too late to keep the order,
    // because the client's next commands may already wait here.
    if (isLost && response === transportResponses.streamEnded && mayResend(request, route))
      return this.#settle(route, asResent(request, route), { ...response, type: 'notDone' });
    if (!isLost || !this.#forwarded.isRecoverable(request.id))
      return this.#settle(route, request, response);
    // Later requests must wait, because this command may have to be sent again.
    route.isDraining = true;
    this.#forwarded.recover(request.id, (outcome) => this.#settle(route, request, outcome));
  }

  #settle(route: Route, request: RoutedRequest, response: ForwardAnswer): void {
    if (route.inFlight.take(request.id) === undefined) return;
    if (response.type === 'done') this.#lastRejection = undefined;
    const isRetryable =
      (response.type === 'notDone' && !isOverloadRefusal(response)) ||
      (response.type === 'unknown' && request.payload.kind === 'query');
    const isResultOmitted = response.type === 'done' && response.isLeftOut === true;
    if (!isResultOmitted) this.#forwarded.forget(request.id);
    if (isResultOmitted) this.#completeLocally(response.index, request);
    else if (!isRetryable || this.#isStopped || this.#isExpired(request)) request.done(response);
    else if (this.#isCallerDue(request)) request.done(response);
    else this.#onRejected(route, request, response.reason);
    if (route.isDraining && route.inFlight.size === 0) this.#drainQueue();
  }

  /** Computes a request's result locally, after the leader returned only a log index. */
  #completeLocally(index: number, request: RoutedRequest): void {
    const { id: requestId, payload, done } = request;
    if (payload.kind === 'query') this.#queries.evaluateAt(index, request);
    else this.#forwarded.respondWhenApplied(index, requestId, this.#deadlineMsOf(request), done);
  }

  /** Handles a rejected request: pauses its route, and retries it ahead of later requests. */
  #onRejected(route: Route, request: RoutedRequest, reason: string): void {
    request.lastRejection = reason;
    this.#lastRejection = reason;
    route.rejectedRequests.push(request);
    if (route.isDraining) return;
    route.isDraining = true;
    this.#retryLater();
  }

  #retryLater(): void {
    this.#cancelRetry = scheduleRetry(this.#options.clock, 'request', () => {
      this.#cancelRetry = undefined;
      this.#drainQueue();
    });
  }

  #isExpired(request: RoutedRequest): boolean {
    return this.#deadlineMsOf(request) <= this.#options.actor.requestClock.monotonicMs();
  }

  #failExpired(): void {
    const route = this.#route;
    if (route !== undefined) this.#requeueRejected(route);
    const nowMs = this.#options.actor.requestClock.monotonicMs();
    const isExpired = (request: RoutedRequest): boolean => this.#deadlineMsOf(request) <= nowMs;
    const expiredUnsent = this.#queue.filter(isExpired);
    const expiredInFlight = route?.inFlight.all().filter(isExpired) ?? [];
    this.#queue = this.#queue.filter((request) => !isExpired(request));
    for (const { id: requestId } of expiredInFlight) {
      route!.inFlight.take(requestId);
      this.#forwarded.forget(requestId);
    }
    this.#scheduleExpiryCheck();
    for (const { done, lastRejection } of expiredUnsent) {
      const reason =
        lastRejection ?? this.#options.actor.diskFullReason ?? 'no leader was found in time';
      done({ type: 'notDone', reason });
    }
    const reason = `no answer within ${this.#timeoutMs} ms`;
    for (const { payload, done } of expiredInFlight) {
      done({ type: payload.kind === 'query' ? 'notDone' : 'unknown', reason });
    }
    this.#drainQueue();
  }

  #scheduleExpiryCheck(): void {
    const clock = this.#options.actor.requestClock;
    const requests = [...(this.#route?.inFlight.all() ?? []), ...this.#queue];
    const nextDeadlineMs = minOf(requests.map((request) => this.#deadlineMsOf(request)));
    this.#cancelExpiryCheck =
      nextDeadlineMs === Infinity
        ? undefined
        : clock.schedule(nextDeadlineMs - clock.monotonicMs(), () => this.#failExpired());
  }
}

/** Sorts the commands of each session by sequence number. Other requests keep their positions. */
function inSessionOrder(requests: readonly RoutedRequest[]): readonly RoutedRequest[] {
  const hasSequence = ({ payload }: RoutedRequest) => payload.sessionId !== 0 && isCommand(payload);
  const sorted = requests.filter(hasSequence);
  sorted.sort((a, b) => a.payload.sequence - b.payload.sequence);
  const bySession = new Map<number, RoutedRequest[]>();
  for (const request of sorted.toReversed()) {
    const { sessionId } = request.payload;
    const commands = bySession.get(sessionId) ?? [];
    bySession.set(sessionId, commands);
    commands.push(request);
  }
  return requests.map((it) => (hasSequence(it) ? bySession.get(it.payload.sessionId)!.pop()! : it));
}

/** Allows one retry in each term, in case the command itself is what ends the connection. */
function mayResend({ payload, lostInTerm }: RoutedRequest, { term }: Route): boolean {
  return payload.sessionId !== 0 && isCommand(payload) && lostInTerm !== term;
}

/** Returns a request that reports any failure as `unknown`, since the lost attempt may have run. */
function asResent(request: RoutedRequest, { term }: Route): RoutedRequest {
  const done: Respond = (response) =>
    request.done(response.type === 'done' ? response : transportResponses.streamEnded);
  return { ...request, done, lostInTerm: term };
}

function closeStream({ stream, cancelClose }: Route): void {
  cancelClose?.();
  stream?.close();
}

/**
 * Routes requests to the leader: directly if this server leads, otherwise over a forwarding stream.
 *
 * Requests are sent in order. One that is rejected as `notDone` is retried in its original order.
 * If the leader is lost, an unanswered command ends as `unknown`, and a query is retried. Watches
 * and membership reports need no leader, and are served locally.
 *
 * Large results do not cross the network: the leader returns only a log index, and this server
 * produces the result from its own state.
 */
import type { ServerId } from '../../machines/entry.js';
import { Numbered } from '../pending/numbered.js';
import type { Cancel } from '../time/clock.js';
import { tooNewAmong } from '../transport/requestLevels.js';
import type { ForwardAnswer, ForwardRequest, ForwardStream } from '../transport/transport.js';
import { ForwardedResults } from './forwardedResults.js';
import { briefly, QueryAnswers, type WhenRoom, whenRoomOf } from './queryAnswers.js';
import { needsNoLeader, ServerAnswers, type ServerAnswersOptions } from './serverAnswers.js';

export interface RouterOptions extends Omit<ServerAnswersOptions, 'queries'> {
  /**
   * Request timeout, in ms (default 5,000). A command that was sent ends as `unknown`, and any
   * other request as `notDone`.
   */
  readonly timeoutMs?: number | undefined;
}

interface Request {
  readonly number: number;
  readonly what: ForwardRequest;
  readonly done: (answer: ForwardAnswer) => void;
  readonly whenRoom: WhenRoom;
  readonly deadlineMs: number;
  /** The reason for the latest rejection. */
  refusal?: string;
}

const atOnce: WhenRoom = (run) => run();

/** The route to one leader in one term. */
interface Route {
  readonly leaderId: ServerId;
  readonly term: number;
  readonly stream: ForwardStream | undefined;
  readonly inFlight: Numbered<Request>;
  /** Rejected requests. To preserve order, they are retried only once none are in flight. */
  readonly refused: Request[];
  /** Whether the route accepts no more requests. */
  isOver: boolean;
  /** Cancels the timer that closes the stream after a leader change. */
  cancelClose: Cancel | undefined;
}

/**
 * How long to keep the stream to a deposed leader open, in ms. It can still respond once the new
 * leader commits or overwrites its last entries.
 */
const graceMs = 100;

/** Delay before retrying a rejected request, in ms. */
const retryMs = 20;

export class Router {
  readonly #options: RouterOptions;
  readonly #timeoutMs: number;
  readonly #here: ServerAnswers;
  readonly #answers: QueryAnswers;
  readonly #results: ForwardedResults;
  #route: Route | undefined;
  #waiting: Request[] = [];
  #number = 0;
  #isPumping = false;
  #isStopped = false;
  #cancelSweep: Cancel | undefined;
  #cancelRetry: Cancel | undefined;

  constructor(options: RouterOptions) {
    this.#options = options;
    this.#timeoutMs = options.timeoutMs ?? 5_000;
    const { actor, clock, encodeValue } = options;
    this.#answers = new QueryAnswers({ actor, clock, encodeValue });
    this.#here = new ServerAnswers({ ...options, queries: this.#answers });
    this.#results = new ForwardedResults(actor, encodeValue);
    options.actor.events$.subscribe(({ type }) => type === 'changed' && this.#followLeader());
    options.transport.forwarded$.subscribe((forwarded) => this.#here.serve(forwarded));
    options.transport.clients$.subscribe((asked) => {
      if (needsNoLeader(asked)) this.#here.serve(asked);
      else this.request(asked, (answer) => asked.answer(answer), whenRoomOf(asked));
    });
  }

  /**
   * Routes a request of any kind, and calls `done` once. A query's result is computed only when
   * `whenRoom` allows it; that wait has no deadline.
   */
  request(what: ForwardRequest, done: (answer: ForwardAnswer) => void, whenRoom = atOnce): void {
    if (needsNoLeader(what)) return this.#here.answer(what, done);
    if (this.#isStopped) return done({ type: 'notDone', reason: 'the server stopped' });
    const deadlineMs = this.#options.clock.monotonicMs() + this.#timeoutMs;
    this.#waiting.push({ number: ++this.#number, what, done, whenRoom, deadlineMs });
    this.#cancelSweep ??= this.#options.clock.schedule(this.#timeoutMs, () => this.#sweep());
    this.#pump();
  }

  /** Fails unsent requests as `notDone`. Requests in flight end with their stream or the server. */
  stop(): void {
    this.#isStopped = true;
    this.#cancelSweep?.();
    this.#cancelRetry?.();
    this.#here.stop();
    const route = this.#route;
    if (route !== undefined) {
      this.#takeBack(route);
      route.isOver = true;
      closeStream(route);
    }
    this.#refuseWaiting();
    this.#answers.stop();
  }

  #followLeader(): void {
    const { leaderId, term } = this.#options.actor;
    const route = this.#route;
    const isDeposed = route !== undefined && (route.leaderId !== leaderId || route.term !== term);
    if (isDeposed) {
      route.isOver = true;
      route.cancelClose ??= this.#options.clock.schedule(graceMs, () => route.stream?.close());
    }
    this.#pump();
  }

  /** Sends the queued requests. Requests made from a callback are queued behind them. */
  #pump(): void {
    if (this.#isPumping) return;
    this.#isPumping = true;
    try {
      while (!this.#isStopped && this.#sendWaiting());
    } finally {
      this.#isPumping = false;
    }
    if (this.#isStopped) this.#refuseWaiting();
  }

  /**
   * Sends the queue if a leader is known and the previous route has drained. Returns whether to run
   * again.
   */
  #sendWaiting(): boolean {
    if (this.#route?.isOver && this.#route.inFlight.size === 0) this.#leave(this.#route);
    this.#route ??= this.#findRoute();
    const route = this.#route;
    if (route === undefined || route.isOver) return false;
    const requests = this.#waiting;
    this.#waiting = [];
    let sent = 0;
    for (; sent < requests.length && !route.isOver; sent++) {
      const request = requests[sent]!;
      route.inFlight.set(request.number, request);
      this.#send(route, request);
    }
    if (sent < requests.length) this.#waiting = [...requests.slice(sent), ...this.#waiting];
    return this.#waiting.length > 0;
  }

  #leave(route: Route): void {
    closeStream(route);
    this.#takeBack(route);
    this.#route = undefined;
  }

  /** Returns a route's rejected requests to the queue, in their original order. */
  #takeBack({ refused }: Route): void {
    if (refused.length === 0) return;
    this.#waiting = [...refused.splice(0), ...this.#waiting].sort((a, b) => a.number - b.number);
  }

  #refuseWaiting(): void {
    for (const request of this.#waiting.splice(0)) {
      request.done({ type: 'notDone', reason: 'the server stopped' });
    }
  }

  #findRoute(): Route | undefined {
    const { actor, transport } = this.#options;
    const { leaderId, term } = actor;
    if (leaderId === undefined || this.#cancelRetry !== undefined) return undefined;
    const stream = leaderId === actor.id ? undefined : transport.forward(leaderId, term);
    return {
      leaderId,
      term,
      stream,
      inFlight: new Numbered(),
      refused: [],
      isOver: false,
      cancelClose: undefined,
    };
  }

  #send(route: Route, request: Request): void {
    const answer = (a: ForwardAnswer) => this.#answered(route, request, a);
    if (route.stream === undefined) return this.#here.answer(request.what, answer);
    const { what } = request;
    const { featureLevels } = this.#options.transport;
    const refusal = tooNewAmong(featureLevels, what.kind, (id) => id === route.leaderId);
    if (refusal !== undefined) answer(refusal);
    else if (what.kind === 'query') route.stream.request(briefly(what), answer);
    else route.stream.request(this.#results.marked(request.number, what), answer);
  }

  #answered(route: Route, request: Request, answer: ForwardAnswer): void {
    if (route.inFlight.take(request.number) === undefined) return;
    const isHarmless =
      answer.type === 'notDone' || (answer.type === 'unknown' && request.what.kind === 'query');
    const isLeftOut = answer.type === 'done' && answer.isLeftOut === true;
    if (!isLeftOut) this.#results.forget(request.number);
    if (isLeftOut) this.#fromHere(answer.index, request);
    else if (!isHarmless || this.#isStopped || this.#isLate(request)) request.done(answer);
    else this.#refused(route, request, answer.reason);
    if (route.isOver && route.inFlight.size === 0) this.#pump();
  }

  /** Produces a result locally, after the leader returned only its index. */
  #fromHere(index: number, request: Request): void {
    const { actor, clock } = this.#options;
    const { number, what, done, deadlineMs } = request;
    if (what.kind === 'query') this.#answers.from(index, request);
    else this.#results.take(index, number, { actor, clock, deadlineMs }, done);
  }

  /** Closes the route after a rejection, and schedules a retry ahead of all later requests. */
  #refused(route: Route, request: Request, reason: string): void {
    request.refusal = reason;
    route.refused.push(request);
    if (route.isOver) return;
    route.isOver = true;
    this.#cancelRetry = this.#options.clock.schedule(retryMs, () => {
      this.#cancelRetry = undefined;
      this.#pump();
    });
  }

  #isLate(request: Request): boolean {
    return request.deadlineMs <= this.#options.clock.monotonicMs();
  }

  /** Fails the requests that have timed out, and schedules the next sweep. */
  #sweep(): void {
    const route = this.#route;
    if (route !== undefined) this.#takeBack(route);
    const unsent = this.#late(this.#waiting);
    const unanswered = this.#late(route?.inFlight.all() ?? []);
    this.#waiting.splice(0, unsent.length);
    for (const { number } of unanswered) {
      route!.inFlight.take(number);
      this.#results.forget(number);
    }
    this.#sweepAgain();
    for (const { done, refusal = 'no leader was found in time' } of unsent) {
      done({ type: 'notDone', reason: refusal });
    }
    const reason = `no answer within ${this.#timeoutMs} ms`;
    for (const { what, done } of unanswered) {
      done({ type: what.kind === 'query' ? 'notDone' : 'unknown', reason });
    }
    this.#pump();
  }

  /** Returns the expired requests. They are a prefix, since deadlines only increase. */
  #late(requests: Iterable<Request>): Request[] {
    const late: Request[] = [];
    for (const request of requests) {
      if (!this.#isLate(request)) break;
      late.push(request);
    }
    return late;
  }

  #sweepAgain(): void {
    const { clock } = this.#options;
    const [inFlight] = this.#route?.inFlight.all() ?? [];
    const [waiting] = this.#waiting;
    const never = Number.POSITIVE_INFINITY;
    const nextMs = Math.min(inFlight?.deadlineMs ?? never, waiting?.deadlineMs ?? never);
    this.#cancelSweep =
      nextMs === never
        ? undefined
        : clock.schedule(nextMs - clock.monotonicMs(), () => this.#sweep());
  }
}

function closeStream({ stream, cancelClose }: Route): void {
  cancelClose?.();
  stream?.close();
}

/** The HTTP side of the handler, for any framework: cross-site checks, limits and status codes. */

import type { Clock } from '../../../../actors/time/clock.js';
import { encoder } from '../../../../actors/wire/utf8.js';
import type {
  HttpExchange,
  ResponseHeaders,
  WebRequest,
} from '../../../platform/operations/http/httpExchange.js';
import { isCrossOrigin } from '../../../platform/operations/http/requestOrigin.js';
import { RejectedRequest, toWireError } from '../clientError.js';
import { parseRequest } from '../parseRequest.js';
import { hostHeader, statusOf, type WireError } from '../protocol.js';
import type { ActorService, Caller } from './actorService.js';
import { ChangePoll } from './changePoll.js';

/** Limits on the requests, responses and memory of one web handler. */
export interface WebLimits {
  /** Maximum size of a request body, in bytes (default 256 KiB). */
  readonly requestBytesMax: number;
  /** Maximum number of open requests, including long polls (default 10,000). */
  readonly requestsMax: number;
  /** Maximum number of open requests of one user that has an id (default 100). */
  readonly requestsPerUserMax: number;
  /** Maximum number of instances that one client may subscribe to (default 1,000). */
  readonly actorsMax: number;
  /** Soft limit on a poll response, in bytes. The rest follows in the next poll (default 1 MiB). */
  readonly responseBytesMax: number;
  /** Maximum total size of the responses that clients have not read yet (default 64 MiB). */
  readonly bufferedBytesMax: number;
  /** How long a client may take to send a body or to read a response, in ms (default 30,000). */
  readonly transferMs: number;
}

export const defaultLimits: WebLimits = {
  requestBytesMax: 256 * 1024,
  requestsMax: 10_000,
  requestsPerUserMax: 100,
  actorsMax: 1_000,
  responseBytesMax: 1024 * 1024,
  bufferedBytesMax: 64 * 1024 * 1024,
  transferMs: 30_000,
};

export interface EndpointOptions {
  readonly service: ActorService;
  readonly clock: Clock;
  readonly limits: WebLimits;
  readonly origins: readonly string[];
  readonly onError: (error: unknown) => void;
}

interface Reply {
  readonly status: number;
  readonly json: string;
  readonly headers?: ResponseHeaders;
}

export class HttpEndpoint {
  readonly #options: EndpointOptions;
  readonly #openRequests = new Set<AbortController>();
  readonly #requestCountByUser = new Map<string, number>();
  #bufferedBytes = 0;
  #isClosed = false;

  constructor(options: EndpointOptions) {
    this.#options = options;
  }

  /** Serves a request. Never rejects. */
  async serve(exchange: HttpExchange): Promise<void> {
    const controller = new AbortController();
    try {
      const refusal = this.#checkHeaders(exchange) ?? this.#checkCapacity();
      if (refusal !== undefined) return await this.#respond(exchange, refusal);
      this.#openRequests.add(controller);
      exchange.onDisconnect(() => controller.abort());
      await this.#respond(exchange, await this.#reply(exchange, controller.signal));
    } catch (error) {
      exchange.disconnect();
      this.#options.onError(error);
    } finally {
      this.#openRequests.delete(controller);
    }
  }

  close(): void {
    this.#isClosed = true;
    for (const controller of this.#openRequests) controller.abort();
    this.#options.service.watches.cancelUnused(0);
  }

  /** Validates the method and headers. Returns a reply if the request ends here, else undefined. */
  #checkHeaders({ method, request }: HttpExchange): Reply | undefined {
    if (isRefusedOrigin(request, this.#options.origins)) {
      return rejectionReply(
        'RAFT_FORBIDDEN',
        'this origin is not in the option origins of the handler',
      );
    }
    if (method === 'OPTIONS') {
      const headers = {
        'access-control-allow-methods': 'POST',
        'access-control-allow-headers': request.header('access-control-request-headers') ?? '',
        'access-control-max-age': '7200',
      };
      return { status: 200, json: '{}', headers: this.#isAllowedOrigin(request) ? headers : {} };
    }
    if (method !== 'POST') {
      const headers = { allow: 'POST, OPTIONS' };
      return {
        ...rejectionReply('RAFT_BAD_REQUEST', 'the method must be POST'),
        status: 405,
        headers,
      };
    }
    // Require JSON, because a cross-origin page cannot send it without a CORS preflight request.
    if (!/^application\/json\s*(?:;|$)/iu.test(request.header('content-type') ?? '')) {
      return {
        ...rejectionReply('RAFT_BAD_REQUEST', 'the type must be application/json'),
        status: 415,
      };
    }
    const isTooLarge =
      Number(request.header('content-length')) > this.#options.limits.requestBytesMax;
    return isTooLarge ? this.#tooLargeReply() : undefined;
  }

  #checkCapacity(): Reply | undefined {
    const { requestsMax } = this.#options.limits;
    if (this.#isClosed) return rejectionReply('RAFT_STOPPED', 'the handler is closed');
    if (this.#openRequests.size < requestsMax) return undefined;
    return rejectionReply('RAFT_OVERLOADED', `${requestsMax} requests are open (requestsMax)`);
  }

  #tooLargeReply(): Reply {
    const { requestBytesMax } = this.#options.limits;
    return rejectionReply(
      'RAFT_TOO_LARGE',
      `a request may have ${requestBytesMax} bytes (requestBytesMax)`,
    );
  }

  #isAllowedOrigin(request: WebRequest): boolean {
    return this.#options.origins.includes(request.header('origin') ?? '');
  }

  async #reply(exchange: HttpExchange, signal: AbortSignal): Promise<Reply> {
    const { service, limits, onError } = this.#options;
    let body: string | undefined;
    try {
      body = await this.#withTransferTimeout(exchange, exchange.readBody(limits.requestBytesMax));
    } catch {
      return rejectionReply('RAFT_TIMEOUT', 'the body did not arrive');
    }
    if (body === undefined) return this.#tooLargeReply();
    try {
      const caller = await service.identify(exchange.request);
      const dispatch = () => this.#dispatch(caller, body, exchange.request, signal);
      return { status: 200, json: await this.#withUserLimit(caller, dispatch) };
    } catch (thrown) {
      if (!signal.aborted) return errorReply(toWireError(thrown, onError));
      return errorReply({ code: 'RAFT_STOPPED', outcome: 'unknown', message: 'the request ended' });
    }
  }

  async #dispatch(caller: Caller, body: string, request: WebRequest, signal: AbortSignal) {
    const parsed = parseRequest(body);
    const { service } = this.#options;
    const toTimedJson = (response: object) => JSON.stringify({ ...response, at: service.nowMs() });
    if (parsed.op === 'read') return toTimedJson(await service.read(caller, parsed));
    if (parsed.op === 'send') return toTimedJson(await service.send(caller, parsed, signal));
    return new ChangePoll({ ...this.#options, request, signal }, parsed).run(caller);
  }

  async #withUserLimit({ userId }: Caller, run: () => Promise<string>): Promise<string> {
    if (userId === undefined) return run();
    const counts = this.#requestCountByUser;
    const { requestsPerUserMax: max } = this.#options.limits;
    const count = counts.get(userId) ?? 0;
    if (count >= max) {
      throw new RejectedRequest(
        'RAFT_OVERLOADED',
        `this user has ${max} open requests (requestsPerUserMax)`,
      );
    }
    counts.set(userId, count + 1);
    try {
      return await run();
    } finally {
      const remaining = counts.get(userId)! - 1;
      if (remaining === 0) counts.delete(userId);
      else counts.set(userId, remaining);
    }
  }

  async #respond(exchange: HttpExchange, reply: Reply): Promise<void> {
    let { status } = reply;
    let body = encoder.encode(reply.json);
    const { bufferedBytesMax } = this.#options.limits;
    // Ignore the limit if nothing is buffered, so that one oversized response can be sent.
    const isOverLimit =
      this.#bufferedBytes > 0 && this.#bufferedBytes + body.length > bufferedBytesMax;
    if (status === 200 && isOverLimit) {
      const message = `clients have not read ${bufferedBytesMax} bytes (bufferedBytesMax)`;
      const overloadReply = errorReply({ code: 'RAFT_OVERLOADED', outcome: 'unknown', message });
      [status, body] = [overloadReply.status, encoder.encode(overloadReply.json)];
    }
    const headers: ResponseHeaders = {
      'content-type': 'application/json; charset=utf-8',
      'content-length': `${body.length}`,
      'cache-control': 'no-store',
      'x-content-type-options': 'nosniff',
      vary: 'origin',
      ...(status === 503 && { 'retry-after': '1' }),
      ...(this.#isAllowedOrigin(exchange.request) && {
        'access-control-allow-origin': exchange.request.header('origin')!,
        'access-control-allow-credentials': 'true',
      }),
      ...reply.headers,
    };
    this.#bufferedBytes += body.length;
    try {
      await this.#withTransferTimeout(exchange, exchange.respond(status, headers, body));
    } finally {
      this.#bufferedBytes -= body.length;
    }
  }

  #withTransferTimeout<T>(exchange: HttpExchange, transfer: Promise<T>): Promise<T> {
    const { clock, limits } = this.#options;
    return transfer.finally(clock.schedule(limits.transferMs, () => exchange.disconnect()));
  }
}

function errorReply(error: WireError): Reply {
  return { status: statusOf(error), json: JSON.stringify({ error }) };
}

function rejectionReply(code: WireError['code'], message: string): Reply {
  return errorReply({ code, outcome: 'notDone', message });
}

/** Whether the request comes from a page of another origin, which `origins` does not list. */
export function isRefusedOrigin(request: WebRequest, origins: readonly string[]): boolean {
  const isListed = origins.includes(request.header('origin') ?? '');
  return !isListed && isCrossOrigin(request, request.header(hostHeader));
}

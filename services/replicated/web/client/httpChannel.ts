/** Sends each request to one of several servers. After a failure, backs off and tries the next. */

import type { Random } from '../../../../actors/basics/random.js';
import type { CallOptions } from '../../../../actors/client/asyncClient.js';
import { asError, RaftError } from '../../../../actors/raftError.js';
import type { Clock } from '../../../../actors/time/clock.js';
import { backoffMs } from '../../../../actors/time/retry.js';
import type { Fetch } from '../platform.js';
import {
  type ClientRequest,
  type ErrorResponse,
  hostHeader,
  isPermanent,
  type ResponseTo,
  reasonFieldsOf,
  type TimedResponse,
  toRaftError,
} from '../protocol.js';

type HeaderValues = Readonly<Record<string, string>>;

export interface ChannelOptions {
  readonly urls: readonly URL[];
  readonly headers: HeaderValues | (() => HeaderValues | PromiseLike<HeaderValues>);
  readonly credentials: 'omit' | 'same-origin' | 'include';
  readonly fetch: Fetch;
  readonly clock: Clock;
  readonly random: Random;
}

/** The response timeout in ms, on top of a long poll's wait. It exceeds the server's timeout. */
const responseTimeoutMs = 8_000;
/** The part of a call's time that is reserved for the way to the handler and back, in ms. */
const transitMs = 250;
/** An overloaded cluster gets no retry with less time than this, which would end as unknown. */
const retryMsMin = 1_000;

export class HttpChannel {
  readonly clock: Clock;
  readonly #options: ChannelOptions;
  /** The number of failovers so far. It determines which server's URL is in use. */
  #failoverCount = 0;
  #onServerChange = () => {};
  readonly #calls = new Set<AbortController>();
  #closedError: RaftError | undefined;
  /** How far the cluster's time was ahead of `clock` at the latest response, in ms. */
  #clockOffsetMs = 0;

  constructor(options: ChannelOptions) {
    this.#options = options;
    this.clock = options.clock;
  }

  get url(): URL {
    const { urls } = this.#options;
    return urls[this.#failoverCount % urls.length]!;
  }

  get epoch(): number {
    return this.#failoverCount;
  }

  /** Returns the cluster's time in ms. Before the first response, it is the device's time. */
  readonly clusterNowMs = (): number => this.clock.wallMs() + this.#clockOffsetMs;

  onServerChange(listener: () => void): void {
    this.#onServerChange = listener;
  }

  /** Switches to the next server, unless another request already did so after `epoch` was read. */
  failOver(epoch: number): void {
    if (epoch !== this.#failoverCount) return;
    this.#failoverCount++;
    if (this.#options.urls.length > 1) this.#onServerChange();
  }

  /** Returns the delay after some consecutive failures: exponential, with jitter. */
  backoffMs(failures: number): number {
    const ms = backoffMs('web', failures - 1);
    return ms / 2 + this.#options.random.integer(ms / 2, 'web.backoff');
  }

  /**
   * Sends a request until it succeeds, fails permanently or times out. Awaits `before()` first.
   * In the result, `isInDoubt` is true if an earlier attempt may have been applied too.
   */
  async call<R extends ClientRequest>(
    request: R,
    { signal, timeoutMs }: CallOptions & { readonly timeoutMs: number },
    before?: () => Promise<void>,
  ): Promise<{ readonly response: ResponseTo<R>; readonly isInDoubt: boolean }> {
    if (this.#closedError !== undefined) throw this.#closedError;
    const controller = new AbortController();
    const stopForwarding = forwardAbort(signal, controller);
    const cancelTimer = this.clock.schedule(timeoutMs, () => controller.abort(timeoutReason));
    // Use the wall clock: timers stop while a device sleeps, but idempotency keys still expire.
    const deadlineMs = this.clock.wallMs() + timeoutMs;
    this.#calls.add(controller);
    let isInDoubt = false;
    let lastError: RaftError | undefined;
    const assertInTime = (): void => {
      if (isInDoubt && this.clock.wallMs() > deadlineMs) controller.abort(timeoutReason);
      controller.signal.throwIfAborted();
    };
    try {
      if (before !== undefined) await untilAborted(before(), controller.signal);
      for (let failures = 1; ; failures++) {
        assertInTime();
        const remainingMs = deadlineMs - this.clock.wallMs();
        const isOverloaded =
          lastError?.code === 'RAFT_OVERLOADED' && lastError.reason === undefined;
        if (isOverloaded && remainingMs < retryMsMin)
          await untilAborted(new Promise(() => {}), controller.signal);
        const { epoch } = this;
        try {
          const timed = withTimeout(request, remainingMs);
          return {
            response: await this.attempt(timed, controller.signal, assertInTime),
            isInDoubt,
          };
        } catch (error) {
          const isAborted = controller.signal.aborted;
          const mayBeApplied = isAborted || (error as RaftError).outcome !== 'notDone';
          isInDoubt ||= mayBeApplied && request.op === 'send';
          if (isAborted || isPermanent(error as RaftError)) throw error;
          lastError = error as RaftError;
        }
        this.failOver(epoch);
        await this.#sleep(this.backoffMs(failures), controller.signal);
      }
    } catch (error) {
      const outcome = isInDoubt ? 'unknown' : 'notDone';
      if (error === timeoutReason) {
        const detail = lastError === undefined ? '' : `: ${lastError.message}`;
        const message = `no server completed the request within ${timeoutMs} ms${detail}`;
        const timeout = new RaftError('RAFT_TIMEOUT', outcome, message, { cause: lastError });
        throw Object.assign(timeout, reasonFieldsOf(lastError ?? {}));
      }
      if (error instanceof RaftError && error.code === 'RAFT_TOO_LARGE')
        Object.assign(error, { origin: 'library', reason: 'tooLarge' });
      if (!isInDoubt) throw error;
      if (error instanceof RaftError) throw withUnknownOutcome(error);
      throw new RaftError('RAFT_ABORTED', outcome, 'the call was aborted', { cause: error });
    } finally {
      this.#calls.delete(controller);
      cancelTimer();
      stopForwarding();
    }
  }

  /**
   * Sends a request once. Rejects with a `RaftError`, or with the reason of the signal. Calls
   * `beforeFetch` once the app has supplied its headers, as the device may have slept meanwhile.
   */
  async attempt<R extends ClientRequest>(
    request: R,
    signal: AbortSignal,
    beforeFetch?: () => void,
  ): Promise<ResponseTo<R>> {
    const { url } = this;
    const controller = new AbortController();
    const stopForwarding = forwardAbort(signal, controller);
    const timeoutMs = responseTimeoutMs + (request.op === 'poll' ? request.waitMs : 0);
    const onTimeout = () => controller.abort(new Error(`no response within ${timeoutMs} ms`));
    let cancelTimer = this.clock.schedule(timeoutMs, onTimeout);
    let status: number;
    let text: string;
    try {
      const responsePromise = this.#post(url, request, controller.signal, beforeFetch);
      const response = await untilAborted(responsePromise, controller.signal);
      // Allow more time for the body than for the headers, since it may be large and the link slow.
      cancelTimer();
      cancelTimer = this.clock.schedule(4 * responseTimeoutMs, onTimeout);
      [status, text] = [response.status, await untilAborted(response.text(), controller.signal)];
    } catch (cause) {
      signal.throwIfAborted();
      const message = `cannot reach ${url.href}: ${asError(cause).message}`;
      throw new RaftError('RAFT_TIMEOUT', 'unknown', message, { cause });
    } finally {
      cancelTimer();
      stopForwarding();
    }
    const response = parseResponse(url, request, status, text);
    this.#clockOffsetMs = response.at - this.clock.wallMs();
    return response as unknown as ResponseTo<R>;
  }

  close(error: RaftError): void {
    this.#closedError = error;
    for (const controller of this.#calls) controller.abort(error);
  }

  async #post(
    url: URL,
    request: ClientRequest,
    signal: AbortSignal,
    beforeFetch?: () => void,
  ): ReturnType<Fetch> {
    const { fetch: post, headers: appHeaders, credentials } = this.#options;
    const headers = {
      ...(typeof appHeaders === 'function' ? await appHeaders() : appHeaders),
      'content-type': 'application/json',
      [hostHeader]: url.host,
    };
    const body = JSON.stringify(request);
    beforeFetch?.();
    return post(url.href, { method: 'POST', headers, body, credentials, signal });
  }

  #sleep(ms: number, signal: AbortSignal): Promise<void> {
    let cancel = () => {};
    const elapsed = new Promise<void>((resolve) => {
      cancel = this.clock.schedule(ms, resolve);
    });
    return untilAborted(elapsed, signal).finally(cancel);
  }
}

const timeoutReason = Symbol('the call timed out');

/** Passes a near deadline on, so that the leader refuses what it cannot finish in time. */
function withTimeout<R extends ClientRequest>(request: R, remainingMs: number): R {
  if (request.op !== 'send' || remainingMs >= responseTimeoutMs) return request;
  return { ...request, timeoutMs: Math.max(0, Math.floor(remainingMs - transitMs)) };
}

/** Changes an error's outcome to unknown, because an earlier attempt may have been applied. */
export function withUnknownOutcome(error: RaftError): RaftError {
  if (error.outcome !== 'notDone') return error;
  return Object.assign(new RaftError(error.code, 'unknown', error.message), reasonFieldsOf(error));
}

function forwardAbort(signal: AbortSignal | undefined, controller: AbortController): () => void {
  const abort = () => controller.abort(signal?.reason);
  if (signal?.aborted === true) abort();
  signal?.addEventListener('abort', abort);
  return () => signal?.removeEventListener('abort', abort);
}

function untilAborted<T>(promise: Promise<T>, signal: AbortSignal): Promise<T> {
  return new Promise((resolve, reject) => {
    const abort = () => reject(signal.reason);
    if (signal.aborted) abort();
    signal.addEventListener('abort', abort);
    promise.then(resolve, reject).finally(() => signal.removeEventListener('abort', abort));
  });
}

/** Returns the body of a successful response, and throws for any other. */
function parseResponse(
  url: URL,
  { op }: ClientRequest,
  status: number,
  text: string,
): TimedResponse {
  const body = parseObject(text) as Partial<ErrorResponse & TimedResponse> | undefined;
  const field = { read: 'at', send: 'outcomes', poll: 'results' }[op];
  if (status === 200 && typeof body?.at === 'number' && field in body) return body as TimedResponse;
  if (String(body?.error?.code).startsWith('RAFT_')) throw toRaftError(body!.error!);
  // The body is not in the handler's format, so a proxy, middleware or other route responded.
  const message = `${url.href} responded with status ${status}, and not as a raftchart handler`;
  if (status === 401 || status === 403) throw new RaftError('RAFT_FORBIDDEN', 'notDone', message);
  if (status === 413) throw new RaftError('RAFT_TOO_LARGE', 'notDone', message);
  const isPermanentStatus = [400, 404, 405, 415].includes(status);
  if (isPermanentStatus) throw new RaftError('RAFT_BAD_REQUEST', 'notDone', message);
  throw new RaftError('RAFT_TIMEOUT', 'unknown', message);
}

function parseObject(text: string): object | undefined {
  try {
    const value: unknown = JSON.parse(text);
    return typeof value === 'object' && value !== null ? value : undefined;
  } catch {
    return undefined;
  }
}

/** The typed, promise-based client: adds encoding and AbortSignal support to `SessionClient`. */
/// <reference lib="esnext.disposable" preserve="true" />

import {
  assertKnownOptions,
  type KnownOptions,
  withInternalOptions,
} from '../../machines/basics/knownOptions.js';
import type { CallFailureCause, CallOutcome } from '../../machines/client/clientContext.js';
import { type Codec, jsonCodec } from '../applying/stateMachine.js';
import { isNestedDeeperThan } from '../basics/jsonDepth.js';
import { RaftError, type RaftErrorCode } from '../raftError.js';
import { defaultTimeoutMs } from '../time/retry.js';
import { sendInEnvelope } from './envelope.js';
import { SessionClient, type SessionClientOptions, type WaitOptions } from './sessionClient.js';
import { WatchRequests } from './watchRequests.js';

/**
 * `JSON.stringify` encodes some values at any depth, but overflows the stack for a state that holds
 * one. Such a command would stop every server at its next snapshot.
 */
const jsonDepthMax = 1_000;

export interface CallOptions {
  /**
   * Aborts the call. If the call is known to have had no effect, it rejects with the signal's
   * reason. Otherwise it rejects with outcome `unknown`, and the signal's reason as the cause.
   */
  readonly signal?: AbortSignal | undefined;
  /** Timeout for the call including retries, in ms (default 5,000). */
  readonly timeoutMs?: number | undefined;
}

/** The options that only the library sets. */
export interface InternalCallOptions extends CallOptions, WaitOptions {
  /** Whether the call uses a second session, so that it does not queue behind ordinary calls. */
  readonly isUrgent?: boolean | undefined;
}

export const urgentCall: InternalCallOptions = Object.freeze({ isUrgent: true });

export type WatchOptions = Pick<CallOptions, 'signal'> & {
  /**
   * Lets the watch wait beyond `holdMs`, so that it costs nothing while it is idle. It may still
   * resolve with an unchanged result. The option is ignored without a `signal` to end the watch.
   */
  readonly keepOpen?: boolean | undefined;
};

const internalOptions: KnownOptions<Omit<InternalCallOptions, keyof CallOptions>> = {
  isUrgent: true,
  admissionTimeoutMs: true,
  restartsTimeout: true,
};

/** A connection's `execute`, `query` and `watch` share their options, which wrappers pass on. */
export const knownRequestOptions = withInternalOptions<
  KnownOptions<CallOptions & WatchOptions & { consistency: unknown }>
>({ signal: true, timeoutMs: true, consistency: true, keepOpen: true }, internalOptions);

export interface AsyncClientOptions extends SessionClientOptions {
  /** Serializes commands, queries and results. Defaults to JSON. */
  readonly codec?: Codec | undefined;
  /** Maximum size of an encoded command or query, in bytes (default 8 MiB). */
  readonly commandBytesMax?: number | undefined;
  /** Returns why the port's requests wait, if it knows. The error of a timeout includes it. */
  readonly obstacle?: (() => string | undefined) | undefined;
}

interface PendingCall {
  readonly signal: AbortSignal | undefined;
  readonly resolve: (result: never) => void;
  readonly reject: (error: unknown) => void;
}

export const defaultCommandBytesMax = 8 * 1024 * 1024;

const errorCodeByCause: Readonly<Record<CallFailureCause, RaftErrorCode>> = {
  timeout: 'RAFT_TIMEOUT',
  aborted: 'RAFT_ABORTED',
  overloaded: 'RAFT_OVERLOADED',
  sessionExpired: 'RAFT_SESSION_EXPIRED',
  stopped: 'RAFT_STOPPED',
};

export class AsyncClient<C, R, Q = never, A = never> implements AsyncDisposable {
  /** @internal Commands go straight to one group, so replicated actors may batch them. */
  readonly isDirect = true;
  readonly #client: SessionClient;
  readonly #urgentClient: SessionClient;
  readonly #watches: WatchRequests;
  readonly #codec: Codec;
  readonly #commandBytesMax: number;
  readonly #obstacle: AsyncClientOptions['obstacle'];
  #stopReason = 'the client was stopped';

  constructor(options: AsyncClientOptions) {
    this.#client = new SessionClient(options);
    this.#urgentClient = new SessionClient(options);
    this.#watches = new WatchRequests(options);
    this.#obstacle = options.obstacle;
    this.#codec = options.codec ?? jsonCodec;
    this.#commandBytesMax = options.commandBytesMax ?? defaultCommandBytesMax;
  }

  /**
   * Applies a command exactly once and resolves with its result. Commands are sent in call order.
   * On failure, rejects with a {@link RaftError}. The error's code is RAFT_APPLY_THREW if the state
   * machine threw.
   */
  async execute(command: C, options: CallOptions = {}): Promise<R> {
    assertKnownOptions('execute', options, knownRequestOptions);
    return sendInEnvelope(command, options, (it) => this.#call<R>('command', it, options));
  }

  /** Runs a linearizable query. Rejects with a {@link RaftError}. */
  async query(query: Q, options: CallOptions = {}): Promise<A> {
    assertKnownOptions('query', options, knownRequestOptions);
    return sendInEnvelope(query, options, (it) => this.#call<A>('query', it, options));
  }

  /**
   * Runs a long-polling query against one server's local state, retrying on other servers as
   * needed. Resolves when the result changes, or when the server's wait limit (`holdMs`) elapses.
   * To avoid missing a change, start the next watch from the returned state. Rejects with
   * RAFT_APPLY_THREW, the signal's reason or RAFT_STOPPED.
   */
  watch(query: Q, options?: WatchOptions): Promise<A> {
    return sendInEnvelope(query, options, (it) => this.#watch(it, options));
  }

  async #watch(query: Q, options: WatchOptions = {}): Promise<A> {
    assertKnownOptions('watch', options, knownRequestOptions);
    const { signal, keepOpen } = options;
    signal?.throwIfAborted();
    const bytes = this.encode('watch', query);
    return new Promise((resolve, reject) => {
      let cancel = () => {};
      const abort = () => {
        cancel();
        reject(signal?.reason as Error);
      };
      signal?.addEventListener('abort', abort, { once: true });
      cancel = this.#watches.add(
        bytes,
        (outcome) => {
          signal?.removeEventListener('abort', abort);
          this.#settle(outcome, { signal, resolve, reject });
        },
        keepOpen === true && signal !== undefined,
      );
    });
  }

  /** Rejects all pending calls with `reason`, and closes the session. Idempotent. */
  stop(reason = this.#stopReason): Promise<void> {
    this.#stopReason = reason;
    this.#watches.stop();
    return new Promise((resolve) => {
      let openCount = 2;
      for (const client of [this.#urgentClient, this.#client])
        client.stop(() => --openCount === 0 && resolve());
    });
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.stop();
  }

  #call<T>(kind: 'command' | 'query', payload: unknown, options: InternalCallOptions): Promise<T> {
    const { signal, timeoutMs = defaultTimeoutMs } = options;
    signal?.throwIfAborted();
    const bytes = this.encode(kind, payload);
    const client = options.isUrgent === true ? this.#urgentClient : this.#client;
    return new Promise((resolve, reject) => {
      let requestId = 0;
      const abort = () => client.abort(requestId);
      signal?.addEventListener('abort', abort, { once: true });
      const done = (outcome: CallOutcome): void => {
        signal?.removeEventListener('abort', abort);
        this.#settle(outcome, { signal, resolve, reject });
      };
      requestId = client.submit(kind, bytes, timeoutMs, done, options);
    });
  }

  #settle(outcome: CallOutcome, { signal, resolve, reject }: PendingCall): void {
    try {
      resolve(this.#codec.decode(this.#resultOrThrow(outcome, signal)) as never);
    } catch (error) {
      reject(error);
    }
  }

  /** Returns the encoded result, or throws the error that corresponds to the outcome. */
  #resultOrThrow(outcome: CallOutcome, signal: AbortSignal | undefined): Uint8Array {
    if (outcome.type === 'done') return outcome.bytes;
    if (outcome.type === 'threw') throw new RaftError('RAFT_APPLY_THREW', 'done', outcome.message);
    const { type, cause } = outcome;
    const isAborted = cause === 'aborted';
    if (isAborted && type === 'notDone') throw signal?.reason;
    const reason = cause === 'stopped' ? this.#stopReason : outcome.reason;
    const errorOptions = isAborted ? { cause: signal?.reason } : {};
    const obstacle = cause === 'timeout' ? this.#obstacle?.() : undefined;
    const detail = obstacle === undefined || reason.includes(obstacle) ? '' : `; ${obstacle}`;
    throw new RaftError(errorCodeByCause[cause], type, reason + detail, errorOptions);
  }

  /** Encodes the payload of a request. Throws RAFT_TOO_LARGE if it exceeds a limit. */
  encode(kind: string, payload: unknown): Uint8Array {
    const bytes = this.#codec.encode(payload);
    const bytesMax = this.#commandBytesMax;
    const tooLarge = (problem: string) =>
      new RaftError('RAFT_TOO_LARGE', 'notDone', `a ${kind} ${problem}`);
    if (bytes.length > bytesMax)
      throw tooLarge(`of ${bytes.length} bytes is larger than commandBytesMax, ${bytesMax}`);
    if (this.#codec === jsonCodec && isNestedDeeperThan(bytes, jsonDepthMax))
      throw tooLarge(`has more than ${jsonDepthMax} levels of nested arrays and objects`);
    return bytes;
  }
}

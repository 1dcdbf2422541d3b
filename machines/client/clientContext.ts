/** Types of the client statechart: settings, context, events and effects. */
import type { RequestOutcome } from '../state/outcome.js';

export type CallKind = 'command' | 'query' | 'openSession' | 'closeSession';

/** A request as it is sent to a server. The session fields are copied into the log entry. */
export interface Call {
  readonly kind: CallKind;
  readonly sessionId: number;
  readonly sequence: number;
  readonly firstUnacknowledged: number;
  readonly bytes: Uint8Array;
}

interface CallResult {
  readonly index: number;
  readonly bytes: Uint8Array;
}

export type CallResponse =
  | RequestOutcome<CallResult>
  | { readonly type: 'threw'; readonly message: string }
  | { readonly type: 'expired'; readonly reason: string };

/** A request's final outcome. `notDone` means it never takes effect; `unknown` means it may. */
export type CallOutcome =
  | RequestOutcome<CallResult, { readonly cause: CallFailureCause; readonly reason: string }>
  | Extract<CallResponse, { type: 'threw' }>;

export type CallFailureCause = 'timeout' | 'aborted' | 'overloaded' | 'sessionExpired' | 'stopped';

export interface ClientSettings {
  /** Maximum commands in flight (default 256). It must not exceed the servers' own limit. */
  readonly requestsInFlightMax: number;
  /** Maximum outstanding requests, queued or sent (default 4,096). More are rejected at once. */
  readonly unansweredMax: number;
  /** Maximum total size of outstanding requests, in bytes (default 64 MiB). */
  readonly unansweredBytesMax: number;
  /** The timeout of one attempt, in ms (default 2,000). The request is then sent again. */
  readonly patienceMs: number;
  /** Initial backoff after a failed attempt, in ms (default 20). Doubles with each attempt. */
  readonly retryMinMs: number;
  /** Maximum backoff, in ms (default 320). */
  readonly retryMaxMs: number;
  /**
   * Time without a command after which the client replaces its session, in ms (default 30 minutes).
   * Keep it well below the servers' session expiry.
   */
  readonly sessionUnusedMs: number;
}

export const defaultClientSettings: ClientSettings = {
  requestsInFlightMax: 256,
  unansweredMax: 4_096,
  unansweredBytesMax: 64 * 1024 * 1024,
  patienceMs: 2_000,
  retryMinMs: 20,
  retryMaxMs: 320,
  sessionUnusedMs: 30 * 60 * 1000,
};

export interface ClientRequest {
  /** Request id. The caller's requests are numbered from 1; internal requests use 0 and -1. */
  readonly number: number;
  readonly kind: CallKind;
  readonly bytes: Uint8Array;
  readonly timeoutMs: number;
  /** Whether the timeout restarts while other commands get their results. */
  readonly restartsTimeout?: boolean | undefined;
  /** When the request times out, in ms on the monotonic clock. */
  readonly deadlineMs: number;
  /** Whether the request is queued (`waiting`), in flight (`sent`) or in backoff (`resting`). */
  readonly state: 'waiting' | 'sent' | 'resting';
  /** The request's sequence number in the session, assigned on the first send; 0 if none. */
  readonly sequence: number;
  readonly attempts: number;
  /** When the next retry is due or the attempt in flight times out, in ms. */
  readonly dueMs: number;
  /** Whether an attempt has ended with an unknown outcome. */
  readonly isUncertain: boolean;
  /** The earlier attempts that have had no response, and so may still take effect. */
  readonly openAttempts?: readonly number[] | undefined;
  readonly reason: string;
}

export interface ClientContext {
  readonly settings: ClientSettings;
  /** The id of the open session, or 0 for none. */
  readonly sessionId: number;
  readonly nextSequence: number;
  /** When the client opened this session or last sent a new command in it, in ms. */
  readonly usedMs: number;
  /** Commands queued to be sent, in submission order. */
  readonly waiting: readonly ClientRequest[];
  /** Requests that have been sent. Commands appear in sequence order. */
  readonly inFlight: readonly ClientRequest[];
  /** Total size of the requests in `waiting` and `inFlight`. */
  readonly unansweredBytes: number;
}

/** An input to the client. `atMs` is the time of the event on the monotonic clock. */
export type ClientEvent = { readonly atMs: number } & (
  | {
      readonly type: 'ask';
      readonly number: number;
      readonly kind: 'command' | 'query';
      readonly bytes: Uint8Array;
      readonly timeoutMs: number;
      readonly restartsTimeout?: boolean | undefined;
    }
  /** A response arrived. `attempt` says which attempt of the request it answers. */
  | {
      readonly type: 'answered';
      readonly number: number;
      readonly attempt: number;
      readonly answer: CallResponse;
    }
  | { readonly type: 'abort'; readonly number: number }
  /** The timer of a `wakeBy` effect has fired. `resultMs` is when a command last got a result. */
  | { readonly type: 'wake'; readonly resultMs?: number }
  | { readonly type: 'stop' }
);

export type ClientEventOf<T extends ClientEvent['type']> = Extract<ClientEvent, { type: T }>;

export type ClientEffect =
  /** Sends a call. The response must carry the same `number` and `attempt`. */
  | {
      readonly type: 'send';
      readonly number: number;
      readonly attempt: number;
      readonly call: Call;
    }
  | { readonly type: 'settle'; readonly number: number; readonly outcome: CallOutcome }
  /** Asks the code that runs the statechart to deliver a `wake` event no later than `atMs`. */
  | { readonly type: 'wakeBy'; readonly atMs: number }
  | { readonly type: 'stopped' };

export interface ClientRuleResult {
  readonly patch: Partial<ClientContext>;
  readonly effects: readonly ClientEffect[];
}

export function initialClientContext(settings: Partial<ClientSettings>): ClientContext {
  return {
    settings: { ...defaultClientSettings, ...settings },
    sessionId: 0,
    nextSequence: 1,
    usedMs: 0,
    waiting: [],
    inFlight: [],
    unansweredBytes: 0,
  };
}

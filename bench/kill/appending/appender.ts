/**
 * The interface through which workers append, and a base class for clients that fail over to
 * another server after any error and never resend.
 */
import { sleep } from '../../../cli/polling.js';

/**
 * The outcome of an append. *Done*: applied exactly once; `length` is the value's new length, if
 * the client reports it. *Not done*: never takes effect. *Unknown*: takes effect at most once.
 */
export type AppendOutcome =
  | { readonly type: 'done'; readonly length?: number }
  | { readonly type: 'notDone' | 'unknown'; readonly reason: string };

/** A client of the cluster that performs one append at a time. */
export interface Appender {
  /** Resolves with true when an append can be sent, or with false once the appender is closed. */
  whenReady(): Promise<boolean>;
  /** Appends `text` to the value of `key`. Always resolves. */
  append(key: string, text: string): Promise<AppendOutcome>;
  /** An append in flight ends as *unknown*. */
  close(): void;
}

/** Timeout for connecting, including the protocol handshake. */
export const connectTimeoutMs = 200;
/** Delay before the next server is tried. */
const retryDelayMs = 10;

/** An open connection to one server. */
export interface AppendConnection {
  /** Always resolves. */
  append(key: string, text: string): Promise<AppendOutcome>;
  close(): void;
}

export interface FailoverOptions {
  /** Returns the client ports of the current members. */
  readonly ports: () => readonly number[];
  /** Returns the index of the next server to try, below `count`. */
  readonly choose: (count: number) => number;
  /** After this time, the append's outcome is *unknown* and the connection is closed. */
  readonly responseTimeoutMs: number;
}

/** Connects to `port`. Returns undefined on failure or after `connectTimeoutMs`. */
export type Connect = (
  port: number,
  responseTimeoutMs: number,
) => Promise<AppendConnection | undefined>;

export class FailoverAppender implements Appender {
  readonly #connect: Connect;
  readonly #options: FailoverOptions;
  #connection: AppendConnection | undefined;
  #isClosed = false;

  constructor(connect: Connect, options: FailoverOptions) {
    this.#connect = connect;
    this.#options = options;
  }

  async whenReady(): Promise<boolean> {
    const { choose, responseTimeoutMs } = this.#options;
    while (!this.#isClosed && this.#connection === undefined) {
      const ports = this.#options.ports();
      this.#connection = await this.#connect(ports[choose(ports.length)]!, responseTimeoutMs);
      if (this.#connection === undefined) await sleep(retryDelayMs);
    }
    if (this.#isClosed) this.#disconnect();
    return !this.#isClosed;
  }

  async append(key: string, text: string): Promise<AppendOutcome> {
    if (this.#connection === undefined) return { type: 'notDone', reason: 'not connected' };
    const outcome = await this.#connection.append(key, text);
    if (outcome.type !== 'done') this.#disconnect();
    return outcome;
  }

  close(): void {
    this.#isClosed = true;
    this.#disconnect();
  }

  #disconnect(): void {
    this.#connection?.close();
    this.#connection = undefined;
  }
}

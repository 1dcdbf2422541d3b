/**
 * Appends through a client that sends nothing twice: after any error the connection is given up,
 * and the next one goes to whichever server answers.
 */
import { sleep } from '../../../cli/polling.js';
import type { Appender, AppendOutcome } from './appender.js';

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

/**
 * Appends through a client that sends nothing twice: after any error the connection is given up,
 * and the next one goes to whichever server answers.
 */
import { sleep } from '../../../cli/polling.js';
import type { Appender, Outcome } from './appender.js';

/** Timeout for connecting, including the protocol handshake. */
export const connectMsMax = 200;
/** Delay before the next server is tried. */
const retryMs = 10;

/** An open connection to one server. */
export interface Connection {
  /** Always resolves. */
  append(key: string, text: string): Promise<Outcome>;
  close(): void;
}

export interface RovingOptions {
  /** Returns the client ports of the current members. */
  readonly ports: () => readonly number[];
  /** Returns the index of the next server to try, below `count`. */
  readonly choose: (below: number) => number;
  /** After this time, the append's outcome is *unknown* and the connection is closed. */
  readonly answerMsMax: number;
}

/** Connects to `port`. Returns undefined on failure or after `connectTimeoutMs`. */
export type Connect = (port: number, answerMsMax: number) => Promise<Connection | undefined>;

export class RovingAppender implements Appender {
  readonly #connect: Connect;
  readonly #options: RovingOptions;
  #connection: Connection | undefined;
  #isClosed = false;

  constructor(connect: Connect, options: RovingOptions) {
    this.#connect = connect;
    this.#options = options;
  }

  async whenReady(): Promise<boolean> {
    const { choose, answerMsMax } = this.#options;
    while (!this.#isClosed && this.#connection === undefined) {
      const ports = this.#options.ports();
      this.#connection = await this.#connect(ports[choose(ports.length)]!, answerMsMax);
      if (this.#connection === undefined) await sleep(retryMs);
    }
    if (this.#isClosed) this.#leave();
    return !this.#isClosed;
  }

  async append(key: string, text: string): Promise<Outcome> {
    if (this.#connection === undefined) return { type: 'notDone', reason: 'not connected' };
    const outcome = await this.#connection.append(key, text);
    if (outcome.type !== 'done') this.#leave();
    return outcome;
  }

  close(): void {
    this.#isClosed = true;
    this.#leave();
  }

  #leave(): void {
    this.#connection?.close();
    this.#connection = undefined;
  }
}

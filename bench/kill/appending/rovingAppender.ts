/**
 * Appends through a client that sends nothing twice: after any error the connection is given up,
 * and the next one goes to whichever server answers.
 */
import { sleep } from '../../../cli/polling.js';
import type { Appender, Outcome } from './appender.js';

/** A server that has not taken a connection and answered on it by then is not waited for, ms. */
export const connectMsMax = 200;
/** How soon another server is tried where one cannot be reached, ms. */
const retryMs = 10;

/** An open connection to one server. */
export interface Connection {
  /** Always answers, and never rejects. */
  append(key: string, text: string): Promise<Outcome>;
  close(): void;
}

/** Whom to ask, and how patiently. */
export interface RovingOptions {
  /** Where the servers take clients by then. */
  readonly ports: () => readonly number[];
  /** Draws which of them to try next: a number below their count. */
  readonly choose: (below: number) => number;
  /** A server that has not answered by then is left, ms; what it was asked is *unknown*. */
  readonly answerMsMax: number;
}

/** Connects to `port`; answers nothing where that fails, or takes longer than `connectMsMax`. */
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

/** The port of `--http`. It opens before the server starts, to answer health probes. */

import type { IncomingMessage, ServerResponse } from 'node:http';
import type { Address } from '../../../actors/transport/address.js';
import { HttpListener } from '../../../services/platform/operations/http/nodeHttpListener.js';
import type { MonitoringHandler } from '../../../services/platform/operations/monitoring/nodeMonitoringHandler.js';
import { throwAsCliError } from '../../cliError.js';

/** Maximum number of HTTP connections, so that clients cannot use up the file descriptors. */
export const connectionsMax = 128;
const requestTimeoutMs = 10_000;

export class HttpPort {
  /** Serves the requests once the server exists. */
  handler: MonitoringHandler | undefined;
  /** Describes what the process is doing, for responses that are sent before `handler` is set. */
  #activity = 'is starting';
  readonly #listener = new HttpListener((request, response) => this.#respond(request, response), {
    connectionsMax,
    requestTimeoutMs,
  });

  readonly #subject: string;

  constructor(subject: 'server' | 'worker' = 'server') {
    this.#subject = subject;
  }

  /** Starts listening. Rejects with a `CliError` if the port cannot be opened. */
  async listen(address: Address): Promise<void> {
    await this.#listener
      .listen(address, 'choose another address with --http')
      .catch(throwAsCliError);
  }

  /** Responds as a process without a server, which is live but not ready. */
  setWaiting(activity: string): void {
    this.handler?.close();
    this.handler = undefined;
    this.#activity = activity;
  }

  close(): void {
    this.#listener.destroy();
    this.handler?.close();
  }

  #respond(request: IncomingMessage, response: ServerResponse): void {
    if (this.handler !== undefined) return this.handler.node(request, response);
    const status = request.url?.split('?', 1)[0] === '/live' ? 200 : 503;
    response.writeHead(status, { 'content-type': 'text/plain; charset=utf-8' });
    response.end(`the ${this.#subject} ${this.#activity}\n`);
  }
}

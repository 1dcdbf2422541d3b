/**
 * Connects a simulated client to a server. The client fails over to another server if the
 * connection closes, or a request is rejected or times out.
 */
import type { RequestPort } from '../../actors/client/sessionClient.js';
import type { ForwardAnswer, ForwardRequest } from '../../actors/transport/transport.js';
import type { SimulatedConnection } from '../network/connection.js';
import type { Network } from '../network/network.js';
import { watchOptions } from '../processOptions.js';
import type { VirtualClock } from '../time/virtualClock.js';

/** The client fails over if a request has no response after this time, in ms. */
const responseTimeoutMs = 250;
/** The timeout for a watch, in ms. It is longer because the server may hold a watch open. */
const watchTimeoutMs = responseTimeoutMs + watchOptions.holdMs;

export interface ClientPortOptions {
  readonly client: number;
  readonly servers: number;
  /**
   * The number of the server whose network location the client shares. If that server exists,
   * partitions affect the client as they affect the server. Default: `client % servers`.
   */
  readonly colocatedWith?: number | undefined;
  readonly clock: VirtualClock;
  readonly network: Network;
  readonly onSend?: (request: ForwardRequest) => void;
  readonly onFailover?: () => void;
}

export class ClientPort implements RequestPort {
  readonly #options: ClientPortOptions;
  #serverNumber: number;
  #connection: SimulatedConnection | undefined;

  constructor(options: ClientPortOptions) {
    this.#options = options;
    this.#serverNumber = options.client % options.servers;
  }

  request(request: ForwardRequest, done: (response: ForwardAnswer) => void): void {
    this.#options.onSend?.(request);
    const connection = (this.#connection ??= this.#connect());
    let hasResponse = false;
    connection.request(request, (response) => {
      hasResponse = true;
      if (response.type === 'notDone') this.#failOver(connection);
      done(response);
    });
    const timeoutMs = request.kind === 'watch' ? watchTimeoutMs : responseTimeoutMs;
    this.#options.clock.schedule(timeoutMs, () => {
      if (hasResponse) return;
      this.#failOver(connection);
      connection.close();
    });
  }

  #connect(): SimulatedConnection {
    const { client, network, colocatedWith } = this.#options;
    const onEnded = () => this.#failOver(connection);
    const connection = network.connect(client, this.#serverNumber, onEnded, colocatedWith);
    return connection;
  }

  #failOver(connection: SimulatedConnection): void {
    if (this.#connection !== connection) return;
    const { servers, onFailover } = this.#options;
    this.#connection = undefined;
    this.#serverNumber = (this.#serverNumber + 1) % servers;
    onFailover?.();
  }
}

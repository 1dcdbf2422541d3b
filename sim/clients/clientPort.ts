/**
 * Connects a simulated client to a server. The client fails over to another server if the
 * connection closes, or a request is rejected or times out.
 */
import type { RequestPort } from '../../actors/client/sessionClient.js';
import { suggestsFailover } from '../../actors/transport/pendingRequests.js';
import type { ForwardAnswer, ForwardRequest } from '../../actors/transport/transport.js';
import { watchLimits } from '../../actors/transport/watches.js';
import type { SimulatedConnection } from '../network/connection.js';
import type { Network } from '../network/network.js';
import { watchOptions } from '../processOptions.js';
import type { VirtualClock } from '../time/virtualClock.js';

/** The client fails over if a request has no response after this time, in ms. */
const responseTimeoutMs = 250;

/** A watch gets longer: the interval that it asks for, or else the simulated servers' `holdMs`. */
function timeoutMsOf({ kind, sequence }: ForwardRequest): number {
  if (kind !== 'watch') return responseTimeoutMs;
  const hasOwnInterval = sequence > 0 && sequence < watchLimits.holdMs;
  return responseTimeoutMs + (hasOwnInterval ? sequence : watchOptions.holdMs);
}

export interface ClientPortOptions {
  readonly client: number;
  readonly servers: number;
  /**
   * The number of the server whose network location the client shares. If that server exists,
   * partitions affect the client as they affect the server. Default: `client % servers`.
   */
  readonly colocatedWith?: number | undefined;
  /** The numbers of the servers whose addresses the client has. Default: all. */
  readonly knownServers?: readonly number[] | undefined;
  readonly clock: VirtualClock;
  readonly network: Network;
  readonly onSend?: (request: ForwardRequest) => void;
  readonly onResponse?: (response: ForwardAnswer) => void;
  readonly onFailover?: () => void;
}

export class ClientPort implements RequestPort {
  readonly #options: ClientPortOptions;
  readonly #lastResponseMs = new WeakMap<SimulatedConnection, number>();
  #serverNumber: number;
  #connection: SimulatedConnection | undefined;

  constructor(options: ClientPortOptions) {
    this.#options = options;
    this.#serverNumber = options.client % options.servers;
  }

  request(request: ForwardRequest, done: (response: ForwardAnswer) => void): void {
    this.#options.onSend?.(request);
    const connection = (this.#connection ??= this.#connect());
    const { clock } = this.#options;
    let hasResponse = false;
    connection.request(request, (response) => {
      hasResponse = true;
      this.#options.onResponse?.(response);
      this.#lastResponseMs.set(connection, clock.nowMs);
      if (suggestsFailover(request, response)) this.#failOver(connection);
      done(response);
    });
    const timeoutMs = timeoutMsOf(request);
    const isKeptOpen = request.kind === 'watch' && request.sequence > 0;
    const check = (): void => {
      if (hasResponse) return;
      const leftMs = (this.#lastResponseMs.get(connection) ?? 0) + timeoutMs - clock.nowMs;
      if (isKeptOpen && leftMs >= 1) return void clock.schedule(leftMs, check);
      this.#failOver(connection);
      connection.close();
    };
    clock.schedule(timeoutMs, check);
  }

  #connect(): SimulatedConnection {
    const { client, network, colocatedWith, knownServers } = this.#options;
    if (knownServers !== undefined)
      this.#serverNumber = knownServers.find((n) => n >= this.#serverNumber) ?? knownServers[0]!;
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

/** The shipped native client, on the simulator's connections instead of TCP. */
import type { Clock } from '../../../../actors/time/clock.js';
import { type Address, parseAddress } from '../../../../actors/transport/address.js';
import type { ClientStream, StreamListener } from '../../../../actors/transport/clientStream.js';
import { ClusterClient } from '../../../../actors/transport/clusterClient.js';
import {
  type ResponseCallback,
  transportResponses,
} from '../../../../actors/transport/pendingRequests.js';
import { formatAddress } from '../../../../actors/transport/serverAddresses.js';
import type { ForwardRequest } from '../../../../actors/transport/transport.js';
import type { SimulatedConnection } from '../../../../sim/network/connection.js';
import type { Network } from '../../../../sim/network/network.js';
import type { Dice } from '../../../../testSupport/runs/dice.js';

export interface SimulatedClientOptions {
  readonly number: number;
  /** The addresses of the group's servers, in the order of their numbers. */
  readonly addresses: readonly string[];
  readonly network: Network;
  readonly clock: Clock;
  readonly dice: Dice;
  /** Calls `run` once the client's process can handle input. */
  readonly whenRunning: (run: () => void) => void;
}

export class SimulatedClusterClient extends ClusterClient {
  readonly #options: SimulatedClientOptions;

  constructor(options: SimulatedClientOptions) {
    super({
      seeds: options.addresses.map((address) => parseAddress(address)!),
      clock: options.clock,
      random: () => options.dice.between(0, 999) / 1_000,
      limits: { requestsMax: Infinity, watchesMax: Infinity, queueBytesMax: Infinity },
      mayDial: () => true,
    });
    this.#options = options;
  }

  override close(done?: () => void): void {
    super.close();
    done?.();
  }

  protected override openStream(address: Address, listener: StreamListener): ClientStream {
    const server = this.#options.addresses.indexOf(formatAddress(address));
    return new SimulatedStream(this.#options, server, listener);
  }
}

class SimulatedStream implements ClientStream {
  /** The first response stands for the handshake. */
  isEstablished = false;
  isEnded = false;
  pendingCount = 0;
  watchCount = 0;
  readonly #connection: SimulatedConnection;
  readonly #listener: StreamListener;
  readonly #whenRunning: SimulatedClientOptions['whenRunning'];

  constructor(options: SimulatedClientOptions, server: number, listener: StreamListener) {
    const { network, number, addresses, whenRunning } = options;
    const onEnded = (): void => whenRunning(() => this.close('the connection broke'));
    this.#connection = network.connect(number, server, onEnded, addresses.length);
    this.#listener = listener;
    this.#whenRunning = whenRunning;
  }

  request(request: ForwardRequest, onResponse: ResponseCallback, isBackground = false): void {
    const counter = request.kind === 'watch' ? 'watchCount' : 'pendingCount';
    if (!isBackground) this[counter]++;
    this.#connection.request(request, (response) =>
      this.#whenRunning(() => {
        if (!isBackground) this[counter]--;
        if (response === transportResponses.notConnected) this.close('the connection was refused');
        if (!this.isEnded) {
          this.isEstablished = true;
          this.#listener.onResponse?.();
        }
        onResponse(response);
      }),
    );
  }

  close(reason = 'closed'): void {
    if (this.isEnded) return;
    this.isEnded = true;
    this.#connection.close();
    this.#connection.end();
    this.#listener.onEnd?.(reason);
  }
}

/**
 * Connects a simulated client to one server at a time. Fails over to the next server when the
 * connection ends, a request is rejected, or the server does not respond.
 */
import type { RequestPort } from '../../actors/client/sessionClient.js';
import type { ForwardAnswer, ForwardRequest } from '../../actors/transport/transport.js';
import type { Connection } from '../network/connection.js';
import type { Network } from '../network/network.js';
import { watches } from '../processOptions.js';
import type { VirtualClock } from '../time/virtualClock.js';

/** The client fails over if a request has no response after this time, in ms. */
const silenceMs = 250;
/** The same timeout for watch requests, which the server may hold open. */
const watchSilenceMs = silenceMs + watches.holdMs;

export interface ClientPortOptions {
  readonly client: number;
  readonly servers: number;
  /**
   * The server whose network faults the client shares. Default `client % servers`; none if >=
   * `servers`.
   */
  readonly beside?: number | undefined;
  readonly clock: VirtualClock;
  readonly network: Network;
  /** Called before each request is sent. */
  readonly sending: (what: ForwardRequest) => void;
  /** Called when the client switches to another server. */
  readonly moved: () => void;
}

export class ClientPort implements RequestPort {
  readonly #options: ClientPortOptions;
  #server: number;
  #connection: Connection | undefined;

  constructor(options: ClientPortOptions) {
    this.#options = options;
    this.#server = options.client % options.servers;
  }

  request(what: ForwardRequest, done: (answer: ForwardAnswer) => void): void {
    this.#options.sending(what);
    const connection = (this.#connection ??= this.#connect());
    let isAnswered = false;
    connection.request(what, (answer) => {
      isAnswered = true;
      if (answer.type === 'notDone') this.#leave(connection);
      done(answer);
    });
    const patienceMs = what.kind === 'watch' ? watchSilenceMs : silenceMs;
    this.#options.clock.schedule(patienceMs, () => {
      if (isAnswered) return;
      this.#leave(connection);
      connection.close();
    });
  }

  #connect(): Connection {
    const { client, network, beside } = this.#options;
    const ended = () => this.#leave(connection);
    const connection = network.connect(client, this.#server, ended, beside);
    return connection;
  }

  #leave(connection: Connection): void {
    if (this.#connection !== connection) return;
    const { servers, moved } = this.#options;
    this.#connection = undefined;
    this.#server = (this.#server + 1) % servers;
    moved();
  }
}

/**
 * A client of several groups: a simulated user, or a server that sends commands to another group.
 * It keeps one session per group, using the production session client.
 */
import { type Codec, jsonCodec } from '../../actors/applying/stateMachine.js';
import { type OutcomeCallback, SessionClient } from '../../actors/client/sessionClient.js';
import type { Clock } from '../../actors/time/clock.js';
import { ClientPort } from '../clients/clientPort.js';
import { simulatedClientSettings } from '../clients/sessionClients.js';
import type { Simulation } from '../simulation.js';

export interface GroupClientOptions {
  /** A unique client number, which also keys its random draws. */
  readonly client: number;
  readonly groups: ReadonlyMap<string, Simulation<any, any>>;
  readonly clock: Clock;
  /** The groups' codec. Default: JSON. */
  readonly codec?: Codec | undefined;
  /** The server in each group whose network location the client shares; see {@link ClientPort}. */
  readonly beside?: number | undefined;
  /** The request timeout, in ms. */
  readonly timeoutMs: number;
  /** Whether the client is currently partitioned from a group. */
  readonly isCutOff?: ((group: string) => boolean) | undefined;
}

export class GroupClient {
  readonly #options: GroupClientOptions;
  readonly #sessions = new Map<string, SessionClient>();

  constructor(options: GroupClientOptions) {
    this.#options = options;
  }

  /** Sends one request; a state machine's error is a normal outcome. Returns an abort function. */
  send(
    group: string,
    kind: 'command' | 'query',
    request: unknown,
    done: OutcomeCallback,
  ): () => void {
    const session = this.#sessions.get(group) ?? this.#sessionWith(group);
    this.#sessions.set(group, session);
    const { codec = jsonCodec } = this.#options;
    const requestId = session.submit(kind, codec.encode(request), this.#options.timeoutMs, done);
    return () => session.abort(requestId);
  }

  #sessionWith(group: string): SessionClient {
    const { client, groups, clock, beside, isCutOff = () => false } = this.#options;
    const simulation = groups.get(group);
    if (simulation === undefined) throw new RangeError(`${group}: there is no such group`);
    const { network, clock: virtualClock } = simulation.surroundings;
    const servers = simulation.servers.length;
    const noListeners = { sending: () => {}, moved: () => {} };
    const port = new ClientPort({
      client,
      servers,
      beside,
      clock: virtualClock,
      network,
      ...noListeners,
    });
    return new SessionClient({
      port: {
        // A partitioned client gets no response, and retries.
        request: (call, done) => {
          if (!isCutOff(group)) port.request(call, (response) => isCutOff(group) || done(response));
        },
      },
      clock,
      settings: simulatedClientSettings,
    });
  }
}

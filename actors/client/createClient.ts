/** Provides `createClient`, which creates the public client for a remote cluster. */

import { assertKnownOptions, type KnownOptions } from '../../machines/basics/knownOptions.js';
import type { MakeStateMachine } from '../applying/stateMachine.js';
import { type Clock, systemClock } from '../time/clock.js';
import { AsyncClient, type AsyncClientOptions } from './asyncClient.js';
import { flushSenders } from './busySenders.js';
import type { RequestPort } from './sessionClient.js';

export interface ClientOptions extends Omit<AsyncClientOptions, 'clock' | 'port' | 'obstacle'> {
  /** The connection to the cluster, for example from `tcpClientPort`. The client closes it. */
  readonly port: RequestPort & { close(done: () => void): void };
  /** The clock for timeouts and retries. Defaults to the system clock. */
  readonly clock?: Clock | undefined;
}

/** A typed, promise-based client. Each command is applied exactly once. */
export interface CommandClient<C, R, Q = void, A = unknown>
  extends Pick<
    AsyncClient<C, R, Q, A>,
    'execute' | 'query' | 'watch' | 'stop' | typeof Symbol.asyncDispose
  > {}

/** The client type for a state machine, as in `ClientOf<typeof counter>`. */
export type ClientOf<M> =
  M extends MakeStateMachine<infer C, infer R, infer Q, infer A>
    ? CommandClient<C, R, Q, A>
    : never;

const portsByClient = new WeakMap<object, RequestPort>();

/** Returns the request port of a client from `createClient`, or undefined for other objects. */
export function portOfClient(client: object): RequestPort | undefined {
  return portsByClient.get(client);
}

const knownClientOptions: KnownOptions<ClientOptions> = {
  port: true,
  clock: true,
  machine: true,
  codec: true,
  commandBytesMax: true,
  settings: true,
};

/**
 * Creates a client. Its first command opens a session; `stop` also closes the port.
 *
 * @example
 * ```ts
 * import { bootstrapServer, createClient, createServer, fromReducer } from 'raftchart';
 * import { directoryStore, tcpClientPort, tcpTransport } from 'raftchart/node';
 *
 * const sum = fromReducer({
 *   initial: 0,
 *   apply: (total: number, term: number) => ({ state: total + term, result: total + term }),
 * });
 * const servers = { s1: '127.0.0.1:7401' };
 * const member = { id: 's1', cluster: 'sums', servers, store: directoryStore('./clients') };
 * await bootstrapServer(member);
 * const server = createServer({ ...member, stateMachine: sum, transport: tcpTransport() });
 * await server.start();
 *
 * // In any process:
 * const port = tcpClientPort({ cluster: 'sums', servers: [servers.s1] });
 * const client = createClient<number, number>({ port });
 * console.log(await client.execute(2)); // 2
 * await client.stop();
 * await server.stop();
 * ```
 */
export function createClient<C, R, Q = void, A = unknown>(
  options: ClientOptions,
): CommandClient<C, R, Q, A> {
  assertKnownOptions('createClient', options, knownClientOptions);
  const { clock = systemClock(), port, ...rest } = options;
  const client = new AsyncClient<C, R, Q, A>({ ...rest, port, clock });
  let stopPromise: Promise<void> | undefined;
  const stopNow = (): Promise<void> =>
    client.stop().then(() => new Promise((resolve) => port.close(resolve)));
  const stop = (): Promise<void> => {
    stopPromise ??= flushSenders([publicClient], clock)?.then(stopNow) ?? stopNow();
    return stopPromise;
  };
  const publicClient: CommandClient<C, R, Q, A> & Pick<typeof client, 'isDirect'> = {
    isDirect: true,
    execute: (command, callOptions) => client.execute(command, callOptions),
    query: (query, callOptions) => client.query(query, callOptions),
    watch: (query, callOptions) => client.watch(query, callOptions),
    stop,
    [Symbol.asyncDispose]: stop,
  };
  portsByClient.set(publicClient, port);
  return publicClient;
}

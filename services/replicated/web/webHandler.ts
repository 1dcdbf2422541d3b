/**
 * Replicated actors in a browser: an HTTP handler, and a client that follows instances through it.
 *
 * The transport is long polling with JSON over POST, because that passes buffering proxies with
 * their default settings, which WebSocket and server-sent events do not. One poll carries all
 * instances that a page follows. The handler keeps no state between requests: a poll carries a
 * cursor for each instance, and events carry an id that the cluster applies once. So the client
 * retries any request at any server.
 *
 * Parts:
 * - `protocol.ts`: the messages. `platform.ts`: the adapter for `fetch`, randomness and Web Locks.
 * - `server/`: `httpEndpoint.ts` checks origins and limits, `parseRequest.ts` validates bodies,
 *   `access.ts` enforces the app's rules, `actorService.ts`, `changePoll.ts` and
 *   `sharedWatches.ts` call the cluster.
 * - `webClient.ts`, `client/`: `httpChannel.ts` retries and changes servers, `subscriptions.ts`
 *   polls, `webSender.ts` orders and batches events, `webLogic.ts` is the XState actor logic.
 *
 * Invariants:
 * - A client can only read, start and send. The handler builds each command from validated fields.
 * - A client creates an instance, also by an event, only if the app's rules allow it to `start`.
 * - Apart from state values, tags and status, a client receives only what the app's rules return.
 * - The events of one client for one instance are applied in order, and each at most once.
 * - An actor sees changes in log order and at most once. A gap is reported as `@compacted`.
 */

import { printThrown } from '../../../actors/basics/warnings.js';
import { type Clock, systemClock } from '../../../actors/time/clock.js';
import { assertKnownOptions, type KnownOptions } from '../../../machines/basics/knownOptions.js';
import { fetchExchange } from '../../platform/operations/http/fetchExchange.js';
import {
  type NodeRequest,
  type NodeResponse,
  nodeExchange,
  registerWithFastify,
} from '../../platform/operations/http/nodeExchange.js';
import type { ActorConnection } from '../client/followChanges.js';
import type { MachinesByName, Replicated } from '../replicate.js';
import { notify } from './platform.js';
import type { AccessRules } from './server/access.js';
import { ActorService } from './server/actorService.js';
import { defaultLimits, HttpEndpoint, type WebLimits } from './server/httpEndpoint.js';

export interface WebHandlerOptions<Ms extends MachinesByName, User> extends AccessRules<Ms, User> {
  /** Other origins whose pages may use the handler, such as `https://app.example.com`. */
  readonly origins?: readonly string[];
  /** Limits on requests and responses; see {@link WebLimits}. */
  readonly limits?: Partial<WebLimits>;
  /**
   * Receives errors that the app's functions throw, and once for each machine an error if events
   * are rejected because `authorize` does not allow `start`. Default: `console.error`.
   */
  readonly onError?: (error: unknown) => void;
  /** Default: the connection's clock, or else the system clock. */
  readonly clock?: Clock;
}

/** The HTTP endpoint, with adapters for Node, Fastify and fetch. It can be mounted at any path. */
export interface WebHandler {
  /** A request listener for `node:http`, `node:https` and Express. */
  readonly node: (request: NodeRequest, response: NodeResponse) => void;
  /** A Fastify plugin: `app.register(handler.fastify, { prefix: '/actors' })`. */
  readonly fastify: (app: any) => Promise<void>;
  /** A handler for servers that use `Request` and `Response`, such as Hono, Deno and Bun. */
  readonly fetch: (request: Request) => Promise<Response>;
  /**
   * Ends the open requests and refuses new ones, so that clients move to another server and the
   * HTTP server can close at once. The Fastify plugin calls it when the app closes.
   */
  readonly close: () => void;
}

const knownOptions: KnownOptions<WebHandlerOptions<MachinesByName, unknown>> = {
  identify: true,
  authorize: true,
  view: true,
  emitted: true,
  explain: true,
  origins: true,
  limits: true,
  onError: true,
  clock: true,
};

/**
 * Creates the HTTP handler for `createWebClient`. The connection is a server, a cluster or a
 * client. Everything is refused unless `authorize` allows it.
 *
 * @example
 * ```ts
 * import { createServer } from 'node:http';
 * import { createCluster, replicate } from 'raftchart';
 * import { createWebHandler } from 'raftchart/web';
 * import { createMachine } from 'xstate';
 *
 * const machines = replicate({ cart: createMachine({}) });
 * const cluster = await createCluster({ servers: 1, stateMachine: machines });
 * const sessions = new Map<string | undefined, string>(); // Users by their cookie.
 * const handler = createWebHandler(machines, cluster, {
 *   identify: (request) => sessions.get(request.header('cookie')),
 *   authorize: ({ user, key }) => key === user,
 * });
 * const http = createServer(handler.node).listen(8080);
 *
 * // When the app shuts down:
 * handler.close();
 * http.close();
 * await cluster.stop();
 * ```
 */
export function createWebHandler<Ms extends MachinesByName, User = undefined>(
  machines: Replicated<Ms>,
  connection: ActorConnection,
  options: WebHandlerOptions<Ms, User> = {},
): WebHandler {
  assertKnownOptions('createWebHandler', options, knownOptions);
  const endpoint = createEndpoint(machines, connection, options);
  const close = () => endpoint.close();
  return {
    node: (request, response) => void endpoint.serve(nodeExchange(request, response)),
    fastify: async (app) =>
      registerWithFastify(app, (exchange) => void endpoint.serve(exchange), close),
    fetch: (request) =>
      new Promise((resolve) => {
        const respondIfUnanswered = () => resolve(new Response(null, { status: 500 }));
        void endpoint.serve(fetchExchange(request, resolve)).then(respondIfUnanswered);
      }),
    close,
  };
}

/** Creates the handler without its adapters. Throws for invalid options. */
export function createEndpoint<Ms extends MachinesByName, User>(
  machines: Replicated<Ms>,
  connection: ActorConnection,
  options: WebHandlerOptions<Ms, User>,
): HttpEndpoint {
  if (typeof machines?.actor !== 'function' || typeof connection?.watch !== 'function') {
    throw new TypeError('expected the result of replicate(), and a server, a cluster or a client');
  }
  const {
    origins = [],
    onError = printWebError,
    clock = connection.clock ?? systemClock(),
  } = options;
  assertKnownOptions('createWebHandler: limits', options.limits, defaultLimits);
  const limits = { ...defaultLimits, ...options.limits };
  for (const [name, value] of Object.entries(limits)) {
    if (Number.isInteger(value) && value >= 1 && value < 2 ** 31) continue;
    throw new RangeError(`limits.${name}: ${value} is not an integer from 1 to ${2 ** 31 - 1}`);
  }
  for (const origin of origins) {
    if (/^[a-z][a-z\d+.-]*:\/\/[^/*\s]+$/u.test(origin)) continue;
    throw new RangeError(`origins: ${origin} is not an origin such as https://app.example.com`);
  }
  const report = (error: unknown): void => notify(onError, error);
  const service = new ActorService(
    machines,
    connection,
    options as AccessRules<any, unknown>,
    clock,
    report,
  );
  return new HttpEndpoint({ service, clock, limits, origins, onError: report });
}

function printWebError(error: unknown): void {
  printThrown('the web handler failed', error);
}

/** Adapts a monitor's HTTP routes to `node:http`, Fastify and Fetch-style frameworks. */
import type { ServerResponse } from 'node:http';
import process from 'node:process';
import { pipeline, Readable } from 'node:stream';
import { getHeapStatistics } from 'node:v8';
import { systemClock } from '../../../../actors/time/clock.js';
import { assertKnownOptions, type KnownOptions } from '../../../../machines/basics/knownOptions.js';
import { fetchExchange } from '../http/fetchExchange.js';
import { type NodeRequest, type NodeResponse, nodeExchange } from '../http/nodeExchange.js';
import { memoryBytes } from '../memory/nodeMemory.js';
import { type LiveViewOptions, liveView } from './live/nodeLiveRoutes.js';
import { metricFamilies, type ProcessObservation, type WorkerObservation } from './metrics.js';
import { Monitor } from './monitor.js';
import { prometheusText } from './prometheusText.js';
import {
  monitoringRoutes,
  type RouteRequest,
  type Routes,
  serveRoute,
  workerRoutes,
} from './routes.js';
import { type Monitorable, serversOf, sourceOf } from './source.js';

export interface MonitoringOptions {
  /** The path prefix of the routes, such as `/raft`. Omit it if the framework strips the prefix. */
  readonly prefix?: string | undefined;
  /** Serves the live view at `/`, and its stream at `/events`. Default: false. */
  readonly liveView?: boolean | LiveViewOptions | undefined;
}

/** Serves `/metrics`, `/live` and `/ready`. It has one adapter for each kind of HTTP framework. */
export interface MonitoringHandler {
  /** A request listener for `node:http`, and a middleware that passes other paths to `next`. */
  readonly node: (
    request: NodeRequest & { readonly url?: string | undefined },
    response: NodeResponse,
    next?: () => void,
  ) => void;
  /** A Fastify plugin: `app.register(handler.fastify)`. */
  readonly fastify: (app: any) => Promise<void>;
  /** A handler for servers that use `Request` and `Response`, such as Hono. */
  readonly fetch: (request: Request) => Promise<Response>;
  /** Resolves with the text of `/metrics`, for an app that appends it to its own metrics. */
  readonly metrics: () => Promise<string>;
  /** Makes `/ready` fail from now on. Call it when the app begins to shut down. */
  readonly drain: () => void;
  /** Stops monitoring, and ends the live view's streams. `/live` and `/ready` fail from then on. */
  readonly close: () => void;
}

const knownMonitoringOptions: KnownOptions<MonitoringOptions> = { prefix: true, liveView: true };
const knownViewOptions: KnownOptions<LiveViewOptions> = {
  token: true,
  adminToken: true,
  hosts: true,
  peers: true,
  url: true,
  showKeys: true,
  actors: true,
};

/**
 * Creates the HTTP handler that monitors a server, a cluster, a key-value server, or a list of
 * them. It counts from now on, so create it before the servers start.
 *
 * @example
 * ```ts
 * import { createCluster, fromReducer } from 'raftchart';
 * import { createMonitoringHandler } from 'raftchart/node';
 *
 * const stateMachine = fromReducer({ initial: 0, apply: (state) => ({ state, result: state }) });
 * const cluster = await createCluster({ servers: 1, stateMachine });
 * const monitoring = createMonitoringHandler(cluster); // Mount `.node`, `.fetch` or `.fastify`.
 * const response = await monitoring.fetch(new Request('http://localhost/live'));
 * console.log(response.status); // 200
 * monitoring.close();
 * await cluster.stop();
 * ```
 */
export function createMonitoringHandler(
  servers: Monitorable,
  options: MonitoringOptions = {},
): MonitoringHandler {
  assertKnownOptions('createMonitoringHandler', options, knownMonitoringOptions);
  assertKnownOptions('createMonitoringHandler: liveView', options.liveView, knownViewOptions);
  const { prefix = '', liveView: viewOptions = false } = options;
  if (!/^(?:\/[^/?#]+)*$/u.test(prefix))
    throw new RangeError(`prefix: ${prefix} is not a path such as /raft`);
  const clock = systemClock();
  const monitor = new Monitor(servers, clock);
  const passwords = [...serversOf(servers).keys()].map((server) => sourceOf(server).password?.());
  const view = viewOptions
    ? liveView(monitor, clock, viewOptions === true ? {} : viewOptions, passwords.find(Boolean))
    : undefined;
  const endStreams = () => view?.close();
  const memoryBytesMax = memoryBytes();
  const metrics = async () => {
    await new Promise<void>((resolve) => monitor.measureDisks(resolve));
    return prometheusText(metricFamilies(monitor.observe(), [observeProcess(memoryBytesMax)]));
  };
  return {
    ...adapters(
      new Map([...monitoringRoutes(monitor, metrics), ...(view?.routes ?? [])]),
      prefix,
      endStreams,
    ),
    metrics,
    drain: () => monitor.drain(),
    close() {
      endStreams();
      monitor.stop();
    },
  };
}

/** Creates the handler for the probes and metrics of a worker. */
export function workerMonitoring(
  observe: () => WorkerObservation,
): Omit<MonitoringHandler, 'drain' | 'close'> {
  const noServers = { atMs: 0, servers: [], commands: [], services: [] };
  const metrics = async (): Promise<string> =>
    prometheusText(metricFamilies(noServers, [observeProcess(memoryBytes())], [observe()]));
  const routes = workerRoutes(() => observe().notReady, metrics);
  return { ...adapters(routes, '', () => {}), metrics };
}

function adapters(
  ownRoutes: Routes,
  prefix: string,
  endStreams: () => void,
): Pick<MonitoringHandler, 'node' | 'fastify' | 'fetch'> {
  const routes = new Map([...ownRoutes].map(([path, route]) => [prefix + path, route]));
  const serve = (path: string, url: string, responder: Responder) =>
    void serveRoute(routes, path, {
      query: new URLSearchParams(/\?.*/su.exec(url)?.[0]),
      ...responder,
    });
  return {
    node(request, response, next) {
      const { url = '' } = request;
      const [path = ''] = url.split('?', 1);
      if (next !== undefined && !routes.has(path)) next();
      else serve(path, url, nodeResponder(request, response));
    },
    async fastify(app) {
      app.addHook('preClose', async () => endStreams());
      if ([...routes.values()].some(({ isPost }) => isPost)) {
        // The routes read a body themselves. This affects only the plugin's scope.
        app.removeAllContentTypeParsers();
        app.addContentTypeParser('*', async () => undefined);
      }
      for (const [path, { isPost }] of routes) {
        app[isPost ? 'post' : 'get'](path, (request: any, reply: any) => {
          reply.hijack();
          serve(path, request.raw.url, nodeResponder(request.raw, reply.raw));
        });
      }
    },
    fetch: (request) =>
      new Promise((resolve) => {
        const { pathname, search } = new URL(request.url);
        serve(pathname, search, {
          exchange: fetchExchange(request, resolve),
          stream: (headers, body) => resolve(new Response(body, { headers })),
        });
      }),
  };
}

type Responder = Omit<RouteRequest, 'query'>;

function nodeResponder(request: NodeRequest, response: NodeResponse): Responder {
  const stream: Responder['stream'] = (headers, body) => {
    const output = response as ServerResponse;
    const isHttp1 = request.headers[':method'] === undefined;
    // Avoid chunked encoding, so that a browser sees a crash of this process as a normal end.
    if (isHttp1) output.removeHeader('transfer-encoding');
    output.writeHead(200, { ...headers, ...(isHttp1 && { connection: 'close' }) });
    pipeline(Readable.fromWeb(body), output, () => {});
  };
  return { exchange: nodeExchange(request, response), stream };
}

function observeProcess(memoryBytesMax: number): ProcessObservation {
  const { user, system } = process.cpuUsage();
  const heap = getHeapStatistics();
  return {
    startedMs: Math.round(performance.timeOrigin),
    cpuMs: (user + system) / 1_000,
    residentBytes: process.memoryUsage.rss(),
    memoryBytesMax,
    heapBytes: heap.used_heap_size,
    heapBytesMax: heap.heap_size_limit,
  };
}

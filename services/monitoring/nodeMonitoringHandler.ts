/** Serves a monitor's routes in the HTTP frameworks of Node. */
import process from 'node:process';
import { getHeapStatistics } from 'node:v8';
import { systemClock } from '../../actors/time/clock.js';
import { memoryBytes } from '../nodeMemory.js';
import { fetchExchange } from '../web/server/fetchExchange.js';
import type { HttpExchange } from '../web/server/httpEndpoint.js';
import { type NodeRequest, type NodeResponse, nodeExchange } from '../web/server/nodeExchange.js';
import { metricFamilies, type ProcessObservation } from './metrics.js';
import { Monitor } from './monitor.js';
import { prometheusText } from './prometheusText.js';
import { monitoringRoutes, type Routes, serveRoute } from './routes.js';
import type { Monitorable } from './source.js';

export interface MonitoringOptions {
  /** The path before `/metrics`, such as `/raft`, unless the framework removes it. */
  readonly prefix?: string | undefined;
}

/** `/metrics`, `/live` and `/ready`, in the forms that frameworks expect. */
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
  /** Stops monitoring. Both probes fail from then on. */
  readonly close: () => void;
}

/**
 * Creates the HTTP handler that monitors a server, a cluster, a key-value server, or a list of
 * them. It counts from now on, so create it before the servers start.
 *
 * @example
 * const monitoring = createMonitoringHandler(server);
 * http.createServer(monitoring.node).listen(9100);
 */
export function createMonitoringHandler(
  servers: Monitorable,
  { prefix = '' }: MonitoringOptions = {},
): MonitoringHandler {
  if (!/^(?:\/[^/?#]+)*$/u.test(prefix))
    throw new RangeError(`prefix: ${prefix} is not a path such as /raft`);
  const monitor = new Monitor(servers, systemClock());
  const memoryBytesMax = memoryBytes();
  const metrics = async () => {
    await new Promise<void>((resolve) => monitor.measureDisks(resolve));
    return prometheusText(metricFamilies(monitor.observe(), [observeProcess(memoryBytesMax)]));
  };
  return {
    ...adapters(monitoringRoutes(monitor, metrics), prefix),
    metrics,
    drain: () => monitor.drain(),
    close: () => monitor.stop(),
  };
}

function adapters(
  ownRoutes: Routes,
  prefix: string,
): Pick<MonitoringHandler, 'node' | 'fastify' | 'fetch'> {
  const routes = new Map([...ownRoutes].map(([path, route]) => [prefix + path, route]));
  const serve = (path: string, url: string, exchange: HttpExchange) =>
    void serveRoute(routes, path, {
      query: new URLSearchParams(/\?.*/su.exec(url)?.[0]),
      exchange,
    });
  return {
    node(request, response, next) {
      const { url = '' } = request;
      const [path = ''] = url.split('?', 1);
      if (next !== undefined && !routes.has(path)) next();
      else serve(path, url, nodeExchange(request, response));
    },
    async fastify(app) {
      for (const path of routes.keys()) {
        app.get(path, (request: any, reply: any) => {
          reply.hijack();
          serve(path, request.raw.url, nodeExchange(request.raw, reply.raw));
        });
      }
    },
    fetch: (request) =>
      new Promise((resolve) => {
        const { pathname, search } = new URL(request.url);
        serve(pathname, search, fetchExchange(request, resolve));
      }),
  };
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

/** Defines a monitor's HTTP routes, independently of any HTTP framework. */
import { encoder } from '../../../../actors/wire/utf8.js';
import type { HttpExchange, ResponseHeaders } from '../http/httpExchange.js';
import type { Monitor } from './monitor.js';
import type { Observation, ServerObservation } from './observation.js';
import { prometheusContentType } from './prometheusText.js';

export interface RouteRequest {
  readonly query: URLSearchParams;
  /** The underlying HTTP exchange. It gives the request headers and reports a disconnect. */
  readonly exchange: HttpExchange;
  /** Sends a response whose body is read only as fast as the client takes it. */
  readonly stream: (headers: ResponseHeaders, body: ReadableStream<Uint8Array>) => void;
}

export interface RouteResponse {
  readonly status: number;
  /** The response headers. By default, the body is plain text and must not be cached. */
  readonly headers?: ResponseHeaders;
  /** The response body. If it is a stream, `status` must be 200. */
  readonly body: string | Uint8Array | ReadableStream<Uint8Array>;
}

/** Serves the requests for one path: GET and HEAD, or POST if `isPost` is set. */
export interface Route {
  (request: RouteRequest): RouteResponse | Promise<RouteResponse>;
  readonly isPost?: true;
}

/** Routes by their path, such as `/metrics`. */
export type Routes = ReadonlyMap<string, Route>;

/** A worker is live while its event loop responds. */
export function workerRoutes(
  notReady: () => string | undefined,
  metrics: () => Promise<string>,
): Routes {
  const readiness = (problem: string | undefined): RouteResponse => ({
    status: problem === undefined ? 200 : 503,
    body: `the worker ${problem ?? 'is ready'}\n`,
  });
  return new Map<string, Route>([
    ['/metrics', metricsRoute(metrics)],
    ['/live', () => ({ status: 200, body: 'the worker is live\n' })],
    ['/ready', () => readiness(notReady())],
  ]);
}

export function monitoringRoutes(monitor: Monitor, metrics: () => Promise<string>): Routes {
  return new Map<string, Route>([
    ['/metrics', metricsRoute(metrics)],
    ['/live', ({ query }) => probe(monitor.observe(), 'notLive', query.get('group'))],
    ['/ready', ({ query }) => probe(monitor.observe(), 'notReady', query.get('group'))],
  ]);
}

function metricsRoute(metrics: () => Promise<string>): Route {
  const headers = { 'content-type': prometheusContentType };
  return async () => ({ status: 200, headers, body: await metrics() });
}

/**
 * Responds with one line per server. The status is 503 if `problem` is set for any of them. The
 * readiness of a process ignores a new group, which has no majority until a rolling restart has
 * gone past this process.
 */
function probe(
  { servers }: Observation,
  problem: 'notLive' | 'notReady',
  onlyGroup: string | null,
): RouteResponse {
  if (servers.length === 0) return { status: 503, body: 'no server is monitored\n' };
  const selected = servers.filter(({ group }) => onlyGroup === null || group === onlyGroup);
  if (selected.length === 0) {
    const groups = [...new Set(servers.map(({ group }) => group))].join(', ');
    return { status: 404, body: `this process has no such group; it has ${groups}\n` };
  }
  const healthyText = problem === 'notLive' ? 'is live' : 'is ready';
  const isIgnored = ({ isAwaitingShards, notReady }: ServerObservation): boolean =>
    problem === 'notReady' && onlyGroup === null && !!isAwaitingShards && notReady !== undefined;
  const lines = selected.map((server) => {
    const note = isIgnored(server) ? ' (ignored: the group has no slots yet)' : '';
    const state = server[problem] ?? healthyText;
    return `server ${server.status.id} of ${server.group} ${state}${note}\n`;
  });
  const isHealthy = selected.every((server) => server[problem] === undefined || isIgnored(server));
  return { status: isHealthy ? 200 : 503, body: lines.join('') };
}

/** Serves a request with the route for `path`, or with an error. Never rejects. */
export async function serveRoute(
  routes: Routes,
  path: string,
  request: RouteRequest,
): Promise<void> {
  const { exchange } = request;
  const { status, headers, body } = await responseOf(routes, path, request).catch(
    (error: unknown): RouteResponse => ({ status: 500, body: `${String(error)}\n` }),
  );
  const allHeaders = {
    'content-type': 'text/plain; charset=utf-8',
    'cache-control': 'no-store',
    'x-content-type-options': 'nosniff',
    ...headers,
  };
  try {
    if (body instanceof ReadableStream) return request.stream(allHeaders, body);
    const bytes = typeof body === 'string' ? encoder.encode(body) : body;
    await exchange.respond(
      status,
      { ...allHeaders, 'content-length': String(bytes.length) },
      exchange.method === 'HEAD' ? new Uint8Array() : bytes,
    );
  } catch {
    // The app has already sent its own response to this request.
    exchange.disconnect();
  }
}

async function responseOf(
  routes: Routes,
  path: string,
  request: RouteRequest,
): Promise<RouteResponse> {
  const route = routes.get(path);
  if (route === undefined)
    return { status: 404, body: `not found; the paths are ${[...routes.keys()].join(', ')}\n` };
  const methods = route.isPost ? ['POST'] : ['GET', 'HEAD'];
  if (methods.includes(request.exchange.method)) return route(request);
  return { status: 405, headers: { allow: methods.join(', ') }, body: `use ${methods[0]}\n` };
}

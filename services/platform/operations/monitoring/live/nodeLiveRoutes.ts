/** The HTTP routes of the live view: the page, the stream of frames, and those of actors. */

import { readFileSync } from 'node:fs';
import { gunzipSync } from 'node:zlib';
import { asError, RaftError } from '../../../../../actors/raftError.js';
import type { Clock } from '../../../../../actors/time/clock.js';
import { encoder } from '../../../../../actors/wire/utf8.js';
import type { ActorAdmin } from '../../admin/actorAdmin.js';
import { changeOperations, readOperations } from '../../admin/actorAdmin.js';
import type { Monitor } from '../monitor.js';
import type { Route, RouteRequest, RouteResponse, Routes } from '../routes.js';
import { LiveFeed, type Viewer, viewersMax } from './liveFeed.js';
import { type AccessOptions, LiveAccess } from './nodeLiveAccess.js';

export interface LiveViewOptions extends AccessOptions {
  /** Whether to show the keys and error messages of failed instances. Default: false. */
  readonly showKeys?: boolean | undefined;
  /** Serves this result of `actorAdmin` at `/actors`. Viewers can then read all contexts. */
  readonly actors?: ActorAdmin | undefined;
}

export interface LiveView {
  readonly routes: Routes;
  /** Ends the streams of all current viewers. */
  readonly close: () => void;
}

/** Creates the routes of the live view. Throws a RangeError for an invalid option. */
export function liveView(
  monitor: Monitor,
  clock: Clock,
  options: LiveViewOptions,
  password?: string,
): LiveView {
  const { showKeys, peers = [], url, actors } = options;
  const feed = new LiveFeed(monitor, clock, { showKeys: showKeys === true, peers, url });
  const access = new LiveAccess(options, feed.peerViews, password);
  const routes = new Map<string, Route>([
    ['/', (request) => access.rejectionOf(request) ?? pageResponse()],
    ['/events', (request) => access.rejectionOf(request) ?? streamResponse(request, feed, access)],
    ...(actors === undefined ? [] : actorRoutes(actors, access)),
  ]);
  return { routes, close: () => feed.close() };
}

let page: Uint8Array | undefined;

function pageResponse(): RouteResponse {
  page ??= gunzipSync(readFileSync(new URL('page.html.gz', import.meta.url)));
  const headers = {
    'content-type': 'text/html; charset=utf-8',
    'content-security-policy': "frame-ancestors 'none'",
    // The page's address may contain the token.
    'referrer-policy': 'no-referrer',
  };
  return { status: 200, headers, body: page };
}

function streamResponse(
  { exchange }: RouteRequest,
  feed: LiveFeed,
  access: LiveAccess,
): RouteResponse {
  const origin = exchange.request.header('origin');
  if (origin !== undefined && !access.allowsOrigin(origin, exchange.request))
    return { status: 403, body: 'a page of this origin may not read the live view\n' };
  if (feed.isFull) {
    const body = `the live view has ${viewersMax} viewers already\n`;
    return { status: 503, headers: { 'retry-after': '5' }, body };
  }
  const headers = {
    'content-type': 'text/event-stream',
    // This header and the next stop middleware and proxies from buffering the frames.
    'cache-control': 'no-store, no-transform',
    'x-accel-buffering': 'no',
    ...(origin !== undefined && { 'access-control-allow-origin': origin }),
  };
  if (exchange.method === 'HEAD') return { status: 200, headers, body: '' };
  let viewer: Viewer;
  const body = new ReadableStream<Uint8Array>({
    start(controller) {
      viewer = {
        offer(json) {
          const isReady = (controller.desiredSize ?? 0) > 0;
          if (isReady) controller.enqueue(encoder.encode(`data: ${json}\n\n`));
          return isReady;
        },
        end(reason) {
          controller.close();
          if (reason === 'stalled') exchange.disconnect();
        },
      };
      feed.add(viewer);
    },
    cancel: () => feed.remove(viewer),
  });
  exchange.onDisconnect(() => feed.remove(viewer));
  return { status: 200, headers, body };
}

const bodyBytesMax = 1024 * 1024;

/** Serves the administration interface of replicated actors as `POST /actors/<operation>`. */
function actorRoutes(admin: ActorAdmin, access: LiveAccess): [string, Route][] {
  const routeOf = (operation: keyof ActorAdmin, isRepair: boolean): [string, Route] => {
    const route = (request: RouteRequest) =>
      access.rejectionOf(request) ??
      access.originRejectionOf(request.exchange.request) ??
      (isRepair ? access.repairRejectionOf(request.exchange.request) : undefined) ??
      serve(request, (body) => admin[operation]!(body as never));
    return [`/actors/${operation}`, Object.assign(route, { isPost: true as const })];
  };
  return [
    ...readOperations
      .filter((operation) => admin[operation] !== undefined)
      .map((operation) => routeOf(operation, false)),
    ...changeOperations
      .filter((operation) => admin[operation] !== undefined)
      .map((operation) => routeOf(operation, true)),
  ];
}

async function serve(
  { exchange }: RouteRequest,
  call: (body: unknown) => Promise<unknown>,
): Promise<RouteResponse> {
  // A browser lets a page of another origin send this type only after a preflight request, which
  // these routes reject. That prevents request forgery also if a proxy has removed `Origin`.
  if (!/^application\/json\s*(?:;|$)/iu.test(exchange.request.header('content-type') ?? ''))
    return { status: 415, body: 'send the content type application/json\n' };
  const text = await exchange.readBody(bodyBytesMax);
  if (text === undefined) return { status: 413, body: `the limit is ${bodyBytesMax} bytes\n` };
  try {
    const body = JSON.stringify(await call(JSON.parse(text || '{}')));
    return { status: 200, headers: { 'content-type': 'application/json' }, body };
  } catch (error) {
    const isInvalid = error instanceof RangeError || error instanceof SyntaxError;
    if (!isInvalid && !(error instanceof RaftError)) throw error;
    return { status: isInvalid ? 400 : 503, body: `${asError(error).message}\n` };
  }
}

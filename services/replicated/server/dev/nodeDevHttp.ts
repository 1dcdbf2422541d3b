/** The port of a development server: native clients, the web handler, and the live view. */

import type { IncomingMessage, ServerResponse } from 'node:http';
import { oneLine } from '../../../../actors/basics/sanitizeText.js';
import { internalsOf, type Server } from '../../../../actors/server.js';
import { HttpListener } from '../../../platform/operations/http/nodeHttpListener.js';
import { isLocalHost } from '../../../platform/operations/http/requestOrigin.js';
import { createMonitoringHandler } from '../../../platform/operations/monitoring/nodeMonitoringHandler.js';
import { actorAdmin } from '../../admin/createActorAdmin.js';
import type { ActorConnection } from '../../client/followChanges.js';
import type { Replicated } from '../../replicate.js';
import { isRefusedOrigin } from '../../web/server/httpEndpoint.js';
import { createWebHandler, type WebHandlerOptions } from '../../web/webHandler.js';
import { acceptNativeClients } from './nodeDevClients.js';

export interface DevHttpOptions {
  readonly machines: Replicated<any>;
  readonly server: Server<any, any, any, any>;
  readonly connection: ActorConnection;
  readonly access: WebHandlerOptions<any, any> | undefined;
  readonly origins?: readonly string[] | undefined;
  readonly port: number;
}

export interface DevHttp {
  readonly port: number;
  close(): Promise<void>;
}

const openAccess: WebHandlerOptions<any, any> = {
  authorize: () => true,
  view: ({ snapshot: { context, output } }: any) => ({ context, output }),
  emitted: ({ event }: any) => event,
  explain: ({ message }) => message,
};

const reportedOriginsMax = 16;

/** Returns a function that prints the remedy for a refused page, once for each origin. */
function refusalReporter(): (origin: string) => void {
  const reportedOrigins = new Set<string>();
  return (origin) => {
    if (reportedOrigins.has(origin) || reportedOrigins.size >= reportedOriginsMax) return;
    reportedOrigins.add(origin);
    // Any page can make its origin opaque, so that one must never be allowed.
    const remedy =
      origin === 'null'
        ? 'serve it over HTTP'
        : `pass --origin ${oneLine(origin)}, or list it in the option origins`;
    console.error(`refused a page of ${oneLine(origin)}; if it is yours, ${remedy}`);
  };
}

export async function listenForDevelopment(options: DevHttpOptions): Promise<DevHttp> {
  const { machines, server, connection, access = openAccess, port } = options;
  const origins = [...(access.origins ?? []), ...(options.origins ?? [])];
  const reportRefusal = refusalReporter();
  const web = createWebHandler(machines, connection, { ...access, origins });
  const liveView = { showKeys: true, actors: actorAdmin(connection) };
  const monitoring = createMonitoringHandler(server, { liveView });
  const serveWeb = (request: IncomingMessage, response: ServerResponse): void => {
    const { host = '', origin = '' } = request.headers;
    if (!isLocalHost(host)) return void response.writeHead(403).end('use the host localhost\n');
    const headers = { header: (name: string) => request.headers[name] as string | undefined };
    if (origin !== '' && isRefusedOrigin({ ...headers, raw: request }, origins))
      reportRefusal(origin);
    web.node(request, response);
  };
  const http = new HttpListener((request, response) =>
    /^\/web\/?(?:\?|$)/u.test(request.url ?? '')
      ? serveWeb(request, response)
      : monitoring.node(request, response),
  );
  const closeSockets = acceptNativeClients(http.server, internalsOf(server).port);
  const close = async (): Promise<void> => {
    web.close();
    monitoring.close();
    const closed = http.close();
    closeSockets();
    await closed;
  };
  try {
    return { port: await http.listen({ host: '127.0.0.1', port }, 'choose another port'), close };
  } catch (error) {
    await close();
    throw error;
  }
}

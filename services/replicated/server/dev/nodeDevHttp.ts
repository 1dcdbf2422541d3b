/** The port of a development server: native clients, the web handler, and the live view. */
import { once } from 'node:events';
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { internalsOf, type Server } from '../../../../actors/server.js';
import { createMonitoringHandler } from '../../../operations/monitoring/nodeMonitoringHandler.js';
import { actorAdmin } from '../../admin/createActorAdmin.js';
import type { ActorConnection } from '../../changes/followChanges.js';
import type { Replicated } from '../../replicate.js';
import { createWebHandler, type WebHandlerOptions } from '../../web/webHandler.js';
import { acceptNativeClients } from './nodeDevClients.js';

export interface DevHttpOptions {
  readonly machines: Replicated<any>;
  readonly server: Server<any, any, any, any>;
  readonly connection: ActorConnection;
  readonly access: WebHandlerOptions<any, any> | undefined;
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

/** Matches a `Host` or an `Origin` on this machine. */
const local = /^(?:https?:\/\/)?(?:localhost|127\.0\.0\.1|\[::1\])(?::\d{1,5})?$/u;

export async function listenForDevelopment(options: DevHttpOptions): Promise<DevHttp> {
  const { machines, server, connection, access = openAccess, port } = options;
  // The app's page comes from another port, which is not known in advance.
  const origins = [...(access.origins ?? [])];
  const web = createWebHandler(machines, connection, { ...access, origins });
  const liveView = { showKeys: true, actors: actorAdmin(connection) };
  const monitoring = createMonitoringHandler(server, { liveView });
  const serveWeb = (request: IncomingMessage, response: ServerResponse): void => {
    const { host = '', origin = '' } = request.headers;
    // Another site can make its own name resolve to this machine (DNS rebinding).
    if (!local.test(host)) return void response.writeHead(403).end('use the host localhost\n');
    if (local.test(origin) && !origins.includes(origin)) origins.push(origin);
    web.node(request, response);
  };
  const http = createServer((request, response) =>
    /^\/web\/?(?:\?|$)/u.test(request.url ?? '')
      ? serveWeb(request, response)
      : monitoring.node(request, response),
  );
  const closeSockets = acceptNativeClients(http, internalsOf(server).port);
  const close = async (): Promise<void> => {
    web.close();
    monitoring.close();
    await new Promise((resolve) => {
      http.close(resolve);
      closeSockets();
    });
  };
  try {
    await once(http.listen(port, '127.0.0.1'), 'listening');
  } catch (cause) {
    await close();
    const { code, message } = cause as NodeJS.ErrnoException;
    const reason = code === 'EADDRINUSE' ? 'another program listens there' : message;
    throw new Error(`cannot listen on 127.0.0.1:${port}: ${reason}; choose another port`, {
      cause,
    });
  }
  return { port: (http.address() as AddressInfo).port, close };
}

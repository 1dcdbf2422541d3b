/** The port of a development server: native clients, the web handler, and the live view. */

import type { IncomingMessage, ServerResponse } from 'node:http';
import { internalsOf, type Server } from '../../../../actors/server.js';
import { HttpListener } from '../../../operations/http/nodeHttpListener.js';
import { hostOfOrigin, isLocalHost } from '../../../operations/http/requestOrigin.js';
import { createMonitoringHandler } from '../../../operations/monitoring/nodeMonitoringHandler.js';
import { actorAdmin } from '../../admin/createActorAdmin.js';
import type { ActorConnection } from '../../client/followChanges.js';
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

export async function listenForDevelopment(options: DevHttpOptions): Promise<DevHttp> {
  const { machines, server, connection, access = openAccess, port } = options;
  // The app's page comes from another port, which is not known in advance.
  const origins = [...(access.origins ?? [])];
  const web = createWebHandler(machines, connection, { ...access, origins });
  const liveView = { showKeys: true, actors: actorAdmin(connection) };
  const monitoring = createMonitoringHandler(server, { liveView });
  const serveWeb = (request: IncomingMessage, response: ServerResponse): void => {
    const { host = '', origin = '' } = request.headers;
    if (!isLocalHost(host)) return void response.writeHead(403).end('use the host localhost\n');
    if (isLocalHost(hostOfOrigin(origin)) && !origins.includes(origin)) origins.push(origin);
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

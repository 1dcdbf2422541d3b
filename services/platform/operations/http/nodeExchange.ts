/**
 * Adapts `node:http`, Express and Fastify to the handler. The types are structural, so that
 * `raftchart/web` imports nothing of Node.
 */
import { decoder, encoder } from '../../../../actors/wire/utf8.js';
import { BodyBuffer } from './bodyBuffer.js';
import type { HttpExchange, ResponseHeaders } from './httpExchange.js';

/** The part of Node's `IncomingMessage` that the handler uses. */
export interface NodeRequest {
  readonly method?: string | undefined;
  readonly headers: Readonly<Record<string, string | readonly string[] | undefined>>;
  readonly readableEnded: boolean;
  /** The body, if a middleware has read it. */
  readonly body?: unknown;
  on(event: string, listener: (chunk: any) => void): unknown;
}

/** The part of Node's `ServerResponse` that the handler uses. */
export interface NodeResponse {
  readonly destroyed?: boolean;
  writeHead(status: number, headers: ResponseHeaders): unknown;
  end(body: Uint8Array): unknown;
  destroy(): unknown;
  on(event: 'close', listener: () => void): unknown;
}

/** Adapts a Node request and response. `raw` is passed on to the app's `identify` function. */
export function nodeExchange(
  request: NodeRequest,
  response: NodeResponse,
  raw: unknown = request,
): HttpExchange {
  const closed = new Promise<void>((resolve) => {
    if (response.destroyed === true) resolve();
    else response.on('close', resolve);
  });
  return {
    method: request.method ?? '',
    request: { header: (name) => request.headers[name.toLowerCase()]?.toString(), raw },
    readBody: (bytesMax) =>
      request.readableEnded ? parsedBody(request, bytesMax) : readBody(request, bytesMax, closed),
    respond(status, headers, body) {
      // Close the connection if the body is unread, or Node would read it all, however long.
      const mustClose = !request.readableEnded && request.method === 'POST';
      const canClose = request.headers[':method'] === undefined; // HTTP/2 forbids `Connection`
      response.writeHead(status, { ...headers, ...(mustClose && canClose && closeHeader) });
      response.end(body);
      return closed;
    },
    onDisconnect: (listener) => void closed.then(listener),
    disconnect: () => void response.destroy(),
  };
}

const closeHeader = { connection: 'close' };

function readBody(
  request: NodeRequest,
  bytesMax: number,
  closed: Promise<void>,
): Promise<string | undefined> {
  return new Promise((resolve, reject) => {
    const body = new BodyBuffer(bytesMax);
    request.on('data', (chunk: Uint8Array) => {
      if (!body.add(chunk)) resolve(undefined);
    });
    request.on('end', () => resolve(body.text()));
    request.on('error', reject);
    void closed.then(() => reject(connectionClosed));
  });
}

const connectionClosed = new Error('the connection closed');

async function parsedBody({ body }: NodeRequest, bytesMax: number): Promise<string | undefined> {
  const decoded = body instanceof Uint8Array ? decoder.decode(body) : body;
  const text = typeof decoded === 'string' ? decoded : (JSON.stringify(decoded) ?? '');
  return encoder.encode(text).length > bytesMax ? undefined : text;
}

/** The part of a Fastify instance that the plugin uses. */
interface FastifyScope {
  removeAllContentTypeParsers(): void;
  addContentTypeParser(type: '*', parse: () => Promise<undefined>): void;
  addHook(name: 'preClose', hook: () => Promise<void>): void;
  all(path: string, handle: (request: { raw: NodeRequest }, reply: FastifyReply) => void): void;
}

interface FastifyReply {
  readonly raw: NodeResponse & { setHeader(name: string, value: unknown): unknown };
  getHeaders(): Readonly<Record<string, unknown>>;
  hijack(): void;
}

/** Registers the handler's route. The app's hooks run before it, as for any route. */
export function registerWithFastify(
  scope: FastifyScope,
  serve: (exchange: HttpExchange) => void,
  close: () => void,
): void {
  // The handler reads the body itself, under its own limits. This affects only the plugin's scope.
  scope.removeAllContentTypeParsers();
  scope.addContentTypeParser('*', async () => undefined);
  scope.addHook('preClose', async () => close());
  scope.all('/', (request, reply) => {
    for (const [name, value] of Object.entries(reply.getHeaders())) {
      if (value !== undefined) reply.raw.setHeader(name, value);
    }
    reply.hijack();
    serve(nodeExchange(request.raw, reply.raw, request));
  });
}

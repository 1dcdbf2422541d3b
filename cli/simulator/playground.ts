/** `raftchart playground`: serves the playground, or writes it to a file. */

import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import type { IncomingMessage, ServerResponse } from 'node:http';
import { gunzipSync } from 'node:zlib';
import { addressText } from '../../actors/transport/address.js';
import { HttpListener } from '../../services/platform/operations/http/nodeHttpListener.js';
import { throwAsCliError } from '../cliError.js';
import { writeOutputFile } from '../outputFile.js';
import { StopSignals } from '../terminal/stopSignals.js';

export interface PlaygroundOptions {
  /** Writes the page to this file instead of serving it. */
  readonly out?: string;
  readonly host: string;
  /** The port to listen on. Default: 7400, or any free port if that one is taken. */
  readonly port?: number;
}

const defaultPort = 7400;

export async function playground({ out, host, port }: PlaygroundOptions): Promise<void> {
  const gzipped = readFileSync(new URL('../../ui/playground/page.html.gz', import.meta.url));
  const page = gunzipSync(gzipped);
  if (out !== undefined) {
    writeOutputFile(out, page.toString());
    console.log(`Wrote ${out}. Open it in a browser; it needs no network.`);
    return;
  }
  const server = new HttpListener((request, response) => respond(request, response, page, gzipped));
  const boundPort = await listen(server, host, port);
  const stopSignals = new StopSignals();
  const address = addressText({ host, port: boundPort });
  console.log(`The playground is at http://${address}/ (Ctrl-C stops it)`);
  await once(stopSignals.signal, 'abort');
  stopSignals.dispose();
  server.destroy();
}

async function listen(
  server: HttpListener,
  host: string,
  port: number | undefined,
): Promise<number> {
  try {
    return await server.listen(
      { host, port: port ?? defaultPort },
      'choose another with --host or --port',
    );
  } catch (error) {
    const { code } = ((error as Error).cause ?? {}) as NodeJS.ErrnoException;
    return code === 'EADDRINUSE' && port === undefined
      ? listen(server, host, 0)
      : throwAsCliError(error);
  }
}

function respond(
  request: IncomingMessage,
  response: ServerResponse,
  page: Buffer,
  gzipped: Buffer,
): ServerResponse {
  const { method, url = '', headers } = request;
  if (url.split('?', 1)[0] !== '/') return response.writeHead(404).end('not found\n');
  if (method !== 'GET' && method !== 'HEAD') {
    return response.writeHead(405, { Allow: 'GET, HEAD' }).end();
  }
  const acceptsGzip = /\bgzip\b(?!;q=0(?:\.0*)?(?:,|$))/u.test(headers['accept-encoding'] ?? '');
  const body = acceptsGzip ? gzipped : page;
  response.writeHead(200, {
    'Content-Type': 'text/html; charset=utf-8',
    'Content-Length': body.length,
    'Cache-Control': 'no-cache',
    Vary: 'Accept-Encoding',
    ...(acceptsGzip && { 'Content-Encoding': 'gzip' }),
  });
  return response.end(body);
}

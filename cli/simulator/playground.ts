/** `raftchart playground`: serves the playground, or writes it to a file. */
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { gunzipSync } from 'node:zlib';
import { CliError } from '../cliError.js';
import { addressText } from '../optionValues.js';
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
  const server = createServer((request, response) => respond(request, response, page, gzipped));
  await listen(server, host, port);
  const stopSignals = new StopSignals();
  const address = addressText({ host, port: (server.address() as AddressInfo).port });
  console.log(`The playground is at http://${address}/ (Ctrl-C stops it)`);
  await once(stopSignals.signal, 'abort');
  stopSignals.dispose();
  server.close();
  server.closeAllConnections();
}

async function listen(server: Server, host: string, port: number | undefined): Promise<void> {
  try {
    await once(server.listen(port ?? defaultPort, host), 'listening');
  } catch (cause) {
    const { code, message } = cause as NodeJS.ErrnoException;
    if (code === 'EADDRINUSE' && port === undefined) return listen(server, host, 0);
    const reason = code === 'EADDRINUSE' ? 'the port is in use; pick another with --port' : message;
    const address = addressText({ host, port: port ?? defaultPort });
    throw new CliError(`cannot listen on ${address}: ${reason}`, { cause });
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

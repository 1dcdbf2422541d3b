/** Helpers for TCP transport tests: a pair of transports on free ports. */
import { createServer, type Server, type Socket } from 'node:net';
import { onTestFinished } from 'vitest';
import { freePorts } from '../../cli/freePorts.js';
import { closeTransport, type TransportPair } from '../../testing/contracts/transportPair.js';
import type { TcpOptions } from '../transport/tcp/nodeTcpOptions.js';
import { tcpTransport } from '../transport/tcp/nodeTcpTransport.js';
import type { Transport, TransportNotice, TransportOptions } from '../transport/transport.js';

/** The host on which all test servers listen. */
export const loopback = '127.0.0.1';

/** Starts a plain TCP server, and resolves once it is listening. */
export function startRawServer(onConnection: (socket: Socket) => void, port = 0): Promise<Server> {
  const server = createServer(onConnection);
  return new Promise((resolve) => server.listen(port, loopback, () => resolve(server)));
}

/** Stops a plain TCP server. The caller must destroy its sockets. */
export function closeRawServer(server: Server): Promise<void> {
  return new Promise((resolve) => server.close(() => resolve()));
}

/** A pair of TCP transports with their ports. */
export interface TcpPair extends TransportPair {
  readonly ports: { readonly a: number; readonly b: number };
  /** Creates an additional transport, which is closed with the pair. */
  readonly createTransport: (options?: TcpOptions) => Transport;
}

/** Creates two transports on free ports. */
export async function tcpPair(a: TcpOptions = {}, b: TcpOptions = a): Promise<TcpPair> {
  const [portA, portB] = (await freePorts(2)) as [number, number];
  const servers = { a: `${loopback}:${portA}`, b: `${loopback}:${portB}` };
  const pair = [tcpTransport(a), tcpTransport(b)] as const;
  const transports: Transport[] = [...pair];
  return {
    a: pair[0],
    b: pair[1],
    ports: { a: portA, b: portB },
    createTransport(options) {
      const transport = tcpTransport(options);
      transports.push(transport);
      return transport;
    },
    options: (id): TransportOptions => ({
      clusterId: 'contract',
      serverId: id,
      storeId: `store of ${id}`,
      servers,
      knownStores: {},
    }),
    close: async () => {
      await Promise.all(transports.map(closeTransport));
    },
  };
}

/** Like `tcpPair`, but closes the pair when the test finishes. */
export async function pairOf(a?: TcpOptions, b?: TcpOptions): Promise<TcpPair> {
  const pair = await tcpPair(a, b);
  onTestFinished(() => pair.close());
  return pair;
}

/** Returns a live array that collects all further notices. */
export function noticesOf(transport: Transport): TransportNotice[] {
  const notices: TransportNotice[] = [];
  transport.notices$.subscribe((notice) => notices.push(notice));
  return notices;
}

/** Returns the reasons of the `refused` notices, one per line. */
export function reasonsOf(notices: readonly TransportNotice[]): string {
  return notices.map((notice) => (notice.type === 'refused' ? notice.reason : '')).join('\n');
}

/** The two networks of `serverSearch.ts`: the memory transport, and TCP on virtual sockets. */
import type { ClientOptions } from '../../actors/client/createClient.js';
import type { Link } from '../../actors/observing/linkOperators.js';
import { internalsOf } from '../../actors/server.js';
import type { Clock } from '../../actors/time/clock.js';
import { memoryNetwork } from '../../actors/transport/memoryTransport.js';
import { tcpClientPort } from '../../actors/transport/tcp/nodeTcpClientPort.js';
import { tcpTransport } from '../../actors/transport/tcp/nodeTcpTransport.js';
import type { Transport } from '../../actors/transport/transport.js';
import type { ServerId } from '../../machines/state/entry.js';
import type { Dice } from '../runs/dice.js';
import type { VirtualSockets } from './nodeVirtualSockets.js';

export const clusterName = 'search';

export interface SearchNetwork {
  transport(id: ServerId): Transport;
  clientPort(
    founders: readonly ServerId[],
    leader: () => object | undefined,
  ): ClientOptions['port'];
  /** Disconnects a server until the returned function is called. */
  isolate(id: ServerId, members: readonly ServerId[]): () => void;
}

const portOf = (id: ServerId): number => 7_000 + Number(id.slice(1));

/** Returns the first address of a server, or another one at which it is reachable too. */
export function addressOf(id: ServerId, variant = 0): string {
  return `${variant === 0 ? 'localhost' : `127.0.${variant % 256}.2`}:${portOf(id)}`;
}

export function inMemory(clock: Clock, link: Link | undefined): SearchNetwork {
  const network = memoryNetwork({ defer: (run) => clock.defer(run), clock, link });
  return {
    transport: (id) => network.transport(id),
    clientPort: (_, leader) => ({
      request(request, done) {
        const server = leader();
        if (server === undefined) done({ type: 'notDone', reason: 'there is no leader' });
        else internalsOf(server).port.request(request, done);
      },
      close: (done) => clock.defer(done),
    }),
    isolate(id, members) {
      const links = members.flatMap((other) => [[id, other] as const, [other, id] as const]);
      for (const [from, to] of links) network.cut(from, to);
      return () => links.forEach(([from, to]) => network.heal(from, to));
    },
  };
}

/** Draws the options of the TCP transport and of its client. Each is often left out. */
export function drawTcpOptions(dice: Dice, valueBytesMax: number) {
  const some = <T extends object>(values: T) =>
    Object.fromEntries(Object.entries(values).filter(() => dice.oneIn(3))) as Partial<T>;
  const token = dice.oneIn(2) ? 'a secret of the search' : undefined;
  const shared = some({
    handshakeMs: 300,
    reconnectMinMs: 5,
    reconnectMaxMs: 60,
    silenceMs: 600,
    queueBytesMax: 1_200_000,
    messageBytesMax: 4_000_000,
  });
  const forward = some({ requestsMax: 2, connectionsMax: 8 });
  const client = some({ requestsMax: 2, connectionsMax: 1, queueBytesMax: valueBytesMax });
  return {
    server: {
      ...shared,
      ...some({ strangersMax: 8, watchesMax: 1 }),
      forward,
      client,
      clientToken: token,
    },
    client: {
      ...shared,
      ...some({ stayMs: 20, requestsMax: 2, watchHoldMs: 300, watchesMax: 1 }),
      token,
    },
  };
}

export function overTcp(
  sockets: VirtualSockets,
  options: ReturnType<typeof drawTcpOptions>,
): SearchNetwork {
  return {
    transport: () => tcpTransport(options.server),
    clientPort(founders) {
      const servers = founders.map((id) => addressOf(id));
      return tcpClientPort({ ...options.client, cluster: clusterName, servers });
    },
    isolate: (id) => sockets.block(portOf(id)),
  };
}

/**
 * Allocates ports for socket and process tests. A port stays reserved until the process exits, even
 * while nothing listens on it, so test files can run in parallel.
 */
import { createSocket, type Socket } from 'node:dgram';
import { createServer } from 'node:net';

const host = '127.0.0.1';

/** Below the ephemeral port range, which starts at 32,768 or higher. */
const range = { first: 10_000, count: 22_000 } as const;

/** Number of random ports to try before giving up. */
const attemptsMax = 1_000;

/** Reserves `count` distinct free ports on 127.0.0.1. */
export async function freePorts(count: number): Promise<number[]> {
  const ports: number[] = [];
  while (ports.length < count) ports.push(await freeBasePort([0]));
  return ports;
}

/** Reserves the ports at `offsets` from a random base port, and returns the base. */
export async function freeBasePort(offsets: readonly number[]): Promise<number> {
  for (let attempt = 0; attempt < attemptsMax; attempt++) {
    const base = range.first + Math.floor(Math.random() * range.count);
    const reservations = await Promise.all(offsets.map((offset) => reservePort(base + offset)));
    if (!reservations.includes(undefined)) return base;
    for (const socket of reservations) socket?.close();
  }
  throw new Error(`no free port of ${host} above ${range.first} in ${attemptsMax} attempts`);
}

/**
 * Reserves a TCP port by binding the UDP port with the same number: that is exclusive across
 * processes, does not block TCP, and is released when the process exits.
 */
function reservePort(port: number): Promise<Socket | undefined> {
  return new Promise((resolve) => {
    const socket = createSocket('udp4').unref();
    socket.once('error', () => resolve(undefined));
    socket.bind({ port, address: host, exclusive: true }, () => {
      const probe = createServer();
      probe.once('error', () => {
        socket.close();
        resolve(undefined);
      });
      probe.listen(port, host, () => probe.close(() => resolve(socket)));
    });
  });
}

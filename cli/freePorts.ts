/**
 * Probes and reserves loopback ports. A reservation lasts until the process exits, even while no
 * server listens on the port. This lets tests and benchmarks run concurrently and restart servers.
 */
import { createSocket, type Socket } from 'node:dgram';
import { createServer } from 'node:net';

const host = '127.0.0.1';
/** The ports to choose from: above 10,080, which `fetch` refuses, and below the ephemeral ones. */
const portRange = { first: 10_100, count: 21_900 } as const;
const attemptsMax = 1_000;

/** Tests whether `port` is free by listening on it briefly. Returns the error, if any. */
export function probePort(port: number): Promise<NodeJS.ErrnoException | undefined> {
  return new Promise((resolve) => {
    const server = createServer().once('error', resolve);
    server.listen({ port, host, exclusive: true }, () => server.close(() => resolve(undefined)));
  });
}

/** Reserves `count` distinct free ports. */
export async function freePorts(count: number): Promise<number[]> {
  const ports: number[] = [];
  while (ports.length < count) ports.push(await freeBasePort([0]));
  return ports;
}

/** Returns a base port for which every `base + offset` is free, and reserves those ports. */
export async function freeBasePort(offsets: readonly number[]): Promise<number> {
  for (let attempt = 0; attempt < attemptsMax; attempt++) {
    const base = portRange.first + Math.floor(Math.random() * portRange.count);
    const locks = await Promise.all(offsets.map((offset) => reservePort(base + offset)));
    if (!locks.includes(undefined)) return base;
    for (const socket of locks) socket?.close();
  }
  throw new Error(`no free port of ${host} above ${portRange.first} in ${attemptsMax} attempts`);
}

/**
 * Reserves a TCP port by binding the UDP port of the same number as a lock. Only one process can
 * hold this lock. The lock does not block TCP and is released on exit. Returns undefined if the
 * port is reserved or in use.
 */
async function reservePort(port: number): Promise<Socket | undefined> {
  const socket = createSocket('udp4').unref();
  const isBound = await new Promise<boolean>((resolve) => {
    socket.once('error', () => resolve(false));
    socket.bind({ port, address: host, exclusive: true }, () => resolve(true));
  });
  if (isBound && (await probePort(port)) === undefined) return socket;
  socket.close();
  return undefined;
}

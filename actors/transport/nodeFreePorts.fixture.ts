/**
 * Ports for tests of sockets and of processes. Who asks for some keeps them until its process ends,
 * also while nobody listens there, so that files of tests can run at the same time.
 */
import { createSocket, type Socket } from 'node:dgram';
import { createServer } from 'node:net';

const host = '127.0.0.1';

/** Below those that systems give to outgoing connections (from 32,768 on, or higher). */
const range = { first: 10_000, count: 22_000 } as const;

/** So many that are taken are passed over; then something else is wrong. */
const attemptsMax = 1_000;

/** `count` different ports of 127.0.0.1 that nobody listens on. */
export async function freePorts(count: number): Promise<number[]> {
  const ports: number[] = [];
  while (ports.length < count) ports.push(await freeBasePort([0]));
  return ports;
}

/** A port that is free, as are those that lie these `offsets` above it. */
export async function freeBasePort(offsets: readonly number[]): Promise<number> {
  for (let attempt = 0; attempt < attemptsMax; attempt++) {
    const base = range.first + Math.floor(Math.random() * range.count);
    const claims = await Promise.all(offsets.map((offset) => claim(base + offset)));
    if (!claims.includes(undefined)) return base;
    for (const socket of claims) socket?.close();
  }
  throw new Error(`no free port of ${host} above ${range.first} in ${attemptsMax} attempts`);
}

/**
 * The sign of a claim is a UDP socket of the same number: only one process can have it, it is in
 * nobody's way, and it ends with its process.
 */
function claim(port: number): Promise<Socket | undefined> {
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

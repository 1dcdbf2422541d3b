import { createSocket } from 'node:dgram';
import { createServer, type Server } from 'node:net';
import { afterEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import { freeBasePort, freePorts } from './freePorts.js';

afterEach(() => void vi.restoreAllMocks());

function listenOn(port: number): Promise<Server> {
  const server = createServer();
  onTestFinished(() => void server.close());
  return new Promise((resolve, reject) => {
    server.once('error', reject);
    server.listen(port, '127.0.0.1', () => resolve(server));
  });
}

/** Whether another process would find the port reserved. */
function isReserved(port: number): Promise<boolean> {
  const socket = createSocket('udp4');
  return new Promise((resolve) => {
    socket.once('error', () => resolve(true));
    socket.bind(port, '127.0.0.1', () => socket.close(() => resolve(false)));
  });
}

describe('free ports', () => {
  it('are distinct and can be listened on', async () => {
    const ports = await freePorts(20);
    expect(new Set(ports).size).toBe(20);
    await Promise.all(ports.map(listenOn));
  });

  it('stay reserved, and are below the ephemeral range', async () => {
    const ports = await freePorts(5);
    for (const port of ports) {
      expect(await isReserved(port)).toBe(true);
      expect(port).toBeLessThan(32_768);
    }
  });

  it('are not handed out twice', async () => {
    vi.spyOn(Math, 'random').mockReturnValueOnce(0.5).mockReturnValueOnce(0.5);
    const [firstPort, secondPort] = [await freeBasePort([0]), await freeBasePort([0])];
    expect(secondPort).not.toBe(firstPort);
  });

  it('exclude a port that is in use', async () => {
    const { port: usedPort } = (await listenOn(0)).address() as { port: number };
    vi.spyOn(Math, 'random').mockReturnValueOnce((usedPort + 0.5 - 10_100) / 21_900);
    expect(await freeBasePort([0])).not.toBe(usedPort);
    expect(await isReserved(usedPort)).toBe(false);
  });

  it('can be reserved at given offsets from a base', async () => {
    const base = await freeBasePort([0, 1, 100]);
    expect(await Promise.all([base, base + 1, base + 100].map(isReserved))).toEqual([
      true,
      true,
      true,
    ]);
  });
});

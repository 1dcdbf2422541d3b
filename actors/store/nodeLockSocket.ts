/**
 * A folder lock that works across containers: a Unix socket in the folder. The socket is reachable
 * from every network namespace that mounts the folder, and refuses connections once its process
 * exits.
 *
 * Each process that wants the lock first creates its own socket, and then probes the other sockets.
 * If two processes compete, at least one therefore sees the other. If each sees the other, the
 * socket with the lower name wins. Sockets are never reused, and the lock holder removes stale
 * sockets.
 */
import { randomBytes } from 'node:crypto';
import * as fs from 'node:fs/promises';
import { connect, createServer, type Server } from 'node:net';
import { join } from 'node:path';

/** A socket's owner holds the lock (`held`), is acquiring it (`wanted`), or is gone (`silent`). */
type SocketState = 'held' | 'wanted' | 'silent';

/** Removes the lock socket, which releases the lock. */
export type RemoveLockSocket = () => Promise<void>;

const socketPrefix = 'lock.';
const isLockSocket = (name: string): boolean => /^lock\.[0-9a-f]{16}$/.test(name);
/** Timeout for probing another process's socket, in ms. A paused process never responds. */
const probeTimeoutMs = 2_000;
const retryIntervalMs = 20;

/** Locks a folder. Resolves to undefined if it is in use; rejects if sockets are unsupported. */
export async function createLockSocket(path: string): Promise<RemoveLockSocket | undefined> {
  const ownName = socketPrefix + randomBytes(8).toString('hex');
  // Node truncates socket paths over 107 bytes, so reach the folder through its descriptor.
  const folder = await fs.open(path, 'r');
  const shortPath = (name: string): string => `/proc/self/fd/${folder.fd}/${name}`;
  let isHeld = false;
  const server = createServer((socket) => {
    socket.on('error', () => {});
    socket.end(isHeld ? 'held' : 'wanted', () => socket.destroy());
  });
  const removeSocket = async (): Promise<void> => {
    for (const name of [ownName, `${ownName}.new`]) await fs.rm(join(path, name), { force: true });
    await new Promise((resolve) => server.close(resolve));
    await folder.close();
  };
  try {
    // Listen under a temporary name first. Otherwise others could mistake the socket for stale.
    await listen(server, shortPath(`${ownName}.new`));
    await fs.rename(join(path, `${ownName}.new`), join(path, ownName));
    isHeld = await contendForLock(path, ownName, (name) => probe(shortPath(name)));
  } catch (error) {
    await removeSocket();
    throw error;
  }
  if (isHeld) return removeSocket;
  await removeSocket();
  return undefined;
}

function listen(server: Server, path: string): Promise<void> {
  return new Promise((resolve, reject) => {
    server.once('error', reject);
    // The lock must not keep the process alive.
    server.listen(path, resolve).unref();
  });
}

/** Resolves to whether this process wins the lock. The winner removes the stale sockets. */
async function contendForLock(
  path: string,
  ownName: string,
  probeByName: (name: string) => Promise<SocketState>,
): Promise<boolean> {
  for (;;) {
    const otherNames = (await fs.readdir(path)).filter(
      (name) => isLockSocket(name) && name !== ownName,
    );
    const states = await Promise.all(otherNames.map(probeByName));
    if (states.includes('held')) return false;
    const contenders = otherNames.filter((_, i) => states[i] === 'wanted');
    if (contenders.some((name) => name < ownName)) return false;
    if (contenders.length === 0) {
      for (const name of otherNames) await fs.rm(join(path, name), { force: true });
      return true;
    }
    await new Promise((resolve) => setTimeout(resolve, retryIntervalMs));
  }
}

/** Asks another lock socket for its state. An owner that accepts the connection is alive. */
function probe(path: string): Promise<SocketState> {
  return new Promise((resolve) => {
    const socket = connect(path);
    let response = '';
    const finish = (state: SocketState): void => {
      resolve(state);
      socket.destroy();
    };
    socket.setTimeout(probeTimeoutMs, () => finish('held'));
    socket.on('data', (bytes) => {
      response += bytes.toString();
    });
    socket.on('end', () => finish(response === 'held' ? 'held' : 'wanted'));
    socket.on('error', ({ code }: NodeJS.ErrnoException) => {
      const isStale = code === 'ECONNREFUSED' || code === 'ENOENT';
      // A connection reset means that the owner is closing its socket; probe it again later.
      finish(isStale ? 'silent' : code === 'ECONNRESET' ? 'wanted' : 'held');
    });
  });
}

/**
 * A folder lock that works across containers: a Unix socket in the folder. The socket is reachable
 * from every network namespace that mounts the folder, and refuses connections once its process
 * exits.
 *
 * Each process that wants the lock first creates its own entry in the folder, and then probes the
 * other entries. If two processes compete, at least one therefore sees the other. If each sees the
 * other, the entry with the lower name wins. Entries are never reused, and the lock holder removes
 * stale entries.
 *
 * On a file system without sockets, the entry is a marker: an empty file whose name identifies an
 * abstract socket, the kernel's boot and a network namespace. Only that namespace can probe the
 * socket. An entry that cannot be probed stops the start, unless it is from another boot.
 */
import { randomBytes } from 'node:crypto';
import * as fs from 'node:fs/promises';
import { connect, createServer, type Socket } from 'node:net';
import { join, resolve } from 'node:path';
import { isOutOfSpace, StoreLocked } from './disk.js';

/** A socket's owner holds the lock (`held`), is acquiring it (`wanted`), or is gone (`silent`). */
type SocketState = 'held' | 'wanted' | 'silent';

/** Closes a socket. It never rejects. */
export type CloseSocket = () => Promise<void>;

/** The name of a socket, or of a marker, which adds the boot id and the network namespace. */
const entryPattern = /^lock\.(?<id>[0-9a-f]{16})(?:\.(?<boot>[0-9a-f-]+)\.(?<namespace>\d+))?$/u;
/** The size of a socket address. Node truncates longer paths. */
const addressBytes = 108;
/** Timeout for probing another process's socket, in ms. A paused process never responds. */
const probeTimeoutMs = 2_000;
const retryIntervalMs = 20;

/**
 * Locks a folder. Resolves to the function that unlocks it, or to undefined if it is in use.
 * Rejects if the lock cannot be created, or if another entry cannot be probed.
 */
export async function createLockSocket(folderPath: string): Promise<CloseSocket | undefined> {
  const path = resolve(folderPath);
  const id = randomBytes(8).toString('hex');
  const tempName = `lock.${id}.new`;
  let ownName = `lock.${id}`;
  const folder = await fs.open(path, 'r');
  const isShort = Buffer.byteLength(join(path, tempName)) < addressBytes;
  const shortPath = isShort ? path : `/proc/self/fd/${folder.fd}`;
  let isHeld = false;
  let close: CloseSocket | undefined;
  const respond = (socket: Socket): void => {
    socket.on('error', () => {});
    socket.end(isHeld ? 'held' : 'wanted', () => socket.destroy());
  };
  const removeEntry: CloseSocket = async () => {
    await tryToRemove(path, [ownName, tempName]);
    await close?.();
    await folder.close().catch(() => {});
  };
  try {
    // Listen before the entry has its name. Otherwise others could mistake it for stale.
    close = await listenForProbes(join(shortPath, tempName), respond).catch((error: Error) => {
      // File systems report their lack of sockets with many different codes.
      if (isOutOfSpace(error)) throw error;
      return undefined;
    });
    if (close !== undefined) await fs.rename(join(path, tempName), join(path, ownName));
    else {
      const { boot, namespace } = await readOwnScope();
      ownName = `lock.${id}.${boot}.${namespace}`;
      close = await listenForProbes(abstractAddress(id), respond);
      await fs.writeFile(join(path, ownName), '');
    }
    isHeld = await contendForLock(path, ownName, (name) => probeEntry(path, shortPath, name));
  } finally {
    if (!isHeld) await removeEntry();
  }
  return isHeld ? removeEntry : undefined;
}

/** Listens on a Unix socket that belongs to this thread alone, and keeps no process alive. */
export function listenForProbes(
  path: string,
  onProbe: (socket: Socket) => void,
): Promise<CloseSocket> {
  return new Promise((resolve, reject) => {
    const server = createServer(onProbe);
    const close: CloseSocket = () => new Promise((done) => void server.close(() => done()));
    // This listener is never removed, because a failed `accept` must not end the process.
    server.on('error', reject);
    server.listen({ path, exclusive: true }, () => resolve(close));
    server.unref();
  });
}

/** Returns the address of a marker's socket, at full length: only some versions of Node pad it. */
function abstractAddress(id: string): string {
  return `\0raftchart-lock-${id}`.padEnd(addressBytes, '-');
}

/** Identifies the set of abstract sockets that this process can reach. */
async function readOwnScope(): Promise<{ boot: string; namespace: string }> {
  const boot = await fs.readFile('/proc/sys/kernel/random/boot_id', 'utf8');
  const namespace = await fs.readlink('/proc/self/ns/net');
  return { boot: boot.trim(), namespace: namespace.replaceAll(/\D/gu, '') };
}

/** Removes entries that nobody needs. An entry that remains is found to be stale later. */
async function tryToRemove(path: string, names: readonly string[]): Promise<void> {
  for (const name of names) await fs.unlink(join(path, name)).catch(() => {});
}

/** Resolves to whether this process wins the lock. The winner removes the stale entries. */
async function contendForLock(
  path: string,
  ownName: string,
  probeByName: (name: string) => Promise<SocketState>,
): Promise<boolean> {
  for (;;) {
    const otherNames = (await fs.readdir(path)).filter(
      (name) => entryPattern.test(name) && name !== ownName,
    );
    const states = await Promise.all(otherNames.map(probeByName));
    if (states.includes('held')) return false;
    const contenders = otherNames.filter((_, i) => states[i] === 'wanted');
    if (contenders.some((name) => name < ownName)) return false;
    if (contenders.length === 0) {
      await tryToRemove(path, otherNames);
      return true;
    }
    await new Promise((resolve) => setTimeout(resolve, retryIntervalMs));
  }
}

/** Resolves to the state of an entry's owner. Rejects with `StoreLocked` if that is unknown. */
async function probeEntry(path: string, shortPath: string, name: string): Promise<SocketState> {
  const refuse = (cause: string): never => {
    const remedy = `if no server is running on that folder, remove ${join(path, name)}`;
    throw new StoreLocked(path, `cannot verify the lock of ${path}: ${cause}; ${remedy}`);
  };
  const { id, boot, namespace } = entryPattern.exec(name)!.groups!;
  if (boot !== undefined) {
    const own = await readOwnScope();
    if (boot !== own.boot) return 'silent';
    if (namespace !== own.namespace)
      refuse('another container took it, and the file system has no sockets through which to ask');
  }
  return probe(boot === undefined ? join(shortPath, name) : abstractAddress(id!)).catch(
    ({ code }: NodeJS.ErrnoException) =>
      refuse(code === 'EACCES' ? 'it belongs to another user' : `its socket reports ${code}`),
  );
}

/** What a failed probe says about the owner. After a reset, the owner is closing its socket. */
const statesByError: Readonly<Record<string, SocketState>> = {
  ECONNREFUSED: 'silent',
  ENOENT: 'silent',
  ECONNRESET: 'wanted',
  EAGAIN: 'held',
};

/** Asks another lock socket for its state. An owner that accepts the connection is alive. */
function probe(path: string): Promise<SocketState> {
  return new Promise((resolve, reject) => {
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
    socket.on('error', (error: NodeJS.ErrnoException) => {
      const state = statesByError[error.code ?? ''];
      if (state === undefined) reject(error);
      else finish(state);
    });
  });
}

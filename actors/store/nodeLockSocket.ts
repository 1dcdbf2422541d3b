/**
 * A folder lock that works across containers: a Unix socket in the folder. It is reachable from
 * every network namespace that mounts the folder, and refuses connections once its process exits.
 *
 * Each contender first creates its own socket and then probes the others, so of two concurrent
 * contenders at least one sees the other. If both do, the lower name wins. Sockets are never
 * reused: the lock holder removes stale ones.
 */
import { randomBytes } from 'node:crypto';
import * as fs from 'node:fs/promises';
import { connect, createServer, type Server } from 'node:net';
import { join } from 'node:path';

/** State of another lock socket: its owner holds the lock, is contending for it, or is gone. */
type Answer = 'held' | 'wanted' | 'silent';

/** Removes the lock socket, which releases the lock. */
export type TakeDown = () => Promise<void>;

const prefix = 'lock.';
const isSign = (name: string): boolean => /^lock\.[0-9a-f]{16}$/.test(name);
/** Probe timeout, in ms. A paused process accepts connections but never responds. */
const answerMs = 2_000;
const lookAgainMs = 20;

/**
 * Locks the folder at `path`. Resolves to undefined if another process holds the lock, and rejects
 * if the file system does not support sockets.
 */
export async function putUpSign(path: string): Promise<TakeDown | undefined> {
  const own = prefix + randomBytes(8).toString('hex');
  // Node truncates socket paths over 107 bytes, so reach the folder through its descriptor.
  const folder = await fs.open(path, 'r');
  const short = (name: string): string => `/proc/self/fd/${folder.fd}/${name}`;
  let isHeld = false;
  const server = createServer((socket) => {
    socket.on('error', () => {});
    socket.end(isHeld ? 'held' : 'wanted', () => socket.destroy());
  });
  const takeDown = async (): Promise<void> => {
    for (const name of [own, `${own}.new`]) await fs.rm(join(path, name), { force: true });
    await new Promise((resolve) => server.close(resolve));
    await folder.close();
  };
  try {
    // Listen before renaming: a visible socket that refuses connections would be taken as stale.
    await listen(server, short(`${own}.new`));
    await fs.rename(join(path, `${own}.new`), join(path, own));
    isHeld = await isAlone(path, own, (name) => ask(short(name)));
  } catch (error) {
    await takeDown();
    throw error;
  }
  if (isHeld) return takeDown;
  await takeDown();
  return undefined;
}

function listen(server: Server, path: string): Promise<void> {
  return new Promise((resolve, reject) => {
    server.once('error', reject);
    // The lock must not keep the process alive.
    server.listen(path, resolve).unref();
  });
}

/** Resolves to whether this contender wins the lock. The winner removes the stale sockets. */
async function isAlone(
  path: string,
  own: string,
  answerOf: (name: string) => Promise<Answer>,
): Promise<boolean> {
  for (;;) {
    const others = (await fs.readdir(path)).filter((name) => isSign(name) && name !== own);
    const answers = await Promise.all(others.map(answerOf));
    if (answers.includes('held')) return false;
    const rivals = others.filter((_, i) => answers[i] === 'wanted');
    if (rivals.some((name) => name < own)) return false;
    if (rivals.length === 0) {
      for (const name of others) await fs.rm(join(path, name), { force: true });
      return true;
    }
    await new Promise((resolve) => setTimeout(resolve, lookAgainMs));
  }
}

/** Probes another lock socket. An owner that accepts the connection counts as alive. */
function ask(path: string): Promise<Answer> {
  return new Promise((resolve) => {
    const socket = connect(path);
    let text = '';
    const end = (answer: Answer): void => {
      resolve(answer);
      socket.destroy();
    };
    socket.setTimeout(answerMs, () => end('held'));
    socket.on('data', (bytes) => {
      text += bytes.toString();
    });
    socket.on('end', () => end(text === 'held' ? 'held' : 'wanted'));
    socket.on('error', ({ code }: NodeJS.ErrnoException) => {
      const isSilent = code === 'ECONNREFUSED' || code === 'ENOENT';
      // A reset means that the owner is closing its socket; probe it again later.
      end(isSilent ? 'silent' : code === 'ECONNRESET' ? 'wanted' : 'held');
    });
  });
}

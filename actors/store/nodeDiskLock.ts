/**
 * The folder lock: stops two processes or threads from writing to one folder, for example when a
 * server is started twice. Every failure to take or to verify the lock is an error.
 *
 * On Linux the lock has two parts, and the kernel ends both when their owner exits. The first is an
 * abstract socket named after the folder's device and inode. No removal of a file can break it, but
 * it is visible in just one network namespace. The second is a socket in the folder, which excludes
 * other containers (`nodeLockSocket.ts`). Both listen with `exclusive`, because `node:cluster`
 * would otherwise give one socket to all of its workers.
 *
 * Other systems have no abstract sockets. There the lock is a PID file (`nodeLockFile.ts`).
 */
import cluster from 'node:cluster';
import * as fs from 'node:fs';
import { promisify } from 'node:util';
import { type Done, type Release, StoreLocked } from './disk.js';
import { nodeDiskError } from './nodeDiskError.js';
import { createLockFile } from './nodeLockFile.js';
import { createLockSocket, listenForProbes } from './nodeLockSocket.js';

/** Placeholder result, passed to a callback together with an error. */
export const noRelease: Release = (done) => done();

/** How long a worker of `node:cluster` waits for a folder that is in use, in ms. */
const workerWaitMs = 30_000;
const retryIntervalMs = 100;

/**
 * Locks the existing folder at `path`. Fails with {@link StoreLocked} if it is already locked.
 *
 * A worker of `node:cluster` first waits for the folder, and tells `warn` so. A reload starts the
 * new worker before it stops the old one, and PM2 does not restart a module whose `await` rejects.
 */
export function lockFolder(path: string, done: Done<Release>, warn?: (text: string) => void): void {
  const lock = process.platform === 'linux' ? lockBySockets : lockByFile;
  if (!cluster.isWorker) return lock(path, done);
  const deadlineMs = performance.now() + workerWaitMs;
  const attempt = (isFirst: boolean): void =>
    lock(path, (error, release) => {
      if (!(error instanceof StoreLocked) || performance.now() >= deadlineMs)
        return done(error, release);
      if (isFirst) warn?.(`waiting up to ${workerWaitMs / 1_000} s for the lock: ${error.message}`);
      setTimeout(attempt, retryIntervalMs, false);
    });
  attempt(true);
}

function lockBySockets(path: string, done: Done<Release>): void {
  createSockets(path).then(
    (release) => (release === undefined ? done(inUse(path), noRelease) : done(undefined, release)),
    (error: Error) => done(lockError(error, path), noRelease),
  );
}

/** Creates both parts of the lock. Resolves to undefined if the folder is in use. */
async function createSockets(path: string): Promise<Release | undefined> {
  const { dev, ino } = await promisify(fs.stat)(path, { bigint: true });
  const close = await listenForProbes(`\0raftchart-${dev}-${ino}`, (socket) => socket.destroy());
  const removeSocket = await createLockSocket(path).catch(async (error: unknown) => {
    await close();
    throw error;
  });
  if (removeSocket === undefined) {
    await close();
    return undefined;
  }
  let removal: Promise<void> | undefined;
  return (onReleased) => {
    removal ??= removeSocket().then(close);
    void removal.then(() => onReleased());
  };
}

/** Locks a folder with a PID file. Portable; used on systems without abstract sockets. */
export function lockByFile(path: string, done: Done<Release>): void {
  let removeFile: (() => void) | undefined;
  try {
    removeFile = createLockFile(path);
  } catch (error) {
    return done(lockError(error as Error, path), noRelease);
  }
  if (removeFile === undefined) return done(inUse(path), noRelease);
  done(undefined, (onReleased) => {
    removeFile?.();
    removeFile = undefined;
    onReleased();
  });
}

function lockError(error: NodeJS.ErrnoException, path: string): Error {
  if (error instanceof StoreLocked) return error;
  return error.code === 'EADDRINUSE' ? inUse(path) : nodeDiskError(error, 'take the lock', path);
}

function inUse(path: string): StoreLocked {
  if (!cluster.isWorker) return new StoreLocked(path);
  return new StoreLocked(
    path,
    `a server is running on ${path} already, and the workers of node:cluster or PM2 cannot share ` +
      'one; run the server in a process of its own (in PM2, in fork mode), and let the workers ' +
      'call connect()',
  );
}

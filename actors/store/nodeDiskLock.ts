/**
 * The folder lock: stops two processes from writing to one folder, for example when a server is
 * started twice.
 *
 * On Linux the lock is an abstract socket named after the folder's device and inode. The kernel
 * releases it when the process exits, so it is never stale. It is the only lock that older releases
 * check, but is visible in just one network namespace. To exclude other containers, a Unix socket
 * is also created in the folder (`nodeLockSocket.ts`). If the file system does not support sockets,
 * the caller is informed.
 *
 * Other systems have no equivalent without native code. There the lock is a PID file, which is
 * taken over if its process is gone. It protects one machine only, and a stale lock stays in force
 * if its PID has been reused.
 */
import * as fs from 'node:fs';
import { createServer } from 'node:net';
import { join, resolve } from 'node:path';
import { type Done, type Release, StoreLocked } from './disk.js';
import { nodeDiskError } from './nodeDiskError.js';
import { createLockSocket } from './nodeLockSocket.js';

export const lockFileName = 'lock';

/** Placeholder result, passed to a callback together with an error. */
export const noRelease: Release = (done) => done();

/** Receives the result of locking. Other containers see the lock only if `hasLockSocket`. */
type LockCallback = (error: Error | undefined, release: Release, hasLockSocket: boolean) => void;

/** Locks the existing folder at `path`. Fails with {@link StoreLocked} if it is already locked. */
export function lockFolder(path: string, done: LockCallback): void {
  if (process.platform === 'linux') lockByAbstractSocket(path, done);
  else lockByFile(path, (error, release) => done(error, release, true));
}

function lockByAbstractSocket(path: string, done: LockCallback): void {
  fs.stat(path, { bigint: true }, (error, stats) => {
    const fail = (lockError: Error): void => done(lockError, noRelease, false);
    if (error) return fail(nodeDiskError(error, 'inspect the folder', path));
    const server = createServer((socket) => socket.destroy());
    server.once('error', (failure: NodeJS.ErrnoException) => {
      const isTaken = failure.code === 'EADDRINUSE';
      fail(isTaken ? new StoreLocked(path) : nodeDiskError(failure, 'take the lock', path));
    });
    server.listen(`\0raftchart-${stats.dev}-${stats.ino}`, () => {
      const release: Release = (onReleased) => void server.close(() => onReleased());
      addLockSocket(path, release, done);
    });
    // The lock must not keep the process alive.
    server.unref();
  });
}

/**
 * Creates the lock socket in the folder, so that other network namespaces can see the lock. The
 * caller already holds the abstract socket, and `release` frees that socket.
 */
function addLockSocket(path: string, release: Release, done: LockCallback): void {
  createLockSocket(path).then(
    (removeSocket) => {
      if (removeSocket === undefined)
        return release(() => done(new StoreLocked(path), noRelease, false));
      let removal: Promise<void> | undefined;
      const releaseBoth: Release = (onReleased) => {
        removal ??= removeSocket().catch(() => {});
        void removal.then(() => release(onReleased));
      };
      done(undefined, releaseBoth, true);
    },
    () => done(undefined, release, false),
  );
}

/** The folders that this process has locked. A lock file elsewhere that has our PID is stale. */
const lockedFolders = new Set<string>();

/** Locks a folder with a PID file. Portable; used on systems without abstract sockets. */
export function lockByFile(path: string, done: Done<Release>): void {
  const folder = resolve(path);
  let isHeld = false;
  try {
    isHeld =
      !lockedFolders.has(folder) &&
      (createLockFile(folder) || (removeStaleLock(folder) && createLockFile(folder)));
  } catch (error) {
    return done(nodeDiskError(error as NodeJS.ErrnoException, 'take the lock', path), noRelease);
  }
  if (!isHeld) return done(new StoreLocked(path), noRelease);
  lockedFolders.add(folder);
  done(undefined, (onReleased) => {
    if (!isHeld) return onReleased();
    isHeld = false;
    lockedFolders.delete(folder);
    fs.unlink(join(folder, lockFileName), () => onReleased());
  });
}

/** Creates the lock file. Returns false if it already exists. */
function createLockFile(folder: string): boolean {
  // Write a temporary file and link it, so that the lock file is never seen without a PID.
  const tempPath = join(folder, `${lockFileName}.${process.pid}`);
  fs.writeFileSync(tempPath, `${process.pid}\n`);
  try {
    fs.linkSync(tempPath, join(folder, lockFileName));
    return true;
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'EEXIST') return false;
    throw error;
  } finally {
    fs.unlinkSync(tempPath);
  }
}

/**
 * Removes the lock file if the process that wrote it is gone. Returns whether the file was removed.
 * Before the removal, the file is renamed and checked again. If two processes race, this stops the
 * slower process from removing the lock that the faster process has just created.
 */
function removeStaleLock(folder: string): boolean {
  const lockPath = join(folder, lockFileName);
  if (isAlive(readOwnerPid(lockPath))) return false;
  const tempPath = `${lockPath}.${process.pid}.stale`;
  fs.renameSync(lockPath, tempPath);
  const isStale = !isAlive(readOwnerPid(tempPath));
  if (!isStale) fs.linkSync(tempPath, lockPath);
  fs.unlinkSync(tempPath);
  return isStale;
}

/** Returns the PID in a lock file, or 0 if the file is missing or holds no PID. */
function readOwnerPid(file: string): number {
  try {
    return Number.parseInt(fs.readFileSync(file, 'utf8'), 10) || 0;
  } catch {
    return 0;
  }
}

/**
 * Whether the process that wrote a lock file is still running. This process's own PID counts as
 * dead, because the file must have been left by an earlier process with the same PID.
 */
function isAlive(pid: number): boolean {
  if (pid <= 0 || pid === process.pid) return false;
  try {
    process.kill(pid, 0);
    return true;
  } catch (error) {
    return (error as NodeJS.ErrnoException).code === 'EPERM';
  }
}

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
import { putUpSign } from './nodeLockSocket.js';

export const lockName = 'lock';

/** Placeholder result that accompanies an error. */
const unclaimed: Release = (done) => done();

/** `hasLockSocket` is false if processes in other containers cannot see the lock. */
type Claimed = (error: Error | undefined, release: Release, hasSign: boolean) => void;

/** Locks the existing folder at `path`. Fails with {@link StoreLocked} if it is already locked. */
export function lockFolder(path: string, done: Claimed): void {
  if (process.platform === 'linux') lockBySocket(path, done);
  else lockByFile(path, (error, release) => done(error, release, true));
}

function lockBySocket(path: string, done: Claimed): void {
  fs.stat(path, { bigint: true }, (error, stats) => {
    const refuse = (refusal: Error): void => done(refusal, unclaimed, false);
    if (error !== null) return refuse(nodeDiskError(error, 'inspect the folder', path));
    const server = createServer((socket) => socket.destroy());
    server.once('error', (failure: NodeJS.ErrnoException) => {
      const isTaken = failure.code === 'EADDRINUSE';
      refuse(isTaken ? new StoreLocked(path) : nodeDiskError(failure, 'take the lock', path));
    });
    server.listen(`\0raftchart-${stats.dev}-${stats.ino}`, () => {
      const release: Release = (released) => void server.close(() => released());
      claimBySign(path, release, done);
    });
    // The lock must not keep the process alive.
    server.unref();
  });
}

/** Adds the lock that other network namespaces can see. `release` frees the abstract socket. */
function claimBySign(path: string, release: Release, done: Claimed): void {
  putUpSign(path).then(
    (takeDown) => {
      if (takeDown === undefined)
        return release(() => done(new StoreLocked(path), unclaimed, false));
      let taken: Promise<void> | undefined;
      const giveUp: Release = (released) => {
        taken ??= takeDown().catch(() => {});
        void taken.then(() => release(released));
      };
      done(undefined, giveUp, true);
    },
    () => done(undefined, release, false),
  );
}

/** Folders that this process has locked by PID file. Any other file with this PID is stale. */
const claimed = new Set<string>();

/** Locks a folder with a PID file. Portable; used on systems without abstract sockets. */
export function lockByFile(path: string, done: Done<Release>): void {
  const folder = resolve(path);
  let isHeld = false;
  try {
    isHeld =
      !claimed.has(folder) && (writeLock(folder) || (clearStale(folder) && writeLock(folder)));
  } catch (error) {
    return done(nodeDiskError(error as NodeJS.ErrnoException, 'take the lock', path), unclaimed);
  }
  if (!isHeld) return done(new StoreLocked(path), unclaimed);
  claimed.add(folder);
  done(undefined, (released) => {
    if (!isHeld) return released();
    isHeld = false;
    claimed.delete(folder);
    fs.unlink(join(folder, lockName), () => released());
  });
}

/** Creates the lock file. Returns false if it already exists. */
function writeLock(folder: string): boolean {
  // Write a temporary file and link it, so that the lock file is never seen without a PID.
  const aside = join(folder, `${lockName}.${process.pid}`);
  fs.writeFileSync(aside, `${process.pid}\n`);
  try {
    fs.linkSync(aside, join(folder, lockName));
    return true;
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'EEXIST') return false;
    throw error;
  } finally {
    fs.unlinkSync(aside);
  }
}

/**
 * Removes the lock file if its process is gone, and returns whether it did. The file is renamed and
 * checked again first: if two processes race, the slower one must not remove the lock that the
 * faster one has just created.
 */
function clearStale(folder: string): boolean {
  const lock = join(folder, lockName);
  if (isAlive(ownerOf(lock))) return false;
  const aside = `${lock}.${process.pid}.stale`;
  fs.renameSync(lock, aside);
  const isStale = !isAlive(ownerOf(aside));
  if (!isStale) fs.linkSync(aside, lock);
  fs.unlinkSync(aside);
  return isStale;
}

/** Returns the PID in a lock file, or 0 if the file is missing or holds no PID. */
function ownerOf(file: string): number {
  try {
    return Number.parseInt(fs.readFileSync(file, 'utf8'), 10) || 0;
  } catch {
    return 0;
  }
}

/** This process's own PID counts as dead: it was left by an earlier process with the same PID. */
function isAlive(owner: number): boolean {
  if (owner <= 0 || owner === process.pid) return false;
  try {
    process.kill(owner, 0);
    return true;
  } catch (error) {
    return (error as NodeJS.ErrnoException).code === 'EPERM';
  }
}

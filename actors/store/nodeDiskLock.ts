/**
 * Keeps two processes from writing into one folder, as would happen when a server is started twice.
 *
 * On Linux the claim is an abstract socket named after the folder's device and inode: the system
 * gives it up with the process, however that ends, so nothing stale stays behind. It holds within
 * one network namespace, as older releases do; containers with a network each see the sign that
 * stands in the folder besides (`nodeDiskSign`). Where a file system has no sockets there is none,
 * and whoever claims the folder is told so.
 *
 * Other systems have nothing of the kind without native code. There the claim is a file `lock` with
 * the id of its process, taken over when no such process runs any more. It holds on one machine;
 * and a claim that is stale stays in force while its id belongs to another process by chance.
 */
import * as fs from 'node:fs';
import { createServer } from 'node:net';
import { join, resolve } from 'node:path';
import { type Done, type Release, StoreLocked } from './disk.js';
import { nodeDiskError } from './nodeDiskError.js';
import { putUpSign } from './nodeLockSocket.js';

export const lockName = 'lock';

/** Stands where an error came instead. */
const unclaimed: Release = (done) => done();

/** `hasSign`: whether all who see the folder see the claim, in whatever container they are. */
type Claimed = (error: Error | undefined, release: Release, hasSign: boolean) => void;

/** Claims the folder at `path`, which exists. Answers a {@link StoreLocked} where it is taken. */
export function lockFolder(path: string, done: Claimed): void {
  if (process.platform === 'linux') lockBySocket(path, done);
  else lockByFile(path, (error, release) => done(error, release, true));
}

function lockBySocket(path: string, done: Claimed): void {
  fs.stat(path, { bigint: true }, (error, stats) => {
    const refuse = (refusal: Error): void => done(refusal, unclaimed, false);
    if (error !== null) return refuse(nodeDiskError(error, 'look at the folder', path));
    const server = createServer((socket) => socket.destroy());
    server.once('error', (failure: NodeJS.ErrnoException) => {
      const isTaken = failure.code === 'EADDRINUSE';
      refuse(isTaken ? new StoreLocked(path) : nodeDiskError(failure, 'claim files', path));
    });
    server.listen(`\0raftchart-${stats.dev}-${stats.ino}`, () => {
      const release: Release = (released) => void server.close(() => released());
      claimBySign(path, release, done);
    });
    // It lasts as long as the process does, and is no reason for it to go on.
    server.unref();
  });
}

/** Completes a claim that other network namespaces do not see; `release` gives that one up. */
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

/** Folders that this process has claimed by a file: its own id in one of them may be stale. */
const claimed = new Set<string>();

/** The claim of systems without abstract sockets. Works everywhere. */
export function lockByFile(path: string, done: Done<Release>): void {
  const folder = resolve(path);
  let isHeld = false;
  try {
    isHeld =
      !claimed.has(folder) && (writeLock(folder) || (clearStale(folder) && writeLock(folder)));
  } catch (error) {
    return done(nodeDiskError(error as NodeJS.ErrnoException, 'claim files', path), unclaimed);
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

/** Creates the lock; answers false if there is one. */
function writeLock(folder: string): boolean {
  // Written aside and linked, so that nobody ever sees a lock without an id in it.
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
 * Removes the lock if its process is gone; answers whether it did. It is moved away and read once
 * more before it is removed: two processes may clear at a time, and the slower one must not remove
 * what the faster one has just written.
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

/** The process that a lock names; 0 if the lock is gone meanwhile, or names none. */
function ownerOf(file: string): number {
  try {
    return Number.parseInt(fs.readFileSync(file, 'utf8'), 10) || 0;
  } catch {
    return 0;
  }
}

/** This process itself has no lock here: one with its id is of an earlier process of that id. */
function isAlive(owner: number): boolean {
  if (owner <= 0 || owner === process.pid) return false;
  try {
    process.kill(owner, 0);
    return true;
  } catch (error) {
    return (error as NodeJS.ErrnoException).code === 'EPERM';
  }
}

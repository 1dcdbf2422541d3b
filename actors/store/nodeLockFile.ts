/**
 * A folder lock for systems without abstract sockets: a PID file, which is taken over if its owner
 * is gone.
 *
 * The file's three lines are the owner's PID, the descriptor with which the owner keeps the file
 * open, and a random token. The descriptor tells another thread of this process from an earlier
 * process with the same PID. Node closes it when its thread ends.
 *
 * Invariant: a file is removed only by its owner, or by the holder of its takeover lock. That lock
 * is a PID file too, so a crash during a takeover needs no special case.
 *
 * The lock protects one machine only, and a stale file stays in force if its PID has been reused.
 */
import { randomUUID } from 'node:crypto';
import * as fs from 'node:fs';
import { resolve } from 'node:path';

export const lockFileName = 'lock';

type RemoveFile = () => void;

/** Locks a folder. Returns the function that unlocks it, or undefined if the folder is in use. */
export function createLockFile(folder: string): RemoveFile | undefined {
  return acquire(resolve(folder, lockFileName));
}

function acquire(file: string): RemoveFile | undefined {
  const removeFile = create(file);
  if (removeFile !== undefined) return removeFile;
  const owner = readOwner(file);
  if (owner !== undefined && isAlive(owner, file)) return undefined;
  const endTakeover = acquire(`${file}.takeover`);
  if (endTakeover === undefined) return undefined;
  try {
    // A faster process may have replaced the stale file with its own.
    if (owner !== undefined && readOwner(file) === owner) fs.unlinkSync(file);
    return create(file);
  } finally {
    endTakeover();
  }
}

/** Creates a PID file. Returns undefined if it already exists. */
function create(file: string): RemoveFile | undefined {
  // Write a temporary file and link it, so that the file is never seen without its owner.
  const token = randomUUID();
  const tempPath = `${file}.${token}`;
  const descriptor = fs.openSync(tempPath, 'wx');
  try {
    fs.writeFileSync(descriptor, `${process.pid}\n${descriptor}\n${token}\n`);
    fs.linkSync(tempPath, file);
  } catch (error) {
    fs.closeSync(descriptor);
    if ((error as NodeJS.ErrnoException).code === 'EEXIST') return undefined;
    throw error;
  } finally {
    tryToRemove(tempPath);
  }
  return () => {
    tryToRemove(file);
    fs.closeSync(descriptor);
  };
}

function tryToRemove(file: string): void {
  try {
    fs.unlinkSync(file);
  } catch {
    // A file that remains is stale at the latest when this process exits.
  }
}

/** Returns the text of a PID file, or undefined if the file is missing. */
function readOwner(file: string): string | undefined {
  try {
    return fs.readFileSync(file, 'utf8');
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return undefined;
    throw error;
  }
}

/** Whether the process or thread that wrote the text `owner` into `file` is still running. */
function isAlive(owner: string, file: string): boolean {
  const [pid = 0, descriptor = -1] = owner.split('\n').map((line) => Number.parseInt(line, 10));
  if (!(pid > 0)) return false;
  if (pid === process.pid) return descriptor >= 0 && isOpenAs(descriptor, file);
  try {
    process.kill(pid, 0);
    return true;
  } catch (error) {
    return (error as NodeJS.ErrnoException).code === 'EPERM';
  }
}

function isOpenAs(descriptor: number, file: string): boolean {
  try {
    const opened = fs.fstatSync(descriptor, { bigint: true });
    const named = fs.statSync(file, { bigint: true });
    return opened.dev === named.dev && opened.ino === named.ino;
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    if (code === 'EBADF' || code === 'ENOENT') return false;
    throw error;
  }
}

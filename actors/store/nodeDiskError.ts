/** Turns file system errors into messages that name operation, folder, reason and remedy. */
import { replacement } from './remedy.js';

const anotherFolder = 'choose another folder with --data';
const makeRoom = 'make room on that disk and start the server again';

/** Reason and remedy for each error code. */
const explanations: Readonly<Record<string, readonly [reason: string, remedy: string]>> = {
  EACCES: ['permission denied', anotherFolder],
  EPERM: ['permission denied', anotherFolder],
  EROFS: ['the file system is read-only', anotherFolder],
  ENOTDIR: ['part of the path is not a folder', anotherFolder],
  EEXIST: ['a file of that name already exists', anotherFolder],
  ENOENT: ['there is no such file or folder', 'check the folder given with --data'],
  ENOSPC: ['no space is left', makeRoom],
  EDQUOT: ['the quota is used up', makeRoom],
  EFBIG: ['the file would become too large', 'allow larger files (ulimit -f)'],
  EMFILE: ['too many files are open', 'raise the limit (ulimit -n)'],
  ENFILE: ['too many files are open', 'raise the system-wide limit'],
  EIO: ['the disk failed', `replace the disk, and then ${replacement}`],
};

/** An error with the system's error code. */
export type NodeDiskError = Error & { readonly code: string };

/**
 * Wraps a `node:fs` error in a one-line message, keeping its `code` and setting it as the cause.
 * `action` names the failed operation, for example `write wal-0000000001.log`.
 */
export function nodeDiskError(
  cause: NodeJS.ErrnoException,
  action: string,
  place: string,
): NodeDiskError {
  const { code = 'UNKNOWN', message } = cause;
  const [reason, remedy] = explanations[code] ?? [message, 'check that disk'];
  const error = new Error(`cannot ${action} in ${place}: ${reason}; ${remedy}`, { cause });
  return Object.assign(error, { code });
}

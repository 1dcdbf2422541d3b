/** Turns file system errors into messages that give the operation, folder, reason and remedy. */
import { replaceServerRemedy } from './recoveryAdvice.js';

const chooseFolderRemedy = 'choose another folder with --data';
const freeSpaceRemedy = 'make room on that disk and start the server again';

const explanations: Readonly<Record<string, readonly [reason: string, remedy: string]>> = {
  EACCES: ['permission denied', chooseFolderRemedy],
  EPERM: ['permission denied', chooseFolderRemedy],
  EROFS: ['the file system is read-only', chooseFolderRemedy],
  ENOTDIR: ['part of the path is not a folder', chooseFolderRemedy],
  EEXIST: ['a file of that name already exists', chooseFolderRemedy],
  ENOENT: ['there is no such file or folder', 'check the folder given with --data'],
  ENOSPC: ['no space is left', freeSpaceRemedy],
  EDQUOT: ['the quota is used up', freeSpaceRemedy],
  EFBIG: ['the file would become too large', 'allow larger files (ulimit -f)'],
  EMFILE: ['too many files are open', 'raise the limit (ulimit -n)'],
  ENFILE: ['too many files are open', 'raise the system-wide limit'],
  EIO: ['the disk failed', `replace the disk, and then ${replaceServerRemedy}`],
};

export type NodeDiskError = Error & { readonly code: string };

/**
 * Wraps a `node:fs` error in a new error with a one-line message. The new error has the same
 * `code`, and has the original error as its cause. `action` names the failed operation, for example
 * `write wal-0000000001.log`.
 */
export function nodeDiskError(
  cause: NodeJS.ErrnoException,
  action: string,
  folder: string,
): NodeDiskError {
  const { code = 'UNKNOWN', message } = cause;
  const [reason, remedy] = explanations[code] ?? [message, 'check that disk'];
  const error = new Error(`cannot ${action} in ${folder}: ${reason}; ${remedy}`, { cause });
  return Object.assign(error, { code });
}

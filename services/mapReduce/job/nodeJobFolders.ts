/**
 * Creates and removes job folders, and cleans up orphaned ones.
 *
 * Only the submitter creates a job's folder. The folder is renamed before it is removed. So a
 * worker that has not yet noticed the job's end cannot write into the folder.
 */

import {
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  readlinkSync,
  renameSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { hostname } from 'node:os';
import path from 'node:path';
import { JobFolder, jobFolderPrefix } from './jobFolder.js';
import type { JobPlan } from './jobPlan.js';
import { JobRefused } from './jobRefused.js';

const ownerFileName = 'owner';

/**
 * The process that owns a local job's folder. The owner is recorded so that other processes can
 * remove the folder if the owner is killed. A pid is only meaningful for one machine, boot and pid
 * namespace, so the record includes all three.
 */
interface JobOwner {
  /** The host name, boot id and pid namespace in which `pid` is meaningful. */
  readonly machine: string;
  readonly pid: number;
  /** The process's start time in the system's own format. Empty if unavailable. */
  readonly begun: string;
}

/** Returns the owner of a job's folder, or undefined if there is no valid record. */
export function readJobOwner(folder: string): JobOwner | undefined {
  try {
    const { machine, pid, begun } = JSON.parse(
      readFileSync(`${folder}/${ownerFileName}`, 'utf8'),
    ) as JobOwner;
    const isValidRecord = typeof machine === 'string' && Number.isSafeInteger(pid) && pid > 0;
    return isValidRecord && typeof begun === 'string' ? { machine, pid, begun } : undefined;
  } catch {
    return undefined;
  }
}

/** Whether the process that owns a job folder has certainly exited; false if in doubt. */
function hasCertainlyExited({ machine: ownerMachine, pid, begun }: JobOwner): boolean {
  if (ownerMachine !== machineIdentity()) return false;
  if (!isRunning(pid)) return true;
  const currentStartTime = startTimeOf(pid);
  // A different start time means that the pid has been reused.
  return begun !== '' && currentStartTime !== '' && begun !== currentStartTime;
}

/** Whether a process of any user has this pid and is not a zombie. */
function isRunning(pid: number): boolean {
  try {
    process.kill(pid, 0);
    return procStatFields(pid)[0] !== 'Z';
  } catch (error) {
    return (error as NodeJS.ErrnoException).code !== 'ESRCH';
  }
}

/** Returns a string that identifies this host, this boot and this pid namespace (container). */
function machineIdentity(): string {
  const bootId = readOrEmpty(() => readFileSync('/proc/sys/kernel/random/boot_id', 'utf8').trim());
  return [hostname(), bootId, readOrEmpty(() => readlinkSync('/proc/self/ns/pid'))]
    .join(' ')
    .trim();
}

function startTimeOf(pid: number): string {
  return procStatFields(pid)[19] ?? '';
}

/** The fields of Linux's `/proc/<pid>/stat`, starting with the state after the command name. */
function procStatFields(pid: number): readonly string[] {
  const text = readOrEmpty(() => readFileSync(`/proc/${pid}/stat`, 'utf8'));
  return text.slice(text.lastIndexOf(')') + 2).split(' ');
}

/** Returns the result of `read`, or an empty string if it throws, as it does without `/proc`. */
function readOrEmpty(read: () => string): string {
  try {
    return read();
  } catch {
    return '';
  }
}

/** The name suffix of a folder that is being removed. */
const removalSuffix = '.gone';

/** Creates a job's folder. If `isLocal`, records this process as its owner, for later cleanup. */
export function makeJobFolder({ path: folder }: JobFolder, isLocal: boolean): void {
  makeFolder(folder);
  if (!isLocal) return;
  const { pid } = process;
  const owner: JobOwner = { machine: machineIdentity(), pid, begun: startTimeOf(pid) };
  writeFileSync(`${folder}/${ownerFileName}`, `${JSON.stringify(owner)}\n`);
}

/** Creates a folder one level at a time: a recursive `mkdir` hangs on some file systems. */
function makeFolder(folder: string): void {
  if (existsSync(folder)) return;
  makeFolder(path.dirname(folder));
  mkdirSync(folder);
}

/** Removes the folder of a finished job, with its intermediate files. */
export function removeJobFolder({ outFolder }: Pick<JobPlan, 'outFolder'>, name: string): void {
  const { path: folder } = new JobFolder(outFolder, name);
  try {
    renameSync(folder, `${folder}${removalSuffix}`);
  } catch {
    // Another process removed it first, or this file system cannot rename it.
    removeWithRetries(folder);
  }
  removeWithRetries(`${folder}${removalSuffix}`);
}

/** Like {@link removeJobFolder}, but ignores errors. */
export function discardJobFolder(plan: Pick<JobPlan, 'outFolder'>, name: string): void {
  try {
    removeJobFolder(plan, name);
  } catch {
    // A folder that is left behind is harmless, because job names are never reused.
  }
}

/** Deletes a folder. It retries, because a worker's writes in progress may still add files. */
function removeWithRetries(folder: string): void {
  for (let retriesLeft = 3; ; retriesLeft--) {
    try {
      return rmSync(folder, { recursive: true, force: true, maxRetries: 2 });
    } catch (error) {
      if (retriesLeft === 0 || (error as NodeJS.ErrnoException).code !== 'ENOTEMPTY') throw error;
    }
  }
}

/**
 * Removes orphaned job folders from an output folder, and returns a message for each. Throws {@link
 * JobRefused} if another job may be using the output folder, because the outputs of the two jobs
 * would mix.
 */
export function removeOrphanedFolders(outFolder: string, ownName?: string): string[] {
  const removalMessages: string[] = [];
  for (const name of listFolder(outFolder)) {
    if (!name.startsWith(jobFolderPrefix) || name === `${jobFolderPrefix}${ownName}`) continue;
    const folder = path.join(outFolder, name);
    const owner = readJobOwner(folder);
    if (name.endsWith(removalSuffix)) removeIfPossible(folder);
    else if (owner === undefined || !hasCertainlyExited(owner)) throw occupiedError(folder, owner);
    else {
      removeJobFolder({ outFolder }, name.slice(jobFolderPrefix.length));
      removalMessages.push(`removed ${folder}: its owner, process ${owner.pid}, has exited`);
    }
  }
  return removalMessages;
}

/** The names of the jobs that have a folder in `outFolder`. */
export function jobsWithFolders(outFolder: string): string[] {
  const names = listFolder(outFolder).filter((name) => name.startsWith(jobFolderPrefix));
  return names.map((name) => name.slice(jobFolderPrefix.length)).filter(isJobName);
}

function isJobName(name: string): boolean {
  return /^[\da-f]{12}$/u.test(name);
}

function occupiedError(folder: string, owner: JobOwner | undefined): JobRefused {
  const [host] = owner?.machine.split(' ') ?? [];
  const ownerName = owner === undefined ? 'another job' : `process ${owner.pid} on ${host}`;
  const remedy = 'wait for it to end, or choose another folder (--out)';
  return new JobRefused(
    `${folder} belongs to ${ownerName}: ${remedy}; remove the folder if that job is dead`,
  );
}

/** Removes a folder and ignores errors. Another process may be removing it at the same time. */
function removeIfPossible(folder: string): void {
  try {
    removeWithRetries(folder);
  } catch {
    // The next job that uses this output folder will try the removal again.
  }
}

/** Lists a folder, or returns an empty list if it cannot be read. */
export function listFolder(folder: string): string[] {
  try {
    return readdirSync(folder);
  } catch {
    // The folder does not exist yet. Any other error is reported when the folder is written to.
    return [];
  }
}

/**
 * Creates and removes job folders, and cleans up orphaned ones.
 *
 * Only the submitter creates a job's folder, and it is renamed before removal. So a worker that has
 * not yet noticed the job's end cannot write into it.
 */
import { existsSync, mkdirSync, readdirSync, renameSync, rmSync } from 'node:fs';
import path from 'node:path';
import { JobFolder, jobFolderStart } from '../job/jobFolder.js';
import type { JobPlan } from '../job/jobPlan.js';
import { JobRefused } from '../job/jobRefused.js';
import { claimJobFolder, isCertainlyGone, type JobOwner, ownerOf } from './nodeJobOwner.js';

/** The name suffix of a folder that is being removed. */
const goneEnd = '.gone';

/** Creates a job's folder. `isLocal` marks the job as living only as long as this process. */
export function makeJobFolder({ path: folder }: JobFolder, isOwn: boolean): void {
  makeFolder(folder);
  if (isOwn) claimJobFolder(folder);
}

/** Creates one level at a time: a recursive `mkdir` hangs on some file systems. */
function makeFolder(folder: string): void {
  if (existsSync(folder)) return;
  makeFolder(path.dirname(folder));
  mkdirSync(folder);
}

/** Removes the folder of a finished job, with its intermediate files. */
export function removeJobFolder({ outFolder }: Pick<JobPlan, 'outFolder'>, name: string): void {
  const { path: folder } = new JobFolder(outFolder, name);
  try {
    renameSync(folder, `${folder}${goneEnd}`);
  } catch {
    // Another process removed it first, or this file system cannot rename it.
    remove(folder);
  }
  remove(`${folder}${goneEnd}`);
}

/** Like {@link removeJobFolder}, but ignores errors. */
export function discardJobFolder(plan: Pick<JobPlan, 'outFolder'>, name: string): void {
  try {
    removeJobFolder(plan, name);
  } catch {
    // Leftovers are harmless, because job names are never reused.
  }
}

/** Retries, because writes that were in flight during the rename may still create files. */
function remove(folder: string): void {
  for (let left = 3; ; left--) {
    try {
      return rmSync(folder, { recursive: true, force: true, maxRetries: 2 });
    } catch (error) {
      if (left === 0 || (error as NodeJS.ErrnoException).code !== 'ENOTEMPTY') throw error;
    }
  }
}

/**
 * Removes orphaned job folders from an output folder, and returns a message for each. Throws {@link
 * JobRefused} if another job may be using it, because their outputs would mix.
 */
export function clearOutFolder(outFolder: string, ownName?: string): string[] {
  const cleared: string[] = [];
  for (const name of namesIn(outFolder)) {
    if (!name.startsWith(jobFolderStart) || name === `${jobFolderStart}${ownName}`) continue;
    const folder = path.join(outFolder, name);
    const owner = ownerOf(folder);
    if (name.endsWith(goneEnd)) removeIfPossible(folder);
    else if (owner === undefined || !isCertainlyGone(owner)) throw occupied(folder, owner);
    else {
      removeJobFolder({ outFolder }, name.slice(jobFolderStart.length));
      cleared.push(`removed ${folder}: its owner, process ${owner.pid}, has exited`);
    }
  }
  return cleared;
}

/** The names of the jobs that have a folder in `outFolder`. */
export function jobsWithFolders(outFolder: string): string[] {
  const names = namesIn(outFolder).filter((name) => name.startsWith(jobFolderStart));
  return names.map((name) => name.slice(jobFolderStart.length)).filter(isJobName);
}

function isJobName(name: string): boolean {
  return /^[\da-f]{12}$/u.test(name);
}

function occupied(folder: string, owner: JobOwner | undefined): JobRefused {
  const [host] = owner?.machine.split(' ') ?? [];
  const whose = owner === undefined ? 'another job' : `process ${owner.pid} on ${host}`;
  const remedy = 'wait for it to end, or choose another folder (--out)';
  return new JobRefused(
    `${folder} belongs to ${whose}: ${remedy}; remove the folder if that job is dead`,
  );
}

/** Best effort: another process may be removing the folder, and it blocks no job. */
function removeIfPossible(folder: string): void {
  try {
    remove(folder);
  } catch {
    // Another job will try again.
  }
}

/** Lists a folder, or returns an empty list if it cannot be read. */
export function namesIn(folder: string): string[] {
  try {
    return readdirSync(folder);
  } catch {
    // The folder does not exist yet, or the error is reported when it is written.
    return [];
  }
}

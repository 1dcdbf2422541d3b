/** A job's last task: moves the outputs to their final paths and removes the job's folder. */
import { existsSync, renameSync } from 'node:fs';
import type { Assignment } from '../job/assignment.js';
import type { JobFolder } from '../job/jobFolder.js';
import { removeJobFolder } from '../job/nodeJobFolders.js';
import { syncFolder } from './nodeAtomicFile.js';

/**
 * Moves the output of each successful reduce attempt to its final path. This is idempotent, so it
 * can finish what another worker started. Rejects before moving any file if another program's file
 * occupies an output path.
 */
export async function publish({ reduces }: Assignment, folder: JobFolder): Promise<void> {
  reduces.forEach((token, reduce) => {
    const output = folder.output(reduce);
    // The order of these checks matters. If another worker has just renamed the attempt's file to
    // `output`, the second check finds that file gone, so no false conflict is reported.
    if (existsSync(output) && existsSync(folder.attemptOutput(reduce, token))) {
      throw new Error(`${output} was created by another program and is not overwritten`);
    }
  });
  reduces.forEach((token, reduce) => {
    const [from, to] = [folder.attemptOutput(reduce, token), folder.output(reduce)];
    try {
      renameSync(from, to);
    } catch (error) {
      if (!existsSync(to) || existsSync(from)) throw error;
    }
  });
  await syncFolder(folder.outFolder);
  removeJobFolder(folder, folder.jobName);
}

/** Runs one job's map, reduce and publish tasks on the file system. */

import { addErrorLocation } from '../../platform/loading/nodeErrorLocation.js';
import { withInputCheck } from '../input/nodeInputCheck.js';
import type { Assignment, Perform } from '../job/assignment.js';
import { PermanentFailure, RecordFailure } from '../job/assignment.js';
import { JobFolder } from '../job/jobFolder.js';
import { validateWholeFiles } from '../job/wholeFiles.js';
import type { CrashNote } from './nodeCrashNote.js';
import { collectGarbage, forgetLastMatch } from './nodeGarbageCollection.js';
import { loadApp } from './nodeLoadApp.js';
import { mapTask } from './nodeMapTask.js';
import { publish } from './nodePublish.js';
import { reduceTask } from './nodeReduceTask.js';

const bytesMaxDefault = 64 * 1024 * 1024;

export interface TaskRunnerOptions {
  readonly jobName: string;
  /** The approximate size of the buffer for key-value pairs, in bytes. Default: 64 MiB. */
  readonly bytesMax?: number | undefined;
  /** Tells the parent process which input record is being processed, in case of a crash. */
  readonly crashNote?: CrashNote | undefined;
}

/** Returns the function that runs the job's tasks. An app's module is imported only once. */
export function createTaskRunner(options: TaskRunnerOptions): Perform {
  return withInputCheck(withErrorLocations((assignment) => runTask(assignment, options)));
}

async function runTask(
  assignment: Assignment,
  { jobName, bytesMax = bytesMaxDefault, crashNote }: TaskRunnerOptions,
): Promise<void> {
  const { plan, stage } = assignment;
  const folder = new JobFolder(plan.outFolder, jobName);
  if (stage === 'publishing') return publish(assignment, folder);
  const app = await loadApp(plan.app, plan.parameters);
  // Reduce tasks check too, because an earlier release may have run the map tasks.
  const splitError = validateWholeFiles(app, plan);
  if (splitError !== undefined) throw new PermanentFailure(splitError);
  const runStage = stage === 'mapping' ? mapTask : reduceTask;
  try {
    await runStage(assignment, { app, folder, bytesMax, crashNote });
  } finally {
    forgetLastMatch();
    collectGarbage();
  }
}

/** Wraps `perform` so that its errors include their source location. */
function withErrorLocations(perform: Perform): Perform {
  return async (assignment) => {
    try {
      await perform(assignment);
    } catch (error) {
      if (error instanceof PermanentFailure) throw error;
      if (!(error instanceof RecordFailure)) throw addErrorLocation(error);
      throw new RecordFailure(addErrorLocation(error.cause), error.record);
    }
  };
}

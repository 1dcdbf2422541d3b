/**
 * The entry point of a worker process. It runs the tasks that its parent sends, one at a time. The
 * parent talks to the cluster, so this process needs only files and starts quickly.
 */

import process from 'node:process';
import { errorMessageOf } from '../../../actors/raftError.js';
import { addErrorLocation } from '../../platform/loading/nodeErrorLocation.js';
import { type Assignment, PermanentFailure, RecordFailure } from '../job/assignment.js';
import type { ByteRange } from '../job/jobPlan.js';
import { CrashNote, crashNoteDescriptor } from '../tasks/nodeCrashNote.js';
import type { TaskRunnerOptions } from '../tasks/nodeTaskRunner.js';
import { createTaskRunner } from '../tasks/nodeTaskRunner.js';
import { startParentWatchdog } from './nodeParentWatchdog.js';

/** A message from the parent: the task to run. */
export interface TaskRequest extends Pick<TaskRunnerOptions, 'jobName' | 'bytesMax'> {
  readonly assignment: Assignment;
}

/** A message to the parent. */
export type TaskReport =
  | { readonly type: 'ready' }
  /** The task's output is durable. `token` distinguishes this from messages that the app sends. */
  | { readonly type: 'done'; readonly token: number }
  | {
      readonly type: 'failed';
      readonly token: number;
      readonly reason: string;
      readonly record?: ByteRange | undefined;
      readonly isPermanent?: boolean;
    }
  /** The process is exiting because of an uncaught exception. */
  | { readonly type: 'threw'; readonly reason: string };

function sendToParent(report: TaskReport, done: () => void = () => {}): void {
  // The parent may have died, in which case this process is about to exit too.
  if (process.connected) process.send?.(report, () => done());
  else done();
}

function exitWithError(thrown: unknown): void {
  sendToParent({ type: 'threw', reason: errorMessageOf(addErrorLocation(thrown)) }, () =>
    process.exit(1),
  );
}

const crashNote = new CrashNote(crashNoteDescriptor);

async function runTask({ jobName, bytesMax, assignment }: TaskRequest): Promise<void> {
  const { token } = assignment;
  try {
    await createTaskRunner({ jobName, bytesMax, crashNote })(assignment);
    sendToParent({ type: 'done', token });
  } catch (error) {
    const record = error instanceof RecordFailure ? error.record : undefined;
    const isPermanent = error instanceof PermanentFailure;
    sendToParent({ type: 'failed', token, reason: errorMessageOf(error), record, isPermanent });
  }
}

// Ignore write errors: the program that reads the app's output may have closed the pipe.
for (const stream of [process.stdout, process.stderr]) stream.on('error', () => {});
// A terminal signals the whole process group. Let the parent decide whether this process stops.
for (const signal of ['SIGINT', 'SIGHUP'] as const) process.on(signal, () => {});
process.once('disconnect', () => process.exit());
process.on('uncaughtException', exitWithError);
process.on('message', (request) => void runTask(request as TaskRequest));
sendToParent({ type: 'ready' });
startParentWatchdog(Number(process.argv[2]));

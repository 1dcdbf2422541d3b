/** Cancels a job on a cluster. */
import type { ActorConnection } from '../../replicated/client/followChanges.js';
import { JobRefused } from '../job/jobRefused.js';
import { discardJobFolder } from '../job/nodeJobFolders.js';
import { boardAt, jobAt } from '../mapReduceMachines.js';

/**
 * Cancels a job, so that it produces no output. Removes the job's folder if this process can access
 * it. Idempotent. Rejects with {@link JobRefused} if the job does not exist, is publishing, or has
 * already succeeded or failed.
 */
export async function cancelJob(connection: ActorConnection, name: string): Promise<void> {
  const job = jobAt(connection, name);
  const plan = (await job.find())?.context.plan;
  if (plan === undefined) throw unknownJobError(name);
  // No transition takes the event while the job is publishing.
  const state = await job
    .execute({ type: 'cancel' }, { create: false, rejectUnhandled: false })
    .then(
      ({ snapshot }) => snapshot.value,
      // The event is rejected if the job has already ended, so check whether that is the cause.
      async (error: unknown) => {
        const current = await job.find();
        if (current === undefined) throw unknownJobError(name);
        if (current.status === 'active') throw error;
        return current.value;
      },
    );
  if (state !== 'cancelled') {
    throw new JobRefused(`job ${name} is ${state}, and can no longer be cancelled`);
  }
  await boardAt(connection).execute({ type: 'remove', job: name });
  discardJobFolder(plan, name);
}

export function unknownJobError(name: string): JobRefused {
  return new JobRefused(`there is no job ${name}: "mapreduce status" lists the running jobs`);
}

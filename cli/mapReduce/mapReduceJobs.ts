/** `raftchart mapreduce status` and `cancel`: show or cancel the jobs of a running cluster. */
import { jobProgress, leftOut } from '../../services/mapReduce/job/jobProgress.js';
import { boardAt, jobAt } from '../../services/mapReduce/mapReduceMachines.js';
import { cancelJob, unknownJobError } from '../../services/mapReduce/node/nodeCancelJob.js';
import type { ActorConnection } from '../../services/replicated/changes/followChanges.js';
import { throwAsCliError } from '../cliError.js';
import { mapReduceClient } from './mapReduceClient.js';
import type { MapReduceInvocation } from './mapReduceOptions.js';
import { jobProgressLines, skippedLine } from './mapReduceProgress.js';

type JobsInvocation = Extract<MapReduceInvocation, { type: 'status' | 'cancel' }>;

/** Runs the subcommand and prints the result. Rejects with a `CliError` on failure. */
export async function mapReduceJobs(invocation: JobsInvocation): Promise<void> {
  const connection = mapReduceClient(invocation.options);
  try {
    if (invocation.type === 'cancel') await cancelAndReport(connection, invocation.job);
    else await printJobs(connection, invocation.job);
  } catch (error) {
    throwAsCliError(error);
  } finally {
    await connection.stop();
  }
}

async function printJobs(connection: ActorConnection, job: string | undefined): Promise<void> {
  const jobs = job === undefined ? (await boardAt(connection).read()).context.jobs : [job];
  if (jobs.length === 0) console.log('no job is waiting or running');
  for (const name of jobs) {
    const snapshot = await jobAt(connection, name).read();
    if (snapshot.context.plan === undefined) throw unknownJobError(name);
    const progress = jobProgress(snapshot, Date.now());
    console.log(`${name}: ${progress.state}, ${snapshot.context.plan.app}`);
    for (const line of jobProgressLines(progress)) console.log(`  ${line}`);
    for (const skipped of leftOut(snapshot.context)) console.log(`  ${skippedLine(skipped)}`);
    if (progress.failure !== undefined) console.log(`  ${progress.failure}`);
  }
}

async function cancelAndReport(connection: ActorConnection, name: string): Promise<void> {
  await cancelJob(connection, name);
  console.log(`job ${name} is cancelled`);
}

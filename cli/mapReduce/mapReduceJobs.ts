/** `raftchart mapreduce status` and `cancel`: show or cancel the jobs of a running cluster. */
import { jobProgress, leftOut } from '../../services/mapReduce/job/jobProgress.js';
import { boardAt, jobAt } from '../../services/mapReduce/mapReduceMachines.js';
import { cancelJob, unknownJobError } from '../../services/mapReduce/node/nodeCancelJob.js';
import { connectToJobs } from '../../services/mapReduce/node/nodeConnect.js';
import type { ActorConnection } from '../../services/replicated/client/followChanges.js';
import { throwAsCliError } from '../cliError.js';
import { connectionOptionsOf } from './mapReduceClient.js';
import type { JobClusterOptions } from './mapReduceOptions.js';
import { jobProgressLines, skippedLine } from './mapReduceProgress.js';

export function mapReduceStatus(job: string | undefined, options: JobClusterOptions) {
  return withCluster(options, (connection) => printJobs(connection, job));
}

export async function mapReduceCancel(job: string, options: JobClusterOptions): Promise<void> {
  await withCluster(options, async (connection) => {
    await cancelJob(connection, job);
    console.log(`job ${job} is cancelled`);
  });
}

/** Runs `use` on a new connection, and closes it. Rejects with a `CliError` on failure. */
async function withCluster(
  options: JobClusterOptions,
  use: (connection: ActorConnection) => Promise<void>,
): Promise<void> {
  const connection = await connectToJobs(connectionOptionsOf(options)).catch(throwAsCliError);
  try {
    await use(connection).catch(throwAsCliError);
  } finally {
    await connection.stop();
  }
}

async function printJobs(connection: ActorConnection, job: string | undefined): Promise<void> {
  const jobs = job === undefined ? (await boardAt(connection).read()).context.jobs : [job];
  if (jobs.length === 0) console.log('no job is waiting or running');
  for (const name of jobs) {
    const snapshot = await jobAt(connection, name).find();
    if (snapshot?.context.plan === undefined) throw unknownJobError(name);
    const progress = jobProgress(snapshot, Date.now());
    console.log(`${name}: ${progress.state}, ${snapshot.context.plan.app}`);
    for (const line of jobProgressLines(progress)) console.log(`  ${line}`);
    for (const skipped of leftOut(snapshot.context)) console.log(`  ${skippedLine(skipped)}`);
    if (progress.failure !== undefined) console.log(`  ${progress.failure}`);
  }
}

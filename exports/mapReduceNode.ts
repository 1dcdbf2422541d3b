/**
 * `raftchart/mapreduce/node`: runs MapReduce jobs from a program, as the command line does.
 *
 * `runMapReduce` runs a job in one call. `startMapReduce` returns a handle to watch, cancel or
 * detach from the job. For an existing cluster, `connectTo` opens a connection, `runWorkers` starts
 * worker processes, `runWorker` works in this process, and `cancelJob` cancels a job.
 */
export type { JobPlan } from '../services/mapReduce/job/jobPlan.js';
export type { JobProgress, LeftOut } from '../services/mapReduce/job/jobProgress.js';
export { JobRefused } from '../services/mapReduce/job/jobRefused.js';
export { cancelJob } from '../services/mapReduce/node/nodeCancelJob.js';
export {
  connectTo,
  type Entrance,
  type JobsConnection,
} from '../services/mapReduce/node/nodeConnect.js';
export {
  JobCancelled,
  JobFailed,
  type MapReduceOptions,
  type MapReduceResult,
  type MapReduceRun,
  runMapReduce,
  startMapReduce,
} from '../services/mapReduce/node/nodeRunMapReduce.js';
export {
  type RunWorkersOptions,
  runWorkers,
  WorkersFailed,
} from '../services/mapReduce/node/nodeRunWorkers.js';
export type { JobRequest } from '../services/mapReduce/node/nodeSubmit.js';
export { type RunWorkerOptions, runWorker } from '../services/mapReduce/node/nodeWorker.js';
export { AppRefused } from '../services/mapReduce/tasks/nodeLoadApp.js';

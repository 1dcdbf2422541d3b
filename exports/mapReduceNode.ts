/**
 * `raftchart/mapreduce/node`: runs MapReduce jobs from a program, as the command line does.
 *
 * `runMapReduce` runs a job in one call. `startMapReduce` returns a handle to watch, cancel or
 * detach from the job. `cancelJob` cancels a job on a cluster by its name.
 */
export type { JobPlan } from '../services/mapReduce/job/jobPlan.js';
export type { JobProgress, LeftOut, StageProgress } from '../services/mapReduce/job/jobProgress.js';
export { JobRefused } from '../services/mapReduce/job/jobRefused.js';
export { cancelJob } from '../services/mapReduce/node/nodeCancelJob.js';
export { type Entrance } from '../services/mapReduce/node/nodeConnect.js';
export {
  JobCancelled,
  JobFailed,
  type MapReduceOptions,
  type MapReduceResult,
  type MapReduceRun,
  runMapReduce,
  startMapReduce,
} from '../services/mapReduce/node/nodeRunMapReduce.js';
export { WorkersFailed } from '../services/mapReduce/node/nodeRunWorkers.js';
export type { JobRequest } from '../services/mapReduce/node/nodeSubmit.js';
export { AppRefused } from '../services/mapReduce/tasks/nodeLoadApp.js';

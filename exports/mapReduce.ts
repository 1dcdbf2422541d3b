/** `raftchart/mapreduce`: the types for MapReduce apps, and jobs as replicated statecharts. */
export {
  type ContentsApp,
  type Emit,
  type Json,
  type LinesApp,
  linesOf,
  type MakeApp,
  type MapAnswer,
  type MapReduceApp,
  type Output,
  type Pairs,
  type Parameters,
} from '../services/mapReduce/job/app.js';
export {
  type Assignment,
  type Perform,
  RecordFailure,
} from '../services/mapReduce/job/assignment.js';
export { type Job, job } from '../services/mapReduce/job/job.js';
export type {
  Attempt,
  JobContext,
  JobEvent,
  Skipped,
  TaskRecord,
} from '../services/mapReduce/job/jobContext.js';
export {
  type ByteRange,
  type InputFile,
  type JobPlan,
  planDefaults,
  planLimits,
} from '../services/mapReduce/job/jobPlan.js';
export {
  type JobProgress,
  jobProgress,
  type LeftOut,
  leftOut,
  type StageProgress,
} from '../services/mapReduce/job/jobProgress.js';
export { type BoardContext, type BoardEvent, board } from '../services/mapReduce/job/jobQueue.js';
export { boardAt, jobAt, mapReduceMachines } from '../services/mapReduce/mapReduceMachines.js';
export { assignmentOf, type WorkerOptions, workOn } from '../services/mapReduce/worker.js';

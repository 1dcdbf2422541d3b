/** `raftchart/mapreduce`: the types for MapReduce apps, and the machines that coordinate jobs. */
export {
  type AppOptions,
  type ArrayReduce,
  type ContentsMap,
  type Emit,
  type Json,
  type LinesMap,
  linesOf,
  type MakeApp,
  type MapAnswer,
  type MapReduceApp,
  type Output,
  type Pairs,
  type Parameters,
  type StreamReduce,
} from '../services/mapReduce/job/app.js';
export type { Job } from '../services/mapReduce/job/job.js';
export type {
  Attempt,
  JobContext,
  JobEvent,
  Skipped,
  TaskRecord,
} from '../services/mapReduce/job/jobContext.js';
export type {
  ByteRange,
  InputFile,
  InputPart,
  JobPlan,
} from '../services/mapReduce/job/jobPlan.js';
export type { BoardContext, BoardEvent } from '../services/mapReduce/job/jobQueue.js';
export { mapReduceMachines } from '../services/mapReduce/mapReduceMachines.js';
export type { Shardable } from '../services/platform/sharding/shardable/shardable.js';
export type {
  InstanceResult,
  InstanceView,
} from '../services/replicated/model/state/instanceCommand.js';
export type { ActorCommand, ActorQuery } from '../services/replicated/replicate.js';

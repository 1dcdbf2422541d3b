/** `raftchart/sim`: simulates whole clusters in virtual time, in Node or in a browser. */

export { type Futures, type FuturesOptions, futuresOf } from '../sim/analysis/forkAnalysis.js';
export type { Linearization } from '../sim/analysis/linearization.js';
export { type Film, type FilmOptions, type Frame, film } from '../sim/analysis/runRecording.js';
export type { StateChange } from '../sim/analysis/stateChanges.js';
export * from '../sim/explore/explore.js';
export * from '../sim/faults/fault.js';
export { BadInput } from '../sim/format/parseJson.js';
export { type Case, parseSchedule, scheduleText } from '../sim/format/scheduleFormat.js';
export { type TraceHeader, traceText } from '../sim/format/traceFormat.js';
export type { Directions } from '../sim/groups/groupClients.js';
export type { AppliedInGroup, GroupsLaw, GroupsWatch } from '../sim/groups/groupsLaw.js';
export * from '../sim/groups/groupsSchedule.js';
export {
  type GroupServer,
  SimulatedGroups,
  type SimulatedGroupsOptions,
  simulateGroups,
} from '../sim/groups/simulatedGroups.js';
export type { Law, Violation, Watch } from '../sim/law.js';
export {
  checkLinearizable,
  defaultLimits,
  type Limits,
} from '../sim/linearizability/checkLinearizable.js';
export { kv } from '../sim/linearizability/kv.js';
export type { Model } from '../sim/linearizability/model.js';
export { type Reducer, reducerModel } from '../sim/linearizability/reducerModel.js';
export { register } from '../sim/linearizability/register.js';
export { runningSum as runningSumModel } from '../sim/linearizability/runningSum.js';
export type { Verdict } from '../sim/linearizability/verdict.js';
export { type Recording, record } from '../sim/recording.js';
export type { FaultCount, Operation, Refusal, Run, ServerView } from '../sim/run.js';
export * from '../sim/schedule.js';
export {
  type ForkOptions,
  Simulation,
  type SimulationOptions,
  simulate,
} from '../sim/simulation.js';
export { type SpaceTimeOptions, spaceTime } from '../sim/spaceTimeDiagram.js';
export * from '../sim/trace.js';
export type { AnomalyName, TransactionVerdict, WitnessStep } from '../sim/transactions/anomaly.js';
export { checkTransactions } from '../sim/transactions/checkTransactions.js';
export type { ListStep, ListValue, Transaction } from '../sim/transactions/transaction.js';
export type { PageOptions } from '../ui/runPage/runViewModel.js';
export { toHtml } from '../ui/runPage/toHtml.js';
export { type TimeRange, toSvg } from '../ui/runPage/toSvg.js';

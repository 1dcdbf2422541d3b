/** `raftchart/sim`: simulates whole clusters in virtual time, in Node or in a browser. */

export type { ClientSettings } from '../machines/client/clientContext.js';
export type { Settings } from '../machines/state/settings.js';
export type { Futures } from '../sim/analysis/forkAnalysis.js';
export type { Linearization } from '../sim/analysis/linearization.js';
export { type Film, type FilmOptions, type Frame, film } from '../sim/analysis/runRecording.js';
export type { StateChange } from '../sim/analysis/stateChanges.js';
export {
  type Exploration,
  type ExploredViolation,
  type ExploreOptions,
  explore,
  PrefixError,
} from '../sim/explore/explore.js';
export type { SearchEnd } from '../sim/explore/search.js';
export type { PruningBound } from '../sim/explore/stateSpace.js';
export type { Fault, FaultKind, FaultWindow, Target } from '../sim/faults/fault.js';
export { BadInput } from '../sim/format/parseJson.js';
export { type Case, parseSchedule, scheduleText } from '../sim/format/scheduleFormat.js';
export type { Directions } from '../sim/groups/groupClients.js';
export type { AppliedInGroup, GroupsLaw, GroupsWatch } from '../sim/groups/groupsLaw.js';
export type {
  ActivityFault,
  CutOff,
  GroupLoadItem,
  GroupLoss,
  GroupsSchedule,
  GroupWindow,
  IdlePeriod,
} from '../sim/groups/groupsSchedule.js';
export {
  type GroupServer,
  type SimulatedGroupsOptions,
  simulateGroups,
} from '../sim/groups/simulatedGroups.js';
export type { Heal } from '../sim/heal.js';
export type { Law, Violation, Watch } from '../sim/law.js';
export { checkLinearizable, type Limits } from '../sim/linearizability/checkLinearizable.js';
export { type KvInput, type KvValue, kv } from '../sim/linearizability/kv.js';
export type { Model } from '../sim/linearizability/model.js';
export { type ModelReducer, reducerModel } from '../sim/linearizability/reducerModel.js';
export {
  type RegisterInput,
  type RegisterOutput,
  type RegisterValue,
  register,
} from '../sim/linearizability/register.js';
export type { Verdict } from '../sim/linearizability/verdict.js';
export type { Recording } from '../sim/recording.js';
export type { FaultCount, Operation, Refusal, Run, ServerView } from '../sim/run.js';
export {
  benign,
  type Deviation,
  type LoadItem,
  type Schedule,
  type Turns,
} from '../sim/schedule.js';
export type { SimulatedServer } from '../sim/simulatedServer.js';
export {
  type ForkOptions,
  Simulation,
  type SimulationInternals,
  type SimulationOptions,
  simulate,
} from '../sim/simulation.js';
export type { Incident } from '../sim/timeline.js';
export type {
  ClientEvent,
  FaultEvent,
  GroupFault,
  GuardAnswer,
  LossEvent,
  StepEvent,
  TraceEvent,
} from '../sim/trace.js';
export type { AnomalyName, TransactionVerdict, WitnessStep } from '../sim/transactions/anomaly.js';
export { checkTransactions } from '../sim/transactions/checkTransactions.js';
export type { ListStep, ListValue, Transaction } from '../sim/transactions/transaction.js';
export type { PageOptions } from '../ui/runPage/runViewModel.js';
export { toHtml } from '../ui/runPage/toHtml.js';
export { type TimeRange, toSvg } from '../ui/runPage/toSvg.js';

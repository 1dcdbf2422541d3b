/** `raftchart/machines`: Raft as XState statecharts, and `createStepper`, which runs them. */

export { InvariantBroken } from '../machines/basics/invariant.js';
export { clientMachine } from '../machines/client/client.js';
export { type GuardOutcome, withGuardOutcomes } from '../machines/guardOutcomes.js';
export {
  candidateModel,
  followerModel,
  leaderModel,
  type RoleModel,
  type RoleModelContext,
  type RoleModelEvent,
  serverModel,
} from '../machines/roleModels.js';
export * from '../machines/server.js';
export * from '../machines/state/configuration.js';
export {
  type DiskCondition,
  type EventOf,
  initialContext,
  latestConfiguration,
  noSnapshot,
  type Pace,
  quickPace,
  type RuleResult as Outcome,
  type ServerContext,
  type ServerEvent,
  type ServerInput,
  type Snapshot,
} from '../machines/state/context.js';
export * from '../machines/state/effects.js';
export {
  type Entry,
  type EntryKind,
  entryKinds,
  type ProposedEntry as Proposal,
  proposal,
  type ServerId,
} from '../machines/state/entry.js';
export type { Leadership, PendingReads, Transfer } from '../machines/state/leadership.js';
export { Log, type LogBase, logStart } from '../machines/state/log.js';
export { changeMachine, changeState } from '../machines/state/membershipChange.js';
export type * from '../machines/state/messages.js';
export { type Progress, progressMachine } from '../machines/state/progress.js';
export * from '../machines/state/quorum.js';
export * from '../machines/state/settings.js';
export { type Installation, installationMachine } from '../machines/state/snapshotInstallation.js';
export { createStepper, type Stepper } from '../machines/stepper.js';
export { type Answer, rule } from '../machines/xstate/rule.js';

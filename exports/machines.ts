/** `raftchart/machines`: Raft as XState statecharts, and `createStepper`, which runs them. */

export { clientMachine } from '../machines/client/client.js';
export * from '../machines/configuration.js';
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
} from '../machines/context.js';
export * from '../machines/effects.js';
export {
  type Entry,
  type EntryKind,
  entryKinds,
  type ProposedEntry as Proposal,
  proposal,
  type ServerId,
} from '../machines/entry.js';
export { type GuardOutcome, withGuardOutcomes } from '../machines/guardOutcomes.js';
export { InvariantBroken } from '../machines/invariant.js';
export type { Leadership, PendingReads, Transfer } from '../machines/leadership.js';
export { Log, type LogBase, logStart } from '../machines/log.js';
export { changeMachine, changeState } from '../machines/membershipChange.js';
export * from '../machines/messages.js';
export { type Progress, progressMachine } from '../machines/progress.js';
export * from '../machines/quorum.js';
export {
  candidateModel,
  followerModel,
  leaderModel,
  type RoleModel,
  type RoleModelContext,
  type RoleModelEvent,
  serverModel,
} from '../machines/roleModels.js';
export { type Answer, rule } from '../machines/rule.js';
export * from '../machines/server.js';
export * from '../machines/settings.js';
export { type Installation, installationMachine } from '../machines/snapshotInstallation.js';
export { createStepper, type Stepper } from '../machines/stepper.js';

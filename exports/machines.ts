/** `raftchart/machines`: Raft as XState statecharts, and their models for model-based tests. */

export { InvariantBroken } from '../machines/basics/invariant.js';
export { clientMachine } from '../machines/client/client.js';
export type {
  CallResponse,
  ClientContext,
  ClientEffect,
  ClientSettings,
} from '../machines/client/clientContext.js';
export {
  candidateModel,
  followerModel,
  leaderModel,
  type RoleModel,
  type RoleModelContext,
  type RoleModelEvent,
  serverModel,
} from '../machines/roleModels.js';
export { type Role, roleOf, type ServerSnapshot, server } from '../machines/server.js';
export type { ChangeRecord, Configuration, Member } from '../machines/state/configuration.js';
export type {
  DiskCondition,
  Pace,
  ServerContext,
  ServerEvent,
  ServerInput,
  Snapshot,
} from '../machines/state/context.js';
export type {
  Apply,
  ClearTimer,
  Compact,
  ConfirmReads,
  Effect,
  Persist,
  ProposeTick,
  Restore,
  Send,
  SendChunk,
  SetTimer,
  StoreChunk,
  TimerName,
} from '../machines/state/effects.js';
export type { Entry, EntryKind, ProposedEntry, ServerId } from '../machines/state/entry.js';
export type {
  Leadership as LeaderState,
  PendingReads,
  Transfer,
} from '../machines/state/leadership.js';
export type { Log, LogBase } from '../machines/state/log.js';
export { changeMachine } from '../machines/state/membershipChange.js';
export type {
  AppendEntriesRequest,
  AppendEntriesResponse,
  InstallSnapshotRequest,
  InstallSnapshotResponse,
  Message,
  PreVoteRequest,
  PreVoteResponse,
  RequestVoteRequest,
  RequestVoteResponse,
  TimeoutNowRequest,
} from '../machines/state/messages.js';
export { type Progress, progressMachine } from '../machines/state/progress.js';
export type { Settings } from '../machines/state/settings.js';
export {
  type Installation,
  type InstallationContext,
  installationMachine,
} from '../machines/state/snapshotInstallation.js';

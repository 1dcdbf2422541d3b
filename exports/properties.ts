/** `raftchart/properties`: Raft's invariants, and the search for a schedule that violates one. */

export { allLaws, lawsFor } from '../properties/laws/allLaws.js';
export { clientLaws } from '../properties/laws/clients/clientLaws.js';
export { definiteOutcomes } from '../properties/laws/clients/definiteOutcomes.js';
export { everyRequestSettles } from '../properties/laws/clients/everyRequestSettles.js';
export { exactlyOnce } from '../properties/laws/clients/exactlyOnce.js';
export { linearizability } from '../properties/laws/clients/linearizability.js';
export { nothingAcknowledgedIsLost } from '../properties/laws/clients/nothingAcknowledgedIsLost.js';
export { snapshotsAgree } from '../properties/laws/clients/snapshotsAgree.js';
export { wholeRecovery } from '../properties/laws/disks/crashConsistency.js';
export { diskLaws } from '../properties/laws/disks/diskLaws.js';
export { durableCommits } from '../properties/laws/disks/durableCommits.js';
export { durableVotes } from '../properties/laws/disks/durableVotes.js';
export { progress } from '../properties/laws/progress.js';
export { electionSafety } from '../properties/laws/raft/electionSafety.js';
export { leaderAppendOnly } from '../properties/laws/raft/leaderAppendOnly.js';
export { leaderCompleteness } from '../properties/laws/raft/leaderCompleteness.js';
export { logMatching } from '../properties/laws/raft/logMatching.js';
export { monotonicIndexes } from '../properties/laws/raft/monotonicIndexes.js';
export { monotonicTerm } from '../properties/laws/raft/monotonicTerm.js';
export { raftLaws } from '../properties/laws/raft/raftLaws.js';
export { readsAreConfirmed } from '../properties/laws/raft/readsAreConfirmed.js';
export { readsAreFresh } from '../properties/laws/raft/readsAreFresh.js';
export { equalState } from '../properties/laws/raft/replicasAgree.js';
export { stateMachineSafety } from '../properties/laws/raft/stateMachineSafety.js';
export { successorIsReady } from '../properties/laws/raft/transferTargetReady.js';
export {
  assertProtocol,
  type ProtocolSearch,
  type ProtocolSearchResult,
  searchProtocol,
} from '../properties/protocols/assertProtocol.js';
export {
  assertRaft,
  assertRaftAsync,
  type RaftTestOptions,
} from '../properties/protocols/ownRaft/assertRaft.js';
export type {
  AsyncRaftHost,
  AsyncRaftPeer,
  RaftHost,
  RaftPeer,
} from '../properties/protocols/ownRaft/raftPeer.js';
export { playProtocol } from '../properties/protocols/playProtocol.js';
export type {
  NodeDefinition,
  NodeInput,
  NodeView,
  Protocol,
  ProtocolFaultKind,
  ProtocolProperty,
  ProtocolRpc,
  SendEvent,
} from '../properties/protocols/protocol.js';
export type { ArbitraryLike } from '../properties/search/arbitraryLike.js';
export {
  assertLaws,
  assertTried,
  type Found,
  LawBroken,
  NotTried,
  play,
  runningSum,
  type Search,
  type SearchResult,
  search,
} from '../properties/search/assertLaws.js';
export * from '../properties/search/campaign.js';
export {
  always,
  faultKinds,
  type ScheduleOptions,
  type Schedules,
  schedules,
} from '../properties/search/schedules.js';
export type {
  ActivityAttempt,
  ActivityModel,
} from '../properties/services/actors/activitySimulator.js';
export {
  type ActorSearch,
  type ActorSearchResult,
  assertActorLaws,
  playActors,
  searchActors,
} from '../properties/services/actors/assertActorLaws.js';
export type { ActorInvariants, ActorsState } from '../properties/services/actors/instanceLaws.js';
export {
  assertShardLaws,
  type ShardSearch,
  searchShards,
} from '../properties/services/shards/assertShardLaws.js';
export type { Schedule } from '../sim/schedule.js';

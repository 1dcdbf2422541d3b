/** `raftchart/properties`: Raft's invariants, and the search for a schedule that violates one. */

export type { StateMachine } from '../actors/applying/stateMachine.js';
export { allLaws, lawsFor } from '../properties/laws/allLaws.js';
export { clientLaws } from '../properties/laws/clients/clientLaws.js';
export { diskLaws } from '../properties/laws/disks/diskLaws.js';
export { electionSafety } from '../properties/laws/raft/electionSafety.js';
export { logMatching } from '../properties/laws/raft/logMatching.js';
export { raftLaws } from '../properties/laws/raft/raftLaws.js';
export { stateMachineSafety } from '../properties/laws/raft/stateMachineSafety.js';
export type { Transitions } from '../properties/laws/transitionCounter.js';
export {
  assertProtocol,
  type ProtocolSearch,
  type ProtocolSearchResult,
} from '../properties/protocols/assertProtocol.js';
export {
  assertRaftAsync,
  type RaftTestOptions,
  type RaftTestResult,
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
export type { ProtocolUnreached } from '../properties/protocols/protocolCoverage.js';
export type { ArbitraryLike } from '../properties/search/arbitraryLike.js';
export {
  assertLaws,
  type Found,
  LawBroken,
  NotTried,
  play,
  runningSum,
  type Search,
  type SearchResult,
} from '../properties/search/assertLaws.js';
export type { Campaign, Failure } from '../properties/search/campaign.js';
export { type Doubt, Undecided } from '../properties/search/doubts.js';
export {
  always,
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
} from '../properties/services/actors/assertActorLaws.js';
export type { Unreached } from '../properties/services/actors/chartCoverage.js';
export type { ActorInvariants, ActorsState } from '../properties/services/actors/instanceLaws.js';
export {
  assertShardLaws,
  type ShardSearch,
} from '../properties/services/shards/assertShardLaws.js';
export type { Law, Violation, Watch } from '../sim/law.js';
export type { FaultCount, Operation, Refusal, Run } from '../sim/run.js';
export type { Schedule } from '../sim/schedule.js';
export type { Incident } from '../sim/timeline.js';

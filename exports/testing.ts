/**
 * `raftchart/testing`: test clusters, and the contract suites for transports, log stores and disks.
 * It also exports all of `raftchart/testing/charts`. Works with any test runner.
 */

export type { RaftEvent } from '../actors/observing/raftEvents.js';
export type { OutboundRpc, Rpc } from '../actors/observing/rpcs.js';
export type { Stream } from '../actors/observing/stream.js';
export type { Clock } from '../actors/time/clock.js';
export type { Violation } from '../sim/law.js';
export {
  createTestCluster,
  type TestCluster,
  type TestClusterOptions,
} from '../testing/cluster/createTestCluster.js';
export {
  duplicateRpcs,
  isolateServer,
  loseRpcs,
  type Partition,
  partitionRpcs,
  type RandomLinkOptions,
  reorderRpcs,
} from '../testing/cluster/linkOperators.js';
export { LawBrokenInTest, RealTimePending } from '../testing/cluster/virtualTimeDriver.js';
export { type DiskUnderTest, diskContract } from '../testing/contracts/diskContract.js';
export { logStoreContract } from '../testing/contracts/logStoreContract.js';
export type { LogStoreUnderTest } from '../testing/contracts/logStoreUnderTest.js';
export type { Runner } from '../testing/contracts/runner.js';
export {
  type ShardableUnderTest,
  shardableContract,
} from '../testing/contracts/shardableContract.js';
export { transportContract } from '../testing/contracts/transportContract.js';
export type { TransportPair } from '../testing/contracts/transportPair.js';
export * from './testingCharts.js';

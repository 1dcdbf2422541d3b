/**
 * `raftchart/recipes`: common coordination primitives, each a replicated machine with a client.
 *
 * A recipe is an ordinary machine. Pass it to `replicate` under any name, next to your own: `const
 * machines = replicate({ lock, cron, mine })`. Each key then names a separate instance: one lock,
 * job or queue. A recipe's client functions take such an instance, whose connection may be a
 * server, a cluster or a remote client: `await acquire(machines.actor(connection, 'lock',
 * 'printer'))`. The instance is also XState actor logic, so `createActor` can watch it.
 */

export {
  ownerOf,
  type ShardRange,
  type Shards,
} from '../services/platform/sharding/shardable/shardRanges.js';
export type { ShardsEvent } from '../services/platform/sharding/shards/planning/nextConfiguration.js';
export {
  type ShardsContext,
  shards,
} from '../services/platform/sharding/shards/planning/shardController.js';
export type { ShardConfiguration } from '../services/platform/sharding/shards/shardConfiguration.js';
export type { ShardStatus } from '../services/platform/sharding/shards/shardStatus.js';
export {
  type AcquireOptions,
  acquire,
  type Grant,
  holdersOf,
  type SemaphoreLogic,
  tryAcquire,
} from '../services/replicated/recipes/acquire.js';
export type { Claim } from '../services/replicated/recipes/claim.js';
export { type Counter, counter, counterOf } from '../services/replicated/recipes/counter.js';
export {
  type Cron,
  type CronContext,
  type CronEvent,
  type CronRun,
  cron,
} from '../services/replicated/recipes/cron.js';
export {
  type FollowShardsOptions,
  followShards,
} from '../services/replicated/recipes/forwardShardPlan.js';
export {
  election,
  type Leadership,
  lead,
  leaderOf,
} from '../services/replicated/recipes/leaderElection.js';
export { type Lease, LeaseLost, type LeaseTimes } from '../services/replicated/recipes/lease.js';
export {
  type MapContext,
  type MapEntry,
  type MapEvent,
  map,
  mapOf,
  type ReplicatedMap,
} from '../services/replicated/recipes/map.js';
export {
  type Queue,
  type QueueContext,
  type QueueEvent,
  type QueueItem,
  queue,
  type TakenItem,
} from '../services/replicated/recipes/queue.js';
export {
  queueOf,
  type ReplicatedQueue,
  type Taken,
  type TakeOptions,
} from '../services/replicated/recipes/queueClient.js';
export type { OwnerOptions } from '../services/replicated/recipes/recipeClient.js';
export {
  type CronCall,
  type CronLogic,
  type CronSchedule,
  every,
  type RunCronOptions,
  runCron,
  runnerOf,
  type Work,
} from '../services/replicated/recipes/runCron.js';
export {
  type Holder,
  lock,
  type Semaphore,
  type SemaphoreContext,
  type SemaphoreEvent,
  semaphore,
  type Waiter,
} from '../services/replicated/recipes/semaphore.js';
export {
  type ShardController,
  shardsOf,
} from '../services/replicated/recipes/shardControllerClient.js';

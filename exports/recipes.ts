/**
 * `raftchart/recipes`: what clusters are wanted for most, as replicated machines with a front each.
 *
 * All have one shape. A recipe is an ordinary machine, for `replicate` under whatever name you give
 * it, beside machines of your own: `const machines = replicate({ lock, cron, mine })`. Each of its
 * instances, by its key, is a lock, a job, a queue of its own. The front is a function over such an
 * instance: `await acquire(machines.actor(connection, 'lock', 'printer'))`, on a server, a cluster
 * or a client alike. And an instance is an actor: `createActor` watches it as any other.
 */
export {
  type AcquireOptions,
  acquire,
  type Grant,
  holdersOf,
  type SemaphoreLogic,
  tryAcquire,
} from '../services/recipes/acquire.js';
export { type Claim, claimLimits } from '../services/recipes/claim.js';
export { type Counter, counter, counterOf } from '../services/recipes/counter.js';
export {
  type Cron,
  type CronContext,
  type CronEvent,
  type CronRun,
  cron,
} from '../services/recipes/cron.js';
export { type FollowShardsOptions, followShards } from '../services/recipes/followShards.js';
export { election, lead, leaderOf, type Office } from '../services/recipes/lead.js';
export { type Lease, LeaseLost, type LeaseTimes } from '../services/recipes/lease.js';
export {
  type MapContext,
  type MapEntry,
  type MapEvent,
  map,
  mapOf,
  type ReplicatedMap,
} from '../services/recipes/map.js';
export type { OwnerOptions } from '../services/recipes/owner.js';
export {
  itemsMax,
  type Queue,
  type QueueContext,
  type QueueEvent,
  type QueueItem,
  queue,
  type TakenItem,
} from '../services/recipes/queue.js';
export {
  queueOf,
  type ReplicatedQueue,
  type Taken,
  type TakeOptions,
} from '../services/recipes/queueOf.js';
export {
  type CronLogic,
  every,
  type Run,
  type RunCronOptions,
  runCron,
  runnerOf,
  type Schedule,
  type Work,
} from '../services/recipes/runCron.js';
export {
  type Holder,
  lock,
  type Semaphore,
  type SemaphoreContext,
  type SemaphoreEvent,
  semaphore,
  type Waiter,
  waitersMax,
} from '../services/recipes/semaphore.js';
export { type ShardController, shardsOf } from '../services/recipes/shardsOf.js';
export type { ShardsEvent } from '../services/shards/nextConfiguration.js';
export type { ShardConfiguration } from '../services/shards/shardConfiguration.js';
export { ownerOf, type ShardRange } from '../services/shards/shardRanges.js';
export { type ShardsContext, shards } from '../services/shards/shards.js';

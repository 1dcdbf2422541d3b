/** The store's own state in a Redis front end, as its command handlers see it. */
import type { RedisService, RedisSession } from '../../platform/redis/session.js';
import type { WaiterHost } from './blocking/waiter.js';
import type { PubSub } from './pubSub/pubSub.js';

export interface KvRedisService extends RedisService {
  /** Undefined if the `CommandPort` does not support subscriptions. */
  readonly pubSub: PubSub | undefined;
  readonly waiters: WaiterHost;
}

/** Only the store's table leads to its handlers, so their front end has the store's service. */
export const serviceOf = ({ frontEnd }: RedisSession): KvRedisService =>
  frontEnd.service as KvRedisService;

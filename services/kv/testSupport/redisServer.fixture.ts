/** The store's Redis front end on real sockets, without a cluster. */
import { nodeRedisPlatform } from '../../platform/redis/nodeRedisServer.js';
import { RedisServer, type RedisServerOptions } from '../../platform/redis/redisServer.js';
import { kvRedisService } from '../service/kvFrontEnd.js';

export function redisServer(options: Omit<RedisServerOptions, 'createService'>): RedisServer {
  return new RedisServer(nodeRedisPlatform(), { createService: kvRedisService, ...options });
}

/** The connection of `connect` and `serveMachines` to the instances of all groups. */
import type { Clock } from '../../../actors/time/clock.js';
import { defaultTimeoutMs } from '../../../actors/time/retry.js';
import {
  type Groups,
  RoutedConnection,
} from '../../platform/sharding/shards/routing/routedConnection.js';
import { jsonShardCodec } from '../../platform/sharding/shards/shardCodec.js';
import { shardsOfRequest } from '../log/sharding/shardsOfRequest.js';
import { isClientCall } from '../model/state/commandCodec.js';

export type ShardedConnection = RoutedConnection<any, any, any, any>;

/** How calls are routed and batched. `assertActorLaws` gives its clients the same options. */
export const actorRouting = {
  machine: { shardsOf: shardsOfRequest },
  codec: jsonShardCodec,
  timeoutMs: defaultTimeoutMs,
  idleTimeoutMs: defaultTimeoutMs,
  isUrgent: (command: unknown): boolean => !isClientCall(command),
  batching: true,
} as const;

export function shardedConnection(groups: Groups, clock: Clock): ShardedConnection {
  return new RoutedConnection(groups, { ...actorRouting, clock });
}

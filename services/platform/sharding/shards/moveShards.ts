/** Client functions to move shards, to change the shard plan, and to query a group's shards. */

import { type Clock, systemClock } from '../../../../actors/time/clock.js';
import { backoffMs, sleep } from '../../../../actors/time/retry.js';
import { assertKnownOptions, type KnownOptions } from '../../../../machines/basics/knownOptions.js';
import type { Shards } from '../shardable/shardRanges.js';
import type { ShardVerdict } from './controlCommands.js';
import type { ShardsEvent } from './planning/nextConfiguration.js';
import { jsonShardCodec, type ShardCodec } from './shardCodec.js';
import type { ShardConfiguration } from './shardConfiguration.js';
import type { ShardStatus } from './shardStatus.js';

/** A connection to one group: a cluster, a server or a client. */
export interface ShardConnection<C> {
  execute(command: C): Promise<unknown>;
  /** Receives control queries, whatever the type of the state machine's own queries is. */
  query(query: any): Promise<unknown>;
}

export interface MoveShardsOptions<C> {
  /** The codec that was passed to `sharded`. */
  readonly codec?: ShardCodec<C, any> | undefined;
  /** Aborting this signal ends the wait for the move. The move itself continues. */
  readonly signal?: AbortSignal | undefined;
  /** Defaults to the system clock. */
  readonly clock?: Clock | undefined;
}

const knownMoveShardsOptions: KnownOptions<MoveShardsOptions<any>> = {
  codec: true,
  signal: true,
  clock: true,
};

/**
 * Moves shards from a group to the group named `to`. Only the migrating shards are unavailable
 * meanwhile. The call rejects if the source does not own all the shards, if they are already
 * migrating, or if the destination refuses them. No shard has moved in those cases.
 */
export async function moveShards<C>(
  from: ShardConnection<C>,
  { first, last, to }: Shards & { readonly to: string },
  options: MoveShardsOptions<C> = {},
): Promise<void> {
  assertKnownOptions('moveShards', options, knownMoveShardsOptions);
  const { codec = jsonShardCodec as ShardCodec<C, unknown>, signal } = options;
  const { clock = systemClock() } = options;
  const result = await from.execute(codec.order({ order: 'begin', first, last, to }));
  const response = codec.readAnswer(result) as ShardVerdict | undefined;
  if (response?.verdict !== 'begun') {
    throw new Error(
      response?.verdict === 'notBegun' ? response.reason : 'this group is not sharded',
    );
  }
  for (;;) {
    signal?.throwIfAborted();
    const { owned, open } = await shardsAt(from, codec);
    if (open.some((move) => move.first === first && move.to === to)) {
      await sleep(clock, backoffMs('request'));
      continue;
    }
    const isStillOwned = owned.some((shards) => shards.first <= first && first <= shards.last);
    if (isStillOwned) throw new Error(`group ${to} rejected shards ${first} to ${last}`);
    return;
  }
}

/** Returns a group's shard status, including its shards and its outgoing moves. */
export async function shardsAt<C>(
  group: Pick<ShardConnection<C>, 'query'>,
  codec: ShardCodec<C, any> = jsonShardCodec as ShardCodec<C, unknown>,
): Promise<ShardStatus> {
  const status = codec.readAnswer(await group.query(codec.statusQuery));
  if (typeof status !== 'object' || status === null || !('owned' in status))
    throw new Error('this group is not sharded');
  return status;
}

export interface PlanShardsOptions<C> {
  /** The codec that was passed to `sharded`. */
  readonly codec?: ShardCodec<C, any> | undefined;
}

const knownPlanShardsOptions: KnownOptions<PlanShardsOptions<any>> = { codec: true };

/**
 * Applies an event to the plan in the planner group, and resolves with the new configuration.
 * Shards then migrate in the background. The call rejects if the event would change nothing, names
 * an unknown group, or was sent to a group other than the planner. The plan stays unchanged in
 * those cases.
 */
export async function planShards<C>(
  planner: Pick<ShardConnection<C>, 'execute'>,
  event: ShardsEvent,
  options: PlanShardsOptions<C> = {},
): Promise<ShardConfiguration> {
  assertKnownOptions('planShards', options, knownPlanShardsOptions);
  const { codec = jsonShardCodec as ShardCodec<C, unknown> } = options;
  const result = await planner.execute(codec.order({ order: 'plan', event }));
  const response = codec.readAnswer(result) as ShardVerdict | undefined;
  if (response?.verdict === 'planned') return response.configuration;
  throw new Error(
    response?.verdict === 'notPlanned' ? response.reason : 'this group is not sharded',
  );
}

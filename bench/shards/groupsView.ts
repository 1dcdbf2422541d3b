/**
 * Helpers for benchmarks of sharded clusters: query the groups, move slots, and find keys by slot.
 */

import { waitFor } from '../../cli/polling.js';
import type { ShardGroupReport, ShardsReport } from '../../services/kv/hosting/shardsReport.js';
import type { ShardsEvent } from '../../services/shards/nextConfiguration.js';
import type { ShardConfiguration } from '../../services/shards/shardConfiguration.js';
import { RespClient } from '../cluster/respClient.js';
import { numberOf } from '../kill/killableServers.js';
import type { KillCluster } from '../kill/killCluster.js';
import { keysIn } from './keysIn.js';

const settledMsMax = 60_000;

/**
 * Waits until every group owns its planned slots and the leaders are spread over the processes, and
 * returns the groups.
 */
export function settledGroups(cluster: KillCluster): Promise<readonly ShardGroupReport[]> {
  const { clientPorts, groups: count } = cluster;
  return waitFor('slots and leaders to settle', settledMsMax, async () => {
    const groups = await groupsAt(clientPorts[0]!);
    const leaders = new Set(groups.map(({ leaderId }) => leaderId));
    const isShared = leaders.size === Math.min(count, clientPorts.length);
    return groups.length === count && isShared && groups.every(isSettled) ? groups : undefined;
  });
}

/** Fetches the groups from the process with this Redis port. */
export async function groupsAt(port: number): Promise<readonly ShardGroupReport[]> {
  return (await reportAt(port)).groups;
}

function reportAt(port: number): Promise<ShardsReport> {
  return ask(port, 'SHARDS');
}

/** Returns the Redis port of the process that leads a group. */
export function leaderPort({ clientPorts }: KillCluster, { leaderId }: ShardGroupReport): number {
  return clientPorts[numberOf(leaderId!)]!;
}

/**
 * Does the untimed setup of a move. The returned function performs the move and resolves with its
 * duration in ms.
 */
export async function preparedMove(
  cluster: KillCluster,
  move: Omit<Extract<ShardsEvent, { type: 'move' }>, 'type'>,
): Promise<() => Promise<number>> {
  const taker = (await settledGroups(cluster)).find(({ name }) => name === move.group)!;
  const [key] = keysIn({ first: move.last, last: move.last }, 1);
  const lastArrived = () => served(leaderPort(cluster, taker), key!);
  return async () => {
    const begunMs = performance.now();
    await changePlan(cluster, { type: 'move', ...move }, lastArrived);
    return performance.now() - begunMs;
  };
}

/**
 * Changes the plan, waits until it is carried out, and returns the groups. Each poll queries all
 * groups and takes CPU from the measurement, so polling starts only after `waitUntilNearlyDone`.
 */
export async function changePlan(
  cluster: KillCluster,
  event: ShardsEvent,
  nearlyThere?: () => Promise<void>,
): Promise<readonly ShardGroupReport[]> {
  const port = cluster.clientPorts[0]!;
  const { number } = await ask<ShardConfiguration>(port, 'PLAN', JSON.stringify(event));
  await nearlyThere?.();
  return waitFor('the slots to settle', settledMsMax, async () => {
    const { plan, groups } = await reportAt(port);
    // The process may not have received the new plan yet.
    return plan >= number && groups.every(isSettled) ? groups : undefined;
  });
}

/** Waits until the process serves the key's slot. Until then it replies `MOVED`, which is cheap. */
async function served(port: number, key: string): Promise<void> {
  const client = new RespClient(port);
  try {
    await client.command('READONLY');
    await waitFor(`${key} at port ${port}`, settledMsMax, () =>
      client.command('EXISTS', key).catch(() => undefined),
    );
  } finally {
    client.close();
  }
}

function isSettled({ ranges, rangesPlanned, leaderId, leaving }: ShardGroupReport): boolean {
  const isThere = JSON.stringify(ranges) === JSON.stringify(rangesPlanned);
  return isThere && leaderId !== null && leaving.length === 0;
}

async function ask<T>(port: number, ...words: readonly string[]): Promise<T> {
  const client = new RespClient(port);
  try {
    const reply = await client.command('RAFTCHART', ...words);
    if (reply.type !== 'bulk')
      throw new Error(`RAFTCHART ${words[0]} did not return a bulk string`);
    return JSON.parse(new TextDecoder().decode(reply.bytes)) as T;
  } finally {
    client.close();
  }
}

/** What the bench asks a process about its groups, and how it has slots moved. */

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
 * Answers the groups once each has its slots, nothing is on its way, and the processes share the
 * leaders.
 */
export function settledGroups(cluster: KillCluster): Promise<readonly ShardGroupReport[]> {
  const { clientPorts, groups: count } = cluster;
  return waitFor('slots and leaders at rest', settledMsMax, async () => {
    const groups = await groupsAt(clientPorts[0]!);
    const leaders = new Set(groups.map(({ leaderId }) => leaderId));
    const isShared = leaders.size === Math.min(count, clientPorts.length);
    return groups.length === count && isShared && groups.every(isSettled) ? groups : undefined;
  });
}

/** The groups, as the process says that takes clients at `port`. */
export async function groupsAt(port: number): Promise<readonly ShardGroupReport[]> {
  return (await reportAt(port)).groups;
}

function reportAt(port: number): Promise<ShardsReport> {
  return ask(port, 'SHARDS');
}

/** The port of the process that leads a group. */
export function leaderPort({ clientPorts }: KillCluster, { leaderId }: ShardGroupReport): number {
  return clientPorts[numberOf(leaderId!)]!;
}

/**
 * Answers what has slots moved, with all done beforehand that is no part of it; and that answers
 * when all of them are there, with how long it took, ms.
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
 * Changes the plan, and answers the groups when they are as it says. Each look asks all of them,
 * and takes processor time from what is measured: so it looks only after `nearlyThere`.
 */
export async function changePlan(
  cluster: KillCluster,
  event: ShardsEvent,
  nearlyThere?: () => Promise<void>,
): Promise<readonly ShardGroupReport[]> {
  const port = cluster.clientPorts[0]!;
  const { number } = await ask<ShardConfiguration>(port, 'PLAN', JSON.stringify(event));
  await nearlyThere?.();
  return waitFor('slots at rest', settledMsMax, async () => {
    const { plan, groups } = await reportAt(port);
    // The process may not have heard of the new plan yet.
    return plan >= number && groups.every(isSettled) ? groups : undefined;
  });
}

/** Answers when a process leads the slot of a key: until then it says `MOVED`, and asks nobody. */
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
    if (reply.type !== 'bulk') throw new Error(`RAFTCHART ${words[0]} answered no text`);
    return JSON.parse(new TextDecoder().decode(reply.bytes)) as T;
  } finally {
    client.close();
  }
}

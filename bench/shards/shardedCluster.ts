/** Helpers for sharded clusters: query the groups, move slots, and find keys by slot. */

import { textOf } from '../../cli/cluster/client/resp.js';
import { waitFor } from '../../cli/polling.js';
import { keySlot } from '../../services/platform/redis/protocol/keySlot.js';
import { latin1Bytes } from '../../services/platform/redis/protocol/latin1.js';
import type {
  ShardGroupReport,
  ShardsReport,
} from '../../services/platform/sharding/admin/shardsReport.js';
import {
  rangeContaining,
  type Shards,
} from '../../services/platform/sharding/shardable/shardRanges.js';
import type { ShardsEvent } from '../../services/platform/sharding/shards/planning/nextConfiguration.js';
import type { ShardConfiguration } from '../../services/platform/sharding/shards/shardConfiguration.js';
import { withClient } from '../cluster/respLoad.js';
import { keyName } from '../cluster/workload.js';
import { serverIndexOf } from '../harness/processCluster.js';
import type { RaftchartCluster } from '../harness/raftchartCluster.js';

const settleTimeoutMs = 60_000;

/**
 * Waits until each group owns its planned slots and the leaders are spread over the processes.
 * Returns the report of each group.
 */
export function settledGroups(cluster: RaftchartCluster): Promise<readonly ShardGroupReport[]> {
  const { clientPorts, groups: groupCount } = cluster;
  return waitFor('slots and leaders to settle', settleTimeoutMs, async () => {
    const { groups } = await fetchShardsReport(clientPorts[0]!);
    const leaders = new Set(groups.map(({ leaderId }) => leaderId));
    const areLeadersSpread = leaders.size === Math.min(groupCount, clientPorts.length);
    return groups.length === groupCount && areLeadersSpread && groups.every(isSettled)
      ? groups
      : undefined;
  });
}

export function fetchShardsReport(port: number): Promise<ShardsReport> {
  return adminCommand(port, 'SHARDS');
}

/** Returns the Redis port of the process that leads a group. */
export function leaderPort(cluster: RaftchartCluster, group: ShardGroupReport): number {
  return cluster.clientPorts[serverIndexOf(group.leaderId!)]!;
}

/** Prepares a slot move. The returned function performs it and returns its duration in ms. */
export async function prepareMove(
  cluster: RaftchartCluster,
  move: Omit<Extract<ShardsEvent, { type: 'move' }>, 'type'>,
): Promise<() => Promise<number>> {
  const destination = (await settledGroups(cluster)).find(({ name }) => name === move.group)!;
  const [key] = keysInSlots({ first: move.last, last: move.last }, 1);
  const waitForLastSlot = () => waitUntilServed(leaderPort(cluster, destination), key!);
  return async () => {
    const startMs = performance.now();
    await applyPlanChange(cluster, { type: 'move', ...move }, waitForLastSlot);
    return performance.now() - startMs;
  };
}

/**
 * Changes the shard plan, waits until the change is carried out, and returns the group reports.
 * Polling the groups takes CPU time from the benchmark, so it starts only after
 * `waitUntilNearlyDone` has resolved.
 */
export async function applyPlanChange(
  cluster: RaftchartCluster,
  event: ShardsEvent,
  waitUntilNearlyDone?: () => Promise<void>,
): Promise<readonly ShardGroupReport[]> {
  const port = cluster.clientPorts[0]!;
  const { number: planNumber } = await adminCommand<ShardConfiguration>(
    port,
    'PLAN',
    JSON.stringify(event),
  );
  await waitUntilNearlyDone?.();
  return waitFor('the slots to settle', settleTimeoutMs, async () => {
    const { plan, groups } = await fetchShardsReport(port);
    // Also compare the plan number, since the process may not have received the new plan yet.
    return plan >= planNumber && groups.every(isSettled) ? groups : undefined;
  });
}

/** Polls until the process serves the key's slot, that is, stops replying `MOVED`. */
function waitUntilServed(port: number, key: string): Promise<void> {
  return withClient(port, async (client) => {
    await client.command('READWRITE');
    await waitFor(`${key} at port ${port}`, settleTimeoutMs, () =>
      client.command('EXISTS', key).catch(() => undefined),
    );
  });
}

function isSettled({ ranges, rangesPlanned, leaderId, leaving }: ShardGroupReport): boolean {
  const ownsPlannedSlots = JSON.stringify(ranges) === JSON.stringify(rangesPlanned);
  return ownsPlannedSlots && leaderId !== null && leaving.length === 0;
}

async function adminCommand<T>(port: number, ...args: readonly string[]): Promise<T> {
  const reply = await withClient(port, (client) => client.command('RAFTCHART', ...args));
  if (reply.type !== 'bytes') throw new Error(`RAFTCHART ${args[0]} did not return a bulk string`);
  return JSON.parse(textOf(reply)) as T;
}

/** Whether the slot of `key` lies in one of the ranges. */
export function isKeyInRanges(key: string, ranges: readonly Shards[]): boolean {
  return rangeContaining(ranges, keySlot(latin1Bytes(key))) !== undefined;
}

/** Returns the first `count` benchmark keys that hash into a slot range. */
export function keysInSlots(slots: Shards, count: number): string[] {
  const keys: string[] = [];
  for (let i = 0; keys.length < count; i++) {
    const key = keyName(i);
    if (isKeyInRanges(key, [slots])) keys.push(key);
  }
  return keys;
}

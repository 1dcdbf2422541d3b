/** Load as cluster clients make it: each key goes to the process that leads its group. */
import type { ShardGroupReport } from '../../services/kv/hosting/shardsReport.js';
import { keySlot } from '../../services/kv/store/keySlot.js';
import type { Load, LoadResult } from '../cluster/load.js';
import { respGenerator } from '../cluster/respLoad.js';
import type { OperationKind } from '../cluster/workload.js';
import { benchKeys } from '../cluster/workload.js';
import type { RaftchartCluster } from '../kill/killCluster.js';
import { leaderPort } from './groupsView.js';

/** Returns the benchmark keys that hash to a group's slots. */
export function keysOf({ ranges }: Pick<ShardGroupReport, 'ranges'>): readonly string[] {
  return benchKeys.filter((key) => {
    const slot = keySlot(new TextEncoder().encode(key));
    return ranges.some(({ first, last }) => first <= slot && slot <= last);
  });
}

/**
 * Opens a load on each group's leader, as a cluster-aware client would. The loads divide
 * `outstanding` evenly.
 */
export async function openGroupLoad(
  cluster: RaftchartCluster,
  groups: readonly ShardGroupReport[],
  kind: OperationKind,
  outstanding: number,
): Promise<Load> {
  const loads: Load[] = [];
  for (const [i, group] of groups.entries()) {
    const share =
      Math.floor(outstanding / groups.length) + (i < outstanding % groups.length ? 1 : 0);
    const generator = respGenerator(1, keysOf(group));
    loads.push(await generator.open(leaderPort(cluster, group), kind, share));
  }
  return {
    run: async (stop) => combineResults(await Promise.all(loads.map((load) => load.run(stop)))),
    close: () => {
      for (const load of loads) load.close();
    },
  };
}

/** Combines the results of concurrent loads. Latencies are those of the slowest. */
function combineResults(results: readonly LoadResult[]): LoadResult {
  const maxOf = (field: keyof LoadResult) => Math.max(...results.map((result) => result[field]));
  return {
    operations: results.reduce((sum, { operations }) => sum + operations, 0),
    seconds: maxOf('seconds'),
    // All loads run in this process, so each reports the CPU time of all.
    cpuSeconds: maxOf('cpuSeconds'),
    p50Ms: maxOf('p50Ms'),
    p99Ms: maxOf('p99Ms'),
  };
}

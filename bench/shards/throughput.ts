/** Compares the write throughput of three groups with that of one, on three processes each. */
import type { ShardGroupReport } from '../../services/kv/hosting/shardsReport.js';
import { keySlot } from '../../services/kv/store/keySlot.js';
import type { Load, LoadResult } from '../cluster/load.js';
import { respGenerator } from '../cluster/respLoad.js';
import { benchKeys } from '../cluster/workload.js';
import type { RaftchartCluster } from '../harness/raftchartCluster.js';
import { formatNumber, type Print, tableLines } from '../table.js';
import { leaderPort, settledGroups } from './shardedCluster.js';

/** `ratioMin`: regression threshold for the throughput of three groups relative to one. */
const workloads = [
  { outstanding: 64, ratioMin: 0.65 },
  { outstanding: 256, ratioMin: 0.8 },
];
/** Many short rounds, so that noise affects both clusters equally. */
const rounds = 40;
const roundMs = 400;
/** Long enough for the JIT to compile the leader and follower paths in every process. */
const warmUpMs = 10_000;

/** Prints a table, and returns a line for each missed target. */
export async function compareThroughput(
  oneGroup: RaftchartCluster,
  threeGroups: RaftchartCluster,
  print: Print,
): Promise<readonly string[]> {
  const missed: string[] = [];
  const rows: string[][] = [];
  for (const { outstanding, ratioMin } of workloads) {
    const [baselineRate, rate] = await measureRates([oneGroup, threeGroups], outstanding);
    const ratio = rate! / baselineRate!;
    const rates = [baselineRate!, rate!].map(formatNumber);
    rows.push([`${outstanding}`, ...rates, ratio.toFixed(2), `${ratioMin}`]);
    if (ratio < ratioMin) {
      const label = `SET, ${outstanding} outstanding`;
      missed.push(
        `missed: ${label}: three groups reach ${ratio.toFixed(2)} of the throughput of one`,
      );
    }
  }
  print('SETs per second over all alternating rounds; both clusters have three processes');
  const header = ['outstanding', 'one group', 'three groups', 'ratio', 'at least'];
  for (const line of tableLines(header, rows)) print(line);
  return missed;
}

/** Returns the SETs per second of each cluster. */
async function measureRates(
  clusters: readonly RaftchartCluster[],
  outstanding: number,
): Promise<number[]> {
  const totals: { readonly load: Load; operations: number; seconds: number }[] = [];
  try {
    for (const cluster of clusters) {
      const load = await openGroupLoad(cluster, outstanding);
      totals.push({ load, operations: 0, seconds: 0 });
      await load.run({ ms: warmUpMs });
    }
    for (let round = 0; round < rounds; round++) {
      for (const total of totals) {
        const { operations, seconds } = await total.load.run({ ms: roundMs });
        total.operations += operations;
        total.seconds += seconds;
      }
    }
    return totals.map(({ operations, seconds }) => operations / seconds);
  } finally {
    for (const { load } of totals) load.close();
  }
}

/** Returns the benchmark keys that hash to a group's slots. */
function keysOf({ ranges }: Pick<ShardGroupReport, 'ranges'>): readonly string[] {
  return benchKeys.filter((key) => {
    const slot = keySlot(new TextEncoder().encode(key));
    return ranges.some(({ first, last }) => first <= slot && slot <= last);
  });
}

/** Divides `outstanding` evenly among the groups' leaders, as a cluster-aware client would. */
async function openGroupLoad(cluster: RaftchartCluster, outstanding: number): Promise<Load> {
  const groups = await settledGroups(cluster);
  const loads: Load[] = [];
  for (const [i, group] of groups.entries()) {
    const share =
      Math.floor(outstanding / groups.length) + (i < outstanding % groups.length ? 1 : 0);
    const generator = respGenerator(1, keysOf(group));
    loads.push(await generator.open(leaderPort(cluster, group), 'set', share));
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

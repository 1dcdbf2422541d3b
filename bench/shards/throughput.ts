/**
 * Compares the write throughput of three groups with that of one group, on three processes each.
 */
import type { Load } from '../cluster/load.js';
import type { RaftchartCluster } from '../kill/killCluster.js';
import { formatNumber, tableLines } from '../table.js';
import { openGroupLoad } from './groupLoad.js';
import { settledGroups } from './groupsView.js';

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
  print: (line: string) => void,
): Promise<readonly string[]> {
  const missed: string[] = [];
  const rows: string[][] = [];
  for (const { outstanding, ratioMin } of workloads) {
    const [baselineRate, rate] = await measureRates([oneGroup, threeGroups], outstanding);
    const ratio = rate! / baselineRate!;
    rows.push([
      `${outstanding}`,
      formatNumber(baselineRate!),
      formatNumber(rate!),
      ratio.toFixed(2),
      `${ratioMin}`,
    ]);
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
      const load = await openGroupLoad(cluster, await settledGroups(cluster), 'set', outstanding);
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

/**
 * Compares cross-group transactions with those of etcd, which keeps all keys in one group, and
 * checks fairness under contention. Both systems have three servers on this machine and the same
 * disk, and run in alternating rounds.
 */
import { makeBenchFolder } from '../benchProcess.js';
import { EtcdCluster, etcdVersion } from '../cluster/etcdServers.js';
import { grpcGenerator } from '../cluster/grpcLoad.js';
import type { Load } from '../cluster/load.js';
import { respGenerator } from '../cluster/respLoad.js';
import { benchKeyCount, benchKeys } from '../cluster/workload.js';
import { withCluster } from '../kill/killableServers.js';
import { RaftchartCluster } from '../kill/killCluster.js';
import { median } from '../percentile.js';
import { leaderPort, settledGroups } from '../shards/groupsView.js';
import { formatNumber, tableLines } from '../table.js';
import { measureContention } from './hotKeys.js';
import { CrossGroupKeys } from './keysOfGroups.js';
import { type Comparison, comparisons } from './pairings.js';

type Print = (line: string) => void;

const rounds = 5;
const [warmUpMs, measureMs] = [500, 2_000];

/** Prints each missed target, and returns whether all were met. */
export async function run(print: Print): Promise<boolean> {
  if (etcdVersion() === undefined) {
    print('skipped: there is no etcd to compare with (Debian: apt-get install etcd-server)');
    return true;
  }
  const cluster = await RaftchartCluster.create(makeBenchFolder(), [], 3);
  const etcd = await EtcdCluster.create(makeBenchFolder());
  return withCluster(cluster, async () => {
    try {
      await etcd.startAll();
      const groups = await settledGroups(cluster);
      const ports = {
        raftchart: leaderPort(cluster, groups[0]!),
        etcd: await etcd.leaderPort(),
      };
      await fill(await respGenerator(1).open(ports.raftchart, 'set', 64));
      await fill(await grpcGenerator(1).open(ports.etcd, 'set', 64));
      const missed: string[] = [];
      const rows: string[][] = [];
      for (const comparison of comparisons(new CrossGroupKeys(groups))) {
        const ratio = await compare(comparison, ports, rows);
        if (ratio >= comparison.ratioMin) continue;
        missed.push(
          `missed: ${comparison.name}: ${ratio.toFixed(2)} times ${comparison.baselineName}`,
        );
      }
      const header = ['', 'per second', 'against', 'per second', 'ratio', 'at least'];
      for (const line of tableLines(header, rows)) print(line);
      print('');
      missed.push(...(await measureContention(cluster.clientPorts, benchKeys, print)));
      for (const line of missed) print(line);
      return missed.length === 0;
    } finally {
      await etcd.killAll();
    }
  });
}

/** Alternates the two loads, adds a table row, and returns the ratio of their median rates. */
async function compare(
  comparison: Comparison,
  ports: { readonly raftchart: number; readonly etcd: number },
  rows: string[][],
): Promise<number> {
  const [subjectRates, baselineRates]: [number[], number[]] = [[], []];
  for (let round = 0; round < rounds; round++) {
    subjectRates.push(await measureRate(await comparison.open(ports.raftchart)));
    baselineRates.push(await measureRate(await comparison.openBaseline(ports)));
  }
  const ratio = median(subjectRates) / median(baselineRates);
  const rates = [
    formatNumber(median(subjectRates)),
    comparison.baselineName,
    formatNumber(median(baselineRates)),
  ];
  rows.push([comparison.name, ...rates, ratio.toFixed(2), String(comparison.ratioMin)]);
  return ratio;
}

/** Writes every key once. */
async function fill(load: Load): Promise<void> {
  try {
    await load.run({ operations: benchKeyCount });
  } finally {
    load.close();
  }
}

async function measureRate(load: Load): Promise<number> {
  try {
    await load.run({ ms: warmUpMs });
    const { operations, seconds } = await load.run({ ms: measureMs });
    return operations / seconds;
  } finally {
    load.close();
  }
}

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
import { allKeys, keyCount } from '../cluster/workload.js';
import { whileFounded } from '../kill/killableServers.js';
import { KillCluster } from '../kill/killCluster.js';
import { median } from '../percentile.js';
import { leaderPort, settledGroups } from '../shards/groupsView.js';
import { figure, tableLines } from '../table.js';
import { hotKeys } from './hotKeys.js';
import { KeysOfGroups } from './keysOfGroups.js';
import { type Pairing, pairings } from './pairings.js';

type Print = (line: string) => void;

const rounds = 5;
const [warmUpMs, measureMs] = [500, 2_000];

/** Prints each missed target, and returns whether all were met. */
export async function run(print: Print): Promise<boolean> {
  if (etcdVersion() === undefined) {
    print('skipped: there is no etcd to compare with (Debian: apt-get install etcd-server)');
    return true;
  }
  const cluster = await KillCluster.create(makeBenchFolder(), [], 3);
  const rival = await EtcdCluster.create(makeBenchFolder());
  return whileFounded(cluster, async () => {
    try {
      await rival.startAll();
      const groups = await settledGroups(cluster);
      const ports = {
        own: leaderPort(cluster, groups[0]!),
        etcd: await rival.leaderPort(),
      };
      await fill(await respGenerator(1).open(ports.own, 'set', 64));
      await fill(await grpcGenerator(1).open(ports.etcd, 'set', 64));
      const missed: string[] = [];
      const rows: string[][] = [];
      for (const pairing of pairings(new KeysOfGroups(groups))) {
        const ratio = await compare(pairing, ports, rows);
        if (ratio >= pairing.ratioMin) continue;
        missed.push(`missed: ${pairing.name}: ${ratio.toFixed(2)} times ${pairing.rivalName}`);
      }
      const header = ['', 'per second', 'against', 'per second', 'ratio', 'at least'];
      for (const line of tableLines(header, rows)) print(line);
      print('');
      missed.push(...(await hotKeys(cluster.clientPorts, allKeys, print)));
      for (const line of missed) print(line);
      return missed.length === 0;
    } finally {
      await rival.killAll();
    }
  });
}

/** Alternates the two loads, adds a table row, and returns the ratio of their median rates. */
async function compare(
  pairing: Pairing,
  ports: { readonly own: number; readonly etcd: number },
  rows: string[][],
): Promise<number> {
  const [own, rival]: [number[], number[]] = [[], []];
  for (let round = 0; round < rounds; round++) {
    own.push(await rateOf(await pairing.open(ports.own)));
    rival.push(await rateOf(await pairing.openRival(ports)));
  }
  const ratio = median(own) / median(rival);
  const rates = [figure(median(own)), pairing.rivalName, figure(median(rival))];
  rows.push([pairing.name, ...rates, ratio.toFixed(2), String(pairing.ratioMin)]);
  return ratio;
}

/** Writes every key once. */
async function fill(load: Load): Promise<void> {
  try {
    await load.drive({ operations: keyCount });
  } finally {
    load.close();
  }
}

async function rateOf(load: Load): Promise<number> {
  try {
    await load.drive({ ms: warmUpMs });
    const { operations, seconds } = await load.drive({ ms: measureMs });
    return operations / seconds;
  } finally {
    load.close();
  }
}

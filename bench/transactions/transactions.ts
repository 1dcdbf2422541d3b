/**
 * Compares raftchart's cross-group transactions with etcd's transactions, and checks fairness under
 * contention. etcd keeps all keys in one Raft group. Both systems have three servers on this
 * machine and the same disk, and run in alternating rounds.
 */

import { maxOf, minOf, pushAll } from '../../machines/basics/arrays.js';
import type { ShardGroupReport } from '../../services/sharding/admin/shardsReport.js';
import { type Load, runAndClose } from '../cluster/closedLoop.js';
import { type GrpcOperation, grpcGenerator, openGrpcLoad } from '../cluster/grpcLoad.js';
import { concatenate, putAllRequest, rangeToRequest } from '../cluster/grpcMessage.js';
import {
  encodeRespCommand,
  okReplyBytes,
  openRespLoad,
  RespClient,
  type RespOperation,
  respGenerator,
  respOperations,
  valueReplyBytes,
} from '../cluster/respLoad.js';
import { benchKeyCount, benchKeys, benchValue, valueBytes } from '../cluster/workload.js';
import { EtcdCluster, etcdVersion } from '../harness/etcdCluster.js';
import { withCluster } from '../harness/processCluster.js';
import { makeBenchFolder } from '../harness/processes.js';
import { RaftchartCluster } from '../harness/raftchartCluster.js';
import { median } from '../percentile.js';
import { isKeyInRanges, leaderPort, settledGroups } from '../shards/shardedCluster.js';
import { formatNumber, type Print, tableLines } from '../table.js';

const roundCount = 5;
const [warmUpMs, measureMs] = [500, 2_000];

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
      const ports = { raftchart: leaderPort(cluster, groups[0]!), etcd: await etcd.leaderPort() };
      const oncePerKey = { operations: benchKeyCount };
      await runAndClose(await respGenerator(1).open(ports.raftchart, 'set', 64), oncePerKey);
      await runAndClose(await grpcGenerator(1).open(ports.etcd, 'set', 64), oncePerKey);
      const missedTargets: string[] = [];
      const rows: string[][] = [];
      const keys = new CrossGroupKeys(groups);
      for (const comparison of [twoGroupWrites(keys), threeGroupReads(keys), singleGroupExec]) {
        const ratio = await compareRates(comparison, ports, rows);
        if (ratio >= comparison.ratioMin) continue;
        missedTargets.push(
          `missed: ${comparison.name}: ${ratio.toFixed(2)} times ${comparison.baselineName}`,
        );
      }
      const header = ['', 'per second', 'against', 'per second', 'ratio', 'at least'];
      for (const line of tableLines(header, rows)) print(line);
      print('');
      pushAll(missedTargets, await measureContention(cluster.clientPorts, print));
      for (const line of missedTargets) print(line);
      return missedTargets.length === 0;
    } finally {
      await etcd.killAll();
    }
  });
}

/** Measures two loads in turns, adds a table row, and returns the ratio of their median rates. */
async function compareRates(
  comparison: WorkloadComparison,
  ports: { readonly raftchart: number; readonly etcd: number },
  rows: string[][],
): Promise<number> {
  const [subjectRates, baselineRates]: [number[], number[]] = [[], []];
  for (let round = 0; round < roundCount; round++) {
    subjectRates.push(await measureRate(await comparison.open(ports.raftchart)));
    baselineRates.push(await measureRate(await comparison.openBaseline(ports)));
  }
  const { name, baselineName, ratioMin } = comparison;
  const [rate, baselineRate] = [median(subjectRates), median(baselineRates)];
  const ratio = rate / baselineRate;
  const rates = [formatNumber(rate), baselineName, formatNumber(baselineRate)];
  rows.push([name, ...rates, ratio.toFixed(2), String(ratioMin)]);
  return ratio;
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

/** Picks benchmark keys that belong to different groups. */
class CrossGroupKeys {
  readonly #groupIndexes: readonly number[];
  readonly #groupCount: number;

  constructor(groups: readonly ShardGroupReport[]) {
    this.#groupCount = groups.length;
    this.#groupIndexes = benchKeys.map((key) =>
      groups.findIndex(({ ranges }) => isKeyInRanges(key, ranges)),
    );
  }

  /** Returns `groups` benchmark keys, starting with `key`, that all belong to different groups. */
  keysInDistinctGroups(key: string, groups: number): readonly string[] {
    if (groups > this.#groupCount) throw new RangeError(`there are ${this.#groupCount} groups`);
    const keyByGroup = new Map<number, string>();
    for (let next = benchKeys.indexOf(key); keyByGroup.size < groups; next++) {
      const index = next % benchKeys.length;
      const group = this.#groupIndexes[index]!;
      if (!keyByGroup.has(group)) keyByGroup.set(group, benchKeys[index]!);
    }
    return [...keyByGroup.values()];
  }
}

/** A transactional workload, and the baseline that it is compared with. */
export interface WorkloadComparison {
  readonly name: string;
  readonly baselineName: string;
  /** The lowest acceptable ratio of this workload's throughput to the baseline's. */
  readonly ratioMin: number;
  open(port: number): Promise<Load>;
  openBaseline(ports: { readonly raftchart: number; readonly etcd: number }): Promise<Load>;
}

const outstanding = 64;
const connections = 8;

const respLoadOf = (operation: RespOperation) => (port: number) =>
  openRespLoad(operation, { port, connections, outstanding });
const etcdLoadOf = (operation: GrpcOperation) => (ports: { readonly etcd: number }) =>
  openGrpcLoad(operation, ports.etcd, connections, outstanding);

function twoGroupWrites(keys: CrossGroupKeys): WorkloadComparison {
  return {
    name: 'MSET over two groups',
    baselineName: 'etcd, a transaction of two puts',
    ratioMin: 1.2,
    open: respLoadOf({
      name: 'MSET',
      encode: (key) =>
        encodeRespCommand(
          'MSET',
          ...keys.keysInDistinctGroups(key, 2).flatMap((name) => [name, benchValue]),
        ),
      replyBytes: okReplyBytes,
    }),
    openBaseline: etcdLoadOf({
      name: 'transaction',
      method: 'Txn',
      encode: (key) => putAllRequest([key, keyAfter(key, 1)], benchValue),
      responseBytesMin: 0,
    }),
  };
}

function threeGroupReads(keys: CrossGroupKeys): WorkloadComparison {
  return {
    name: 'MGET over three groups',
    baselineName: 'etcd, a range of three keys',
    ratioMin: 1.3,
    open: respLoadOf({
      name: 'MGET',
      encode: (key) => encodeRespCommand('MGET', ...keys.keysInDistinctGroups(key, 3)),
      replyBytes: '*3\r\n'.length + 3 * valueReplyBytes,
    }),
    openBaseline: etcdLoadOf({
      name: 'range',
      method: 'Range',
      encode: (key) => rangeToRequest(key, keyAfter(key, 3)),
      // A range that starts near the last key returns fewer than three values, so require only one.
      responseBytesMin: valueBytes,
    }),
  };
}

const singleGroupExec: WorkloadComparison = {
  name: 'EXEC within one group',
  baselineName: 'SET',
  ratioMin: 0.7,
  open: respLoadOf({
    name: 'EXEC',
    encode: (key) =>
      concatenate([
        encodeRespCommand('MULTI'),
        respOperations.set.encode(key),
        encodeRespCommand('EXEC'),
      ]),
    commandCount: 3,
    replyBytes: '*1\r\n'.length + okReplyBytes,
  }),
  openBaseline: ({ raftchart }) => respLoadOf(respOperations.set)(raftchart),
};

/** Returns the key `distance` positions later. Past the last key, returns an upper bound. */
function keyAfter(key: string, distance: number): string {
  return benchKeys[benchKeys.indexOf(key) + distance] ?? key.replace('key:0', 'key:1');
}

const contendingClientCount = 16;
const hotKeyCount = 4;
const contentionMs = 5_000;

/** Runs transactions that contend for a few keys. Returns an error message if a client starves. */
async function measureContention(ports: readonly number[], print: Print): Promise<string[]> {
  const endMs = performance.now() + contentionMs;
  const results = await Promise.all(
    Array.from({ length: contendingClientCount }, (_, client) =>
      writeHotKeys(ports[client % ports.length]!, benchKeys.slice(0, hotKeyCount), client, endMs),
    ),
  );
  const counts = results.map(({ count }) => count);
  const total = counts.reduce((sum, count) => sum + count, 0);
  const longestWaitMs = maxOf(results.map(({ longestMs }) => longestMs));
  print(
    `${contendingClientCount} clients write two of ${hotKeyCount} keys at a time: ` +
      `${formatNumber(total / (contentionMs / 1_000))} per second; ${minOf(counts)} to ` +
      `${maxOf(counts)} per client; the longest wait was ${formatNumber(longestWaitMs)} ms`,
  );
  return counts.includes(0) ? ['missed: a client completed no transaction'] : [];
}

async function writeHotKeys(port: number, keys: readonly string[], client: number, endMs: number) {
  const connection = new RespClient(port);
  let [count, longestMs] = [0, 0];
  for (; performance.now() < endMs; count++) {
    const startMs = performance.now();
    const indexes = [count + client, count + client + 1 + (count % (keys.length - 1))];
    const names = indexes.map((index) => keys[index % keys.length]!);
    await connection.command('MSET', ...names.flatMap((name) => [name, `${client}`]));
    longestMs = Math.max(longestMs, performance.now() - startMs);
  }
  connection.close();
  return { count, longestMs };
}

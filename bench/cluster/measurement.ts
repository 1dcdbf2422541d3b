/** Sets up the systems that the cluster benchmark compares, and measures their performance. */

import { maxOf, minOf } from '../../machines/basics/arrays.js';
import { machineCpuSeconds, processCpuSeconds } from '../cpuTime.js';
import { EtcdCluster, etcdCall } from '../harness/etcdCluster.js';
import type { ProcessCluster } from '../harness/processCluster.js';
import { RaftchartCluster } from '../harness/raftchartCluster.js';
import { median } from '../percentile.js';
import { formatNumber, type Print, tableLines } from '../table.js';
import type { LoadGenerator } from './closedLoop.js';
import { grpcGenerator } from './grpcLoad.js';
import { RespClient, respGenerator } from './respLoad.js';
import type { OperationKind } from './workload.js';

/** A system under test: a cluster of three durable servers, and its clients. */
export interface Contender {
  readonly name: string;
  readonly cluster: ProcessCluster;
  /** Returns a load generator that speaks the system's protocol over this many connections. */
  generator(connections: number): LoadGenerator;
  connect(port: number): KeyValueClient;
}

/** A client that sends one request at a time. It is used for checks, not for measurements. */
export interface KeyValueClient {
  /** Resolves when the write is acknowledged. Rejects if it failed or its outcome is unknown. */
  set(key: string, value: string): Promise<unknown>;
  /** Reads the value of `key` linearizably. */
  get(key: string): Promise<string | undefined>;
  close(): void;
}

/** Creates a raftchart cluster with its data under `folder`, but does not start it. */
export async function raftchartContender(folder: string, mainPath?: string): Promise<Contender> {
  const cluster = await RaftchartCluster.create(folder);
  cluster.mainPath = mainPath;
  return {
    name: 'raftchart',
    cluster,
    generator: respGenerator,
    connect(port) {
      const client = new RespClient(port);
      return {
        set: (key, value) => client.command('SET', key, value),
        async get(key) {
          const reply = await client.command('GET', key);
          return reply.type === 'bytes' ? new TextDecoder().decode(reply.bytes) : undefined;
        },
        close: () => client.close(),
      };
    },
  };
}

/** Creates an etcd cluster with its data under `folder`, but does not start it. */
export async function etcdContender(folder: string): Promise<Contender> {
  return {
    name: 'etcd',
    cluster: await EtcdCluster.create(folder),
    generator: grpcGenerator,
    connect: (port) => ({
      set: (key, value) => etcdCall(port, 'kv/put', { key: btoa(key), value: btoa(value) }),
      async get(key) {
        const request = { key: btoa(key) };
        const { kvs } = await etcdCall<{ kvs?: { value: string }[] }>(port, 'kv/range', request);
        return kvs?.[0] && atob(kvs[0].value);
      },
      close() {},
    }),
  };
}

const roundCount = 5;
const warmUpMs = 1000;
const measureMs = 3000;

export interface Workload {
  readonly kind: OperationKind;
  /** TCP connections to the leader. */
  readonly connections: number;
  /** Requests in flight, divided evenly among the connections. */
  readonly outstanding: number;
}

export function workloadLabel({ kind, connections, outstanding }: Workload): string {
  const concurrencyLabel =
    connections === 1
      ? `1 connection, ${outstanding} outstanding`
      : `${connections} connections, ${outstanding / connections} outstanding on each`;
  return `${kind.toUpperCase()}, ${concurrencyLabel}`;
}

export interface Measurement {
  readonly operationsPerSecond: number;
  readonly p50Ms: number;
  readonly p99Ms: number;
  /** Average number of cores that the three servers used. */
  readonly serverCores: number;
  readonly generatorCores: number;
  /** Average number of cores that the kernel and all other processes used. */
  readonly otherCores: number;
  readonly operationsPerServerSecond: number;
  /** CPU time that the load generator used per operation. */
  readonly generatorMicroseconds: number;
}

/** Warms up, then measures one round against the leader. Rejects if an operation fails. */
export async function measureRound(
  contender: Contender,
  workload: Workload,
  ms = measureMs,
): Promise<Measurement> {
  const { kind, connections, outstanding } = workload;
  const port = await contender.cluster.leaderPort();
  const load = await contender.generator(connections).open(port, kind, outstanding);
  try {
    await load.run({ ms: warmUpMs });
    const machineSecondsBefore = machineCpuSeconds();
    const serverSecondsBefore = processCpuSeconds(contender.cluster.pids);
    const result = await load.run({ ms });
    const serverSeconds = processCpuSeconds(contender.cluster.pids) - serverSecondsBefore;
    const otherSeconds =
      machineCpuSeconds() - machineSecondsBefore - serverSeconds - result.cpuSeconds;
    return {
      operationsPerSecond: result.operations / result.seconds,
      p50Ms: result.p50Ms,
      p99Ms: result.p99Ms,
      serverCores: serverSeconds / result.seconds,
      generatorCores: result.cpuSeconds / result.seconds,
      otherCores: Math.max(otherSeconds, 0) / result.seconds,
      operationsPerServerSecond: result.operations / serverSeconds,
      generatorMicroseconds: (result.cpuSeconds / result.operations) * 1e6,
    };
  } catch (error) {
    const label = `${contender.name}, ${workloadLabel(workload)}`;
    throw new Error(`${label}: ${(error as Error).message}`, { cause: error });
  } finally {
    load.close();
  }
}

export function medianOf(rounds: readonly Measurement[]): Measurement {
  const fields = Object.keys(rounds[0]!) as (keyof Measurement)[];
  const medians = fields.map((field) => [field, median(rounds.map((round) => round[field]))]);
  return Object.fromEntries(medians);
}

/** A workload, and the minimum throughput of the system under test relative to the baseline. */
export interface RatioTarget extends Workload {
  readonly ratioMin: number;
  /** The highest median latency, relative to that of the baseline. */
  readonly latencyRatioMax?: number;
}

export interface Comparison {
  readonly target: RatioTarget;
  /** Throughput of the system under test, divided by that of the baseline system. */
  readonly throughputRatio: number;
  /** Operations per CPU second of the system under test, divided by those of the baseline. */
  readonly cpuEfficiencyRatio: number;
  /** Median latency of the system under test, divided by that of the baseline. */
  readonly latencyRatio: number;
  /** An error message, set if a ratio misses its target. */
  readonly missedTargetMessage: string | undefined;
}

export function compareWithTarget(
  target: RatioTarget,
  subject: Measurement,
  baseline: Measurement,
): Comparison {
  const throughputRatio = subject.operationsPerSecond / baseline.operationsPerSecond;
  const cpuEfficiencyRatio = subject.operationsPerServerSecond / baseline.operationsPerServerSecond;
  const isMet = throughputRatio >= target.ratioMin && cpuEfficiencyRatio >= target.ratioMin;
  const message =
    `missed: ${workloadLabel(target)}: ${throughputRatio.toFixed(2)} times the operations/s and ` +
    `${cpuEfficiencyRatio.toFixed(2)} times those per server-CPU-s; both must be at least ` +
    `${target.ratioMin}`;
  const latencyRatio = subject.p50Ms / baseline.p50Ms;
  const latencyMessage =
    latencyRatio > (target.latencyRatioMax ?? Number.POSITIVE_INFINITY)
      ? `missed: ${workloadLabel(target)}: ${latencyRatio.toFixed(2)} times the median latency; ` +
        `it must be at most ${target.latencyRatioMax}`
      : undefined;
  return {
    target,
    throughputRatio,
    cpuEfficiencyRatio,
    latencyRatio,
    missedTargetMessage: isMet ? latencyMessage : message,
  };
}

/**
 * Measures the systems in alternating rounds, so that noise affects them equally. Prints a table,
 * and returns each system's medians.
 */
export async function measureAlternately(
  contenders: readonly Contender[],
  workload: Workload,
  print: Print,
): Promise<Measurement[]> {
  const measurements = contenders.map((): Measurement[] => []);
  for (let round = 0; round < roundCount; round++) {
    for (const [i, contender] of contenders.entries()) {
      measurements[i]!.push(await measureRound(contender, workload));
    }
  }
  const rows = contenders.map(({ name }, i) => [
    name,
    ...Object.values(columns).map((figureOf) => formatNumber(figureOf(measurements[i]!))),
  ]);
  print('');
  const label = workloadLabel(workload);
  print(`${label}: medians of ${roundCount} alternating rounds, ${measureMs / 1000} s each`);
  for (const line of tableLines(['', ...Object.keys(columns)], rows)) print(line);
  return measurements.map(medianOf);
}

/** The table's columns. CPU is the average number of cores used; `other CPU` is all other work. */
const columns: Readonly<Record<string, (rounds: readonly Measurement[]) => number>> = {
  'operations/s': (rounds) => medianOf(rounds).operationsPerSecond,
  min: (rounds) => minOf(rounds.map((round) => round.operationsPerSecond)),
  max: (rounds) => maxOf(rounds.map((round) => round.operationsPerSecond)),
  'p50 ms': (rounds) => medianOf(rounds).p50Ms,
  'p99 ms': (rounds) => medianOf(rounds).p99Ms,
  'server CPU': (rounds) => medianOf(rounds).serverCores,
  'generator CPU': (rounds) => medianOf(rounds).generatorCores,
  'other CPU': (rounds) => medianOf(rounds).otherCores,
  'per server-CPU-s': (rounds) => medianOf(rounds).operationsPerServerSecond,
  'generator µs/op': (rounds) => medianOf(rounds).generatorMicroseconds,
};

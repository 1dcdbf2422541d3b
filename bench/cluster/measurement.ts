/**
 * Measures throughput, latency and CPU time of the contenders in alternating rounds, and compares
 * the results with a target.
 */

import { median } from '../percentile.js';
import { machineCpuSeconds, processCpuSeconds } from '../processorTime.js';
import type { Contender } from './contender.js';
import type { OperationKind } from './workload.js';

/** The operation to send, and its concurrency. */
export interface Workload {
  readonly kind: OperationKind;
  /** TCP connections to the leader. */
  readonly connections: number;
  /** Requests in flight, divided evenly among the connections. */
  readonly outstanding: number;
}

/** Returns the workload's label in tables and messages. */
export function workloadLabel({ kind, connections, outstanding }: Workload): string {
  const shape =
    connections === 1
      ? `1 connection, ${outstanding} outstanding`
      : `${connections} connections, ${outstanding / connections} outstanding on each`;
  return `${kind.toUpperCase()}, ${shape}`;
}

export interface Durations {
  readonly warmUpMs: number;
  readonly measureMs: number;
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
  /** CPU time of the generator per operation. */
  readonly generatorMicroseconds: number;
}

/**
 * Runs one round against the leader. Rejects, naming the contender and workload, if an operation
 * fails.
 */
export async function measure(
  contender: Contender,
  workload: Workload,
  { warmUpMs, measureMs }: Durations,
): Promise<Measurement> {
  const { kind, connections, outstanding } = workload;
  const port = await contender.cluster.leaderPort();
  const load = await contender.generator(connections).open(port, kind, outstanding);
  try {
    await load.run({ ms: warmUpMs });
    const machineBefore = machineCpuSeconds();
    const serversBefore = processCpuSeconds(contender.cluster.pids);
    const result = await load.run({ ms: measureMs });
    const serverSeconds = processCpuSeconds(contender.cluster.pids) - serversBefore;
    const otherSeconds = machineCpuSeconds() - machineBefore - serverSeconds - result.cpuSeconds;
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

/** Returns the median of each field over the rounds. */
export function medianOf(rounds: readonly Measurement[]): Measurement {
  const medianOfField = (field: keyof Measurement) => median(rounds.map((round) => round[field]));
  return {
    operationsPerSecond: medianOfField('operationsPerSecond'),
    p50Ms: medianOfField('p50Ms'),
    p99Ms: medianOfField('p99Ms'),
    serverCores: medianOfField('serverCores'),
    generatorCores: medianOfField('generatorCores'),
    otherCores: medianOfField('otherCores'),
    operationsPerServerSecond: medianOfField('operationsPerServerSecond'),
    generatorMicroseconds: medianOfField('generatorMicroseconds'),
  };
}

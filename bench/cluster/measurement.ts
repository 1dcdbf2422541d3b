/**
 * Measures throughput, latency and CPU time of the contenders in alternating rounds, and compares
 * the results with a target.
 */

import { median } from '../percentile.js';
import { machineSeconds, processorSeconds } from '../processorTime.js';
import type { Contender } from './contender.js';
import type { Kind } from './workload.js';

/** The operation to send, and its concurrency. */
export interface Workload {
  readonly kind: Kind;
  /** TCP connections to the leader. */
  readonly connections: number;
  /** Requests in flight, divided evenly among the connections. */
  readonly outstanding: number;
}

/** Returns the workload's label in tables and messages. */
export function nameOf({ kind, connections, outstanding }: Workload): string {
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
    await load.drive({ ms: warmUpMs });
    const machineBefore = machineSeconds();
    const serversBefore = processorSeconds(contender.cluster.pids);
    const drive = await load.drive({ ms: measureMs });
    const serverSeconds = processorSeconds(contender.cluster.pids) - serversBefore;
    const otherSeconds = machineSeconds() - machineBefore - serverSeconds - drive.cpuSeconds;
    return {
      operationsPerSecond: drive.operations / drive.seconds,
      p50Ms: drive.p50Ms,
      p99Ms: drive.p99Ms,
      serverCores: serverSeconds / drive.seconds,
      generatorCores: drive.cpuSeconds / drive.seconds,
      otherCores: Math.max(otherSeconds, 0) / drive.seconds,
      operationsPerServerSecond: drive.operations / serverSeconds,
      generatorMicroseconds: (drive.cpuSeconds / drive.operations) * 1e6,
    };
  } catch (error) {
    const where = `${contender.name}, ${nameOf(workload)}`;
    throw new Error(`${where}: ${(error as Error).message}`, { cause: error });
  } finally {
    load.close();
  }
}

/** Returns the median of each field over the rounds. */
export function medianOf(rounds: readonly Measurement[]): Measurement {
  const middle = (figure: keyof Measurement) => median(rounds.map((round) => round[figure]));
  return {
    operationsPerSecond: middle('operationsPerSecond'),
    p50Ms: middle('p50Ms'),
    p99Ms: middle('p99Ms'),
    serverCores: middle('serverCores'),
    generatorCores: middle('generatorCores'),
    otherCores: middle('otherCores'),
    operationsPerServerSecond: middle('operationsPerServerSecond'),
    generatorMicroseconds: middle('generatorMicroseconds'),
  };
}

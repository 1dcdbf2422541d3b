/** Compares one contender's figures with the other's, and both ratios with the target. */
import { type Measurement, type Workload, workloadLabel } from './measurement.js';

/** A workload, and the minimum ratio of the subject's throughput to the baseline's. */
export interface RatioTarget extends Workload {
  readonly ratioMin: number;
}

export interface Comparison {
  readonly target: RatioTarget;
  /** Ratio of operations per second. */
  readonly throughputRatio: number;
  /** Ratio of operations per second of server CPU time. */
  readonly cpuEfficiencyRatio: number;
  /** A message if either ratio is below the target. */
  readonly missed: string | undefined;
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
  return { target, throughputRatio, cpuEfficiencyRatio, missed: isMet ? undefined : message };
}

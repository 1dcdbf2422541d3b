/** Compares one contender's figures with the other's, and both ratios with the target. */
import { type Measurement, nameOf, type Workload } from './measurement.js';

/** A workload, and the minimum ratio of the subject's throughput to the baseline's. */
export interface Target extends Workload {
  readonly ratioMin: number;
}

export interface Ratio {
  readonly target: Target;
  /** Ratio of operations per second. */
  readonly bySpeed: number;
  /** Ratio of operations per second of server CPU time. */
  readonly byProcessor: number;
  /** A message if either ratio is below the target. */
  readonly missed: string | undefined;
}

export function ratioOf(target: Target, subject: Measurement, rival: Measurement): Ratio {
  const bySpeed = subject.operationsPerSecond / rival.operationsPerSecond;
  const byProcessor = subject.operationsPerServerSecond / rival.operationsPerServerSecond;
  const isMet = bySpeed >= target.ratioMin && byProcessor >= target.ratioMin;
  const sentence =
    `missed: ${nameOf(target)}: ${bySpeed.toFixed(2)} times the operations/s and ` +
    `${byProcessor.toFixed(2)} times those per server-CPU-s; both must be at least ` +
    `${target.ratioMin}`;
  return { target, bySpeed, byProcessor, missed: isMet ? undefined : sentence };
}

/** Measures contenders in turn, so that what disturbs the machine disturbs them alike. */

import { formatNumber, tableLines } from '../table.js';
import type { Contender } from './contender.js';
import {
  type Measurement,
  measure,
  medianOf,
  type Workload,
  workloadLabel,
} from './measurement.js';

const roundCount = 5;
const durations = { warmUpMs: 1000, measureMs: 3000 };

/**
 * Alternates the contenders (A, B, A, B...), so that noise affects them equally. Prints a table,
 * and returns the medians in the order of `contenders`.
 */
export async function measureAlternately(
  contenders: readonly Contender[],
  workload: Workload,
  print: (line: string) => void,
): Promise<Measurement[]> {
  const measurements = contenders.map((): Measurement[] => []);
  for (let round = 0; round < roundCount; round++) {
    for (const [i, contender] of contenders.entries()) {
      measurements[i]!.push(await measure(contender, workload, durations));
    }
  }
  const rows = contenders.map((contender, i) => [contender.name, ...tableCells(measurements[i]!)]);
  print('');
  print(
    `${workloadLabel(workload)}: medians of ${roundCount} alternating rounds, ` +
      `${durations.measureMs / 1000} s each`,
  );
  for (const line of tableLines(tableHeader, rows)) print(line);
  return measurements.map(medianOf);
}

/** CPU columns are average cores in use. `other CPU` covers the kernel and unrelated processes. */
const tableHeader = [
  '',
  'operations/s',
  'min',
  'max',
  'p50 ms',
  'p99 ms',
  'server CPU',
  'generator CPU',
  'other CPU',
  'per server-CPU-s',
  'generator µs/op',
];

function tableCells(measurements: readonly Measurement[]): string[] {
  const medians = medianOf(measurements);
  const speeds = measurements.map((round) => round.operationsPerSecond);
  const figures = [
    medians.operationsPerSecond,
    Math.min(...speeds),
    Math.max(...speeds),
    medians.p50Ms,
    medians.p99Ms,
    medians.serverCores,
    medians.generatorCores,
    medians.otherCores,
    medians.operationsPerServerSecond,
    medians.generatorMicroseconds,
  ];
  return figures.map(formatNumber);
}

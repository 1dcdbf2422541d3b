/** Measures contenders in turn, so that what disturbs the machine disturbs them alike. */

import { figure, tableLines } from '../table.js';
import type { Contender } from './contender.js';
import { type Measurement, measure, medianOf, nameOf, type Workload } from './measurement.js';

const rounds = 5;
const durations = { warmUpMs: 1000, measureMs: 3000 };

/**
 * Alternates the contenders (A, B, A, B...), so that noise affects them equally. Prints a table,
 * and returns the medians in the order of `contenders`.
 */
export async function takeTurns(
  contenders: readonly Contender[],
  workload: Workload,
  print: (line: string) => void,
): Promise<Measurement[]> {
  const measured = contenders.map((): Measurement[] => []);
  for (let round = 0; round < rounds; round++) {
    for (const [i, contender] of contenders.entries()) {
      measured[i]!.push(await measure(contender, workload, durations));
    }
  }
  const rows = contenders.map((contender, i) => [contender.name, ...cells(measured[i]!)]);
  print('');
  print(
    `${nameOf(workload)}: medians of ${rounds} alternating rounds, ` +
      `${durations.measureMs / 1000} s each`,
  );
  for (const line of tableLines(header, rows)) print(line);
  return measured.map(medianOf);
}

/** CPU columns are average cores in use. `other CPU` covers the kernel and unrelated processes. */
const header = [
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

function cells(measured: readonly Measurement[]): string[] {
  const middle = medianOf(measured);
  const speeds = measured.map((round) => round.operationsPerSecond);
  const figures = [
    middle.operationsPerSecond,
    Math.min(...speeds),
    Math.max(...speeds),
    middle.p50Ms,
    middle.p99Ms,
    middle.serverCores,
    middle.generatorCores,
    middle.otherCores,
    middle.operationsPerServerSecond,
    middle.generatorMicroseconds,
  ];
  return figures.map(figure);
}

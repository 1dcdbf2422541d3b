/** The report of how often the aimed runs have reached each pair of an operation and a fault. */
import { leftColumn, rightColumn, textTable } from '../../cli/terminal/textTable.js';
import { aimedCounts } from '../../properties/evidence/searches/aimed/faultAimer.js';
import { phaseTests } from '../../properties/evidence/searches/aimed/phases.js';

/** Returns a table of the pairs, and a line with the phases of each operation that was reached. */
export function aimReport(situations: readonly Readonly<Record<string, number>>[]): string[] {
  const counts = situations.flatMap(aimedCounts);
  if (counts.length === 0) return [];
  const sum = (operation: string, field: 'kind' | 'phase', value: string): number =>
    counts
      .filter((it) => it.operation === operation && it[field] === value)
      .reduce((total, { count }) => total + count, 0);
  const operations = Object.entries(phaseTests).filter(([name]) =>
    counts.some((it) => it.operation === name),
  );
  const kinds = [...new Set(counts.map(({ kind }) => kind))].sort();
  return [
    ...textTable(
      [leftColumn('aimed fault'), ...operations.map(([name]) => rightColumn(name))],
      kinds.map((kind) => [kind, ...operations.map(([name]) => `${sum(name, 'kind', kind)}`)]),
    ),
    ...operations.map(([name, tests]) => {
      const phases = Object.keys(tests).map((phase) => `${phase} ${sum(name, 'phase', phase)}`);
      return `Faults by phase of ${name}: ${phases.join(', ')}`;
    }),
  ];
}

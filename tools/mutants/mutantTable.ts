/** Formats the results of mutation testing as a Markdown table. */

import { countText } from '../../cli/terminal/formatCount.js';
import type { Mutant } from '../../properties/evidence/mutants/mutant.js';
import type { MutantVerdict, ScheduleSize } from './mutantVerdict.js';

const tableHeader = `| id | bug | expected | found by | how | runs | seconds | reduced to |
| --- | --- | --- | --- | --- | ---: | ---: | --- |`;

/** Returns a row for each mutant. Runs and seconds are medians over the seeds that found it. */
export function mutantTable(
  mutants: readonly Mutant[],
  verdicts: ReadonlyMap<string, MutantVerdict>,
): string {
  const rows = mutants.map(({ id, bug, breaks }) => {
    const cells = [id, bug, breaks.join(', '), ...resultCells(verdicts.get(id)!)];
    return `| ${cells.join(' | ')} |`;
  });
  return [tableHeader, ...rows].join('\n');
}

function resultCells(verdict: MutantVerdict): string[] {
  if (verdict.by === undefined) {
    return [`**not found**: ${verdict.why}`, '', '', '', ''];
  }
  if (verdict.by === 'unitTest') return [`\`${verdict.file}\``, 'test', '', '', ''];
  const { laws, size } = verdict;
  if (verdict.by !== 'search') return [laws.join(', '), verdict.by, '', '', formatSize(size)];
  const { caught, seeds, runs, seconds } = verdict;
  const method = `search, ${caught} of ${seeds}`;
  return [laws.join(', '), method, String(runs), seconds.toFixed(1), formatSize(size)];
}

function formatSize({ faults, requests }: ScheduleSize): string {
  return `${countText(faults, 'fault')}, ${countText(requests, 'request')}`;
}

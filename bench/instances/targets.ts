/** Prints the ratios of one run beside their targets. */
import { formatNumber, type Print, tableLines } from '../table.js';

/** The ratio is NaN if one of its systems was skipped. */
export type Target = readonly [name: string, ratio: number, relation: '≥' | '≤', limit: number];

/** Returns whether no target was missed. */
export function printTargets(print: Print, targets: readonly Target[]): boolean {
  return printRatios(print, targets, 'target', 'MISSED');
}

/** Prints targets for which a benchmark does not fail. */
export function printAims(print: Print, aims: readonly Target[]): void {
  printRatios(print, aims, 'aim', 'not reached');
}

function printRatios(
  print: Print,
  targets: readonly Target[],
  title: string,
  miss: string,
): boolean {
  const rows = targets.map(([name, ratio, relation, limit]) => {
    const verdict = (relation === '≥' ? ratio >= limit : ratio <= limit) ? 'met' : miss;
    return [name, formatNumber(ratio), relation + limit, Number.isNaN(ratio) ? 'skipped' : verdict];
  });
  print('');
  for (const line of tableLines([title, 'ratio', 'limit', ''], rows)) print(`  ${line}`);
  return rows.every((row) => row.at(-1) !== miss);
}

/** Formats text in aligned columns. */
import { maxOf } from '../../machines/basics/arrays.js';

export interface Column {
  readonly title: string;
  readonly align: 'left' | 'right';
}

export const leftColumn = (title: string): Column => ({ title, align: 'left' });
export const rightColumn = (title: string): Column => ({ title, align: 'right' });

/** Returns the header and a line per row, without trailing spaces. */
export function textTable(
  columns: readonly Column[],
  rows: readonly (readonly string[])[],
): string[] {
  const lines = [columns.map(({ title }) => title), ...rows];
  const widths = columns.map((_, i) => maxOf(lines.map((cells) => cells[i]!.length)));
  const padCell = (cell: string, i: number): string =>
    columns[i]!.align === 'left' ? cell.padEnd(widths[i]!) : cell.padStart(widths[i]!);
  return lines.map((cells) => cells.map(padCell).join('  ').trimEnd());
}

/** Formats text tables, with text aligned left and numbers aligned right. */
import { maxOf } from '../machines/basics/arrays.js';

export type Print = (line: string) => void;

export const print: Print = (line) => void process.stdout.write(`${line}\n`);

type Row = readonly string[];

/** Returns the lines of a table. Every row must have as many cells as `header`. */
export function tableLines(header: Row, rows: readonly Row[]): string[] {
  const allRows = [header, ...rows];
  const widths = header.map((_, column) => maxOf(allRows.map((row) => (row[column] ?? '').length)));
  const formatRow = (row: Row) =>
    row.map((cell, column) => align(cell, widths[column]!)).join('  ');
  const rule = widths.map((width) => '-'.repeat(width)).join('  ');
  return [formatRow(header), rule, ...rows.map(formatRow)].map((text) => text.trimEnd());
}

/** Formats with three significant digits below 100, and otherwise as a grouped integer. */
export function formatNumber(value: number): string {
  if (!Number.isFinite(value)) return '-';
  if (value < 100) return value.toPrecision(3);
  return Math.round(value)
    .toString()
    .replaceAll(/\B(?=(\d{3})+$)/g, ' ');
}

function align(cell: string, width: number): string {
  return /^[<>≥≤]?[\d.-]/.test(cell) ? cell.padStart(width) : cell.padEnd(width);
}

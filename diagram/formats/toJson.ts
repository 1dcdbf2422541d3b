/** Writes a format version and the `Chart` as JSON. Undefined fields are omitted. */
import type { Chart } from '../chart.js';

/** The version of the JSON format. Increment it for any change that could break a reader. */
export const chartJsonVersion = 1;

/** Returns the JSON text of a chart, with a final newline. The output is deterministic. */
export function toJson(chart: Chart): string {
  const document = { format: 'raftchart-chart', version: chartJsonVersion, chart };
  return `${JSON.stringify(document, undefined, 2)}\n`;
}

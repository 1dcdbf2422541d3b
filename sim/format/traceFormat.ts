/** The trace file format: a header line, then one line for each event. */
import type { ServerId } from '../../machines/state/entry.js';
import type { TraceEvent } from '../trace.js';

/** The first line of a trace. */
export interface TraceHeader {
  readonly type: 'trace';
  readonly version: 1;
  readonly seed: number;
  readonly servers: readonly ServerId[];
}

/** Formats a trace as JSON lines. */
export function traceText(
  header: Omit<TraceHeader, 'type' | 'version'>,
  trace: readonly TraceEvent[],
) {
  const lines = [{ type: 'trace', version: 1, ...header }, ...trace];
  return lines.map((line) => `${JSON.stringify(line)}\n`).join('');
}

/**
 * `raftchart status`: prints the status of each server as a table or as JSON, once or repeatedly.
 */
import process from 'node:process';
import { repeatUntilAborted } from '../polling.js';
import { LinesInPlace } from '../terminal/linesInPlace.js';
import { StopSignals } from '../terminal/stopSignals.js';
import {
  fetchReports,
  firstError,
  type ReportResult,
  type ServersOptions,
} from './serverAnswer.js';
import { statusDocument, statusTable } from './statusTable.js';

export interface StatusOptions extends ServersOptions {
  /** Prints one JSON document instead of a table. */
  readonly json?: boolean;
  /** Repeats every second, until a signal arrives or stdout is closed. */
  readonly watch?: boolean;
}

/** Poll interval of `--watch`. A server that takes longer to respond is shown as down. */
const watchIntervalMs = 1_000;

/**
 * Prints a line per server. Rejects with a Refusal if a server does not respond, except with
 * `--watch`.
 */
export async function showStatus(options: StatusOptions): Promise<void> {
  if (options.watch === true) return watch(options);
  const results = await fetchReports(options);
  for (const line of formatStatus(options, results)) console.log(line);
  const error = firstError(results);
  if (error !== undefined) throw error;
}

async function watch(options: StatusOptions): Promise<void> {
  const { stdout } = process;
  const liveLines = stdout.isTTY && options.json !== true ? new LinesInPlace(stdout) : undefined;
  const stopSignals = new StopSignals();
  const stdoutClosed = new AbortController();
  stdout.once('error', () => stdoutClosed.abort());
  await repeatUntilAborted(
    watchIntervalMs,
    AbortSignal.any([stopSignals.signal, stdoutClosed.signal]),
    async (round) => {
      const results = await fetchReports(options, watchIntervalMs);
      const lines = formatStatus(options, results);
      if (liveLines !== undefined)
        return liveLines.draw(lines.map((line) => line.slice(0, liveLines.width)));
      // Without a terminal, the header is printed only once.
      const skipsHeader = round > 0 && options.json !== true;
      for (const line of lines.slice(skipsHeader ? 1 : 0)) console.log(line);
    },
  );
  stopSignals.forget();
}

function formatStatus({ json }: StatusOptions, results: readonly ReportResult[]): string[] {
  return json === true ? [JSON.stringify(statusDocument(results))] : statusTable(results);
}

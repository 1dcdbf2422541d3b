/**
 * `raftchart status`: prints the status of each server as a table or as JSON, once or repeatedly.
 */
import process from 'node:process';
import type { KvReport } from '../../services/kv/server/kvReport.js';
import { addressText } from '../optionValues.js';
import { repeatUntilAborted } from '../polling.js';
import { LinesInPlace } from '../terminal/redrawLines.js';
import { StopSignals } from '../terminal/stopSignals.js';
import { type Column, textTable } from '../terminal/textTable.js';
import {
  fetchReports,
  firstError,
  leaderReport,
  type ReportResult,
  type ServersOptions,
} from './serverReports.js';

export interface StatusOptions extends ServersOptions {
  /** Prints one JSON document instead of a table. */
  readonly json?: boolean;
  /** Repeats every second, until a signal arrives or stdout is closed. */
  readonly watch?: boolean;
}

/** Poll interval of `--watch`. A server that takes longer to respond is shown as down. */
const watchIntervalMs = 1_000;

/**
 * Prints a line per server. Rejects with a CliError if a server does not respond, except with
 * `--watch`.
 */
export async function showStatus(options: StatusOptions): Promise<void> {
  if (options.watch === true) return watchStatus(options);
  const results = await fetchReports(options);
  for (const line of formatStatus(options, results)) console.log(line);
  const error = firstError(results);
  if (error !== undefined) throw error;
}

async function watchStatus(options: StatusOptions): Promise<void> {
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
  stopSignals.dispose();
}

function formatStatus({ json }: StatusOptions, results: readonly ReportResult[]): string[] {
  return json === true ? [JSON.stringify(statusDocument(results))] : statusTable(results);
}

type Cell = string | number | null | undefined;

/**
 * A column of the status table. It computes each cell from a server's own report and from what the
 * leader reports about that server.
 */
interface StatusColumn extends Column {
  cellOf(report: KvReport, follower: KvReport['followers'][string] | undefined): Cell;
}

const statusColumns: readonly StatusColumn[] = [
  { title: 'SERVER', align: 'left', cellOf: ({ id }) => id },
  { title: 'ROLE', align: 'left', cellOf: ({ role }) => role },
  { title: 'TERM', align: 'right', cellOf: ({ term }) => term },
  { title: 'LEADER', align: 'left', cellOf: ({ leaderId }) => leaderId },
  { title: 'COMMITTED', align: 'right', cellOf: ({ commitIndex }) => commitIndex },
  { title: 'APPLIED', align: 'right', cellOf: ({ lastApplied }) => lastApplied },
  { title: 'SNAPSHOT', align: 'right', cellOf: ({ snapshotIndex }) => snapshotIndex || undefined },
  { title: 'LAG', align: 'right', cellOf: (_, follower) => follower?.lagEntries },
  { title: 'LAG MS', align: 'right', cellOf: (_, follower) => rounded(follower?.lagMs) },
  { title: 'DISK', align: 'left', cellOf: ({ disk }) => disk },
  { title: 'KEYS', align: 'right', cellOf: ({ keys }) => keys },
  { title: 'MEMORY', align: 'right', cellOf: memoryPercent },
];

/**
 * Returns a table with a header and one line per server and group. Unknown values appear as dashes.
 */
export function statusTable(results: readonly ReportResult[]): string[] {
  const groupNames = new Set(results.flatMap(({ report }) => Object.keys(report?.groups ?? {})));
  const addressColumn: Column = { title: 'REDIS CLIENTS', align: 'left' };
  if (groupNames.size === 0) return textTable([addressColumn, ...statusColumns], rowsOf(results));
  const rows = [...groupNames].flatMap((name) => {
    const groupResults = results.map((result) => ({
      ...result,
      report: result.report?.groups?.[name],
    }));
    return rowsOf(groupResults).map((cells) => [name, ...cells]);
  });
  return textTable([{ title: 'GROUP', align: 'left' }, addressColumn, ...statusColumns], rows);
}

/** Returns the table rows of one Raft group, with one row per server. */
function rowsOf(results: readonly ReportResult[]): readonly string[][] {
  const leader = leaderReport(results);
  return results.map(({ address, report }) => {
    const cells = statusColumns.map((column): string => {
      if (report === undefined) return column.title === 'ROLE' ? 'down' : '-';
      return String(column.cellOf(report, leader?.followers[report.id]) ?? '-');
    });
    return [addressText(address), ...cells];
  });
}

/** Returns the JSON form of the status. Every field is present, and null if it has no value. */
export function statusDocument(results: readonly ReportResult[]): object {
  const leader = leaderReport(results);
  return {
    leaderId: leader?.id ?? null,
    term: leader?.term ?? null,
    servers: results.map(({ address, report, error }) => ({
      address: addressText(address),
      error: error?.message ?? null,
      status: report ?? null,
    })),
  };
}

/**
 * Formats the data size as a percentage of its limit. Servers of earlier releases report neither
 * the size nor the limit.
 */
function memoryPercent({ dataBytes, dataBytesMax }: Partial<KvReport>): string | undefined {
  if (dataBytes === undefined || !dataBytesMax) return undefined;
  return `${Math.round((100 * dataBytes) / dataBytesMax)}%`;
}

function rounded(ms: number | undefined): number | undefined {
  return ms === undefined ? undefined : Math.round(ms);
}

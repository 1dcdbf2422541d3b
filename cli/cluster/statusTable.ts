/** What servers say of themselves, as a table for people and as a document for programs. */
import type { KvReport } from '../../services/kv/kvReport.js';
import { addressText } from '../optionValues.js';
import { type Column, textTable } from '../terminal/textTable.js';
import { leaderReport, type ReportResult } from './serverAnswer.js';

type Cell = string | number | null | undefined;

/**
 * A column, and how to compute its cell from a server's report and the leader's view of that
 * server.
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

/** Returns a header and a line per server and group. Unknown values are dashes. */
export function statusTable(results: readonly ReportResult[]): string[] {
  const groupNames = new Set(results.flatMap(({ report }) => Object.keys(report?.groups ?? {})));
  const address: Column = { title: 'REDIS CLIENTS', align: 'left' };
  if (groupNames.size === 0) return textTable([address, ...statusColumns], rowsOf(results));
  const rows = [...groupNames].flatMap((name) => {
    const groupResults = results.map((result) => ({
      ...result,
      report: result.report?.groups?.[name],
    }));
    return rowsOf(groupResults).map((cells) => [name, ...cells]);
  });
  return textTable([{ title: 'GROUP', align: 'left' }, address, ...statusColumns], rows);
}

/** Returns the rows of one group. */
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
    servers: results.map(({ address, report, error: refusal }) => ({
      address: addressText(address),
      error: refusal?.message ?? null,
      status: report ?? null,
    })),
  };
}

/** Formats the data size as a percentage of its limit. Earlier releases report neither. */
function memoryPercent({ dataBytes, dataBytesMax }: Partial<KvReport>): string | undefined {
  if (dataBytes === undefined || !dataBytesMax) return undefined;
  return `${Math.round((100 * dataBytes) / dataBytesMax)}%`;
}

function rounded(ms: number | undefined): number | undefined {
  return ms === undefined ? undefined : Math.round(ms);
}

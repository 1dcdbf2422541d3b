/** What servers say of themselves, as a table for people and as a document for programs. */
import type { KvReport } from '../../services/kv/kvReport.js';
import { addressText } from '../optionValues.js';
import { type Column, textTable } from '../terminal/textTable.js';
import { leaderAmong, type ServerAnswer } from './serverAnswer.js';

type Cell = string | number | null | undefined;

/**
 * A column, and how to compute its cell from a server's report and the leader's view of that
 * server.
 */
interface Shown extends Column {
  of(report: KvReport, follower: KvReport['followers'][string] | undefined): Cell;
}

const shown: readonly Shown[] = [
  { title: 'SERVER', align: 'left', of: ({ id }) => id },
  { title: 'ROLE', align: 'left', of: ({ role }) => role },
  { title: 'TERM', align: 'right', of: ({ term }) => term },
  { title: 'LEADER', align: 'left', of: ({ leaderId }) => leaderId },
  { title: 'COMMITTED', align: 'right', of: ({ commitIndex }) => commitIndex },
  { title: 'APPLIED', align: 'right', of: ({ lastApplied }) => lastApplied },
  { title: 'SNAPSHOT', align: 'right', of: ({ snapshotIndex }) => snapshotIndex || undefined },
  { title: 'LAG', align: 'right', of: (_, follower) => follower?.lagEntries },
  { title: 'LAG MS', align: 'right', of: (_, follower) => rounded(follower?.lagMs) },
  { title: 'DISK', align: 'left', of: ({ disk }) => disk },
  { title: 'KEYS', align: 'right', of: ({ keys }) => keys },
  { title: 'MEMORY', align: 'right', of: memoryPart },
];

/** Returns a header and a line per server and group. Unknown values are dashes. */
export function statusTable(answers: readonly ServerAnswer[]): string[] {
  const names = new Set(answers.flatMap(({ report }) => Object.keys(report?.groups ?? {})));
  const address: Column = { title: 'REDIS CLIENTS', align: 'left' };
  if (names.size === 0) return textTable([address, ...shown], rowsOf(answers));
  const rows = [...names].flatMap((name) => {
    const inGroup = answers.map((answer) => ({ ...answer, report: answer.report?.groups?.[name] }));
    return rowsOf(inGroup).map((cells) => [name, ...cells]);
  });
  return textTable([{ title: 'GROUP', align: 'left' }, address, ...shown], rows);
}

/** Returns the rows of one group. */
function rowsOf(answers: readonly ServerAnswer[]): readonly string[][] {
  const leader = leaderAmong(answers);
  return answers.map(({ address, report }) => {
    const cells = shown.map((column): string => {
      if (report === undefined) return column.title === 'ROLE' ? 'down' : '-';
      return String(column.of(report, leader?.followers[report.id]) ?? '-');
    });
    return [addressText(address), ...cells];
  });
}

/** Returns the JSON form of the status. Every field is present, and null if it has no value. */
export function statusDocument(answers: readonly ServerAnswer[]): object {
  const leader = leaderAmong(answers);
  return {
    leaderId: leader?.id ?? null,
    term: leader?.term ?? null,
    servers: answers.map(({ address, report, refusal }) => ({
      address: addressText(address),
      error: refusal?.message ?? null,
      status: report ?? null,
    })),
  };
}

/** Formats the data size as a percentage of its limit. Earlier releases report neither. */
function memoryPart({ dataBytes, dataBytesMax }: Partial<KvReport>): string | undefined {
  if (dataBytes === undefined || !dataBytesMax) return undefined;
  return `${Math.round((100 * dataBytes) / dataBytesMax)}%`;
}

function rounded(ms: number | undefined): number | undefined {
  return ms === undefined ? undefined : Math.round(ms);
}

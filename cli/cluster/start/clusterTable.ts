/** Formats the servers of `start` as a table of addresses, roles and progress. */
import type { Status } from '../../../actors/observing/status.js';
import { leftColumn, rightColumn, textTable } from '../../terminal/textTable.js';
import type { ServerState } from '../serve/serverProcess.js';
import type { GroupStatuses } from '../serve/supervisorMessages.js';

export interface ServerRow {
  readonly id: string;
  readonly pid: number | undefined;
  /** The address for Redis clients. */
  readonly address: string;
  readonly folder: string;
  readonly state: ServerState;
  readonly status: Status | undefined;
  /** The server's status in each group that it hosts. */
  readonly groups?: GroupStatuses;
}

const identityColumns = [leftColumn('SERVER'), rightColumn('PROCESS'), leftColumn('REDIS CLIENTS')];
const singleGroupColumns = [
  ...identityColumns,
  leftColumn('ROLE'),
  ...['TERM', 'COMMIT', 'APPLIED'].map(rightColumn),
  leftColumn('FOLDER'),
];
const multiGroupColumns = [
  ...identityColumns,
  ...['STATE', 'LEADS'].map(leftColumn),
  rightColumn('APPLIED'),
  leftColumn('FOLDER'),
];

/** Returns a header and one line per server, each truncated to `width` characters. */
export function clusterTable(
  rows: readonly ServerRow[],
  width: number,
  hasColor: boolean,
): string[] {
  const isSharded = rows.some(({ groups = {} }) => Object.keys(groups).length > 1);
  const lines = textTable(
    isSharded ? multiGroupColumns : singleGroupColumns,
    rows.map(isSharded ? groupCellsOf : cellsOf),
  ).map((line) => line.slice(0, width));
  if (!hasColor) return lines;
  return lines.map((line, i) =>
    i === 0 ? withAnsiStyle('2', line) : colorByRole(line, rows[i - 1]!),
  );
}

/** Returns the Raft role of a running server, or else the state of its process. */
export function roleText({ state, status }: ServerRow): string {
  if (state !== 'up' || status === undefined) return state;
  return status.role === 'preCandidate' ? 'pre-candidate' : status.role;
}

function cellsOf(row: ServerRow): string[] {
  const { id, address, folder, state, status } = row;
  const hasExited = ['down', 'stopped', 'removed'].includes(state);
  const statusNumbers = [status?.term, status?.commitIndex, status?.lastApplied];
  const cells = [row.pid, ...statusNumbers].map((figure) =>
    hasExited ? '-' : String(figure ?? '-'),
  );
  return [id, cells[0]!, address, roleText(row), ...cells.slice(1), folder];
}

/** Returns the cells for a process with several groups. APPLIED is the sum over the groups. */
function groupCellsOf({ id, pid, address, folder, state, groups = {} }: ServerRow): string[] {
  const statuses = Object.entries(groups);
  const isUp = state === 'up';
  const ledGroups = statuses.flatMap(([group, { role }]) => (role === 'leader' ? group : []));
  const appliedTotal = statuses.reduce((sum, [, { lastApplied }]) => sum + lastApplied, 0);
  const cells = isUp ? [ledGroups.join(', ') || '-', String(appliedTotal)] : ['-', '-'];
  const pidCell = ['down', 'stopped', 'removed'].includes(state) ? '-' : String(pid ?? '-');
  return [id, pidCell, address, state, ...cells, folder];
}

function colorByRole(line: string, row: ServerRow): string {
  switch (roleText(row)) {
    case 'leader':
      return withAnsiStyle('1;32', line);
    case 'down':
      return withAnsiStyle('31', line);
    case 'follower':
    case 'stopped':
    case 'removed':
      return line;
    default:
      return withAnsiStyle('33', line);
  }
}

/** Applies an ANSI style: 1 bold, 2 faint, 31 red, 32 green, 33 yellow. */
function withAnsiStyle(style: string, line: string): string {
  return `\u001B[${style}m${line}\u001B[0m`;
}

/** `raftchart status`: prints each server's status as a table or JSON, once or repeatedly. */

import process from 'node:process';
import { oneLine } from '../../../actors/basics/sanitizeText.js';
import { addressText } from '../../../actors/transport/address.js';
import type { KvReport } from '../../../services/platform/host/group/serverReport.js';
import { repeatUntilAborted } from '../../polling.js';
import type { JsonOption } from '../../terminal/printResult.js';
import { LinesInPlace } from '../../terminal/redrawLines.js';
import { StopSignals } from '../../terminal/stopSignals.js';
import { type Column, leftColumn, textTable } from '../../terminal/textTable.js';
import {
  type ClusterView,
  completeView,
  type Directory,
  fetchClusterView,
  fetchDirectory,
  type GroupView,
  hostedGroups,
  queryProcesses,
  unresponsiveGroupError,
} from '../client/clusterView.js';
import { ConnectionError } from '../client/redisClient.js';
import {
  firstError,
  leaderReport,
  type ReportResult,
  type ServersOptions,
} from '../client/serverReports.js';

export interface StatusOptions extends ServersOptions, JsonOption {
  /** Repeats every second, until a signal arrives or stdout is closed. */
  readonly watch?: boolean;
}

/** Poll interval of `--watch`. A server that takes longer to respond is shown as down. */
const watchIntervalMs = 1_000;

/** Prints the status. Without `--watch`, rejects if a group or a `--connect` server is down. */
export async function showStatus(options: StatusOptions): Promise<void> {
  if (options.watch === true) return watchStatus(options);
  const view = await fetchClusterView(options);
  for (const line of formatStatus(options, view)) console.log(line);
  const unreachableGroup = view.groups.find(({ servers }) =>
    servers.every(({ report }) => !report),
  );
  const error =
    firstError(view.seedProcesses) ??
    (unreachableGroup && unresponsiveGroupError(unreachableGroup));
  if (error !== undefined) throw error;
}

/**
 * Returns a function that fetches the cluster's status for each round of `--watch`. After the first
 * round, the list of groups is refreshed in the background, because an unresponsive group slows
 * that query down.
 */
function createViewFetcher(options: StatusOptions): () => Promise<ClusterView> {
  let directory: Directory;
  let isFirstRound = true;
  let pendingRefresh: Promise<void> | undefined;
  return async () => {
    const seedProcesses = await queryProcesses(options, true, watchIntervalMs);
    pendingRefresh ??= fetchDirectory(options, seedProcesses).then((latest) => {
      directory = latest ?? directory;
      pendingRefresh = undefined;
    });
    if (isFirstRound) await pendingRefresh;
    isFirstRound = false;
    return completeView(options, seedProcesses, directory, watchIntervalMs);
  };
}

async function watchStatus(options: StatusOptions): Promise<void> {
  const { stdout } = process;
  const liveLines = stdout.isTTY && options.json !== true ? new LinesInPlace(stdout) : undefined;
  const stopSignals = new StopSignals();
  const fetchView = createViewFetcher(options);
  const stdoutClosed = new AbortController();
  stdout.once('error', () => stdoutClosed.abort());
  await repeatUntilAborted(
    watchIntervalMs,
    AbortSignal.any([stopSignals.signal, stdoutClosed.signal]),
    async (round) => {
      const lines = formatStatus(options, await fetchView());
      if (liveLines !== undefined)
        return liveLines.draw(lines.map((line) => line.slice(0, liveLines.width)));
      // Without a terminal, the header is printed only once.
      const skipsHeader = round > 0 && options.json !== true;
      for (const line of lines.slice(skipsHeader ? 1 : 0)) console.log(line);
    },
  );
  stopSignals.dispose();
}

function formatStatus({ json }: StatusOptions, view: ClusterView): string[] {
  const { seedProcesses, groups } = view;
  if (json === true) return [JSON.stringify(clusterDocument(view))];
  if (groups.length === 0) return [...statusTable(seedProcesses), ...versionLines(seedProcesses)];
  const versions = groups.flatMap(({ name, servers }) => versionLines(servers, name));
  return [...groupsTable(view), ...versions];
}

/** Returns the lines on replicated machines: the leader's, and those of servers that lag. */
export function versionLines(
  servers: readonly Pick<ReportResult, 'report'>[],
  group?: string,
): string[] {
  const summary = leaderReport(servers)?.versions?.summary;
  if (summary === undefined) return [];
  const subject = `machines${group === undefined ? '' : ` of ${group}`}`;
  const others = servers.flatMap(({ report }) => {
    const { needsOldCode, blockedBy, summary: own } = report?.versions ?? {};
    const isNotable = (needsOldCode === true || blockedBy !== undefined) && own !== summary;
    return isNotable ? `${subject} on ${report!.id}: ${own}` : [];
  });
  // A summary may quote keys and error messages, which must not control the terminal.
  return [`${subject}: ${summary}`, ...others].map((line) => oneLine(line, 2_000));
}

type Cell = string | number | null | undefined;

/** A table column. `cellOf` receives a server's report, and the leader's progress data for it. */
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
  { title: 'LAG MS', align: 'right', cellOf: (_, follower) => roundedMs(follower?.lagMs) },
  { title: 'DISK', align: 'left', cellOf: ({ disk }) => disk },
  { title: 'KEYS', align: 'right', cellOf: ({ keys }) => keys },
  { title: 'MEMORY', align: 'right', cellOf: memoryPercent },
  { title: 'RELEASE', align: 'left', cellOf: ({ release }) => release },
  { title: 'LEVEL', align: 'left', cellOf: levelText },
];

/** Only the servers of replicated actors report `versions`. */
function columnsFor(results: readonly Pick<ReportResult, 'report'>[]): readonly Column[] {
  if (results.every(({ report }) => report?.versions === undefined)) return statusColumns;
  return statusColumns.map((it) => (it.title === 'KEYS' ? { ...it, title: 'INSTANCES' } : it));
}

const addressColumn = leftColumn('ADDRESS');

/** Returns a table with a header and one line per server. Unknown values appear as dashes. */
export function statusTable(results: readonly ReportResult[]): string[] {
  const leader = leaderReport(results);
  const rows = results.map(({ address, report, error }) => [
    addressText(address),
    ...cellsOf(report, leader, roleAfter(error)),
  ]);
  return textTable([addressColumn, ...columnsFor(results)], rows);
}

/** Returns a table with one line per server and group. */
function groupsTable({ seedProcesses, groups }: ClusterView): string[] {
  const rows = groups.flatMap(({ name, servers }) => {
    const leader = leaderReport(servers);
    return servers.map(({ id, process, report }) => {
      // A group member whose address is unknown was not queried, so it may well be up.
      const isNotQueried = process === undefined && id !== undefined;
      const cells = cellsOf(
        report,
        leader,
        isNotQueried ? 'unknown' : roleAfter(process?.error),
        id,
      );
      return [name, process === undefined ? '-' : addressText(process.address), ...cells];
    });
  });
  const listedProcesses = new Set(
    groups.flatMap(({ servers }) => servers.map(({ process }) => process)),
  );
  const unlistedRows = seedProcesses
    .filter((process) => !listedProcesses.has(process))
    .map(({ address, report, error }) => [
      '-',
      addressText(address),
      ...cellsOf(report, undefined, roleAfter(error)),
    ]);
  const columns = [leftColumn('GROUP'), addressColumn, ...columnsFor(seedProcesses)];
  return textTable(columns, [...rows, ...unlistedRows]);
}

/** A server that replies with an error, as it does without the password, may well be healthy. */
function roleAfter(error: Error | undefined): string {
  return error === undefined || error instanceof ConnectionError ? 'down' : 'unknown';
}

/** Returns a server's cells. `id` and `role` are shown if the server has not responded. */
function cellsOf(
  report: KvReport | undefined,
  leader: KvReport | undefined,
  role: string,
  id = '-',
): readonly string[] {
  if (report === undefined) return [id, role, ...statusColumns.slice(2).map(() => '-')];
  return statusColumns.map((column) =>
    String(column.cellOf(report, leader?.followers[report.id]) ?? '-'),
  );
}

/** Returns the JSON status of the `--connect` processes, plus that of each Raft group, if any. */
function clusterDocument({ seedProcesses, groups }: ClusterView): object {
  if (groups.length === 0) return statusDocument(seedProcesses);
  const [firstGroup] = seedProcesses.flatMap(hostedGroups);
  return {
    ...statusDocument(seedProcesses),
    ...leaderFields(groups.find(({ name }) => name === firstGroup)?.servers ?? []),
    groups: Object.fromEntries(groups.map((group) => [group.name, groupDocument(group)])),
  };
}

function leaderFields(servers: readonly Pick<ReportResult, 'report'>[]) {
  const leader = leaderReport(servers);
  return { leaderId: leader?.id ?? null, term: leader?.term ?? null };
}

function groupDocument({ name, servers }: GroupView): object {
  return {
    ...leaderFields(servers),
    servers: servers.map(({ id = null, process, report = null }) => {
      const cause =
        process === undefined ? 'no usable address is known' : `it does not host ${name}`;
      return {
        id,
        address: process === undefined ? null : addressText(process.address),
        error: report === null ? (process?.error?.message ?? cause) : null,
        status: report,
      };
    }),
  };
}

/** Returns the JSON form of the status. Every field is present, and null if it has no value. */
export function statusDocument(results: readonly ReportResult[]): object {
  return {
    ...leaderFields(results),
    servers: results.map(({ address, report, error }) => ({
      address: addressText(address),
      error: error?.message ?? null,
      status: report ?? null,
    })),
  };
}

/** Formats the data size as a percentage of the memory limit. Older servers omit both fields. */
function memoryPercent({ dataBytes, dataBytesMax }: Partial<KvReport>): string | undefined {
  if (dataBytes === undefined || !dataBytesMax) return undefined;
  return `${Math.round((100 * dataBytes) / dataBytesMax)}%`;
}

function levelText({ featureLevel }: KvReport): string | undefined {
  if (featureLevel === undefined) return undefined;
  return `${featureLevel.active}${featureLevel.held === undefined ? '' : ' (held)'}`;
}

function roundedMs(ms: number | undefined): number | undefined {
  return ms === undefined ? undefined : Math.round(ms);
}

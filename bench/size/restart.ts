/**
 * Measures how long a server takes to restart after a million SETs (or the size argument): once
 * with the whole log and no snapshot, and once with the default snapshot settings.
 */
import { makeBenchFolder } from '../benchProcess.js';
import { formatNumber, tableLines } from '../table.js';
import { fillLog } from './filledFolder.js';
import { firstTimeWhen, loopDelaysWithin, peakMemoryWithin } from './serverReports.js';
import { openSetLoad } from './setLoad.js';
import { createMonitoredServers, type MonitoredServer } from './sizedCluster.js';

const defaultEntries = 1_000_000;
const appliedMsMax = 5_000;
const outstanding = 512;
const unlimited = Number.MAX_SAFE_INTEGER;

/** Milestones are in ms since the process was spawned. */
interface RestartTimes {
  readonly listeningMs: number;
  readonly leadingMs: number;
  readonly appliedMs: number;
  readonly longestPauseMs: number;
  readonly megabytes: number;
}

/** Prints the table, and returns whether the whole log was applied within the target. */
export async function run(
  print: (line: string) => void,
  entries = defaultEntries,
): Promise<boolean> {
  print(`Restart of a single server after ${formatNumber(entries)} SETs of 100-byte values`);
  const withoutSnapshot = await restartWithoutSnapshot(entries);
  const withDefaults = await restartWithDefaults(entries);
  const rows = [
    rowOf('the whole log, no snapshot', withoutSnapshot),
    rowOf('default settings', withDefaults),
  ];
  const header = ['ms since spawn', 'listening', 'leading', 'all applied', 'pause', 'MB'];
  for (const line of tableLines(header, rows)) print(`  ${line}`);
  const isMet = withoutSnapshot.appliedMs < appliedMsMax;
  print(`  target: all applied within ${appliedMsMax} ms: ${isMet ? 'met' : 'MISSED'}`);
  return isMet;
}

function rowOf(name: string, restart: RestartTimes): string[] {
  const { listeningMs, leadingMs, appliedMs, longestPauseMs: longestMs, megabytes } = restart;
  return [name, ...[listeningMs, leadingMs, appliedMs, longestMs, megabytes].map(formatNumber)];
}

async function restartWithoutSnapshot(entries: number): Promise<RestartTimes> {
  const settings = { snapshotAfterBytes: unlimited, snapshotAfterEntries: unlimited };
  const [server] = await createMonitoredServers(makeBenchFolder(), 1, settings);
  await server!.bootstrap();
  await fillLog(server!.options.folder, entries);
  return measureRestart(server!, entries);
}

async function restartWithDefaults(entries: number): Promise<RestartTimes> {
  const [server] = await createMonitoredServers(makeBenchFolder(), 1);
  await server!.bootstrap();
  server!.start();
  await waitUntilApplied(server!, 1);
  let key = 0;
  const load = await openSetLoad(server!.redisPort, outstanding, () => key++);
  await load.run({ operations: entries });
  load.close();
  await server!.kill();
  return measureRestart(server!, entries);
}

async function measureRestart(server: MonitoredServer, entries: number): Promise<RestartTimes> {
  server.start();
  const { startedMs } = server;
  const appliedMs = await waitUntilApplied(server, entries);
  const reports = server.reports();
  await server.kill();
  const leadingMs = firstTimeWhen(reports, ({ role }) => role === 'leader')!;
  return {
    listeningMs: reports[0]!.atMs - startedMs,
    leadingMs: leadingMs - startedMs,
    appliedMs: appliedMs - startedMs,
    longestPauseMs: loopDelaysWithin(reports, startedMs, appliedMs).longest,
    megabytes: peakMemoryWithin(reports, startedMs, appliedMs) / 1e6,
  };
}

/**
 * Waits until the server leads and has applied its whole log of at least `entries`. Returns the
 * time of that report.
 */
function waitUntilApplied(server: MonitoredServer, entries: number): Promise<number> {
  return server.waitForReport('all entries to be applied', (reports) =>
    firstTimeWhen(
      reports,
      ({ role, lastApplied, lastIndex }) =>
        role === 'leader' && lastApplied === lastIndex && lastApplied >= entries,
    ),
  );
}

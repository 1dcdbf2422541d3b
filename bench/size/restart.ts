/**
 * Measures how long a server takes to restart after a million SETs (or the size argument): once
 * with the whole log and no snapshot, and once with the default snapshot settings.
 */
import { makeBenchFolder } from '../benchProcess.js';
import { figure, tableLines } from '../table.js';
import { fillFolder } from './filledFolder.js';
import { firstTime, latenessWithin, memoryWithin } from './serverReports.js';
import { openSetLoad } from './setLoad.js';
import { type SizedServer, sizedServers } from './sizedCluster.js';

const defaultEntries = 1_000_000;
const appliedMsMax = 5_000;
const outstanding = 512;
const never = Number.MAX_SAFE_INTEGER;

/** Milestones are in ms since the process was spawned. */
interface Restart {
  readonly listeningMs: number;
  readonly leadingMs: number;
  readonly appliedMs: number;
  readonly longestMs: number;
  readonly megabytes: number;
}

/** Prints the table, and returns whether the whole log was applied within the target. */
export async function run(
  print: (line: string) => void,
  entries = defaultEntries,
): Promise<boolean> {
  print(`Restart of a single server after ${figure(entries)} SETs of 100-byte values`);
  const whole = await wholeLog(entries);
  const usual = await usualLog(entries);
  const rows = [rowOf('the whole log, no snapshot', whole), rowOf('default settings', usual)];
  const header = ['ms since spawn', 'listening', 'leading', 'all applied', 'pause', 'MB'];
  for (const line of tableLines(header, rows)) print(`  ${line}`);
  const isMet = whole.appliedMs < appliedMsMax;
  print(`  target: all applied within ${appliedMsMax} ms: ${isMet ? 'met' : 'MISSED'}`);
  return isMet;
}

function rowOf(name: string, restart: Restart): string[] {
  const { listeningMs, leadingMs, appliedMs, longestMs, megabytes } = restart;
  return [name, ...[listeningMs, leadingMs, appliedMs, longestMs, megabytes].map(figure)];
}

async function wholeLog(entries: number): Promise<Restart> {
  const settings = { snapshotAfterBytes: never, snapshotAfterEntries: never };
  const [server] = await sizedServers(makeBenchFolder(), 1, settings);
  await server!.found();
  await fillFolder(server!.options.folder, entries);
  return restartOf(server!, entries);
}

async function usualLog(entries: number): Promise<Restart> {
  const [server] = await sizedServers(makeBenchFolder(), 1);
  await server!.found();
  server!.start();
  await untilApplied(server!, 1);
  let key = 0;
  const load = await openSetLoad(server!.redisPort, outstanding, () => key++);
  await load.drive({ operations: entries });
  load.close();
  await server!.kill();
  return restartOf(server!, entries);
}

async function restartOf(server: SizedServer, entries: number): Promise<Restart> {
  server.start();
  const { startedMs } = server;
  const appliedMs = await untilApplied(server, entries);
  const reports = server.reports();
  await server.kill();
  const leadingMs = firstTime(reports, ({ role }) => role === 'leader')!;
  return {
    listeningMs: reports[0]!.atMs - startedMs,
    leadingMs: leadingMs - startedMs,
    appliedMs: appliedMs - startedMs,
    longestMs: latenessWithin(reports, startedMs, appliedMs).longest,
    megabytes: memoryWithin(reports, startedMs, appliedMs) / 1e6,
  };
}

/**
 * Waits until the server leads and has applied its whole log of at least `entries`. Returns the
 * time of that report.
 */
function untilApplied(server: SizedServer, entries: number): Promise<number> {
  return server.until('all entries to be applied', (reports) =>
    firstTime(
      reports,
      ({ role, lastApplied, lastIndex }) =>
        role === 'leader' && lastApplied === lastIndex && lastApplied >= entries,
    ),
  );
}

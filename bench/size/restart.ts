/**
 * Measures how long a server takes to restart after a million SETs (or the size argument): once
 * with the whole log and no snapshot, and once with the default snapshot settings.
 */
import { nodeDisk } from '../../actors/store/nodeDisk.js';
import { walStore } from '../../actors/store/wal/walStore.js';
import { type Entry, proposal } from '../../machines/state/entry.js';
import { operation } from '../../services/kv/store/kvCommand.js';
import { encodeCommand } from '../../services/platform/redis/protocol/commandEncoding.js';
import { runAndClose } from '../cluster/closedLoop.js';
import { benchValue, keyName } from '../cluster/workload.js';
import { makeBenchFolder } from '../harness/processes.js';
import { formatNumber, type Print, tableLines } from '../table.js';
import { createMonitoredServers, type MonitoredServer, noSnapshots } from './monitoredServer.js';
import { firstMatchingReportMs, loopDelaysWithin, peakMemoryWithin } from './serverReports.js';
import { openSetLoad } from './setLoad.js';

const defaultEntryCount = 1_000_000;
const replayMsMax = 5_000;
const setsInFlight = 512;

/** The times at which a restart reached each milestone, in ms since the process was spawned. */
interface RestartTimes {
  readonly listeningMs: number;
  readonly leadingMs: number;
  readonly appliedMs: number;
  readonly pauseMs: number;
  readonly megabytes: number;
}

/** Prints the table, and returns whether the whole log was applied within the target. */
export async function run(print: Print, entries = defaultEntryCount): Promise<boolean> {
  print(`Restart of a single server after ${formatNumber(entries)} SETs of 100-byte values`);
  const withoutSnapshot = await restartWithoutSnapshot(entries);
  const withDefaults = await restartWithDefaults(entries);
  const rows = [
    rowOf('the whole log, no snapshot', withoutSnapshot),
    rowOf('default settings', withDefaults),
  ];
  const header = ['ms since spawn', 'listening', 'leading', 'all applied', 'pause', 'MB'];
  for (const line of tableLines(header, rows)) print(`  ${line}`);
  const isMet = withoutSnapshot.appliedMs < replayMsMax;
  print(`  target: all applied within ${replayMsMax} ms: ${isMet ? 'met' : 'MISSED'}`);
  return isMet;
}

function rowOf(name: string, restart: RestartTimes): string[] {
  const { listeningMs, leadingMs, appliedMs, pauseMs, megabytes } = restart;
  return [name, ...[listeningMs, leadingMs, appliedMs, pauseMs, megabytes].map(formatNumber)];
}

async function restartWithoutSnapshot(entries: number): Promise<RestartTimes> {
  const [server] = await createMonitoredServers(makeBenchFolder(), 1, noSnapshots);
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
  const load = await openSetLoad(server!.redisPort, setsInFlight, () => key++);
  await runAndClose(load, { operations: entries });
  await server!.kill();
  return measureRestart(server!, entries);
}

async function measureRestart(server: MonitoredServer, entries: number): Promise<RestartTimes> {
  server.start();
  const { startedMs } = server;
  const appliedMs = await waitUntilApplied(server, entries);
  const reports = server.reports();
  await server.kill();
  const leadingMs = firstMatchingReportMs(reports, ({ role }) => role === 'leader')!;
  return {
    listeningMs: reports[0]!.atMs - startedMs,
    leadingMs: leadingMs - startedMs,
    appliedMs: appliedMs - startedMs,
    pauseMs: loopDelaysWithin(reports, startedMs, appliedMs).longestMs,
    megabytes: peakMemoryWithin(reports, startedMs, appliedMs) / 1e6,
  };
}

/** Waits until the server leads and has applied `entries` entries, and returns that time. */
function waitUntilApplied(server: MonitoredServer, entries: number): Promise<number> {
  return server.waitForStatus(
    'all entries to be applied',
    ({ role, lastApplied, lastIndex }) =>
      role === 'leader' && lastApplied === lastIndex && lastApplied >= entries,
  );
}

const entriesPerWrite = 64;
const writesInFlight = 256;
const encoder = new TextEncoder();
const encodedValue = encoder.encode(benchValue);

/** Appends `count` SETs of distinct keys directly to a log store, in the bootstrap term. */
async function fillLog(folder: string, count: number): Promise<void> {
  const store = walStore({ disk: nodeDisk(folder) });
  const term = await new Promise<number>((resolve, reject) => {
    store.open((error, { currentTerm }) =>
      error === undefined ? resolve(currentTerm) : reject(error),
    );
  });
  await new Promise<void>((resolve, reject) => {
    const writeCount = Math.ceil(count / entriesPerWrite);
    let issuedCount = 0;
    const writeMore = (durableCount: number): void => {
      if (durableCount === writeCount) return resolve();
      while (issuedCount < Math.min(writeCount, durableCount + writesInFlight)) {
        const firstKey = issuedCount * entriesPerWrite;
        const length = Math.min(entriesPerWrite, count - firstKey);
        const entries = Array.from({ length }, (_, i) => setEntry(term, firstKey + i));
        const vote = { currentTerm: term, votedFor: undefined, isVote: false };
        store.append({ number: ++issuedCount, ...vote, base: undefined, entries });
      }
    };
    store.listen({ persisted: writeMore, failed: reject, room: () => {} });
    writeMore(0);
  });
  await new Promise<void>((resolve) => store.close(resolve));
}

/** Builds the entry that sets key number `key`. SETs start at index 2, after the configuration. */
function setEntry(term: number, key: number): Entry {
  const command = encodeCommand(operation.set, 0, encoder.encode(keyName(key)), encodedValue);
  return { ...proposal('command', command), index: key + 2, term, stampMs: 1_700_000_000_000 };
}

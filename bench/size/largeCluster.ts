/**
 * Benchmarks three server processes with a million keys of 100 bytes (or the size argument).
 * Measures a snapshot under write load, and how an empty server catches up when the others have
 * compacted their logs. The catch-up runs three times. The first run is undisturbed. In the other
 * two, the empty server is suspended or killed while it installs the snapshot.
 */
import { cpSync, statSync } from 'node:fs';
import { loadavg } from 'node:os';
import { dirname, join } from 'node:path';
import { sleep } from '../../cli/polling.js';
import { pushAll } from '../../machines/basics/arrays.js';
import { type Load, runAndClose } from '../cluster/closedLoop.js';
import { makeBenchFolder } from '../harness/processes.js';
import { formatNumber, type Print, tableLines } from '../table.js';
import { pauseMsMax } from './eventLoopPauses.js';
import {
  createMonitoredServers,
  findLeader,
  MonitoredServer,
  noSnapshots,
} from './monitoredServer.js';
import {
  caughtUpMs,
  epochMs,
  firstMatchingReportMs,
  loopDelaysWithin,
  peakMemoryWithin,
  wasLeaderThroughout,
} from './serverReports.js';
import { openSetLoad } from './setLoad.js';

const defaultKeyCount = 1_000_000;
const fillWritesInFlight = 512;
const faults: readonly InstallFault[] = ['none', 'stopped', 'killed'];

/** Runs and prints the benchmark. Returns false after a long event-loop pause or an election. */
export async function run(print: Print, keys = defaultKeyCount): Promise<boolean> {
  print(`Three servers, ${formatNumber(keys)} keys of 16 bytes, values of 100`);
  const servers = await createMonitoredServers(join(makeBenchFolder(), 'filled'), 3, noSnapshots);
  await fillServers(servers, keys, print);
  const missedTargets: string[] = [];
  for (const fault of faults) {
    const trial = await startTrial(servers, fault, keys);
    try {
      pushAll(missedTargets, await measureJoin(trial, fault, print));
      if (fault === 'none') pushAll(missedTargets, await measureSnapshot(trial, keys, print));
    } finally {
      trial.load.close();
      for (const server of Object.values(trial.servers)) await server.kill();
    }
  }
  print(`  load average ${loadavg()[0]!.toFixed(1)} in the last minute`);
  for (const missed of missedTargets) print(`  MISSED: ${missed}`);
  return missedTargets.length === 0;
}

/** Writes all keys to two of the servers, and compacts their logs. The third is not started. */
async function fillServers(servers: readonly MonitoredServer[], keys: number, print: Print) {
  for (const server of servers) await server.bootstrap();
  const runningServers = servers.slice(0, 2);
  for (const server of runningServers) server.start();
  const leader = await findLeader(runningServers);
  let key = 0;
  const load = await openSetLoad(leader.redisPort, fillWritesInFlight, () => key++);
  const { operations, seconds } = await runAndClose(load, { operations: keys });
  const rate = formatNumber(operations / seconds);
  print(`  filled, ${fillWritesInFlight} outstanding: ${rate} SETs per second`);
  for (const server of runningServers) await server.compact();
  for (const server of runningServers) await server.kill();
}

/** The load runs for this long at a time, and then checks whether it should stop. */
const loadStepMs = 200;

export interface WriteStats {
  readonly perSecond: number;
  readonly p99Ms: number;
  /** The interval, in ms since the Unix epoch. */
  readonly fromMs: number;
  readonly toMs: number;
}

/** Runs a write load until `activity` settles. */
async function writeDuring(load: Load, activity: Promise<unknown>): Promise<WriteStats> {
  let isOver = false;
  const markOver = () => {
    isOver = true;
  };
  const finished = activity.finally(markOver);
  finished.catch(() => {});
  const fromMs = epochMs();
  let [operations, seconds, p99Ms] = [0, 0, 0];
  do {
    const result = await load.run({ ms: loadStepMs });
    operations += result.operations;
    seconds += result.seconds;
    p99Ms = Math.max(p99Ms, result.p99Ms);
  } while (!isOver);
  await finished;
  return { perSecond: operations / seconds, p99Ms, fromMs, toMs: epochMs() };
}

/** The fault that hits the joining server halfway through installing the snapshot. */
export type InstallFault = 'none' | 'stopped' | 'killed';

const faultTexts: Readonly<Record<InstallFault, string>> = {
  none: 'undisturbed',
  stopped: 'suspended for a second during the snapshot installation',
  killed: 'killed during the snapshot installation',
};

const writesInFlight = 64;
/** How long writes are measured before a join or a snapshot, as a baseline for comparison. */
const baselineMs = 3_000;
const suspendMs = 1_000;

/** Two running servers under write load, and a third that joins them. */
interface JoinTrial {
  readonly servers: Readonly<Record<'leader' | 'follower' | 'joiner', MonitoredServer>>;
  readonly load: Load;
}

/** Starts the first two of `filledServers` on copies of their folders. */
async function startTrial(
  filledServers: readonly MonitoredServer[],
  fault: InstallFault,
  keys: number,
): Promise<JoinTrial> {
  const servers = filledServers.map((server) => withCopiedFolder(server, fault));
  const runningServers = servers.slice(0, 2);
  for (const server of runningServers) server.start();
  const leader = await findLeader(runningServers);
  const follower = runningServers.find((server) => server !== leader)!;
  let sequence = 0;
  // The multiplier is coprime to powers of ten, so every key is visited.
  const nextKey = () => (++sequence * 7_919) % keys;
  const load = await openSetLoad(leader.redisPort, writesInFlight, nextKey);
  return { servers: { leader, follower, joiner: servers[2]! }, load };
}

/** Starts the third server under load. Prints the results, and returns the missed targets. */
async function measureJoin({ servers, load }: JoinTrial, fault: InstallFault, print: Print) {
  const { leader, follower, joiner } = servers;
  const baseline = await writeDuring(load, sleep(baselineMs));
  const startMs = epochMs();
  const joinPromise = startJoiner(servers, fault);
  const statsUnderTest = await writeDuring(load, joinPromise);
  const caughtUpAtMs = await joinPromise;
  const reports = joiner.reports();
  const installedMs = firstMatchingReportMs(reports, ({ snapshotIndex }) => snapshotIndex > 0)!;
  print(`  A server joins, ${faultTexts[fault]}:`);
  print(`    snapshot installed after ${formatNumber(installedMs - startMs)} ms`);
  print(`    caught up after ${formatNumber(caughtUpAtMs - startMs)} ms`);
  printWrites(print, baseline, statsUnderTest);
  // A fault pauses the joining server on purpose.
  return printPauses(print, fault === 'none' ? servers : { leader, follower }, statsUnderTest);
}

/** Makes all servers take a snapshot under load. Prints results, and returns missed targets. */
async function measureSnapshot({ servers, load }: JoinTrial, keyCount: number, print: Print) {
  const baseline = await writeDuring(load, sleep(baselineMs));
  const startMs = epochMs();
  const snapshots = Promise.all(Object.values(servers).map((server) => server.snapshot()));
  const statsUnderTest = await writeDuring(load, snapshots);
  const completedAtMs = await snapshots;
  print('  All take a snapshot:');
  const rows = Object.entries(servers).map(([role, server], i) => {
    const rssBytes = peakMemoryWithin(server.reports(), baseline.fromMs, statsUnderTest.toMs);
    const sizes = [server.snapshotBytes() / 1e6, rssBytes / 1e6, rssBytes / keyCount];
    return [role, formatNumber(completedAtMs[i]! - startMs), ...sizes.map(formatNumber)];
  });
  const header = ['server', 'taken in ms', 'snapshot MB', 'memory MB', 'bytes per key'];
  for (const line of tableLines(header, rows)) print(`    ${line}`);
  printWrites(print, baseline, statsUnderTest);
  return printPauses(print, servers, statsUnderTest);
}

/** Starts the joining server and injects the fault. Returns the Unix ms at which it caught up. */
async function startJoiner({ leader, joiner }: JoinTrial['servers'], fault: InstallFault) {
  joiner.start();
  if (fault !== 'none') await waitForHalfSnapshot(leader, joiner.options.id);
  if (fault === 'killed') {
    await joiner.kill();
    joiner.start();
  } else if (fault === 'stopped') {
    joiner.signal('SIGSTOP');
    await sleep(suspendMs);
    joiner.signal('SIGCONT');
  }
  return joiner.waitForReport('catching up', (reports) => caughtUpMs(reports, leader.reports()));
}

async function waitForHalfSnapshot(leader: MonitoredServer, joinerId: string): Promise<void> {
  const halfBytes = leader.snapshotBytes() / 2;
  await leader.waitForReport(`half a snapshot for ${joinerId}`, (reports) => {
    const offset = reports.at(-1)?.status.followers[joinerId]?.snapshotOffset ?? 0;
    return offset >= halfBytes || undefined;
  });
}

function printWrites(print: Print, baseline: WriteStats, statsUnderTest: WriteStats): void {
  const rows = [
    ['before', formatNumber(baseline.perSecond), formatNumber(baseline.p99Ms)],
    ['during', formatNumber(statsUnderTest.perSecond), formatNumber(statsUnderTest.p99Ms)],
  ];
  const header = [`SETs, ${writesInFlight} outstanding`, 'per second', 'p99 ms, at worst'];
  for (const line of tableLines(header, rows)) print(`    ${line}`);
}

function printPauses(
  print: Print,
  servers: Omit<JoinTrial['servers'], 'joiner'>,
  { fromMs, toMs }: WriteStats,
): string[] {
  const missedTargets: string[] = [];
  const rows = Object.entries(servers).map(([role, server]) => {
    const { p99Ms, longestMs, longestOnCpuMs } = loopDelaysWithin(server.reports(), fromMs, toMs);
    if (longestMs >= pauseMsMax)
      missedTargets.push(`the ${role} paused for ${formatNumber(longestMs)} ms`);
    return [role, ...[p99Ms, longestMs, longestOnCpuMs].map(formatNumber)];
  });
  const header = ['event-loop delay, ms', 'p99', 'longest', 'longest on CPU'];
  for (const line of tableLines(header, rows)) print(`    ${line}`);
  if (!wasLeaderThroughout(servers.leader.reports(), fromMs, toMs))
    missedTargets.push('there was an election');
  return missedTargets;
}

/** Returns a server on a copy of `server`'s folder. */
function withCopiedFolder(server: MonitoredServer, name: string): MonitoredServer {
  const { folder, id } = server.options;
  const copy = join(dirname(dirname(folder)), name, id);
  // Skip sockets, which cannot be copied. A killed server leaves the socket of its lock behind.
  cpSync(folder, copy, { recursive: true, filter: (path) => !statSync(path).isSocket() });
  return new MonitoredServer({ ...server.options, folder: copy });
}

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
import { pushAll } from '../../machines/arrays.js';
import { type Load, runAndClose } from '../cluster/closedLoop.js';
import { makeBenchFolder } from '../harness/processes.js';
import { formatNumber, type Print, tableLines } from '../table.js';
import { createMonitoredServers, findLeader, type MonitoredServer } from './monitoredServer.js';
import {
  caughtUpMs,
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
  const servers = await createMonitoredServers(join(makeBenchFolder(), 'filled'), 3);
  await fillServers(servers, keys, print);
  const missedTargets: string[] = [];
  for (const fault of faults) {
    const trial = await JoinTrial.start(servers, fault, keys);
    try {
      pushAll(missedTargets, await trial.join(print));
      if (fault === 'none') pushAll(missedTargets, await trial.snapshot(print));
    } finally {
      await trial.end();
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
  for (const server of runningServers) await server.compact(keys);
  for (const server of runningServers) await server.kill();
}

/** The load runs for this long at a time, and then checks whether it should stop. */
const loadStepMs = 200;

/** Throughput and latency of the writes in an interval. */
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

/** Returns the current time in ms since the Unix epoch, as in the servers' reports. */
function epochMs(): number {
  return performance.timeOrigin + performance.now();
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
/** The longest event-loop pause allowed: half of the minimum election timeout. */
const pauseMsMax = 100;

/** Two running servers under write load, and a third that joins them. */
export class JoinTrial {
  readonly #fault: InstallFault;
  readonly #leader: MonitoredServer;
  readonly #follower: MonitoredServer;
  readonly #joiner: MonitoredServer;
  readonly #load: Load;
  readonly #keyCount: number;

  /** Starts the first two of `filledServers` on copies of their folders. */
  static async start(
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
    return new JoinTrial(fault, [leader, follower, servers[2]!], load, keys);
  }

  private constructor(
    fault: InstallFault,
    [leader, follower, joiner]: readonly [MonitoredServer, MonitoredServer, MonitoredServer],
    load: Load,
    keys: number,
  ) {
    this.#fault = fault;
    this.#leader = leader;
    this.#follower = follower;
    this.#joiner = joiner;
    this.#load = load;
    this.#keyCount = keys;
  }

  async end(): Promise<void> {
    this.#load.close();
    for (const server of this.#servers) await server.kill();
  }

  /** Starts the third server under load. Prints the results, and returns the missed targets. */
  async join(print: Print): Promise<string[]> {
    const baseline = await writeDuring(this.#load, sleep(baselineMs));
    const startMs = epochMs();
    const joinPromise = this.#startJoiner();
    const statsUnderTest = await writeDuring(this.#load, joinPromise);
    const caughtUpAtMs = await joinPromise;
    const reports = this.#joiner.reports();
    const installedMs = firstMatchingReportMs(reports, ({ snapshotIndex }) => snapshotIndex > 0)!;
    print(`  A server joins, ${faultTexts[this.#fault]}:`);
    print(`    snapshot installed after ${formatNumber(installedMs - startMs)} ms`);
    print(`    caught up after ${formatNumber(caughtUpAtMs - startMs)} ms`);
    this.#printWrites(print, baseline, statsUnderTest);
    return this.#printPauses(print, [this.#leader, this.#follower], statsUnderTest);
  }

  /** Makes all servers take a snapshot under load. Prints results, and returns missed targets. */
  async snapshot(print: Print): Promise<string[]> {
    const baseline = await writeDuring(this.#load, sleep(baselineMs));
    const startMs = epochMs();
    const snapshots = Promise.all(this.#servers.map((server) => server.snapshot()));
    const statsUnderTest = await writeDuring(this.#load, snapshots);
    const completedAtMs = await snapshots;
    print('  All take a snapshot:');
    const rows = this.#servers.map((server, i) => {
      const rssBytes = peakMemoryWithin(server.reports(), baseline.fromMs, statsUnderTest.toMs);
      return [
        this.#roleOf(server),
        formatNumber(completedAtMs[i]! - startMs),
        formatNumber(server.snapshotBytes() / 1e6),
        formatNumber(rssBytes / 1e6),
        formatNumber(rssBytes / this.#keyCount),
      ];
    });
    const header = ['server', 'taken in ms', 'snapshot MB', 'memory MB', 'bytes per key'];
    for (const line of tableLines(header, rows)) print(`    ${line}`);
    this.#printWrites(print, baseline, statsUnderTest);
    return this.#printPauses(print, this.#servers, statsUnderTest);
  }

  /** Starts the joining server and injects the fault. Returns the Unix ms at which it caught up. */
  async #startJoiner(): Promise<number> {
    const joiner = this.#joiner;
    joiner.start();
    if (this.#fault !== 'none') {
      await this.#waitForHalfSnapshot();
      if (this.#fault === 'killed') {
        await joiner.kill();
        joiner.start();
      } else {
        joiner.signal('SIGSTOP');
        await sleep(suspendMs);
        joiner.signal('SIGCONT');
      }
    }
    return joiner.waitForReport('catching up', (reports) =>
      caughtUpMs(reports, this.#leader.reports()),
    );
  }

  async #waitForHalfSnapshot(): Promise<void> {
    const halfBytes = this.#leader.snapshotBytes() / 2;
    const { id } = this.#joiner.options;
    await this.#leader.waitForReport(`half a snapshot for ${id}`, (reports) => {
      const offset = reports.at(-1)?.status.followers[id]?.snapshotOffset ?? 0;
      return offset >= halfBytes || undefined;
    });
  }

  #printWrites(print: Print, baseline: WriteStats, statsUnderTest: WriteStats): void {
    const rows = [
      ['before', formatNumber(baseline.perSecond), formatNumber(baseline.p99Ms)],
      ['during', formatNumber(statsUnderTest.perSecond), formatNumber(statsUnderTest.p99Ms)],
    ];
    const header = [`SETs, ${writesInFlight} outstanding`, 'per second', 'p99 ms, at worst'];
    for (const line of tableLines(header, rows)) print(`    ${line}`);
  }

  #printPauses(
    print: Print,
    servers: readonly MonitoredServer[],
    statsUnderTest: WriteStats,
  ): string[] {
    const { fromMs, toMs } = statsUnderTest;
    const missedTargets: string[] = [];
    const rows = servers.map((server) => {
      const { p99Ms, longestMs, longestOnCpuMs } = loopDelaysWithin(server.reports(), fromMs, toMs);
      if (longestMs >= pauseMsMax) {
        missedTargets.push(`the ${this.#roleOf(server)} paused for ${formatNumber(longestMs)} ms`);
      }
      return [this.#roleOf(server), ...[p99Ms, longestMs, longestOnCpuMs].map(formatNumber)];
    });
    const header = ['event-loop delay, ms', 'p99', 'longest', 'longest on CPU'];
    for (const line of tableLines(header, rows)) print(`    ${line}`);
    if (!wasLeaderThroughout(this.#leader.reports(), fromMs, toMs))
      missedTargets.push('there was an election');
    return missedTargets;
  }

  get #servers(): readonly MonitoredServer[] {
    return [this.#leader, this.#follower, this.#joiner];
  }

  #roleOf(server: MonitoredServer): string {
    return server === this.#leader ? 'leader' : server === this.#joiner ? 'joiner' : 'follower';
  }
}

/** Returns a server on a copy of `server`'s folder, with automatic snapshots disabled. */
function withCopiedFolder(server: MonitoredServer, name: string): MonitoredServer {
  const { folder, id } = server.options;
  const copy = join(dirname(dirname(folder)), name, id);
  // Skip sockets, which cannot be copied. A killed server leaves the socket of its lock behind.
  cpSync(folder, copy, { recursive: true, filter: (path) => !statSync(path).isSocket() });
  const unlimited = Number.MAX_SAFE_INTEGER;
  const settings = { snapshotAfterBytes: unlimited, snapshotAfterEntries: unlimited };
  return server.withFolder(copy, settings);
}

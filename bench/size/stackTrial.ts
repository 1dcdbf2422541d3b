/** One trial of three servers at size: two that run, and one that joins them. */
import { cpSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { sleep } from '../../cli/polling.js';
import { formatNumber, tableLines } from '../table.js';
import {
  caughtUpMs,
  firstTimeWhen,
  ledThroughout,
  loopDelaysWithin,
  peakMemoryWithin,
} from './serverReports.js';
import { findLeader, type MonitoredServer } from './sizedCluster.js';
import { epochMs, SteadyWriter, type WriteStats } from './steadyWriter.js';

/** The fault that hits the joining server halfway through installing the snapshot. */
export type InstallFault = 'none' | 'stopped' | 'killed';

const faultTexts: Readonly<Record<InstallFault, string>> = {
  none: 'undisturbed',
  stopped: 'suspended for a second during the snapshot installation',
  killed: 'killed during the snapshot installation',
};

type Print = (line: string) => void;

const outstanding = 64;
/** Duration of the baseline measurement of writes. */
const baselineMs = 3_000;
const suspendMs = 1_000;
/** Half of the minimum election timeout. */
const pauseMsMax = 100;

/** Two running servers under write load, and a third that joins them. */
export class JoinTrial {
  readonly #fault: InstallFault;
  readonly #leader: MonitoredServer;
  readonly #follower: MonitoredServer;
  readonly #joiner: MonitoredServer;
  readonly #writer: SteadyWriter;
  readonly #keys: number;

  /** Starts the first two servers of `filled` on copies of their folders. */
  static async begin(
    filled: readonly MonitoredServer[],
    fault: InstallFault,
    keys: number,
  ): Promise<JoinTrial> {
    const servers = filled.map((server) => withCopiedFolder(server, fault));
    const running = servers.slice(0, 2);
    for (const server of running) server.start();
    const leader = await findLeader(running);
    const follower = running.find((server) => server !== leader)!;
    const writer = await SteadyWriter.open(leader.redisPort, outstanding, keys);
    return new JoinTrial(fault, [leader, follower, servers[2]!], writer, keys);
  }

  private constructor(
    fault: InstallFault,
    [leader, follower, joiner]: readonly [MonitoredServer, MonitoredServer, MonitoredServer],
    writer: SteadyWriter,
    keys: number,
  ) {
    this.#fault = fault;
    this.#leader = leader;
    this.#follower = follower;
    this.#joiner = joiner;
    this.#writer = writer;
    this.#keys = keys;
  }

  async end(): Promise<void> {
    this.#writer.close();
    for (const server of this.#servers) await server.kill();
  }

  /** Starts the third server under load. Prints the results, and returns the missed targets. */
  async join(print: Print): Promise<string[]> {
    const baseline = await this.#writer.writeDuring(sleep(baselineMs));
    let caughtUpAtMs = 0;
    const startMs = epochMs();
    const during = await this.#writer.writeDuring(
      this.#startJoiner().then((ms) => {
        caughtUpAtMs = ms;
      }),
    );
    const installedMs = firstTimeWhen(
      this.#joiner.reports(),
      ({ snapshotIndex }) => snapshotIndex > 0,
    )!;
    print(`  A server joins, ${faultTexts[this.#fault]}:`);
    print(`    snapshot installed after ${formatNumber(installedMs - startMs)} ms`);
    print(`    caught up after ${formatNumber(caughtUpAtMs - startMs)} ms`);
    this.#printWrites(print, baseline, during);
    return this.#printPauses(print, [this.#leader, this.#follower], during);
  }

  /**
   * Makes all servers take a snapshot under load. Prints the results, and returns the missed
   * targets.
   */
  async snapshot(print: Print): Promise<string[]> {
    const baseline = await this.#writer.writeDuring(sleep(baselineMs));
    const startMs = epochMs();
    const completedAtMs: number[] = [];
    const during = await this.#writer.writeDuring(
      Promise.all(
        this.#servers.map(async (server, i) => {
          completedAtMs[i] = await server.snapshot();
        }),
      ),
    );
    print('  All take a snapshot:');
    const rows = this.#servers.map((server, i) => {
      const rssBytes = peakMemoryWithin(server.reports(), baseline.fromMs, during.toMs);
      return [
        this.#roleOf(server),
        formatNumber(completedAtMs[i]! - startMs),
        formatNumber(server.snapshotBytes() / 1e6),
        formatNumber(rssBytes / 1e6),
        formatNumber(rssBytes / this.#keys),
      ];
    });
    const header = ['server', 'taken in ms', 'snapshot MB', 'memory MB', 'bytes per key'];
    for (const line of tableLines(header, rows)) print(`    ${line}`);
    this.#printWrites(print, baseline, during);
    return this.#printPauses(print, this.#servers, during);
  }

  /**
   * Starts the joining server and injects the fault. Returns when it caught up, in ms since the
   * Unix epoch.
   */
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

  #printWrites(print: Print, baseline: WriteStats, during: WriteStats): void {
    const rows = [
      ['before', formatNumber(baseline.perSecond), formatNumber(baseline.p99Ms)],
      ['during', formatNumber(during.perSecond), formatNumber(during.p99Ms)],
    ];
    const header = [`SETs, ${outstanding} outstanding`, 'per second', 'p99 ms, at worst'];
    for (const line of tableLines(header, rows)) print(`    ${line}`);
  }

  #printPauses(print: Print, servers: readonly MonitoredServer[], during: WriteStats): string[] {
    const { fromMs, toMs } = during;
    const missedTargets: string[] = [];
    const rows = servers.map((server) => {
      const {
        p99,
        longest,
        longestOnCpu: longestOwn,
      } = loopDelaysWithin(server.reports(), fromMs, toMs);
      if (longest >= pauseMsMax) {
        missedTargets.push(`the ${this.#roleOf(server)} paused for ${formatNumber(longest)} ms`);
      }
      return [this.#roleOf(server), ...[p99, longest, longestOwn].map(formatNumber)];
    });
    const header = ['event-loop delay, ms', 'p99', 'longest', 'longest on CPU'];
    for (const line of tableLines(header, rows)) print(`    ${line}`);
    if (!ledThroughout(this.#leader.reports(), fromMs, toMs))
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
  cpSync(folder, copy, { recursive: true });
  const unlimited = Number.MAX_SAFE_INTEGER;
  return server.withFolder(copy, {
    snapshotAfterBytes: unlimited,
    snapshotAfterEntries: unlimited,
  });
}

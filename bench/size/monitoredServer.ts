/** Controls the server processes of the size benchmarks, and reads their reports. */
import { readdirSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { parseSnapshotFileName } from '../../actors/store/wal/walSnapshotName.js';
import { freePorts } from '../../cli/freePorts.js';
import type { ManagedProcess } from '../../cli/managedProcess.js';
import { waitFor } from '../../cli/polling.js';
import { maxOf } from '../../machines/basics/arrays.js';
import type { Settings } from '../../machines/state/settings.js';
import { bootstrapGroupFolder } from '../../services/platform/host/nodeDataFolder.js';
import type { KvServerOptions } from '../../services/platform/host/serverOptions.js';
import { withClient } from '../cluster/respLoad.js';
import { ClusterPoller } from '../harness/clusterPolling.js';
import { spawnNode } from '../harness/processes.js';
import {
  epochMs,
  firstMatchingReportMs,
  parseReports,
  type ServerReport,
} from './serverReports.js';

const serverPath = fileURLToPath(new URL('./reportingServerMain.js', import.meta.url));
const waitTimeoutMs = 120_000;

/** The settings that turn automatic snapshots off. */
export const noSnapshots = {
  snapshotAfterBytes: Number.MAX_SAFE_INTEGER,
  snapshotAfterEntries: Number.MAX_SAFE_INTEGER,
};

export class MonitoredServer {
  readonly options: KvServerOptions;
  #process: ManagedProcess | undefined;
  #startCount = 0;
  /** When the process was last started, in ms since the Unix epoch. */
  startedMs = 0;

  constructor(options: KvServerOptions) {
    this.options = options;
  }

  get redisPort(): number {
    return this.options.redisPort;
  }

  async bootstrap(): Promise<void> {
    await promisify(bootstrapGroupFolder)(this.options);
  }

  start(): void {
    this.startedMs = epochMs();
    const logPath = `${this.options.folder}.log${++this.#startCount}`;
    this.#process = spawnNode([serverPath, JSON.stringify(this.options)], logPath);
  }

  /** Returns the reports that the process has printed since it was last started. */
  reports(): ServerReport[] {
    return parseReports(this.#process?.output() ?? '');
  }

  /** Polls the process's reports until `check` returns a value. Throws if the process exits. */
  waitForReport<T>(
    description: string,
    check: (reports: readonly ServerReport[]) => T | undefined,
  ): Promise<T> {
    return waitFor(`${description} at ${this.options.id}`, waitTimeoutMs, () => {
      this.#process?.assertRunning();
      return check(this.reports());
    });
  }

  /** Waits for a report whose status matches, and returns the time of that report. */
  waitForStatus(description: string, matches: (status: ServerReport['status']) => boolean) {
    return this.waitForReport(description, (reports) => firstMatchingReportMs(reports, matches));
  }

  /** Takes a snapshot, and returns the time at which it completed, in ms since the Unix epoch. */
  async snapshot(): Promise<number> {
    const targetIndex = this.reports().at(-1)!.status.lastApplied;
    await withClient(this.redisPort, (client) => client.command('RAFTCHART', 'SNAPSHOT'));
    return this.waitForStatus('a snapshot', ({ snapshotIndex }) => snapshotIndex >= targetIndex);
  }

  /** Takes a snapshot once the whole log is applied, and waits for log compaction. */
  async compact(): Promise<void> {
    const earlierCount = this.reports().length;
    await this.waitForReport('all entries to be applied', (reports) =>
      firstMatchingReportMs(reports.slice(earlierCount), (it) => it.lastApplied === it.lastIndex),
    );
    await this.snapshot();
    await this.waitForStatus('a compacted log', ({ baseIndex }) => baseIndex > 0);
  }

  /** Returns the size of the largest snapshot file in the folder, or 0. */
  snapshotBytes(): number {
    const { folder } = this.options;
    const names = readdirSync(folder).filter((name) => parseSnapshotFileName(name) !== undefined);
    return maxOf([0, ...names.map((name) => statSync(join(folder, name)).size)]);
  }

  signal(signal: 'SIGSTOP' | 'SIGCONT'): void {
    this.#process!.signal(signal);
  }

  /** Sends SIGKILL, and resolves when the process has exited. */
  async kill(): Promise<void> {
    const child = this.#process;
    this.#process = undefined;
    await child?.kill();
  }
}

/** Returns the leader, once there is one and all servers have applied its log. */
export async function findLeader(servers: readonly MonitoredServer[]): Promise<MonitoredServer> {
  const statuses = async () =>
    servers.map((server) => {
      const status = server.reports().at(-1)?.status;
      return status && { ...status, leaderId: status.leaderId ?? null };
    });
  const { id } = await new ClusterPoller(statuses, waitTimeoutMs).converged();
  return servers.find(({ options }) => options.id === id)!;
}

/** Creates the servers s1, s2... of one cluster, with free ports and folders under `folder`. */
export async function createMonitoredServers(
  folder: string,
  count: number,
  settings: Partial<Settings> = {},
): Promise<MonitoredServer[]> {
  const ports = await freePorts(2 * count);
  const ids = Array.from({ length: count }, (_, i) => `s${i + 1}`);
  const servers = Object.fromEntries(ids.map((id, i) => [id, `127.0.0.1:${ports[i]}`]));
  return ids.map((id, i) => {
    const serverOptions = { id, folder: join(folder, id), redisPort: ports[count + i]! };
    return new MonitoredServer({ ...serverOptions, cluster: 'size', servers, settings });
  });
}

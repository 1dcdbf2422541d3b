/** Three server processes under a memory cap, each with a probe of its event loop. */
import { existsSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { compiledMainPath, type ManagedProcess } from '../../cli/managedProcess.js';
import { waitFor } from '../../cli/polling.js';
import { maxOf } from '../../machines/basics/arrays.js';
import { nodeOptions } from '../../services/platform/host/nodeProcessFlags.js';
import type { ClusterLayout } from '../harness/clusterLayout.js';
import type { ClusterStatus, ServerStatus } from '../harness/clusterPolling.js';
import { ProcessCluster, type ServerIndex, serverIdOf } from '../harness/processCluster.js';
import { spawnLogged } from '../harness/processes.js';
import type { ProbeReport } from './probe.js';

/** What a process may allocate, as `ulimit -d` counts it. Beyond it, the process dies. */
export const memoryCapBytes = 1536 * 1024 * 1024;
const probeTimeoutMs = 60_000;

export abstract class CappedCluster extends ProcessCluster {
  readonly layout: ClusterLayout;
  protected readonly folder: string;

  constructor(folder: string, layout: ClusterLayout) {
    super(layout.redisPorts);
    this.layout = layout;
    this.folder = folder;
  }

  /** Returns a server's program and arguments. */
  protected abstract programOf(server: ServerIndex): readonly string[];

  protected override spawn(server: ServerIndex): ManagedProcess {
    const probe = new URL('probe.js', import.meta.url);
    probe.searchParams.set('folder', this.folder);
    const capped = ['sh', '-c', `ulimit -d ${memoryCapBytes / 1024} && exec "$@"`, 'sh'];
    const node = [process.execPath, ...nodeOptions, `--import=${probe.href}`];
    const logPath = join(this.folder, `${serverIdOf(server)}.log`);
    const env = { ...process.env, NODE_ENV: 'production' };
    return spawnLogged([...capped, ...node, ...this.programOf(server)], logPath, env);
  }

  /** Returns the worst figures of all servers since the last call. Rejects if a server has died. */
  async probe(): Promise<ProbeReport> {
    const reports = await Promise.all(this.members.map((server) => this.#probeServer(server)));
    return {
      blockMs: maxOf(reports.map(({ blockMs }) => blockMs)),
      residentBytes: maxOf(reports.map(({ residentBytes }) => residentBytes)),
    };
  }

  /** Returns the end of each server's log. */
  lastLines(): string {
    return this.members.map((server) => this.processOf(server)!.lastLines(10)).join('\n');
  }

  #probeServer(server: ServerIndex): Promise<ProbeReport> {
    const child = this.processOf(server)!;
    const path = join(this.folder, `${child.pid}.json`);
    rmSync(path, { force: true });
    child.signal('SIGUSR2');
    const description = () => `the probe of ${serverIdOf(server)}`;
    return waitFor(description, probeTimeoutMs, () => {
      child.assertRunning();
      return existsSync(path) ? (JSON.parse(readFileSync(path, 'utf8')) as ProbeReport) : undefined;
    });
  }
}

/** Servers of the key-value store. */
export class StoreCluster extends CappedCluster {
  readonly #maxmemory: string;

  constructor(folder: string, layout: ClusterLayout, maxmemory: string) {
    super(folder, layout);
    this.#maxmemory = maxmemory;
  }

  protected override programOf(server: ServerIndex): readonly string[] {
    return [
      compiledMainPath,
      'serve',
      '--bootstrap',
      ...this.layout.serverArgs(server, this.folder),
      `--servers=${this.layout.members.join()}`,
      `--maxmemory=${this.#maxmemory}`,
    ];
  }
}

/** Servers of replicated actors. They report their status over HTTP, on their client ports. */
export class ActorCluster extends CappedCluster {
  protected override programOf(server: ServerIndex): readonly string[] {
    const program = fileURLToPath(new URL('actorServer.js', import.meta.url));
    const statusPort = String(this.clientPorts[server]);
    return [program, serverIdOf(server), this.folder, statusPort, ...this.layout.members];
  }

  protected override fetchStatuses(): Promise<ClusterStatus> {
    const statusAt = (port: number) =>
      fetch(`http://127.0.0.1:${port}`, { signal: AbortSignal.timeout(5_000) })
        .then((response) => response.json() as Promise<ServerStatus>)
        .catch(() => undefined);
    return Promise.all(this.memberPorts.map(statusAt));
  }
}

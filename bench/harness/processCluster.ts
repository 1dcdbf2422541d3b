/** Base class of the benchmarks' clusters: starts, kills and suspends one process per server. */

import type { ManagedProcess } from '../../cli/managedProcess.js';
import {
  ClusterPoller,
  type ClusterStatus,
  fetchStatus,
  type ServerStatus,
} from './clusterPolling.js';

/** Timeout for electing a leader or catching up after a fault, in ms. */
const recoveryTimeoutMs = 60_000;
/** Under load, a server at most this many entries behind the leader counts as caught up. */
const lagEntriesMax = 8;

/** Identifies a server of a cluster; the first is 0. */
export type ServerIndex = number;

/** A cluster of server processes. Methods that wait reject if a member exits unexpectedly. */
export abstract class ProcessCluster {
  /** The port on which each server accepts clients, by server index. */
  readonly clientPorts: readonly number[];
  /** The servers that were started and not killed. */
  readonly #processes = new Map<ServerIndex, ManagedProcess>();
  readonly #poller = new ClusterPoller(() => {
    for (const server of this.members) this.#processes.get(server)?.assertRunning();
    return this.fetchStatuses();
  }, recoveryTimeoutMs);

  constructor(clientPorts: readonly number[]) {
    this.clientPorts = clientPorts;
  }

  protected abstract spawn(server: ServerIndex, bootstrap: boolean): ManagedProcess;

  /** Fetches the status of each raftchart member. Other systems override this method. */
  protected fetchStatuses(): Promise<ClusterStatus> {
    return Promise.all(this.memberPorts.map(fetchStatus));
  }

  /** The servers that were started and have not been killed since. */
  get running(): readonly ServerIndex[] {
    return [...this.#processes.keys()];
  }

  get pids(): readonly number[] {
    return [...this.#processes.values()].map(({ pid }) => pid!);
  }

  pidOf(server: ServerIndex): number {
    return this.#processes.get(server)!.pid!;
  }

  /** The servers in the cluster's configuration. */
  get members(): readonly ServerIndex[] {
    return [...this.clientPorts.keys()];
  }

  get memberPorts(): readonly number[] {
    return this.members.map((server) => this.clientPorts[server]!);
  }

  otherMembers(server: ServerIndex): ServerIndex[] {
    return this.members.filter((other) => other !== server);
  }

  /** Starts all members, and resolves when they follow one leader. */
  async startAll({ bootstrap = false } = {}): Promise<void> {
    for (const server of this.members) this.start(server, bootstrap);
    await this.waitUntilCaughtUp();
  }

  start(server: ServerIndex, bootstrap = false): void {
    this.#processes.set(server, this.spawn(server, bootstrap));
  }

  /** Sends a signal, and resolves when the process has exited. */
  async kill(server: ServerIndex, signal: NodeJS.Signals = 'SIGKILL'): Promise<void> {
    const child = this.#processes.get(server);
    this.#processes.delete(server);
    await child?.kill(signal);
  }

  async killAll(): Promise<void> {
    await Promise.all([...this.#processes.keys()].map((server) => this.kill(server)));
  }

  async restart(server: ServerIndex): Promise<void> {
    await this.kill(server);
    this.start(server);
  }

  /** Freezes a server with SIGSTOP, like a machine that hangs, until {@link resume}. */
  suspend(server: ServerIndex): void {
    this.#processes.get(server)!.signal('SIGSTOP');
  }

  resume(server: ServerIndex): void {
    this.#processes.get(server)!.signal('SIGCONT');
  }

  /** Returns a server's process, which may have exited on its own. */
  protected processOf(server: ServerIndex): ManagedProcess | undefined {
    return this.#processes.get(server);
  }

  /** Waits until a majority follows one leader, and returns the leader's status. */
  leader(): Promise<ServerStatus> {
    return this.#poller.leader();
  }

  async leaderPort(): Promise<number> {
    return this.clientPorts[serverIndexOf((await this.leader()).id)]!;
  }

  /** Waits until all members have caught up with one leader, and returns the leader's status. */
  waitUntilCaughtUp(): Promise<ServerStatus> {
    return this.#poller.caughtUp(lagEntriesMax);
  }

  /** Waits until all logs are equally long and fully applied, and returns the leader's status. */
  waitUntilConverged(): Promise<ServerStatus> {
    return this.#poller.converged();
  }
}

/** Bootstraps `cluster`, runs `use`, and kills all servers afterwards, even on failure. */
export async function withCluster<T>(cluster: ProcessCluster, use: () => Promise<T>): Promise<T> {
  try {
    await cluster.startAll({ bootstrap: true });
    return await use();
  } finally {
    await cluster.killAll();
  }
}

/** Returns the index for a server id: `s1` gives 0. */
export function serverIndexOf(id: string): ServerIndex {
  return Number(id.slice(1)) - 1;
}

/** Returns the server id for an index: 0 gives `s1`. */
export function serverIdOf(server: ServerIndex): string {
  return `s${server + 1}`;
}

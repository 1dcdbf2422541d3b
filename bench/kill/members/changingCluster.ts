/** A raftchart cluster whose membership changes. Servers start with the commands a user runs. */
import { join } from 'node:path';
import { freePorts } from '../../../cli/freePorts.js';
import type { ManagedProcess } from '../../../cli/managedProcess.js';
import { waitFor } from '../../../cli/polling.js';
import { pushAll } from '../../../machines/basics/arrays.js';
import { ClusterLayout, serverArgs } from '../../harness/clusterLayout.js';
import { fetchStatus } from '../../harness/clusterPolling.js';
import { ProcessCluster, type ServerIndex, serverIdOf } from '../../harness/processCluster.js';
import { spawnRaftchart } from '../../harness/processes.js';

/** Number of members at the start, and again after each cycle of membership changes. */
export const initialMemberCount = 3;

/** How long to wait for a new server to start listening, or for a removed server to exit. */
const processTimeoutMs = 60_000;

export class ChangingCluster extends ProcessCluster {
  readonly name = 'changing';
  /** The Raft addresses of the initial members. Native clients are given only these addresses. */
  readonly addresses: readonly string[];
  readonly #folder: string;
  readonly #clientPorts: number[];
  readonly #raftPorts: number[];
  /** Each server's own command-line arguments, by index. A restart uses them again. */
  readonly #serverArgs: string[][] = [];
  /** The servers that should be running, including those that are joining or being removed. */
  readonly #runningServers = new Set<ServerIndex>();
  #members: readonly ServerIndex[] = [];
  #lastRestart = Promise.resolve();

  /** Reserves ports but starts nothing. Data and logs go under `folder`. */
  static async create(folder: string): Promise<ChangingCluster> {
    return new ChangingCluster(folder, await ClusterLayout.reserve(initialMemberCount));
  }

  private constructor(folder: string, layout: ClusterLayout) {
    const clientPorts = [...layout.redisPorts];
    super(clientPorts);
    this.#folder = folder;
    this.#clientPorts = clientPorts;
    this.#raftPorts = layout.servers.map(({ raftPort }) => raftPort);
    this.#members = [...clientPorts.keys()];
    this.addresses = layout.raftAddresses;
    this.#serverArgs = this.#members.map(() => [`--servers=${layout.members.join()}`]);
  }

  override get members(): readonly ServerIndex[] {
    return this.#members;
  }

  override get running(): readonly ServerIndex[] {
    return [...this.#runningServers];
  }

  addressOf(server: ServerIndex): string {
    return `127.0.0.1:${this.#raftPorts[server]}`;
  }

  override start(server: ServerIndex, bootstrap = false): void {
    this.#runningServers.add(server);
    super.start(server, bootstrap);
  }

  override async restart(server: ServerIndex): Promise<void> {
    const restart = super.restart(server);
    this.#lastRestart = restart;
    await restart;
  }

  /** Starts new servers, which then wait to be added. */
  async startJoiningServers(count: number): Promise<readonly ServerIndex[]> {
    const members = this.#members.map((member) => this.addressOf(member)).join(',');
    const firstNewServer = this.#clientPorts.length;
    const ports = await freePorts(count * 2);
    pushAll(this.#clientPorts, ports.slice(0, count));
    pushAll(this.#raftPorts, ports.slice(count));
    const newServers = Array.from({ length: count }, (_, i) => firstNewServer + i);
    for (const server of newServers) {
      this.#serverArgs[server] = [`--join=${members}`, `--listen=${this.addressOf(server)}`];
      this.start(server);
    }
    await Promise.all(newServers.map((server) => this.#waitUntilListening(server)));
    return newServers;
  }

  /** Records the membership after a completed change. */
  setMembers(members: readonly ServerIndex[]): void {
    this.#members = members;
  }

  /** Resolves when a removed server has exited on its own, with exit code 0. Rejects otherwise. */
  async waitForExit(server: ServerIndex): Promise<void> {
    // Remove the server from `#runningServers` twice: now, and after any restart in progress, which
    // would add it again. A restarted server learns by itself that it was removed from the cluster.
    this.#runningServers.delete(server);
    await this.#lastRestart;
    this.#runningServers.delete(server);
    const child = this.processOf(server)!;
    const exitCode = await waitFor(
      `the exit of removed server ${serverIdOf(server)}`,
      processTimeoutMs,
      () => child.exitStatus,
    );
    const lastLine = child.lastLines(1);
    if (exitCode === 0 && lastLine.includes('was removed from its cluster')) return;
    throw new Error(`${serverIdOf(server)} was removed, and ended with ${exitCode}: ${lastLine}`);
  }

  protected override spawn(server: ServerIndex, bootstrap: boolean): ManagedProcess {
    const id = serverIdOf(server);
    const args = [
      'serve',
      ...serverArgs(server, this.#folder, this.#clientPorts[server]!),
      `--cluster=${this.name}`,
      ...this.#serverArgs[server]!,
      ...(bootstrap ? ['--bootstrap'] : []),
    ];
    return spawnRaftchart(args, join(this.#folder, `${id}.log`));
  }

  /** Waits until a joining server listens. Restarts it if it exits because no member responded. */
  async #waitUntilListening(server: ServerIndex): Promise<void> {
    await waitFor(`${serverIdOf(server)} listening`, processTimeoutMs, () => {
      if (this.processOf(server)?.isRunning === false) this.start(server);
      return fetchStatus(this.#clientPorts[server]!);
    });
  }
}

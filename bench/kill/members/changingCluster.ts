/**
 * A raftchart cluster whose membership changes. Each server is started as a user would start it.
 */
import { join } from 'node:path';
import { fetchStatus } from '../../../cli/cluster/clusterPolling.js';
import { freePorts } from '../../../cli/freePorts.js';
import type { ManagedProcess } from '../../../cli/managedProcess.js';
import { waitFor } from '../../../cli/polling.js';
import { spawnRaftchart } from '../../benchProcess.js';
import { idOf, KillableServers, type ServerNumber } from '../killableServers.js';
import { foundersCount } from './memberSteps.js';

/** Timeout for a new server to listen, and for a removed one to exit. */
const lifeMsMax = 60_000;

export class ChangingCluster extends KillableServers {
  readonly name = 'changing';
  /** The Raft addresses of the initial members. Native clients are given no others. */
  readonly addresses: readonly string[];
  readonly #folder: string;
  readonly #clientPorts: number[];
  readonly #raftPorts: number[];
  /** Each server's own arguments, by server index, reused when it restarts. */
  readonly #words: string[][] = [];
  /** Includes servers that are not members yet, or are being removed. */
  readonly #running = new Set<ServerNumber>();
  #members: readonly ServerNumber[] = [];
  #restart = Promise.resolve();

  /** Reserves ports but starts nothing. Data and logs go under `folder`. */
  static async create(folder: string): Promise<ChangingCluster> {
    const ports = await freePorts(foundersCount * 2);
    return new ChangingCluster(folder, ports.slice(foundersCount), ports.slice(0, foundersCount));
  }

  private constructor(folder: string, clientPorts: number[], raftPorts: number[]) {
    super(clientPorts);
    this.#folder = folder;
    this.#clientPorts = clientPorts;
    this.#raftPorts = raftPorts;
    this.#members = [...clientPorts.keys()];
    this.addresses = this.#members.map((server) => this.addressOf(server));
    const servers = this.#members.map((server) => `${idOf(server)}=${this.addressOf(server)}`);
    this.#words = this.#members.map(() => [`--servers=${servers.join(',')}`]);
  }

  override get members(): readonly ServerNumber[] {
    return this.#members;
  }

  override get running(): readonly ServerNumber[] {
    return [...this.#running];
  }

  addressOf(server: ServerNumber): string {
    return `127.0.0.1:${this.#raftPorts[server]}`;
  }

  override start(server: ServerNumber, bootstrap = false): void {
    this.#running.add(server);
    super.start(server, bootstrap);
  }

  override async restart(server: ServerNumber): Promise<void> {
    const restart = super.restart(server);
    this.#restart = restart;
    await restart;
  }

  /** Starts new servers, which then wait to be added. */
  async join(count: number): Promise<readonly ServerNumber[]> {
    const known = this.#members.map((member) => this.addressOf(member)).join(',');
    const first = this.#clientPorts.length;
    const ports = await freePorts(count * 2);
    this.#clientPorts.push(...ports.slice(0, count));
    this.#raftPorts.push(...ports.slice(count));
    const newcomers = Array.from({ length: count }, (_, i) => first + i);
    for (const server of newcomers) {
      this.#words[server] = [`--join=${known}`, `--listen=${this.addressOf(server)}`];
      this.start(server);
    }
    await Promise.all(newcomers.map((server) => this.#listens(server)));
    return newcomers;
  }

  /** Records the membership after a completed change. */
  changed(members: readonly ServerNumber[]): void {
    this.#members = members;
  }

  /** Resolves when a removed server has exited on its own, with exit code 0. Rejects otherwise. */
  async left(server: ServerNumber): Promise<void> {
    // A restart in progress adds the server to the set again; it learns of its removal after the
    // restart.
    this.#running.delete(server);
    await this.#restart;
    this.#running.delete(server);
    const process = this.processOf(server)!;
    const exitCode = await waitFor(
      `the exit of removed server ${idOf(server)}`,
      lifeMsMax,
      () => process.exitStatus,
    );
    const last = process.lastLines(1);
    if (exitCode === 0 && last.includes('was removed from its cluster')) return;
    throw new Error(`${idOf(server)} was removed, and ended with ${exitCode}: ${last}`);
  }

  protected override spawn(server: ServerNumber, bootstrap: boolean): ManagedProcess {
    const id = idOf(server);
    const words = [
      'serve',
      `--id=${id}`,
      `--cluster=${this.name}`,
      `--redis=127.0.0.1:${this.#clientPorts[server]}`,
      `--data=${join(this.#folder, id)}`,
      ...this.#words[server]!,
      ...(bootstrap ? ['--bootstrap'] : []),
    ];
    return spawnRaftchart(words, join(this.#folder, `${id}.log`));
  }

  /**
   * A joining server exits if it reaches no member, which the kills can cause, so it is restarted.
   */
  async #listens(server: ServerNumber): Promise<void> {
    await waitFor(`${idOf(server)} listening`, lifeMsMax, () => {
      if (this.processOf(server)?.isRunning === false) this.start(server);
      return fetchStatus(this.#clientPorts[server]!);
    });
  }
}

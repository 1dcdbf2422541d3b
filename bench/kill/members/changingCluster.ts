/** A cluster whose members change: each server is a process, started as a user would start it. */
import { join } from 'node:path';
import { fetchStatus } from '../../../cli/cluster/clusterPolling.js';
import { freePorts } from '../../../cli/freePorts.js';
import type { ManagedProcess } from '../../../cli/managedProcess.js';
import { waitFor } from '../../../cli/polling.js';
import { spawnRaftchart } from '../../benchProcess.js';
import { idOf, KillableServers, type ServerNumber } from '../killableServers.js';
import { foundersCount } from './memberSteps.js';

/** A server that is started listens by then, and one that was removed has ended, ms. */
const lifeMsMax = 60_000;

export class ChangingCluster extends KillableServers {
  readonly name = 'changing';
  /** Where the founders hear each other, and native clients: these are told of nobody else. */
  readonly addresses: readonly string[];
  readonly #folder: string;
  readonly #clientPorts: number[];
  readonly #raftPorts: number[];
  /** What each was started with, by number: it is started with the same again. */
  readonly #words: string[][] = [];
  /** Everybody who runs: also those that are not members yet, or not any more. */
  readonly #running = new Set<ServerNumber>();
  #members: readonly ServerNumber[] = [];
  #restart = Promise.resolve();

  /** Servers that are not started yet, on free ports, with data and logs under `folder`. */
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

  /** Starts new servers, which wait to be added. */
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

  /** A change is done: these belong to the cluster. */
  changed(members: readonly ServerNumber[]): void {
    this.#members = members;
  }

  /** Answers when a server that was removed has ended by itself; rejects otherwise. */
  async left(server: ServerNumber): Promise<void> {
    // Whoever is killed at that moment is started once more, and hears of it then.
    this.#running.delete(server);
    await this.#restart;
    this.#running.delete(server);
    const process = this.processOf(server)!;
    const exitCode = await waitFor(
      `the end of ${idOf(server)}, which was removed`,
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

  /** Whoever finds nobody to join ends, and is started again: servers are killed meanwhile. */
  async #listens(server: ServerNumber): Promise<void> {
    await waitFor(`${idOf(server)} listening`, lifeMsMax, () => {
      if (this.processOf(server)?.isRunning === false) this.start(server);
      return fetchStatus(this.#clientPorts[server]!);
    });
  }
}

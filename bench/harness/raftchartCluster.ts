/** A raftchart cluster of three `serve` processes on this machine. */
import { join } from 'node:path';
import { freePorts } from '../../cli/freePorts.js';
import type { ManagedProcess } from '../../cli/managedProcess.js';
import { ClusterLayout } from './clusterLayout.js';
import { ProcessCluster, type ServerIndex, serverIdOf } from './processCluster.js';
import { spawnRaftchart } from './processes.js';

const serverCount = 3;

export class RaftchartCluster extends ProcessCluster {
  readonly name = 'killed';
  /** The servers' Raft addresses. Native clients connect to the same addresses. */
  readonly addresses: readonly string[];
  /** The addresses in `--servers`. They differ from `addresses` if relays are in between. */
  advertisedAddresses: readonly string[];
  /** Number of Raft groups. Every process hosts a server of each group. */
  readonly groups: number;
  /** The ports of `--http`, by server index. Empty unless {@link enableHttp} was called. */
  httpPorts: readonly number[] = [];
  /** Further arguments of `serve`, for the servers that start from now on. */
  extraArgs: readonly string[] = [];
  /** The command line of another release, for the servers that start from now on. */
  mainPath: string | undefined;
  readonly #layout: ClusterLayout;
  readonly #folder: string;
  readonly #nodeArgs: readonly string[];

  /** Reserves ports but starts nothing. Data and logs go under `folder`. */
  static async create(
    folder: string,
    nodeArgs: readonly string[] = [],
    groups = 1,
  ): Promise<RaftchartCluster> {
    const layout = await ClusterLayout.reserve(serverCount, groups);
    return new RaftchartCluster(folder, layout, nodeArgs, groups);
  }

  private constructor(
    folder: string,
    layout: ClusterLayout,
    nodeArgs: readonly string[],
    groups: number,
  ) {
    super(layout.redisPorts);
    this.#layout = layout;
    this.#folder = folder;
    this.#nodeArgs = nodeArgs;
    this.groups = groups;
    this.addresses = layout.raftAddresses;
    this.advertisedAddresses = this.addresses;
  }

  /** Gives `--http` to the servers that start from now on. */
  async enableHttp(): Promise<void> {
    this.httpPorts = await freePorts(serverCount);
  }

  protected override spawn(server: ServerIndex, bootstrap: boolean): ManagedProcess {
    const id = serverIdOf(server);
    const args = [
      'serve',
      ...this.#layout.serverArgs(server, this.#folder, this.extraArgs),
      `--servers=${this.advertisedAddresses.map((it, n) => `${serverIdOf(n)}=${it}`).join()}`,
      ...(this.advertisedAddresses === this.addresses
        ? []
        : [`--listen=${this.addresses[server]}`]),
      `--cluster=${this.name}`,
      ...this.extraArgs,
      ...(this.httpPorts.length > 0 ? [`--http=127.0.0.1:${this.httpPorts[server]}`] : []),
      ...(bootstrap ? ['--bootstrap', `--groups=${this.groups}`] : []),
    ];
    return spawnRaftchart(args, join(this.#folder, `${id}.log`), this.#nodeArgs, this.mainPath);
  }
}

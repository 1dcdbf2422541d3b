/** A raftchart cluster of three `serve` processes on this machine. */
import { join } from 'node:path';
import { groupPort } from '../../cli/cluster/client/groupPorts.js';
import { freeBasePort, freePorts } from '../../cli/freePorts.js';
import type { ManagedProcess } from '../../cli/managedProcess.js';
import { ProcessCluster, type ServerIndex, serverIdOf } from './processCluster.js';
import { spawnRaftchart } from './processes.js';

const serverCount = 3;

export class RaftchartCluster extends ProcessCluster {
  readonly name = 'killed';
  /** The servers' Raft addresses. Native clients connect to the same addresses. */
  readonly addresses: readonly string[];
  /** Number of Raft groups. Every process hosts a server of each group. */
  readonly groups: number;
  /** The ports of `--http`, by server index. Empty unless {@link enableHttp} was called. */
  httpPorts: readonly number[] = [];
  readonly #folder: string;
  readonly #nodeArgs: readonly string[];

  /** Reserves ports but starts nothing. Data and logs go under `folder`. */
  static async create(
    folder: string,
    nodeArgs: readonly string[] = [],
    groups = 1,
  ): Promise<RaftchartCluster> {
    const redisPorts = await freePorts(serverCount);
    const groupOffsets = Array.from({ length: groups }, (_, i) => groupPort(0, i + 1));
    const raftPorts = await Promise.all(redisPorts.map(() => freeBasePort(groupOffsets)));
    return new RaftchartCluster(folder, redisPorts, raftPorts, nodeArgs, groups);
  }

  private constructor(
    folder: string,
    redisPorts: readonly number[],
    raftPorts: readonly number[],
    nodeArgs: readonly string[],
    groups: number,
  ) {
    super(redisPorts);
    this.#folder = folder;
    this.#nodeArgs = nodeArgs;
    this.groups = groups;
    this.addresses = raftPorts.map((port) => `127.0.0.1:${port}`);
  }

  /** Gives `--http` to the servers that start from now on. */
  async enableHttp(): Promise<void> {
    this.httpPorts = await freePorts(serverCount);
  }

  protected override spawn(server: ServerIndex, bootstrap: boolean): ManagedProcess {
    const id = serverIdOf(server);
    const servers = this.addresses.map((address, i) => `${serverIdOf(i)}=${address}`);
    const args = [
      'serve',
      `--id=${id}`,
      `--servers=${servers.join(',')}`,
      `--cluster=${this.name}`,
      `--redis=127.0.0.1:${this.clientPorts[server]}`,
      `--data=${join(this.#folder, id)}`,
      ...(this.httpPorts.length > 0 ? [`--http=127.0.0.1:${this.httpPorts[server]}`] : []),
      ...(bootstrap ? ['--bootstrap', `--groups=${this.groups}`] : []),
    ];
    return spawnRaftchart(args, join(this.#folder, `${id}.log`), this.#nodeArgs);
  }
}

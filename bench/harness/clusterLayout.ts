/**
 * The ids and loopback addresses of a cluster of `raftchart serve` processes, and the arguments
 * that follow from them. The clusters of benchmarks and of end-to-end tests all start from it.
 */
import { join } from 'node:path';
import { groupPort } from '../../cli/cluster/client/groupPorts.js';
import { freeBasePort } from '../../cli/freePorts.js';
import { ClusterPoller, fetchStatus } from './clusterPolling.js';
import { type ServerIndex, serverIdOf } from './processCluster.js';

export interface ServerLayout {
  readonly id: string;
  readonly redisPort: number;
  /** The Raft port of the first group. */
  readonly raftPort: number;
}

export class ClusterLayout {
  readonly servers: readonly ServerLayout[];

  /** Reserves the ports of servers that host up to `groupCount` groups each. */
  static async reserve(serverCount: number, groupCount = 1): Promise<ClusterLayout> {
    const indexes = Array.from({ length: serverCount }, (_, server) => server);
    const groups = Array.from({ length: groupCount }, (_, group) => group + 1);
    const redisPort = await freeBasePort(indexes);
    const raftPort = await freeBasePort(
      groups.flatMap((group) => indexes.map((server) => groupPort(server, group))),
    );
    return new ClusterLayout(
      indexes.map((i) => ({ id: serverIdOf(i), redisPort: redisPort + i, raftPort: raftPort + i })),
    );
  }

  private constructor(servers: readonly ServerLayout[]) {
    this.servers = servers;
  }

  /** The Redis ports, which are consecutive. */
  get redisPorts(): readonly number[] {
    return this.servers.map(({ redisPort }) => redisPort);
  }

  get raftAddresses(): readonly string[] {
    return this.servers.map(({ raftPort }) => `127.0.0.1:${raftPort}`);
  }

  /** Each server's entry for `--servers`. */
  get members(): readonly string[] {
    return this.raftAddresses.map((address, server) => `${serverIdOf(server)}=${address}`);
  }

  /** The value of `--connect` that names all servers. */
  get connect(): string {
    return this.redisPorts.map((port) => `127.0.0.1:${port}`).join();
  }

  /** Returns {@link serverArgs} for a server whose data is below `folder`. */
  serverArgs(server: ServerIndex, folder: string, flags: readonly string[] = []): string[] {
    return serverArgs(server, folder, this.servers[server]!.redisPort, flags);
  }

  /** Returns a poller. It treats the servers that `isPolled` rejects as down. */
  poller(timeoutMs: number, isPolled = (_id: string): boolean => true): ClusterPoller {
    const statusOf = async ({ id, redisPort }: ServerLayout) =>
      isPolled(id) ? fetchStatus(redisPort) : undefined;
    return new ClusterPoller(() => Promise.all(this.servers.map(statusOf)), timeoutMs);
  }
}

/** Returns `--id` and `--data` of a server whose data is below `folder`. */
export function identityArgs(server: ServerIndex, folder: string): string[] {
  const id = serverIdOf(server);
  return [`--id=${id}`, `--data=${join(folder, id)}`];
}

/** Returns {@link identityArgs} and the port for commands, for a server that also gets `flags`. */
export function serverArgs(
  server: ServerIndex,
  folder: string,
  redisPort: number,
  flags: readonly string[] = [],
): string[] {
  return [...identityArgs(server, folder), `${commandPortFlag(flags)}=127.0.0.1:${redisPort}`];
}

/** Returns `--admin` if the flags select a server of actors, and otherwise `--redis`. */
export function commandPortFlag(flags: readonly string[]): string {
  return flags.some((flag) => flag.startsWith('--machines')) ? '--admin' : '--redis';
}

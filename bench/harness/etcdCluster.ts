/** An etcd cluster of three processes on this machine, with etcd's default durability. */
import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { freePorts } from '../../cli/freePorts.js';
import type { ManagedProcess } from '../../cli/managedProcess.js';
import type { ClusterStatus, ServerStatus } from './clusterPolling.js';
import { ProcessCluster, type ServerIndex, serverIdOf } from './processCluster.js';
import { spawnLogged } from './processes.js';

const serverCount = 3;
const callTimeoutMs = 5000;

export interface EtcdOptions {
  /** A command, such as strace with its arguments, under which etcd is run. */
  readonly wrapperCommand?: readonly string[];
  readonly extraArgs?: readonly string[];
}

/** Returns the version of the `etcd` command, or undefined if it is not installed. */
export function etcdVersion(): string | undefined {
  const { stdout } = spawnSync('etcd', ['--version'], { encoding: 'utf8', timeout: callTimeoutMs });
  return /etcd Version: (\S+)/.exec(stdout ?? '')?.[1];
}

export class EtcdCluster extends ProcessCluster {
  /** The ports that the servers dial. By default they are those on which the peers listen. */
  advertisedPeerPorts: readonly number[];
  readonly #peerPorts: readonly number[];
  readonly #folder: string;
  readonly #options: EtcdOptions;

  /** Reserves ports but starts nothing. Data and logs go under `folder`. */
  static async create(folder: string, options: EtcdOptions = {}): Promise<EtcdCluster> {
    return new EtcdCluster(folder, await freePorts(serverCount * 2), options);
  }

  private constructor(folder: string, ports: readonly number[], options: EtcdOptions) {
    super(ports.slice(0, serverCount));
    this.#peerPorts = ports.slice(serverCount);
    this.advertisedPeerPorts = this.#peerPorts;
    this.#folder = folder;
    this.#options = options;
  }

  protected override spawn(server: ServerIndex): ManagedProcess {
    const { wrapperCommand = [], extraArgs = [] } = this.#options;
    const clientUrl = urlOf(this.clientPorts[server]!);
    const peerUrl = urlOf(this.#peerPorts[server]!);
    const peers = this.advertisedPeerPorts.map((port, i) => `${serverIdOf(i)}=${urlOf(port)}`);
    const dataPath = join(this.#folder, `etcd${server}`);
    const args = [
      `--name=${serverIdOf(server)}`,
      `--data-dir=${dataPath}`,
      `--listen-client-urls=${clientUrl}`,
      `--advertise-client-urls=${clientUrl}`,
      `--listen-peer-urls=${peerUrl}`,
      `--initial-advertise-peer-urls=${urlOf(this.advertisedPeerPorts[server]!)}`,
      `--initial-cluster=${peers.join(',')}`,
    ];
    return spawnLogged([...wrapperCommand, 'etcd', ...args, ...extraArgs], `${dataPath}.log`);
  }

  protected override async fetchStatuses(): Promise<ClusterStatus> {
    const responses = await Promise.all(
      this.clientPorts.map((port) =>
        etcdCall<EtcdStatus>(port, 'maintenance/status', {}).catch(() => undefined),
      ),
    );
    const memberIds = responses.map((response) => response?.header.member_id);
    return responses.map((response, server) => response && toStatus(response, server, memberIds));
  }
}

/** Calls etcd's JSON gateway, which is slow: use it only for requests that are not timed. */
export async function etcdCall<T>(port: number, method: string, request: object): Promise<T> {
  const response = await fetch(`${urlOf(port)}/v3/${method}`, {
    method: 'POST',
    body: JSON.stringify(request),
    signal: AbortSignal.timeout(callTimeoutMs),
  });
  if (!response.ok) throw new Error(`etcd ${method}: ${await response.text()}`);
  return (await response.json()) as T;
}

/** etcd's status response. It encodes numbers as strings, and omits fields whose value is zero. */
interface EtcdStatus {
  readonly header: { readonly member_id: string };
  /** The member id of the leader. */
  readonly leader?: string;
  readonly raftTerm?: string;
  /** The commit index. */
  readonly raftIndex?: string;
  readonly raftAppliedIndex?: string;
}

function toStatus(
  { header, leader, raftTerm, raftIndex, raftAppliedIndex }: EtcdStatus,
  server: ServerIndex,
  memberIds: readonly (string | undefined)[],
): ServerStatus {
  const leaderIndex = leader === undefined ? -1 : memberIds.indexOf(leader);
  return {
    id: serverIdOf(server),
    role: leader === header.member_id ? 'leader' : 'follower',
    term: Number(raftTerm ?? 0),
    leaderId: leaderIndex < 0 ? null : serverIdOf(leaderIndex),
    commitIndex: Number(raftIndex ?? 0),
    lastApplied: Number(raftAppliedIndex ?? 0),
    lastIndex: Number(raftIndex ?? 0),
  };
}

function urlOf(port: number): string {
  return `http://127.0.0.1:${port}`;
}

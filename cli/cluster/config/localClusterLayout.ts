/** The layout of the local cluster that `start` runs: server ids, ports and folders. */
import { join } from 'node:path';
import { type Address, parseAddress } from '../../../actors/transport/address.js';
import type { ServerId } from '../../../machines/state/entry.js';
import { CliError } from '../../cliError.js';
import { raftPortOffset } from '../../optionValues.js';
import { type RedisProtectionOptions, redisProtectionArguments } from '../client/redisOptions.js';

export interface PlannedServer {
  readonly id: ServerId;
  /** The port for Redis clients, on {@link loopback}. */
  readonly redisPort: number;
  /** The port on which the other servers connect to this one, on {@link loopback}. */
  readonly raftPort: number;
  readonly folder: string;
  /** The address for metrics and probes, if any. */
  readonly http?: Address;
}

export interface ClusterPlan {
  readonly cluster: string;
  /** The parent of the servers' folders. */
  readonly folder: string;
  readonly servers: readonly PlannedServer[];
  /** Number of Raft groups that each process hosts. Default: 1. */
  readonly groups?: number;
  /** The Raft addresses of the members that are not started because their data is missing. */
  readonly absent?: Readonly<Record<ServerId, string>>;
  /** Ids of removed servers, which cannot be reused. */
  readonly retired?: readonly ServerId[];
}

export interface PlanOptions {
  readonly cluster: string;
  readonly data: string;
  /** The first server's Redis port. */
  readonly port: number;
  readonly servers: number;
}

/** `raftchart start` listens on loopback only, because every client has full access. */
export const loopback = '127.0.0.1';

/** Returns the layout of a cluster with servers s1, s2... on consecutive ports. */
export function clusterPlan({
  cluster,
  data: dataFolder,
  port,
  servers,
}: PlanOptions): ClusterPlan {
  const plannedServers = Array.from({ length: servers }, (_, i): PlannedServer => {
    const id = `s${i + 1}`;
    const redisPort = port + i;
    return { id, redisPort, raftPort: redisPort + raftPortOffset, folder: join(dataFolder, id) };
  });
  return { cluster, folder: dataFolder, servers: plannedServers };
}

/** Assigns consecutive HTTP ports to the servers, starting at `first`. Throws if ports run out. */
export function planWithHttp(plan: ClusterPlan, first: Address | undefined): ClusterPlan {
  if (first === undefined) return plan;
  const servers = plan.servers.map((server, i) => ({
    ...server,
    http: { ...first, port: first.port + i },
  }));
  if (servers.every(({ http }) => http.port <= 65_535)) return { ...plan, servers };
  throw new CliError(`--http leaves no room for the ports of ${servers.length} servers`);
}

/** Returns the Raft address of every member, by server id. */
export function raftAddresses({
  servers,
  absent,
}: ClusterPlan): Readonly<Record<ServerId, string>> {
  const presentEntries = servers.map(({ id, raftPort }) => [id, `${loopback}:${raftPort}`]);
  return { ...absent, ...Object.fromEntries(presentEntries) };
}

/** Returns the plan with the `lost` servers, whose data is missing, moved to `absent`. */
export function planWithoutServers(plan: ClusterPlan, lost: readonly PlannedServer[]): ClusterPlan {
  const absent = raftAddresses({ ...plan, servers: lost });
  return { ...plan, absent, servers: plan.servers.filter((server) => !lost.includes(server)) };
}

/** Returns a server id, such as `s4`, with a higher number than every id in `usedIds`. */
export function nextServerId(usedIds: readonly ServerId[]): ServerId {
  const idNumbers = usedIds.map((id) => Number(/^s(\d{1,15})$/u.exec(id)?.[1] ?? 0));
  return `s${idNumbers.reduce((a, b) => Math.max(a, b), 0) + 1}`;
}

/**
 * Returns the commands for replacing the members that have no local data. Each new server takes
 * over the ports of the member that it replaces, so that the ports for clients and for additional
 * Raft groups do not change.
 */
export function replacementLines(
  plan: ClusterPlan,
  {
    password,
    redisCluster,
    clientTokenFile,
    ...protection
  }: RedisProtectionOptions & {
    readonly password?: string;
    readonly redisCluster?: boolean;
    readonly clientTokenFile?: string;
  } = {},
): readonly string[] {
  const { cluster, folder, servers, absent = {}, retired = [] } = plan;
  const usedIds = [...servers.map(({ id }) => id), ...Object.keys(absent), ...retired];
  const ports = Object.values(raftAddresses(plan)).map((text) => parseAddress(text)!.port);
  let lastPort = ports.reduce((a, b) => Math.max(a, b), 0);
  const [contactServer] = servers;
  const commands = Object.entries(absent).flatMap(([id, oldAddress]) => {
    const newId = nextServerId(usedIds);
    usedIds.push(newId);
    const parsedOldAddress = parseAddress(oldAddress)!;
    const raftPort = parsedOldAddress.host === loopback ? parsedOldAddress.port : ++lastPort;
    const serveArgs = [
      `--join ${loopback}:${contactServer!.raftPort} --id ${newId}`,
      `--data ${shellWord(join(folder, newId))}`,
      cluster === 'main' ? [] : `--cluster ${cluster}`,
      `--listen ${loopback}:${raftPort} --redis ${loopback}:${raftPort - raftPortOffset}`,
      redisCluster === true ? '--redis-cluster' : [],
      redisProtectionArguments(protection).map(shellWord),
      clientTokenFile === undefined ? [] : `--client-token-file ${shellWord(clientTokenFile)}`,
    ];
    return [
      `${id} has no data in ${folder}, and is not started. If it is lost, replace it:`,
      `  raftchart serve ${serveArgs.flat().join(' ')}`,
      `  raftchart member replace ${id} ${newId}=${loopback}:${raftPort} ` +
        `--connect ${loopback}:${contactServer!.redisPort}`,
    ];
  });
  const needsPassword = commands.length > 0 && password !== undefined;
  return needsPassword ? [...commands, 'These commands need RAFTCHART_PASSWORD.'] : commands;
}

/** Quotes a word for the shell, if necessary. */
export function shellWord(text: string): string {
  return /^[\w./:@=+,-]+$/u.test(text) ? text : `'${text.replaceAll("'", String.raw`'\''`)}'`;
}

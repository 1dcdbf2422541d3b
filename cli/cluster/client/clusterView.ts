/**
 * Discovers the servers of all groups, starting from the processes given with `--connect`. For a
 * single-group cluster that has never had a shard plan, only the given processes are used.
 */
import type { MembersReport } from '../../../actors/membersFormat.js';
import {
  type Address,
  addressText,
  isSameAddress,
  parseAddress,
} from '../../../actors/transport/address.js';
import type { ServerId } from '../../../machines/state/entry.js';
import type { KvReport } from '../../../services/platform/host/group/serverReport.js';
import { isUsableFrom } from '../../../services/platform/sharding/admin/adminClient.js';
import type { GroupDirectory } from '../../../services/platform/sharding/admin/groupDirectory.js';
import { groupNumber } from '../../../services/platform/sharding/admin/groupName.js';
import { CliError } from '../../cliError.js';
import { defaultReplyTimeoutMs, type RedisAccess, sendAdminCommand } from './redisClient.js';
import { jsonOf } from './resp.js';
import {
  fetchReports,
  firstError,
  type ReportResult,
  type ServersOptions,
} from './serverReports.js';

/** The result of asking one process for its status. */
export interface ProcessResult extends ReportResult {
  /** The membership of the process's first group. Undefined for release 0.1.0. */
  readonly members: MembersReport | undefined;
  readonly isFromConnectOption: boolean;
}

export interface GroupServer {
  readonly id: ServerId | undefined;
  /** The server's process. Undefined if its Redis address is unknown or unusable from here. */
  readonly process: ProcessResult | undefined;
  /** The server's status report. Undefined if the server did not respond. */
  readonly report: KvReport | undefined;
}

export interface GroupView {
  readonly name: string;
  readonly servers: readonly GroupServer[];
  /** Whether the group was removed from the cluster, although some of its servers run. */
  readonly isRemoved: boolean;
}

export interface ClusterView {
  /** The processes given with `--connect`, in that order. */
  readonly seedProcesses: readonly ProcessResult[];
  /** The cluster's Raft groups. Empty if the cluster is not sharded. */
  readonly groups: readonly GroupView[];
}

/**
 * The reply of RAFTCHART GROUPS: all groups and their servers. Addresses that this machine cannot
 * use are left out.
 */
export type Directory = GroupDirectory | undefined;

/** Queries the `--connect` processes, and then all other processes that they know of. */
export async function fetchClusterView(
  options: ServersOptions,
  timeoutMs = defaultReplyTimeoutMs,
): Promise<ClusterView> {
  const seedProcesses = await queryProcesses(options, true, timeoutMs);
  const directory = await fetchDirectory(options, seedProcesses);
  return completeView(options, seedProcesses, directory, timeoutMs);
}

export function queryProcesses(
  options: ServersOptions,
  isFromConnectOption: boolean,
  timeoutMs: number,
): Promise<readonly ProcessResult[]> {
  const query = async (address: Address): Promise<ProcessResult> => {
    const [[result], members] = await Promise.all([
      fetchReports({ ...options, connect: [address] }, timeoutMs),
      fetchJson<MembersReport>(address, 'MEMBERS', options, timeoutMs),
    ]);
    return { ...result!, members, isFromConnectOption };
  };
  return Promise.all(options.connect.map(query));
}

/** Fetches the list of groups from the first process that has it. Release 0.2.0 has none. */
export async function fetchDirectory(
  options: ServersOptions,
  seedProcesses: readonly ProcessResult[],
): Promise<Directory> {
  for (const { address } of seedProcesses.filter(({ report }) => report !== undefined)) {
    const directory = await fetchJson<GroupDirectory>(address, 'GROUPS', options);
    if (directory === undefined || directory.groups.length === 0) continue;
    const usableAddress = (front: string | null) =>
      front !== null && isUsableFrom(addressText(address), front) ? front : null;
    const groups = directory.groups.map((group) => ({
      ...group,
      servers: group.servers.map((server) => ({ ...server, front: usableAddress(server.front) })),
    }));
    return { ...directory, groups };
  }
  return undefined;
}

/** Queries the remaining processes in `directory`, and returns all servers arranged by group. */
export async function completeView(
  options: ServersOptions,
  seedProcesses: readonly ProcessResult[],
  directory: Directory,
  timeoutMs: number,
): Promise<ClusterView> {
  const { groups: listedGroups = [], left: removedGroups = [] } = directory ?? {};
  const redisAddresses = listedGroups.flatMap(({ name, servers }) =>
    servers.flatMap(({ id, front }) =>
      front === null || findProcess(seedProcesses, name, id, front) !== undefined ? [] : front,
    ),
  );
  const connect = [...new Set(redisAddresses)].map((front) => parseAddress(front)!);
  const otherProcesses = await queryProcesses({ ...options, connect }, false, timeoutMs);
  const processes = [
    ...seedProcesses,
    ...otherProcesses.map((other) => markIfOtherCluster(other, directory!)),
  ];
  const names = new Set([
    ...listedGroups.map(({ name }) => name),
    ...processes.flatMap(hostedGroups),
  ]);
  if (directory === undefined && names.size <= 1) return { seedProcesses, groups: [] };
  const groups = [...names].map((name): GroupView => {
    const members = (listedGroups.find((group) => group.name === name)?.servers ?? []).map(
      ({ id, front }) => ({
        id: id ?? undefined,
        process: findProcess(processes, name, id, front),
      }),
    );
    // Add unlisted servers: those still joining, or in a group that the shard plan lacks.
    const unlistedServers = processes
      .filter((process) => hostedGroups(process).includes(name))
      .filter((process) => !members.some((member) => member.process === process))
      .map((process) => ({ id: reportOf(process, name)!.id, process }));
    const servers = [...members, ...unlistedServers].map((server) => ({
      ...server,
      report: server.process && reportOf(server.process, name),
    }));
    return { name, servers, isRemoved: removedGroups.includes(name) };
  });
  return {
    seedProcesses,
    groups: groups.toSorted((a, b) => groupNumber(a.name) - groupNumber(b.name)),
  };
}

/** Returns the group called `name`. Throws a {@link CliError} if none of its servers responds. */
export function respondingGroup({ seedProcesses, groups }: ClusterView, name: string): GroupView {
  if (seedProcesses.every(({ report }) => report === undefined)) throw firstError(seedProcesses)!;
  const group = groups.find((candidate) => candidate.name === name);
  if (group === undefined) {
    const names =
      groups.length > 0
        ? groups.map((groupView) => groupView.name)
        : seedProcesses.flatMap(hostedGroups);
    throw new CliError(`${name} is no group here; these are: ${[...new Set(names)].join(', ')}`);
  }
  if (group.servers.some(({ report }) => report !== undefined)) return group;
  throw unresponsiveGroupError(group);
}

export function unresponsiveGroupError({ name, servers }: GroupView): CliError {
  const cause = servers.find(({ process }) => process?.error)?.process?.error?.message;
  const remedy = 'start its servers, or give the address of one with --connect';
  return new CliError(`no server of ${name} responds: ${cause ?? remedy}`);
}

/** Returns the Redis addresses of a group's servers, starting with those that have responded. */
export function addressesOfGroup({ servers }: GroupView): readonly Address[] {
  return servers
    .toSorted((a, b) => Number(a.report === undefined) - Number(b.report === undefined))
    .flatMap(({ process }) => process?.address ?? []);
}

/** Returns the names of the groups that a process hosts, starting with its first one. */
export function hostedGroups({ report, members }: ProcessResult): readonly string[] {
  if (report?.groups !== undefined) return Object.keys(report.groups);
  return report === undefined || members === undefined ? [] : [members.cluster];
}

function reportOf(process: ProcessResult, group: string): KvReport | undefined {
  if (!hostedGroups(process).includes(group)) return undefined;
  return process.report!.groups?.[group] ?? process.report;
}

/** Finds a server's process by id, or else by address. One process may have several addresses. */
function findProcess(
  processes: readonly ProcessResult[],
  group: string,
  id: ServerId | null,
  front: string | null,
): ProcessResult | undefined {
  return (
    processes.find((process) => reportOf(process, group)?.id === id) ??
    processes.find(({ address }) => front !== null && isSameAddress(addressText(address), front))
  );
}

/** Treats a process of another cluster as unreachable. It may be on a stopped server's port. */
function markIfOtherCluster(
  process: ProcessResult,
  { groups, left: removedGroups }: GroupDirectory,
): ProcessResult {
  const { members, address } = process;
  if (members === undefined || removedGroups.includes(members.cluster)) return process;
  const group = groups.find(({ name }) => name === members.cluster);
  const fingerprints = [group?.founding, members.founding];
  if (group !== undefined && (!fingerprints.every(Boolean) || fingerprints[0] === fingerprints[1]))
    return process;
  const error = new CliError(`the server at ${addressText(address)} belongs to another cluster`);
  return { ...process, report: undefined, members: undefined, error };
}

/** Returns the JSON reply of a RAFTCHART command, or undefined if there is none. */
function fetchJson<T>(address: Address, name: string, access: RedisAccess, timeoutMs?: number) {
  // Ignore a failure: the process's status report already says why it does not respond.
  return sendAdminCommand(address, [name], access, timeoutMs).then(
    (reply) => jsonOf(reply) as T | undefined,
    () => undefined,
  );
}

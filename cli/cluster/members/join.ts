/**
 * Prepares a new server to join a running cluster: fetches the membership, checks that the id is
 * free, and only then initializes the empty folder. Afterwards, an operator adds the server to the
 * cluster. If the new server has the address of an existing member, the operator replaces that
 * member instead.
 */

import { promisify } from 'node:util';
import { decodeReport, type MembersReport } from '../../../actors/membersFormat.js';
import { joinServer } from '../../../actors/server.js';
import { nodeDisk } from '../../../actors/store/nodeDisk.js';
import { walStore } from '../../../actors/store/wal/walStore.js';
import { backoffMs } from '../../../actors/time/retry.js';
import { addressText, isSameAddress } from '../../../actors/transport/address.js';
import {
  type TcpClientPort,
  tcpClientPort,
} from '../../../actors/transport/tcp/nodeTcpClientPort.js';
import { tlsFiles } from '../../../actors/transport/tcp/nodeTls.js';
import { groupFolder } from '../../../services/platform/host/nodeDataFolder.js';
import { slotCodec } from '../../../services/platform/redis/protocol/slotCodec.js';
import { groupName, groupNumber } from '../../../services/platform/sharding/admin/groupName.js';
import {
  isNewerPlan,
  type ShardConfiguration,
} from '../../../services/platform/sharding/shards/shardConfiguration.js';
import type { ShardStatus } from '../../../services/platform/sharding/shards/shardStatus.js';
import { CliError, throwAsCliError } from '../../cliError.js';
import { groupAddress, groupAddresses } from '../client/groupPorts.js';
import { type ProtectionOptions, readTokenFile, tlsPathsOf } from '../config/securityOptions.js';
import { type JoiningServer, validateJoin } from './joinAdvice.js';

export interface JoinClusterOptions extends JoiningServer, ProtectionOptions {
  readonly data: string;
  readonly password?: string | undefined;
}

const responseTimeoutMs = 10_000;

/**
 * Initializes the empty folder of a joining server, for the first Raft group and for every other
 * group that the cluster's processes host. Returns the first group's membership. If the server
 * cannot join, changes nothing and rejects with a {@link CliError}.
 */
export async function prepareJoin(options: JoinClusterOptions): Promise<MembersReport> {
  const { report, plan } = await fetchMembership(options);
  const colocatedGroups = await fetchColocatedGroups(options, report, plan);
  const allGroups = [{ groupOptions: options, report }, ...colocatedGroups];
  for (const group of allGroups) {
    const error = validateJoin(group.report, { ...options, cluster: group.groupOptions.cluster });
    if (error !== undefined) throw new CliError(error);
  }
  // Initialize the first group last, so that its data proves that all groups are initialized.
  for (const { groupOptions } of allGroups.toReversed()) {
    const { id, cluster, data } = groupOptions;
    const store = walStore({ disk: nodeDisk(data) });
    await joinServer({ id, cluster, store }).catch(throwAsCliError);
  }
  return report;
}

/**
 * Fetches the membership of the additional groups that run in the first group's processes. Uses the
 * newest shard plan of any group, since the first group's is outdated if that group was removed.
 */
async function fetchColocatedGroups(
  options: JoinClusterOptions,
  report: MembersReport,
  plan: ShardConfiguration | undefined,
): Promise<readonly { groupOptions: JoinClusterOptions; report: MembersReport }[]> {
  if (plan === undefined || groupNumber(options.cluster) > 1) return [];
  const results = await Promise.allSettled(
    [...colocatedGroupNumbers(report, plan)].map(async (groupOrdinal) => {
      const groupOptions = optionsForGroup(options, groupOrdinal);
      return { groupOptions, ...(await fetchMembership(groupOptions)) };
    }),
  );
  const groups = results.flatMap((result) => (result.status === 'fulfilled' ? result.value : []));
  const groupWithNewerPlan = groups.find(
    (group) => group.plan !== undefined && isNewerPlan(group.plan, plan),
  );
  if (groupWithNewerPlan !== undefined)
    return fetchColocatedGroups(options, report, groupWithNewerPlan.plan);
  const failure = results.find((result) => result.status === 'rejected');
  if (failure !== undefined) throw failure.reason;
  return groups;
}

/** Returns the numbers of the additional groups that the first group's processes also host. */
function colocatedGroupNumbers(
  { members }: MembersReport,
  plan: ShardConfiguration,
): ReadonlySet<number> {
  const groups = { ...plan.leaving, ...plan.groups };
  const firstAddresses = Object.fromEntries(members.map(({ id, address }) => [id, address]));
  const groupNumbers = Object.entries(groups).flatMap(([name, servers]) => {
    const groupOrdinal = groupNumber(name);
    const addresses = Object.values(groupAddresses(firstAddresses, groupOrdinal));
    const isListed = (address: string) => servers.some((other) => isSameAddress(other, address));
    return groupOrdinal > 1 && addresses.some(isListed) ? groupOrdinal : [];
  });
  return new Set(groupNumbers);
}

function optionsForGroup(options: JoinClusterOptions, groupOrdinal: number): JoinClusterOptions {
  const { cluster, data, join: servers, address } = options;
  return {
    ...options,
    cluster: groupName(cluster, groupOrdinal),
    data: groupFolder(data, groupOrdinal),
    join: servers.map((server) => groupAddress(server, groupOrdinal)),
    address: groupAddresses({ own: address }, groupOrdinal)['own']!,
  };
}

/** Fetches the membership and the shard plan from the first server that responds. */
export async function fetchMembership(options: JoinClusterOptions) {
  const port = openClientPort(options);
  try {
    const report = decodeReport(await requestWithRetry(port, options, 'members', new Uint8Array()));
    const status = await requestWithRetry(port, options, 'query', slotCodec.statusQuery);
    return { report, plan: (slotCodec.readAnswer(status) as ShardStatus | undefined)?.plan };
  } finally {
    await promisify((done: () => void) => port.close(done))();
  }
}

function openClientPort(options: JoinClusterOptions): TcpClientPort {
  const { cluster, join: servers, password, plainTextBeyondLoopback } = options;
  const tls = tlsPathsOf(options);
  const token =
    readTokenFile(options.clientTokenFile) ?? (tls === undefined ? password : undefined);
  try {
    return tcpClientPort({
      servers: servers.map(addressText),
      cluster,
      ...(token === undefined ? {} : { token }),
      ...(tls === undefined ? {} : { tls: tlsFiles(tls) }),
      ...(plainTextBeyondLoopback === undefined ? {} : { plainTextBeyondLoopback }),
    });
  } catch (error) {
    return throwAsCliError(error);
  }
}

/** Retries until a server responds, all addresses fail, or `responseTimeoutMs` passes. */
function requestWithRetry(
  port: TcpClientPort,
  { join: addresses }: JoinClusterOptions,
  kind: 'members' | 'query',
  bytes: Uint8Array,
): Promise<Uint8Array> {
  return new Promise((resolve, reject) => {
    const errorByPeer = new Map<string, string>();
    let hasFailed = false;
    const rejectAsUnreachable = (): void => {
      hasFailed = true;
      clearTimeout(timer);
      const reasons = [...errorByPeer].map(([peer, reason]) => `${peer}: ${reason}`).join('; ');
      const timeoutText = `no response from ${addresses.map(addressText).join(', ')}`;
      reject(new CliError(`cannot reach any server of --join: ${reasons || timeoutText}`));
    };
    const timer = setTimeout(rejectAsUnreachable, responseTimeoutMs);
    port.notices$.subscribe((notice) => {
      if (notice.type !== 'refused') return;
      errorByPeer.set(notice.peer, notice.reason.replace(/; trying the next server$/u, ''));
      const failedServers = [...errorByPeer.keys()].filter((peer) => peer !== 'tls');
      if (failedServers.length >= addresses.length) rejectAsUnreachable();
    });
    const sendRequest = (): void => {
      const request = { kind, sessionId: 0, sequence: 0, firstUnacknowledged: 0, bytes };
      port.request(request, (response) => {
        // The server was unreachable; the retry goes to the next one.
        if (response.type === 'notDone' && !hasFailed) {
          setTimeout(sendRequest, backoffMs('failover'));
          return;
        }
        clearTimeout(timer);
        if (response.type === 'done') resolve(response.bytes);
        else reject(new CliError(response.type === 'threw' ? response.message : response.reason));
      });
    };
    sendRequest();
  });
}

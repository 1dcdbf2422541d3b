/** Opens the sockets of `connect`, and explains why a cluster cannot be reached. */
import { RaftError } from '../../../../actors/raftError.js';
import { systemClock } from '../../../../actors/time/clock.js';
import {
  TcpClient,
  type TcpClientOptions,
} from '../../../../actors/transport/tcp/nodeTcpClient.js';
import { watchesMaxDefault } from '../../../../actors/transport/tcp/nodeTcpOptions.js';
import type { GroupConnection } from '../../../platform/host/connections/remoteGroup.js';
import type { Client } from '../../clientTypes.js';
import { assertClientVersion } from '../../step/adapting/payloadVersions.js';
import { machinesClient } from './machinesClient.js';
import { RemoteGroups } from './remoteGroups.js';

/** The options of {@link connect}. Those of `tcpClientPort` have the same meaning here. */
export interface ConnectOptions
  extends Omit<TcpClientOptions, 'servers' | 'cluster' | 'previousSecret'> {
  /** The name that the cluster must have. Default: `main` with `tls`, and otherwise any name. */
  readonly cluster?: string | undefined;
  /** How long to wait for the first response of a leader, in ms. Default: 10,000. */
  readonly timeoutMs?: number | undefined;
  /**
   * The version of the machines for which this program makes its events and inputs. The client's
   * `actor` needs it for those that `migratePayloads` lists.
   */
  readonly version?: number | undefined;
}

export async function openClient(
  addresses: string | readonly string[],
  options: ConnectOptions,
): Promise<Client> {
  const { cluster, timeoutMs = 10_000, version, ...portOptions } = options;
  const seeds = seedsOf(addresses);
  assertClientVersion(version);
  const reasons = new Map<string, string>();
  const hopeless = new AbortController();
  let realName: string | undefined;
  const refusingPeers = new Set<string>();
  const observe = (port: TcpClient): void => {
    port.onNotice = (it) => {
      if (it.type === 'refused')
        reasons.set(it.peer, it.reason.replace(/; trying the next server$/u, ''));
    };
    port.onLastingFailure = (peer, { clusterId }) => {
      if (cluster === undefined) realName ??= clusterId;
      if (realName !== undefined || refusingPeers.add(peer).size >= seeds.length) hopeless.abort();
    };
  };
  const groups = new RemoteGroups({
    group: cluster ?? 'main',
    seeds,
    clock: systemClock(),
    openPort: (group, servers) => pooledPort({ ...portOptions, cluster: group, servers }, observe),
  });
  try {
    return await machinesClient(groups, { timeoutMs, signal: hopeless.signal }, version);
  } catch (cause) {
    await groups.stop();
    if (realName !== undefined)
      return openClient(seeds, { ...portOptions, timeoutMs, version, cluster: realName });
    const { code, message } = cause as RaftError;
    const hostsOther = cause instanceof SyntaxError || code === 'RAFT_APPLY_THREW';
    const details = [...reasons].map(([peer, reason]) => `${peer}: ${reason}`).join('; ');
    const problem = hostsOther
      ? 'the servers host no machines; start them with --machines'
      : details || message;
    const text = `cannot connect to ${seeds.join(', ')}: ${problem}`;
    if (code === 'RAFT_TIMEOUT') throw new RaftError(code, 'notDone', text, { cause });
    throw new Error(text, { cause });
  }
}

/** Also takes the value of `--servers`, and the URL of a development server. */
function seedsOf(addresses: string | readonly string[]): readonly string[] {
  const texts = [addresses].flat();
  if (!texts.every((text) => typeof text === 'string'))
    throw new TypeError("give the addresses of some servers, such as '127.0.0.1:7300'");
  const seeds = texts
    .flatMap((text) => text.split(','))
    .map((text) => text.trim().replaceAll(/^[^=]*=|^http:\/\/|\/$/gu, ''));
  return [...new Set(seeds)].filter((seed) => seed !== '');
}

/** Returns a port that opens a further connection whenever the others are full of watches. */
function pooledPort(
  options: TcpClientOptions,
  observe: (first: TcpClient) => void,
): GroupConnection {
  const { watchesMax = watchesMaxDefault } = options;
  const pool: { readonly port: TcpClient; watchCount: number }[] = [];
  const open = () => pool[pool.push({ port: new TcpClient(options), watchCount: 0 }) - 1]!;
  const { port: first } = open();
  first.prefersLeader = true;
  observe(first);
  return {
    request(request, done) {
      if (request.kind !== 'watch') return first.request(request, done);
      const member = pool.find(({ watchCount }) => watchCount < watchesMax) ?? open();
      member.watchCount++;
      member.port.request(request, (response) => {
        member.watchCount--;
        done(response);
      });
    },
    beforeRetry: () => first.beforeRetry(),
    close(done) {
      let openCount = pool.length;
      for (const { port } of pool) port.close(() => --openCount === 0 && done?.());
    },
  };
}

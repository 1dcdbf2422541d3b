/**
 * A process's connections to all groups. Hosted groups are called directly; the others are reached
 * as a native client, at their addresses in the plan.
 */
import type { Clock } from '../../../actors/time/clock.js';
import { tcpClientPort } from '../../../actors/transport/tcp/nodeTcpClient.js';
import type { ShardNeighbours } from '../../shards/planExchange.js';
import type { KvServerOptions } from '../kvServerOptions.js';
import { type GroupConnection, RemoteGroup } from './remoteGroup.js';
import type { GroupWay } from './shardsOperator.js';

export interface GroupWaysOptions {
  /** TLS and authentication settings, which are the same for all groups. */
  readonly protection: Pick<
    KvServerOptions,
    'tls' | 'clientToken' | 'password' | 'plainTextBeyondLoopback'
  >;
  readonly clock: Clock;
  /** The groups that this process hosts. */
  readonly hosted: ReadonlyMap<string, GroupWay>;
  /** Returns the addresses of a group's servers; empty if they are unknown. */
  readonly addressesOf: (group: string) => readonly string[];
  /** Logs why a server of another group cannot be reached. */
  readonly tell: (about: string, line: string) => void;
}

/** Limit on concurrent requests per group. It is high because all Redis clients share it. */
const requestsMax = 100_000;

export class GroupWays implements ShardNeighbours<Uint8Array> {
  readonly #options: GroupWaysOptions;
  readonly #remote = new Map<string, RemoteGroup>();
  #isClosed = false;

  constructor(options: GroupWaysOptions) {
    this.#options = options;
  }

  /** Returns the shared connection to a hosted or remote group. */
  to(group: string): GroupWay {
    const { hosted, addressesOf } = this.#options;
    const known = hosted.get(group) ?? this.#remote.get(group);
    if (known !== undefined) return known;
    const remote = this.at(group, () => addressesOf(group));
    if (this.#isClosed) remote.close();
    this.#remote.set(group, remote);
    return remote;
  }

  /** Opens a separate connection to a group at the given addresses. The caller must close it. */
  at(group: string, servers: () => readonly string[]): RemoteGroup {
    const { clock } = this.#options;
    return new RemoteGroup({ connect: () => this.#connect(group, servers()), clock });
  }

  execute(group: string, command: Uint8Array): Promise<Uint8Array> {
    return new Promise((resolve, reject) => {
      this.to(group).execute(command, (outcome) => {
        if (outcome.type === 'done') resolve(outcome.value);
        else reject(new Error(`group ${group}: ${outcome.reason}`));
      });
    });
  }

  close(done: () => void): void {
    this.#isClosed = true;
    let open = this.#remote.size;
    if (open === 0) return done();
    for (const remote of this.#remote.values()) remote.close(() => --open === 0 && done());
  }

  #connect(group: string, servers: readonly string[]): GroupConnection | undefined {
    const { protection, tell } = this.#options;
    if (servers.length === 0) return undefined;
    const { tls, clientToken, password, plainTextBeyondLoopback = false } = protection;
    // Must match the token that servers require; see `transportOf`.
    const token = clientToken ?? (tls === undefined ? password : undefined);
    try {
      const shown = { ...(tls && { tls }), ...(token !== undefined && { token }) };
      const options = { servers, cluster: group, ...shown, plainTextBeyondLoopback, requestsMax };
      const port = tcpClientPort(options);
      port.notices$.subscribe((notice) => {
        if (notice.type === 'refused') tell(`${group} at ${notice.peer}`, notice.reason);
      });
      return port;
    } catch (error) {
      tell(group, (error as Error).message);
      return undefined;
    }
  }
}

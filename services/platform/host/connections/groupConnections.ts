/**
 * Manages a process's connections to all groups. Hosted groups are called directly. To reach any
 * other group, the process connects as a Raft client to the addresses that the plan lists for that
 * group.
 */

import { type RequestPort, SessionClient } from '../../../../actors/client/sessionClient.js';
import type { OnOutcome } from '../../redis/commandPort.js';
import type { GroupClient } from '../../sharding/admin/storeAccess.js';
import type { ShardNeighbours } from '../../sharding/shards/planning/planExchange.js';
import {
  isGroupDrained,
  isGroupLost,
  plannedIdOf,
  type ShardConfiguration,
} from '../../sharding/shards/shardConfiguration.js';
import type { GroupService } from '../groupService.js';
import type { HostPlatform } from '../platform.js';
import { toPortOutcome } from './commandOutcome.js';
import { type GroupConnection, RemoteGroup } from './remoteGroup.js';
import { RemoteWatches, type RouteOptions } from './remoteWatches.js';
import { VerifiedRoute } from './verifiedRoute.js';

type HostedServer = GroupClient & {
  readonly requests: RequestPort;
  watch(query: Uint8Array, done: OnOutcome): (() => void) | void;
};

export interface GroupConnectionsOptions {
  readonly platform: HostPlatform;
  readonly service: Pick<GroupService, 'needsSession' | 'stampOpcode'>;
  /** Returns the hosted group of this name, if its identity matches the plan. */
  readonly hosted: (group: string) => HostedServer | undefined;
  /** Returns the newest plan known to this process. */
  readonly plan: () => ShardConfiguration;
  /** Returns why this process must not contact the groups of its plan, if there is a reason. */
  readonly obstacle: () => string | undefined;
  /** Logs why a server of another group cannot be reached. */
  readonly log: (about: string, line: string) => void;
}

/** The limit on concurrent requests to a remote group, for all Redis clients together. */
const requestsMax = 100_000;
/** A command in a session is retried for this long, in ms. */
const sessionTimeoutMs = 30_000;
/**
 * `patienceMs` is the timeout of one attempt, and exceeds the transport's own 6 s timeout.
 * `unansweredMax` is high enough for one pending command per Redis connection.
 */
const sessionSettings = { patienceMs: 7_000, unansweredMax: 100_000 } as const;

export class GroupConnections implements ShardNeighbours<Uint8Array> {
  readonly #options: GroupConnectionsOptions;
  readonly #remoteGroups = new Map<string, RemoteGroup>();
  readonly #watchedGroups = new Map<string, RemoteWatches>();
  /** A client session with each group, so that commands can be retried across leader changes. */
  readonly #sessions = new Map<string, SessionClient>();
  #isClosed = false;

  constructor(options: GroupConnectionsOptions) {
    this.#options = options;
  }

  /** Returns the shared connection to a hosted or remote group. */
  connectionTo(group: string): GroupClient {
    return this.#options.hosted(group) ?? this.#remote(group);
  }

  watch(group: string, query: Uint8Array, done: OnOutcome): (() => void) | void {
    const server = this.#options.hosted(group) ?? this.#watchesAt(group);
    return server.watch(query, done);
  }

  #remote(group: string): RemoteGroup {
    const { plan, service } = this.#options;
    const existing = this.#remoteGroups.get(group);
    if (existing !== undefined) return existing;
    const remote = new RemoteGroup({
      ...this.#routeTo(group),
      needsSession: service.needsSession,
      isGivenUp: () => isGroupLost(plan(), group),
    });
    if (this.#isClosed) remote.close();
    this.#remoteGroups.set(group, remote);
    return remote;
  }

  #watchesAt(group: string): RemoteWatches {
    const watches = this.#watchedGroups.get(group) ?? new RemoteWatches(this.#routeTo(group));
    if (this.#isClosed) watches.close();
    this.#watchedGroups.set(group, watches);
    return watches;
  }

  #routeTo(group: string): RouteOptions {
    const { plan, obstacle, platform, service, log } = this.#options;
    const { clock } = platform;
    const route = new VerifiedRoute({
      group,
      clock,
      stampOpcode: service.stampOpcode,
      plan,
      connect: (servers) => this.connect(group, servers),
      log: (line) => log(group, line),
    });
    return {
      connect: () => route.connect(),
      obstacle: () => obstacle() ?? route.obstacle,
      isOutdated: () => route.isOutdated,
      clock,
    };
  }

  /**
   * Returns a client for the group at these addresses, without checking the group's identity. The
   * caller must close the client.
   */
  openAt(group: string, servers: readonly string[]): RemoteGroup {
    const { platform } = this.#options;
    const connect = () => this.connect(group, servers);
    return new RemoteGroup({ connect, clock: platform.clock });
  }

  execute(group: string, command: Uint8Array): Promise<Uint8Array> {
    return this.#options.platform.createPromise((resolve, reject) => {
      this.connectionTo(group).execute(command, (outcome) => {
        if (outcome.type === 'done') resolve(outcome.value);
        else reject(new Error(`group ${group}: ${outcome.reason}`));
      });
    });
  }

  /** Applies a command at most once, and retries it until its outcome is known. */
  executeOnce(group: string, command: Uint8Array, done: OnOutcome): void {
    this.#sessionWith(group).submit('command', command, sessionTimeoutMs, (outcome) =>
      done(toPortOutcome(outcome)),
    );
  }

  /**
   * Returns a text that changes when another group takes this name. A session id is a log index, so
   * it must not be used with another group of the same name.
   */
  identityOf(group: string): string {
    const plan = this.#options.plan();
    return `${group} ${plannedIdOf(plan, group)} ${plan.epoch}`;
  }

  /**
   * Returns the port for a client with a session. `onLost` is called if retries are futile: the
   * group was given up, or has left the cluster and cannot be reached.
   */
  portTo(group: string, onLost: () => void): RequestPort {
    const { plan, hosted, platform } = this.#options;
    const hasLeft = () => hosted(group) === undefined && isGroupDrained(plan(), group);
    return {
      request: (request, done) => {
        // Sessions are closed only at shutdown, when the servers have already stopped.
        if (request.kind === 'closeSession') return done({ type: 'notDone', reason: 'stopped' });
        if (isGroupLost(plan(), group)) {
          // A group that was declared lost never responds, so fail its commands immediately.
          onLost();
          return done({ type: 'notDone', reason: `${group} was given up` });
        }
        if (request.kind === 'watch') {
          // Any other group redirects the watch to the new owner of its shard.
          const name = hasLeft() ? Object.keys(plan().groups)[0]! : group;
          return (hosted(name)?.requests ?? this.#watchesAt(name)).request(request, done);
        }
        const target = hosted(group)?.requests ?? this.#remote(group);
        target.request(request, (response) => {
          // Defer, so that the client first learns which of its requests had no effect.
          if (response.type === 'notDone' && hasLeft()) platform.clock.defer(onLost);
          done(response);
        });
      },
    };
  }

  #sessionWith(group: string): SessionClient {
    const identity = this.identityOf(group);
    const existing = this.#sessions.get(identity);
    if (existing !== undefined) return existing;
    const port = this.portTo(group, () => {
      this.#sessions.delete(identity);
      client.stop(() => {});
    });
    const { clock } = this.#options.platform;
    const client: SessionClient = new SessionClient({ port, clock, settings: sessionSettings });
    this.#sessions.set(identity, client);
    return client;
  }

  close(done: () => void): void {
    this.#isClosed = true;
    // This fails the pending commands. The sessions are not closed: they expire in their groups.
    for (const client of this.#sessions.values()) client.stop(() => {});
    const remotes = [...this.#remoteGroups.values(), ...this.#watchedGroups.values()];
    let openCount = remotes.length;
    if (openCount === 0) return done();
    for (const remote of remotes) remote.close(() => --openCount === 0 && done());
  }

  /** Opens a raw connection to a group. Requests are neither retried nor checked for identity. */
  connect(group: string, servers: readonly string[]): GroupConnection | undefined {
    const { platform, log } = this.#options;
    if (servers.length === 0) return undefined;
    try {
      const onRejected = (peer: string, reason: string) => log(`${group} at ${peer}`, reason);
      return platform.connect({ cluster: group, servers, requestsMax }, onRejected);
    } catch (error) {
      log(group, (error as Error).message);
      return undefined;
    }
  }
}

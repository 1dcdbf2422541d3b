/**
 * A client's connection to all groups of a cluster. It learns the groups from the plan, which any
 * group reports, and routes through a `ShardedClient`. A server without shards, such as that of
 * development, gets every request directly.
 *
 * Invariant: a session is used with one incarnation of one group, because its id is a log index.
 */
import { AsyncClient, type WatchOptions } from '../../../../actors/client/asyncClient.js';
import { RaftError } from '../../../../actors/raftError.js';
import type { ReadOptions } from '../../../../actors/server.js';
import type { Cancel, Clock } from '../../../../actors/time/clock.js';
import { scheduleRetry } from '../../../../actors/time/retry.js';
import type { GroupConnection } from '../../../host/connections/remoteGroup.js';
import { memberNames } from '../../../sharding/shards/identity/groupIdentity.js';
import { shardsAt } from '../../../sharding/shards/moveShards.js';
import { jsonShardCodec } from '../../../sharding/shards/shardCodec.js';
import {
  addressesOf,
  incarnationOf,
  type ShardConfiguration,
  supersedes,
  unplanned,
} from '../../../sharding/shards/shardConfiguration.js';
import { ShardedClient } from '../../../sharding/shards/shardedClient.js';
import type { ShardStatus } from '../../../sharding/shards/shardStatus.js';
import type { ActorConnection } from '../../changes/followChanges.js';
import { shardsOfRequest } from '../../sharding/shardsOfRequest.js';
import { type Caller, groupCallers, type Method } from './groupCallers.js';

export interface ClusterConnectionOptions {
  /** The name of the group that has the addresses `seeds`. */
  readonly group: string;
  readonly seeds: readonly string[];
  readonly clock: Clock;
  readonly openPort: (group: string, servers: readonly string[]) => GroupConnection;
}

interface Group {
  readonly client: AsyncClient<unknown, unknown, unknown, unknown>;
  readonly port: GroupConnection;
}

export class ClusterConnection implements ActorConnection {
  readonly clock: Clock;
  readonly #options: ClusterConnectionOptions;
  readonly #groups = new Map<string, Group>();
  readonly #closing = new Set<Promise<void>>();
  #router: Caller;
  #plan = unplanned;
  #refreshing: Promise<void> | undefined;
  #cancelRefresh: Cancel | undefined;
  #isStopped = false;

  constructor(options: ClusterConnectionOptions) {
    this.#options = options;
    this.clock = options.clock;
    this.#router = this.#open(options.group, options.seeds).client;
  }

  /** Resolves once a leader has responded. */
  async start(options: ReadOptions): Promise<void> {
    const status: ShardStatus | undefined = await this.#router
      .query(jsonShardCodec.statusQuery, options)
      .catch((error: RaftError) => {
        if (error.code !== 'RAFT_APPLY_THREW') throw error;
      });
    if (status?.plan === undefined) return;
    this.#plan = status.plan;
    this.#adopt(status.plan);
    const groups = groupCallers({
      names: () => [...this.#groups.keys()],
      call: this.#call.bind(this),
      isReplaced: () => !this.#isStopped,
    });
    const machine = { shardsOf: shardsOfRequest };
    this.#router = new ShardedClient<any, any, any, any>({ groups, machine, clock: this.clock });
    this.#refreshLater();
  }

  execute(command: unknown, options?: ReadOptions): Promise<unknown> {
    return this.#router.execute(command, options);
  }

  query(query: unknown, options?: ReadOptions): Promise<unknown> {
    return this.#router.query(query, options);
  }

  watch(query: unknown, options?: WatchOptions): Promise<unknown> {
    return this.#router.watch(query, options);
  }

  connections(): readonly unknown[] {
    return [...this.#groups.values()].map(({ client }) => client);
  }

  async stop(): Promise<void> {
    if (!this.#isStopped) for (const group of this.#groups.values()) this.#close(group);
    this.#isStopped = true;
    this.#cancelRefresh?.();
    await Promise.all(this.#closing);
  }

  async #call(
    name: string,
    method: Method,
    request: unknown,
    options?: ReadOptions,
  ): Promise<unknown> {
    if (!this.#groups.has(name)) await this.#refresh();
    // The router may remember a group that has left. Any other group redirects to the new owner.
    const { client } = this.#groups.get(name) ?? this.#groups.values().next().value!;
    return client[method](request, options);
  }

  #refreshLater(): void {
    if (this.#isStopped) return;
    this.#cancelRefresh = scheduleRetry(this.clock, 'background', () => {
      void this.#refresh().then(() => this.#refreshLater());
    });
  }

  /** Asks all groups for the plan. Resolves with the first response, or once all have failed. */
  #refresh(): Promise<void> {
    const read = async ({ client }: Group): Promise<void> => {
      const { plan } = await shardsAt(client);
      if (supersedes(plan, this.#plan) && !this.#isStopped) this.#adopt(plan);
    };
    const finish = (): void => void (this.#refreshing = undefined);
    this.#refreshing ??= Promise.any([...this.#groups.values()].map(read)).then(finish, finish);
    return this.#refreshing;
  }

  #adopt(plan: ShardConfiguration): void {
    const before = this.#plan;
    const names = memberNames(plan).filter(
      (name) => this.#groups.has(name) || addressesOf(plan, name).length > 0,
    );
    if (names.length === 0) return;
    const departed = [...this.#groups].filter(([name]) => !names.includes(name));
    for (const name of names) {
      const [group, servers] = [this.#groups.get(name), addressesOf(plan, name)];
      const isSame =
        plan.epoch === before.epoch && incarnationOf(plan, name) === incarnationOf(before, name);
      if (group !== undefined && (isSame || servers.length === 0)) continue;
      this.#open(name, servers);
      if (group !== undefined) this.#close(group, `${name} was replaced`);
    }
    for (const [name, group] of departed) {
      this.#groups.delete(name);
      this.#close(group, `${name} has left the cluster`);
    }
    this.#plan = plan;
  }

  #open(name: string, servers: readonly string[]): Group {
    const port = this.#options.openPort(name, servers);
    const group: Group = { port, client: new AsyncClient({ port, clock: this.clock }) };
    this.#groups.set(name, group);
    return group;
  }

  #close({ client, port }: Group, reason?: string): void {
    const closed: Promise<void> = client
      .stop(reason)
      .then(() => new Promise<void>((resolve) => port.close(resolve)))
      .then(() => void this.#closing.delete(closed));
    this.#closing.add(closed);
  }
}

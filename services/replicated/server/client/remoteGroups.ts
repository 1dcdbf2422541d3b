/**
 * The groups of a remote cluster, with a session for each. The client learns them from the plan,
 * which any group reports.
 *
 * Invariant: a session is used with one incarnation of one group, because its id is a log index.
 */
import { AsyncClient } from '../../../../actors/client/asyncClient.js';
import type { RaftError } from '../../../../actors/raftError.js';
import type { ReadOptions } from '../../../../actors/server.js';
import type { Cancel, Clock } from '../../../../actors/time/clock.js';
import { scheduleRetry } from '../../../../actors/time/retry.js';
import type { GroupConnection } from '../../../platform/host/connections/remoteGroup.js';
import { memberNames } from '../../../platform/sharding/shards/identity/groupIdentity.js';
import { shardsAt } from '../../../platform/sharding/shards/moveShards.js';
import type { Groups } from '../../../platform/sharding/shards/routing/routedConnection.js';
import { jsonShardCodec } from '../../../platform/sharding/shards/shardCodec.js';
import {
  addressesOf,
  incarnationOf,
  isNewerPlan,
  type ShardConfiguration,
  unplanned,
} from '../../../platform/sharding/shards/shardConfiguration.js';
import type { ShardStatus } from '../../../platform/sharding/shards/shardStatus.js';
import type { ActorConnection } from '../../client/followChanges.js';
import { shardedConnection } from '../../client/shardedConnection.js';

export interface RemoteGroupsOptions {
  /** The name of the group that has the addresses `seeds`. */
  readonly group: string;
  readonly seeds: readonly string[];
  readonly clock: Clock;
  readonly openPort: (group: string, servers: readonly string[]) => GroupConnection;
}

interface Group {
  readonly client: AsyncClient<unknown, unknown, unknown, any>;
  readonly port: GroupConnection;
}

export class RemoteGroups implements Groups {
  readonly clock: Clock;
  readonly #options: RemoteGroupsOptions;
  readonly #groups = new Map<string, Group>();
  readonly #closing = new Set<Promise<void>>();
  #plan = unplanned;
  #refreshing: Promise<void> | undefined;
  #cancelRefresh: Cancel | undefined;
  #isStopped = false;

  constructor(options: RemoteGroupsOptions) {
    this.#options = options;
    this.clock = options.clock;
    this.#open(options.group, options.seeds);
  }

  /**
   * Resolves with the connection to all groups, once a leader has responded. A server without
   * shards, such as that of development, needs no router.
   */
  async connect(options: ReadOptions): Promise<ActorConnection> {
    const first = this.connectionTo(this.#options.group);
    const status: ShardStatus | undefined = await first
      .query(jsonShardCodec.statusQuery, options)
      .catch((error: RaftError) => {
        if (error.code !== 'RAFT_APPLY_THREW') throw error;
      });
    if (status?.plan === undefined) return first;
    this.#plan = status.plan;
    this.#adopt(status.plan);
    this.#refreshLater();
    return shardedConnection(this, this.clock);
  }

  names(): readonly string[] {
    return [...this.#groups.keys()];
  }

  connectionTo(name: string): Group['client'] {
    return (this.#groups.get(name) ?? this.#groups.values().next().value!).client;
  }

  discover(name: string): Promise<void> | undefined {
    return this.#groups.has(name) ? undefined : this.#refresh();
  }

  isReplaced(): boolean {
    return !this.#isStopped;
  }

  async stop(): Promise<void> {
    if (!this.#isStopped) for (const group of this.#groups.values()) this.#close(group);
    this.#isStopped = true;
    this.#cancelRefresh?.();
    await Promise.all(this.#closing);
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
      if (isNewerPlan(plan, this.#plan) && !this.#isStopped) this.#adopt(plan);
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

  #open(name: string, servers: readonly string[]): void {
    const port = this.#options.openPort(name, servers);
    const group: Group = { port, client: new AsyncClient({ port, clock: this.clock }) };
    this.#groups.set(name, group);
  }

  #close({ client, port }: Group, reason?: string): void {
    const closed: Promise<void> = client
      .stop(reason)
      .then(() => new Promise<void>((resolve) => port.close(resolve)))
      .then(() => void this.#closing.delete(closed));
    this.#closing.add(closed);
  }
}

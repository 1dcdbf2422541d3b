/**
 * The promise-based client of a sharded state machine. Its `RoutedConnection` routes
 * commands to groups, follows redirects, and coordinates transactions.
 */

import { copyValue } from '../../../../actors/basics/copyValue.js';
import type { CallOptions, WatchOptions } from '../../../../actors/client/asyncClient.js';
import type { ReadOptions } from '../../../../actors/server.js';
import { type Clock, systemClock } from '../../../../actors/time/clock.js';
import { assertKnownOptions, type KnownOptions } from '../../../../machines/basics/knownOptions.js';
import type { Shardable } from '../shardable/shardable.js';
import type { Shards } from '../shardable/shardRanges.js';
import { moveShards, type ShardConnection } from './moveShards.js';
import type { Settled } from './routing/routedCall.js';
import { RoutedConnection } from './routing/routedConnection.js';
import { jsonShardCodec, type ShardCodec } from './shardCodec.js';

export { TransactionRefused } from './routing/machineRouter.js';

export interface ShardedClientOptions<C, Q = never> {
  /** A connection to each group, by name: a cluster, a server or a client. */
  readonly groups: Readonly<Record<string, ShardConnection<any>>>;
  /** The state machine, whose `shardsOf` maps commands and queries to shards. */
  readonly machine: Pick<Shardable<C, any, Q, any>, 'shardsOf'>;
  /** The codec that was passed to `sharded`. */
  readonly codec?: ShardCodec<C, any> | undefined;
  /** Defaults to the system clock. */
  readonly clock?: Clock | undefined;
  /** How long to retry a request, in ms. Default: 5,000. */
  readonly timeoutMs?: number | undefined;
  /**
   * Whether concurrent commands may share a log entry, and thus a log index. Batched commands on
   * one shard keep their order while the shard moves. Default: true, unless `machine.apply` takes
   * the log entry as a parameter.
   */
  readonly batching?: boolean | undefined;
  /**
   * Converts a query to a read-only command with the same result. If concurrent writes keep
   * invalidating a `read`, the client runs the converted queries as a locking transaction.
   */
  readonly commandFor?: ((query: Q) => C) | undefined;
}

const timeoutMsDefault = 5_000;

const knownShardedClientOptions: KnownOptions<ShardedClientOptions<any, any>> = {
  groups: true,
  machine: true,
  codec: true,
  clock: true,
  timeoutMs: true,
  batching: true,
  commandFor: true,
};

export class ShardedClient<C, R, Q = never, A = never> {
  readonly clock: Clock;
  readonly #options: ShardedClientOptions<C, Q>;
  readonly #codec: ShardCodec<C, R>;
  readonly #connection: RoutedConnection<C, R, Q, A>;

  constructor(options: ShardedClientOptions<C, Q>) {
    assertKnownOptions('ShardedClient', options, knownShardedClientOptions);
    const { groups, machine, clock = systemClock(), timeoutMs = timeoutMsDefault } = options;
    const { apply } = machine as Partial<Shardable<C, R>>;
    this.clock = clock;
    this.#options = { ...options };
    this.#codec = options.codec ?? (jsonShardCodec as ShardCodec<C, R>);
    const batching = options.batching ?? (apply?.length ?? 0) < 2;
    this.#connection = new RoutedConnection(
      { names: () => Object.keys(groups), connectionTo: (name) => this.#connectionOf(name) },
      { machine, codec: this.#codec, clock, timeoutMs, batching },
    );
  }

  connections(): readonly ShardConnection<any>[] {
    return this.#connection.connections();
  }

  /** Executes a command exactly once in the group that owns its shards. */
  execute(command: C, options?: CallOptions): Promise<R> {
    return this.#connection.execute(command, options);
  }

  /** Runs a query, which is linearizable by default, in the group that owns its shards. */
  query(query: Q, options?: ReadOptions): Promise<A> {
    return this.#connection.query(query, options);
  }

  /** Runs a long-polling query in the group that owns its shards. It follows shards that move. */
  watch(query: Q, options?: WatchOptions): Promise<A> {
    return this.#connection.watch(query, options);
  }

  /**
   * Runs queries on any groups as one consistent read, without locks or log entries, and returns
   * their results in order. Each query must access shards of a single group. Without `commandFor`,
   * the call rejects with RAFT_TIMEOUT if the shards change faster than they can be read.
   */
  async read(queries: readonly Q[]): Promise<readonly A[]> {
    if (queries.length === 0) return [];
    const { commandFor } = this.#options;
    const copies = copyValue(queries);
    return this.#connection.run((done) => {
      const commands = commandFor && copies.map((query) => commandFor(query));
      const onResults = done as (outcome: Settled<readonly unknown[]>) => void;
      const fallback = commands && (() => this.#connection.router.transaction(commands, onResults));
      this.#connection.router.read(copies, done, fallback);
    });
  }

  /**
   * Runs the commands atomically across groups, and returns their results in order. Each command
   * must access shards of a single group, and no command may access `'all'`. If a precondition
   * fails, the call rejects with a {@link TransactionRefused}. It can also reject with a {@link
   * RaftError}, whose `outcome` says whether the transaction may have committed.
   */
  async transaction(commands: readonly C[]): Promise<readonly R[]> {
    if (commands.length === 0) return [];
    const copies = copyValue(commands);
    return this.#connection.run((done) => this.#connection.router.transaction(copies, done));
  }

  /** Moves shards, which must all have the same owner, to group `to`. Resolves when they arrive. */
  async move(shards: Shards & { readonly to: string }): Promise<void> {
    const { first, last, to } = shards;
    const { routingTable } = this.#connection.owners;
    const from = await this.#connection.run<string>((done) =>
      done({ value: routingTable.groupOf(first) }),
    );
    try {
      await moveShards(
        this.#connectionOf(from),
        { first, last, to },
        { codec: this.#codec, clock: this.clock },
      );
    } catch (error) {
      this.#connection.owners.reload();
      throw error;
    }
    for (let shard = first; shard <= last; shard++) routingTable.learnOwner(shard, to);
  }

  #connectionOf(group: string): ShardConnection<any> {
    const connection = this.#options.groups[group];
    if (connection === undefined) throw new Error(`no connection to group ${group}`);
    return connection;
  }
}

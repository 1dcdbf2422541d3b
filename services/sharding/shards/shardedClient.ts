/**
 * The promise-based client of a sharded state machine. It wraps `machineRouter.ts`, which routes
 * commands to groups, follows redirects, and coordinates transactions.
 */
import type { CallOptions, WatchOptions } from '../../../actors/client/asyncClient.js';
import type { RaftError } from '../../../actors/raftError.js';
import type { ReadOptions } from '../../../actors/server.js';
import { type Clock, systemClock } from '../../../actors/time/clock.js';
import type { Shardable } from '../shardable/shardable.js';
import type { Shards } from '../shardable/shardRanges.js';
import { moveShards, type ShardConnection, shardsAt } from './moveShards.js';
import { MachineRouter, type Settled } from './routing/machineRouter.js';
import { OwnerLoader } from './routing/ownerLoader.js';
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

type GroupMethod = (request: unknown, options?: ReadOptions) => Promise<unknown>;

const timeoutMsDefault = 5_000;

export class ShardedClient<C, R, Q = never, A = never> {
  readonly clock: Clock;
  readonly #options: ShardedClientOptions<C, Q>;
  readonly #codec: ShardCodec<C, R>;
  readonly #ownerLoader: OwnerLoader;
  readonly #router: MachineRouter<C, R, Q, A>;
  #statusError: unknown = new Error('there is no group');

  constructor(options: ShardedClientOptions<C, Q>) {
    const { groups, machine, clock = systemClock(), timeoutMs = timeoutMsDefault } = options;
    const { apply } = machine as Partial<Shardable<C, R>>;
    this.clock = clock;
    this.#options = options;
    this.#codec = options.codec ?? (jsonShardCodec as ShardCodec<C, R>);
    this.#ownerLoader = new OwnerLoader({
      groups: () => Object.keys(groups),
      queryStatus: (group, done) =>
        void shardsAt(groups[group]!, this.#codec).then(done, (error: unknown) => {
          this.#statusError = error;
          done(undefined);
        }),
      clock,
    });
    this.#router = new MachineRouter({
      machine,
      codec: this.#codec,
      routingTable: this.#ownerLoader.routingTable,
      clock,
      timeoutMs,
      batching: options.batching ?? (apply?.length ?? 0) < 2,
      send: (group, kind, request, done, callOptions) =>
        void this.#send(group, kind, request, callOptions).then(
          (value) => done({ value }),
          (error: unknown) => {
            if (mayHaveMoved(error)) this.#ownerLoader.reload();
            done({ error });
          },
        ),
    });
  }

  connections(): readonly ShardConnection<any>[] {
    return Object.values(this.#options.groups);
  }

  /** Executes a command exactly once in the group that owns its shards. */
  execute(command: C, options?: CallOptions): Promise<R> {
    return this.#call((done) => this.#router.execute(command, done, options));
  }

  /** Runs a query, which is linearizable by default, in the group that owns its shards. */
  query(query: Q, options?: ReadOptions): Promise<A> {
    return this.#call((done) => this.#router.query(query, done, options));
  }

  /** Runs a long-polling query in the group that owns its shards. It follows shards that move. */
  watch(query: Q, options?: WatchOptions): Promise<A> {
    return this.#call((done) => this.#router.watch(query, done, options));
  }

  /**
   * Runs queries on any groups as one consistent read, without locks or log entries, and returns
   * their results in order. Each query must access shards of a single group. Without `commandFor`,
   * the call rejects with RAFT_TIMEOUT if the shards change faster than they can be read.
   */
  async read(queries: readonly Q[]): Promise<readonly A[]> {
    if (queries.length === 0) return [];
    const { commandFor } = this.#options;
    return this.#call((done) => {
      const commands = commandFor && queries.map((query) => commandFor(query));
      const onResults = done as (outcome: Settled<readonly unknown[]>) => void;
      const fallback = commands && (() => this.#router.transaction(commands, onResults));
      this.#router.read(queries, done, fallback);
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
    return this.#call((done) => this.#router.transaction(commands, done));
  }

  /** Moves shards, which must all have the same owner, to group `to`. Resolves when they arrive. */
  async move(shards: Shards & { readonly to: string }): Promise<void> {
    const { routingTable } = this.#ownerLoader;
    const from = await this.#call<string>((done) =>
      done({ value: routingTable.groupOf(shards.first) }),
    );
    try {
      await moveShards(this.#connectionOf(from), shards, { codec: this.#codec, clock: this.clock });
    } catch (error) {
      this.#ownerLoader.reload();
      throw error;
    }
    for (let shard = shards.first; shard <= shards.last; shard++)
      routingTable.learnOwner(shard, shards.to);
  }

  #call<T>(start: (done: (outcome: Settled<T>) => void) => void): Promise<T> {
    return new Promise((resolve, reject) => {
      this.#ownerLoader.whenLoaded((isLoaded) => {
        if (!isLoaded) return reject(this.#statusError);
        try {
          start((outcome) => ('error' in outcome ? reject(outcome.error) : resolve(outcome.value)));
        } catch (error) {
          reject(error);
        }
      });
    });
  }

  async #send(
    group: string,
    kind: 'execute' | 'query' | 'watch',
    request: unknown,
    options: ReadOptions | undefined,
  ): Promise<unknown> {
    const connection: Partial<Record<typeof kind, GroupMethod>> = this.#connectionOf(group);
    if (connection[kind] === undefined)
      throw new TypeError(`the connection to group ${group} has no ${kind} method`);
    return connection[kind](request, options);
  }

  #connectionOf(group: string): ShardConnection<any> {
    const connection = this.#options.groups[group];
    if (connection === undefined) throw new Error(`no connection to group ${group}`);
    return connection;
  }
}

/** Whether the error suggests that the group was removed, so that its shards may have moved. */
function mayHaveMoved(error: unknown): boolean {
  const code = (error as Partial<RaftError> | null | undefined)?.code;
  return code === 'RAFT_TIMEOUT' || code === 'RAFT_STOPPED';
}

/**
 * The client of a sharded state machine. It routes commands to groups, follows redirects, and
 * coordinates transactions.
 */

import { RaftError } from '../../actors/raftError.js';
import { type Clock, systemClock } from '../../actors/time/clock.js';
import { parseRedirect, type Shardable, type ShardObjection } from '../shardable/shardable.js';
import type { Shards } from '../shardable/shardRanges.js';
import { LivenessProbe } from '../transactions/livenessProbe.js';
import {
  type TransactionOutcome,
  type TransactOptions,
  transact,
} from '../transactions/transact.js';
import type {
  CommandResult,
  ParticipantResponse,
  TransactionCommand,
} from '../transactions/transactionCommand.js';
import { moveShards, type ShardConnection, shardsAt } from './moveShards.js';
import { jsonShardCodec, type ShardCodec } from './shardCodec.js';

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
}

/** The transaction was aborted because a command's precondition failed. Nothing was applied. */
export class TransactionRefused extends Error {
  /** The result that the state machine's `refuses` returned. */
  readonly refusal: unknown;

  constructor(refusal: unknown) {
    super(`the transaction was rejected: ${JSON.stringify(refusal)}`);
    this.name = 'TransactionRefused';
    this.refusal = refusal;
  }
}

const timeoutMsDefault = 5_000;
/** Retry delay for migrating or locked shards, in ms. */
const retryDelayMs = 5;

export class ShardedClient<C, R, Q = never, A = never> {
  readonly #options: ShardedClientOptions<C, Q>;
  readonly #codec: ShardCodec<C, R>;
  readonly #clock: Clock;
  readonly #timeoutMs: number;
  readonly #livenessProbe: LivenessProbe<C, R>;
  /** The routing table: the last known owner of each shard. */
  readonly #ownerByShard = new Map<number, string>();

  constructor(options: ShardedClientOptions<C, Q>) {
    this.#options = options;
    this.#codec = options.codec ?? (jsonShardCodec as ShardCodec<C, R>);
    this.#clock = options.clock ?? systemClock();
    this.#timeoutMs = options.timeoutMs ?? timeoutMsDefault;
    this.#livenessProbe = new LivenessProbe((...args) => this.#sendCommand(...args), this.#clock);
  }

  /** Executes a command in the group that owns its shards. */
  execute(command: C): Promise<R> {
    return this.#sendToOwner(command, (group) => group.execute(command) as Promise<R>);
  }

  /** Runs a linearizable query. */
  query(query: Q): Promise<A> {
    return this.#sendToOwner(query, (group) => group.query(query) as Promise<A>);
  }

  /**
   * Runs the commands atomically across groups, and returns their results in order. Each command
   * must access shards of a single group, and no command may access `'all'`. If a precondition
   * fails, the call rejects with a {@link TransactionRefused}. It can also reject with a {@link
   * RaftError}, whose `outcome` says whether the transaction may have committed.
   */
  async transaction(commands: readonly C[]): Promise<readonly R[]> {
    if (commands.length === 0) return [];
    if (this.#ownerByShard.size === 0) await this.#refreshOwners();
    let indexesByGroup: ReadonlyMap<string, readonly number[]> = new Map();
    const options: TransactOptions<C, R> = {
      parts: () => {
        indexesByGroup = this.#indexesByGroup(commands);
        return [...indexesByGroup].map(([group, indexes]) => ({
          group,
          commands: indexes.map((index) => commands[index]!),
        }));
      },
      onRedirect: (redirect) => this.#applyRedirect(redirect),
      probe: this.#livenessProbe,
      clock: this.#clock,
      timeoutMs: this.#timeoutMs,
    };
    const outcome = await new Promise<TransactionOutcome<R>>((resolve) =>
      transact(options, resolve),
    );
    if (outcome.type === 'refused') throw new TransactionRefused(outcome.refusal);
    if (outcome.type === 'invalid') throw new RangeError(outcome.reason);
    if (outcome.type !== 'done') throw new RaftError('RAFT_TIMEOUT', outcome.type, outcome.reason);
    const results: R[] = [];
    for (const [group, indexes] of indexesByGroup) {
      for (const [i, index] of indexes.entries()) {
        results[index] = resultOf(outcome.answers[group]![i]!);
      }
    }
    return results;
  }

  /** Moves shards from the one group that owns them to group `to`. Resolves when they arrive. */
  async move(shards: Shards & { readonly to: string }): Promise<void> {
    if (this.#ownerByShard.size === 0) await this.#refreshOwners();
    const from = this.#ownerByShard.get(shards.first) ?? shards.to;
    await moveShards(this.#connectionOf(from), shards, { codec: this.#codec, clock: this.#clock });
    this.#setOwner(shards, shards.to);
  }

  #sendCommand(
    group: string,
    command: TransactionCommand<C, R>,
    onResponse: (response: ParticipantResponse<R>) => void,
  ): void {
    const { transactions } = this.#codec;
    if (transactions === undefined) throw new Error('this codec does not support transactions');
    const onResult = (result: unknown) =>
      onResponse(transactions.readAnswer(result) ?? { verdict: 'unknown', reason: String(result) });
    const onError = (error: Partial<RaftError>) => {
      const isTooLarge = error.code === 'RAFT_TOO_LARGE';
      const verdict = error.outcome === 'notDone' ? 'notDone' : 'unknown';
      onResponse({ verdict: isTooLarge ? 'malformed' : verdict, reason: String(error.message) });
    };
    this.#connectionOf(group).execute(transactions.order(command)).then(onResult, onError);
  }

  #indexesByGroup(commands: readonly C[]): ReadonlyMap<string, readonly number[]> {
    const indexesByGroup = new Map<string, number[]>();
    for (const [index, command] of commands.entries()) {
      const group = this.#groupOf(command);
      indexesByGroup.set(group, [...(indexesByGroup.get(group) ?? []), index]);
    }
    return indexesByGroup;
  }

  /** The last known owner of a request's shards, or an arbitrary group if none is known. */
  #groupOf(request: C | Q): string {
    const shards = this.#options.machine.shardsOf(request);
    const [first = 0] = shards === 'all' ? [] : shards;
    return this.#ownerByShard.get(first) ?? Object.keys(this.#options.groups)[0]!;
  }

  #connectionOf(group: string): ShardConnection<any> {
    const connection = this.#options.groups[group];
    if (connection === undefined) throw new Error(`no connection to group ${group}`);
    return connection;
  }

  #applyRedirect({ why, shard, to }: ShardObjection): void {
    if (why !== 'moved') return;
    // The redirect names no new owner, so reload the routing table.
    if (to === '') this.#refreshOwners().catch(() => {});
    else this.#ownerByShard.set(shard, to);
  }

  async #refreshOwners(): Promise<void> {
    const queries = Object.entries(this.#options.groups).map(async ([group, connection]) => {
      const { owned } = await shardsAt(connection, this.#codec);
      for (const shards of owned) this.#setOwner(shards, group);
    });
    await Promise.all(queries);
  }

  #setOwner({ first, last }: Shards, group: string): void {
    for (let shard = first; shard <= last; shard++) this.#ownerByShard.set(shard, group);
  }

  /** Sends a request, following redirects and retrying while its shards are busy. */
  async #sendToOwner<T>(
    request: C | Q,
    send: (group: ShardConnection<any>) => Promise<T>,
  ): Promise<T> {
    const deadlineMs = this.#clock.monotonicMs() + this.#timeoutMs;
    if (this.#ownerByShard.size === 0) await this.#refreshOwners();
    for (;;) {
      try {
        return await send(this.#connectionOf(this.#groupOf(request)));
      } catch (error) {
        const redirect = parseRedirect(error);
        if (redirect === undefined || this.#clock.monotonicMs() >= deadlineMs) throw error;
        this.#applyRedirect(redirect);
        if (redirect.why === 'moved' && redirect.to !== '') continue;
      }
      await new Promise<void>((resolve) => void this.#clock.schedule(retryDelayMs, resolve));
    }
  }
}

function resultOf<R>(commandResult: CommandResult<R>): R {
  if ('result' in commandResult) return commandResult.result;
  throw new RaftError('RAFT_APPLY_THREW', 'done', commandResult.error);
}

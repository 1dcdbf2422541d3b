/**
 * A client for a sharded state machine. It routes each command to the group that owns its shards,
 * follows redirects, and coordinates cross-group transactions.
 */

import { RaftError } from '../../actors/raftError.js';
import { type Clock, systemClock } from '../../actors/time/clock.js';
import { moveShards, type ShardConnection, shardsAt } from '../shards/moveShards.js';
import { objectionIn, type Shardable, type ShardObjection } from '../shards/shardable.js';
import { jsonShardCodec, type ShardCodec } from '../shards/shardCodec.js';
import type { Shards } from '../shards/shardRanges.js';
import { SignsOfLife } from './signsOfLife.js';
import { type Transacted, type TransactOptions, transact } from './transact.js';
import type { Answer, TransactionAnswer, TransactionOrder } from './transactionOrder.js';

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
const againMs = 5;

export class ShardedClient<C, R, Q = never, A = never> {
  readonly #options: ShardedClientOptions<C, Q>;
  readonly #codec: ShardCodec<C, R>;
  readonly #clock: Clock;
  readonly #timeoutMs: number;
  readonly #signs: SignsOfLife<C, R>;
  /** The routing table: the last known owner of each shard. */
  readonly #owners = new Map<number, string>();

  constructor(options: ShardedClientOptions<C, Q>) {
    this.#options = options;
    this.#codec = options.codec ?? (jsonShardCodec as ShardCodec<C, R>);
    this.#clock = options.clock ?? systemClock();
    this.#timeoutMs = options.timeoutMs ?? timeoutMsDefault;
    this.#signs = new SignsOfLife((...asked) => this.#ask(...asked), this.#clock);
  }

  /** Executes a command in the group that owns its shards. */
  execute(command: C): Promise<R> {
    return this.#sent(command, (group) => group.execute(command) as Promise<R>);
  }

  /** Runs a linearizable query. */
  query(query: Q): Promise<A> {
    return this.#sent(query, (group) => group.query(query) as Promise<A>);
  }

  /**
   * Runs the commands atomically across groups, and returns their results in order. Each command
   * must access shards of a single group, and none may access `'all'`. Rejects with a {@link
   * TransactionRefused}, or with a {@link RaftError} whose `outcome` says whether the transaction
   * may have committed.
   */
  async transaction(commands: readonly C[]): Promise<readonly R[]> {
    if (commands.length === 0) return [];
    if (this.#owners.size === 0) await this.#askForOwners();
    let places: ReadonlyMap<string, readonly number[]> = new Map();
    const options: TransactOptions<C, R> = {
      parts: () => {
        places = this.#placesOf(commands);
        return [...places].map(([group, own]) => ({
          group,
          commands: own.map((place) => commands[place]!),
        }));
      },
      moved: (objection) => this.#learn(objection),
      signs: this.#signs,
      clock: this.#clock,
      timeoutMs: this.#timeoutMs,
    };
    const outcome = await new Promise<Transacted<R>>((resolve) => transact(options, resolve));
    if (outcome.type === 'refused') throw new TransactionRefused(outcome.refusal);
    if (outcome.type === 'invalid') throw new RangeError(outcome.reason);
    if (outcome.type !== 'done') throw new RaftError('RAFT_TIMEOUT', outcome.type, outcome.reason);
    const results: R[] = [];
    for (const [group, own] of places) {
      for (const [i, place] of own.entries()) {
        results[place] = resultOf(outcome.answers[group]![i]!);
      }
    }
    return results;
  }

  /** Moves shards from the one group that owns them to group `to`. Resolves when they arrive. */
  async move(shards: Shards & { readonly to: string }): Promise<void> {
    if (this.#owners.size === 0) await this.#askForOwners();
    const from = this.#owners.get(shards.first) ?? shards.to;
    await moveShards(this.#connectionOf(from), shards, { codec: this.#codec, clock: this.#clock });
    this.#own(shards, shards.to);
  }

  #ask(
    group: string,
    order: TransactionOrder<C, R>,
    heard: (answer: TransactionAnswer<R>) => void,
  ): void {
    const { transactions } = this.#codec;
    if (transactions === undefined) throw new Error('this codec does not support transactions');
    const answered = (answer: unknown) =>
      heard(transactions.readAnswer(answer) ?? { verdict: 'unknown', reason: String(answer) });
    const failed = (error: Partial<RaftError>) => {
      const isTooLarge = error.code === 'RAFT_TOO_LARGE';
      const verdict = error.outcome === 'notDone' ? 'notDone' : 'unknown';
      heard({ verdict: isTooLarge ? 'malformed' : verdict, reason: String(error.message) });
    };
    this.#connectionOf(group).execute(transactions.order(order)).then(answered, failed);
  }

  /** Groups the commands' indexes by the last known owner of their shards. */
  #placesOf(commands: readonly C[]): ReadonlyMap<string, readonly number[]> {
    const places = new Map<string, number[]>();
    for (const [place, command] of commands.entries()) {
      const group = this.#groupOf(command);
      places.set(group, [...(places.get(group) ?? []), place]);
    }
    return places;
  }

  /** The last known owner of a request's shards, or an arbitrary group if none is known. */
  #groupOf(what: C | Q): string {
    const shards = this.#options.machine.shardsOf(what);
    const [first = 0] = shards === 'all' ? [] : shards;
    return this.#owners.get(first) ?? Object.keys(this.#options.groups)[0]!;
  }

  #connectionOf(group: string): ShardConnection<any> {
    const connection = this.#options.groups[group];
    if (connection === undefined) throw new Error(`no connection to group ${group}`);
    return connection;
  }

  #learn({ why, shard, to }: ShardObjection): void {
    if (why !== 'moved') return;
    // The group does not know the new owner, so reload the routing table.
    if (to === '') this.#askForOwners().catch(() => {});
    else this.#owners.set(shard, to);
  }

  async #askForOwners(): Promise<void> {
    const known = Object.entries(this.#options.groups).map(async ([group, connection]) => {
      const { owned } = await shardsAt(connection, this.#codec);
      for (const shards of owned) this.#own(shards, group);
    });
    await Promise.all(known);
  }

  #own({ first, last }: Shards, group: string): void {
    for (let shard = first; shard <= last; shard++) this.#owners.set(shard, group);
  }

  /** Sends a request, following redirects and retrying while its shards are busy. */
  async #sent<T>(what: C | Q, send: (group: ShardConnection<any>) => Promise<T>): Promise<T> {
    const untilMs = this.#clock.monotonicMs() + this.#timeoutMs;
    if (this.#owners.size === 0) await this.#askForOwners();
    for (;;) {
      try {
        return await send(this.#connectionOf(this.#groupOf(what)));
      } catch (error) {
        const objection = objectionIn(error);
        if (objection === undefined || this.#clock.monotonicMs() >= untilMs) throw error;
        this.#learn(objection);
        if (objection.why === 'moved' && objection.to !== '') continue;
      }
      await new Promise<void>((resolve) => void this.#clock.schedule(againMs, resolve));
    }
  }
}

function resultOf<R>(answer: Answer<R>): R {
  if ('result' in answer) return answer.result;
  throw new RaftError('RAFT_APPLY_THREW', 'done', answer.error);
}

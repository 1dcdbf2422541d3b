/**
 * Simulated clients that run read-only transactions. Like a process that hosts a server of every
 * group, each first reads from a local replica, which may be stale or about to crash.
 */
import { jsonCodec } from '../../actors/applying/stateMachine.js';
import { parseRedirect, type ShardObjection } from '../../services/shardable/shardable.js';
import { jsonShardCodec } from '../../services/shards/shardCodec.js';
import {
  type PartReadResult,
  type ReadOutcome,
  type ReadPart,
  readTransaction,
} from '../../services/transactions/readTransaction.js';
import { ReadValidationBatcher } from '../../services/transactions/readValidationBatcher.js';
import type { SimulatedGroups } from '../../sim/groups/simulatedGroups.js';
import { exactClock } from '../../sim/time/exactClock.js';
import type { ListStep, ListValue } from '../../sim/transactions/transaction.js';
import { listShardOf } from './shardedLists.js';

type List = readonly ListValue[];
type Part = ReadPart<{ readonly key: string }>;

const { readings: codec } = jsonShardCodec;

export interface ReadClientsOptions {
  readonly groups: SimulatedGroups;
  readonly groupOf: (shard: number) => string;
  readonly moved: (redirect: ShardObjection) => void;
}

export class ReadClients {
  readonly #options: ReadClientsOptions;
  readonly #batchers = new Map<number, ReadValidationBatcher>();

  constructor(options: ReadClientsOptions) {
    this.#options = options;
  }

  read(
    client: number,
    steps: readonly ListStep[],
    done: (onRead: ReadOutcome<readonly List[]>) => void,
  ): void {
    const { groupOf } = this.#options;
    const parts = () =>
      steps.map(({ key }): Part => {
        const shard = listShardOf({ key });
        return { group: groupOf(shard), query: { key }, shards: [shard] };
      });
    readTransaction<Part['query'], List, readonly List[]>(
      {
        clock: exactClock(this.#options.groups.clock),
        parts,
        readPart: (part, isFirst, onRead) => {
          const result = isFirst ? this.#readLocally(client, part) : undefined;
          if (result === undefined) this.#query(client, part, onRead);
          else onRead(result);
        },
        join: (lists) => lists,
        validate: (...args) => this.#batcherFor(client).validate(...args),
      },
      done,
    );
  }

  /** Reads a server's local state. Returns undefined while the server is down or paused. */
  #readLocally(client: number, { group, query }: Part): PartReadResult<List> | undefined {
    const { servers } = this.#options.groups.group(group);
    const { actor, isPaused = true } = servers[client % servers.length] ?? {};
    if (actor === undefined || isPaused) return undefined;
    try {
      const list = actor.stateMachine.query!(jsonCodec.encode(query)) as List;
      return { index: actor.lastApplied, answer: list };
    } catch {
      return 'elsewhere';
    }
  }

  #query(
    client: number,
    { group, query }: Part,
    onRead: (result: PartReadResult<List>) => void,
  ): void {
    this.#options.groups.request({ client, group, query }, ({ output }, outcome) => {
      if (outcome.type === 'done') return onRead({ index: outcome.index, answer: output as List });
      if (outcome.type !== 'threw') return onRead('silent');
      this.#options.moved(parseRedirect(outcome)!);
      onRead('elsewhere');
    });
  }

  #batcherFor(client: number): ReadValidationBatcher {
    const { groups } = this.#options;
    const batcher =
      this.#batchers.get(client) ??
      new ReadValidationBatcher((group, readings, onValidated) => {
        groups.request({ client, group, query: codec!.query(readings) }, ({ output }) =>
          onValidated(codec!.readAnswer(output)),
        );
      }, exactClock(groups.clock));
    this.#batchers.set(client, batcher);
    return batcher;
  }
}

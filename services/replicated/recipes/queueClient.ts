/** The client of a queue: pushes items, and takes them one at a time under a lease. */

import { assertKnownOptions, type KnownOptions } from '../../../machines/basics/knownOptions.js';
import type { ReplicatedLogic } from '../client/replicatedLogic.js';
import { Lease, type LeaseOptions, type LeaseTimes, validateLeaseTimes } from './lease.js';
import type { Queue, TakenItem } from './queue.js';
import { mayBeLate, type OwnerOptions, RecipeClient } from './recipeClient.js';

export interface TakeOptions extends OwnerOptions, LeaseTimes {}

/** A queue item that this consumer has taken. The consumer owns it until its `signal` aborts. */
export class Taken<V> extends Lease {
  readonly value: V;
  /** The item's sequence number: 1 for the first item pushed, 2 for the second, and so on. */
  readonly number: number;
  /** A fencing token, higher than that of every earlier delivery. */
  readonly token: number;
  /** The number of earlier deliveries that were not acknowledged. */
  readonly attempts: number;
  readonly #acknowledge: () => Promise<unknown>;

  constructor(item: TakenItem, options: LeaseOptions, acknowledge: () => Promise<unknown>) {
    super(options);
    this.value = item.value as V;
    this.number = item.number;
    this.token = item.token;
    this.attempts = item.attempts;
    this.#acknowledge = acknowledge;
  }

  /**
   * Marks the item as done and removes it from the queue. Rejects with a `RaftError` if the item
   * was already requeued (RAFT_APPLY_THREW), or if the outcome is unknown. After a rejection, the
   * item may be delivered again.
   */
  async acknowledge(): Promise<void> {
    this.end(new Error('the item was acknowledged'));
    await this.#acknowledge();
  }
}

/** The client of a queue. Its methods reject with a `RaftError`. */
export interface ReplicatedQueue<V> {
  /** Appends an item and resolves with its sequence number. */
  push(value: V): Promise<number>;
  /**
   * Waits for an item and takes it. The item is requeued on `release` or when its lease expires. If
   * the signal aborts, rejects with the signal's reason.
   */
  take(options?: TakeOptions): Promise<Taken<V>>;
  /** Counts the items that wait for delivery (`ready`) and that consumers hold (`taken`). */
  size(): Promise<{ readonly ready: number; readonly taken: number }>;
}

/**
 * Creates a client for a replicated queue, given the queue's actor logic.
 *
 * @example
 * ```ts
 * import { createCluster, replicate } from 'raftchart';
 * import { queue, queueOf } from 'raftchart/recipes';
 *
 * const machines = replicate({ queue });
 * const cluster = await createCluster({ servers: 1, stateMachine: machines });
 * const jobs = queueOf<{ order: number }>(machines.actor(cluster, 'queue', 'jobs'));
 * await jobs.push({ order: 7 });
 * const item = await jobs.take();
 * console.log(item.value.order); // 7
 * await item.acknowledge();
 * await cluster.stop();
 * ```
 */
export function queueOf<V>(logic: ReplicatedLogic<Queue>): ReplicatedQueue<V> {
  return {
    async push(value) {
      const { snapshot } = await logic.execute({ type: 'push', value });
      return snapshot.context.lastNumber;
    },
    take: (options = {}) => take(logic, options),
    async size() {
      const { ready, taken } = (await logic.read()).context;
      return { ready: ready.length, taken: taken.length };
    },
  };
}

/** How often a waiting consumer polls for an item if it has seen no change in the queue, in ms. */
const pollIntervalMs = 10_000;

const knownOptions: KnownOptions<TakeOptions> = {
  leaseMs: true,
  marginMs: true,
  signal: true,
  clock: true,
  random: true,
};

async function take<V>(logic: ReplicatedLogic<Queue>, options: TakeOptions): Promise<Taken<V>> {
  assertKnownOptions('take', options, knownOptions);
  const client = new RecipeClient(options);
  const leaseTimes = validateLeaseTimes(options);
  const { claim } = client;
  const { leaseMs, validForMs } = leaseTimes;
  try {
    for (;;) {
      const event = { type: 'take', claim, leaseMs } as const;
      const { snapshot, sentMs } = await client.executeWithRetry(logic, event, { validForMs });
      const item = snapshot.context.taken.find((takenItem) => takenItem.claim === claim);
      if (item !== undefined)
        return createTakenItem(logic, item, { ...leaseTimes, clock: client.clock, sentMs });
      const { lastNumber, lastToken } = snapshot.context;
      await client.watch(logic, pollIntervalMs, ({ context }) => {
        const isCurrent = context.lastNumber > lastNumber || context.lastToken >= lastToken;
        return isCurrent && context.ready.length > 0 ? true : undefined;
      });
    }
  } catch (error) {
    // The `take` event may have been applied despite the error, so requeue any item that it took.
    void logic.execute({ type: 'leave', claim }).catch(() => {});
    throw error;
  }
}

function createTakenItem<V>(
  logic: ReplicatedLogic<Queue>,
  item: TakenItem,
  options: Pick<LeaseOptions, 'clock' | 'leaseMs' | 'validForMs' | 'sentMs'>,
): Taken<V> {
  const { claim, token } = item;
  const { leaseMs } = options;
  const renew = async (timeoutMs: number) => {
    const event = { type: 'renew', claim, token, leaseMs } as const;
    const { snapshot } = await logic.execute(event, { timeoutMs, ...mayBeLate });
    return snapshot.context.taken.some((takenItem) => takenItem.token === token);
  };
  const giveBack = () => logic.execute({ type: 'giveBack', token });
  return new Taken(item, { ...options, renew, giveBack }, () =>
    logic.execute({ type: 'acknowledge', token }),
  );
}

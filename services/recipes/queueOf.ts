/** The front of a queue: puts items in, and takes them out one by one, each under a lease. */
import type { ReplicatedLogic } from '../replicated/replicatedLogic.js';
import { checkedTimes, Lease, type LeaseOptions, type LeaseTimes } from './lease.js';
import { Owner, type OwnerOptions } from './owner.js';
import type { Queue, TakenItem } from './queue.js';

export interface TakeOptions extends OwnerOptions, LeaseTimes {}

/** An item that this consumer has, for as long as its signal has not aborted. */
export class Taken<V> extends Lease {
  readonly value: V;
  /** The place in which it came in, from 1 on. */
  readonly number: number;
  /** Larger than that of everything that was taken before. */
  readonly token: number;
  /** How often it was taken before, by whoever did not finish it. */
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
   * It is done, and nobody gets it any more. Rejects with a `RaftError` where it has gone out again
   * (RAFT_APPLY_THREW), or where that could not be learned: it may go out again then.
   */
  async acknowledge(): Promise<void> {
    this.end(new Error('it is done'));
    await this.#acknowledge();
  }
}

/** A queue as a program has it. All reject with a `RaftError`. */
export interface ReplicatedQueue<V> {
  /** Answers with the item's number. */
  push(value: V): Promise<number>;
  /**
   * Waits for an item, and takes it. Its `release` lets it go out again at once; so does nothing,
   * after the lease. Rejects with the signal's reason.
   */
  take(options?: TakeOptions): Promise<Taken<V>>;
  /** How many wait, and how many are taken. */
  size(): Promise<{ readonly ready: number; readonly taken: number }>;
}

/** The queue with this key. */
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

/** Whoever hears of nothing looks by itself so often, ms. */
const lookMs = 10_000;

async function take<V>(logic: ReplicatedLogic<Queue>, options: TakeOptions): Promise<Taken<V>> {
  const owner = new Owner(options);
  const times = checkedTimes(options);
  const { claim } = owner;
  const { leaseMs, withinMs } = times;
  try {
    for (;;) {
      const event = { type: 'take', claim, leaseMs } as const;
      const { snapshot, sentMs } = await owner.insist(logic, event, { withinMs });
      const item = snapshot.context.taken.find((one) => one.claim === claim);
      if (item !== undefined) return takenOf(logic, item, { ...times, clock: owner.clock, sentMs });
      const { lastNumber, lastToken } = snapshot.context;
      await owner.watch(logic, lookMs, ({ context }) => {
        const isNews = context.lastNumber > lastNumber || context.lastToken >= lastToken;
        return isNews && context.ready.length > 0 ? true : undefined;
      });
    }
  } catch (error) {
    // It may have been taken all the same.
    void logic.execute({ type: 'leave', claim }).catch(() => {});
    throw error;
  }
}

function takenOf<V>(
  logic: ReplicatedLogic<Queue>,
  item: TakenItem,
  options: Pick<LeaseOptions, 'clock' | 'leaseMs' | 'withinMs' | 'sentMs'>,
): Taken<V> {
  const { claim, token } = item;
  const { leaseMs } = options;
  const renew = async (timeoutMs: number) => {
    const event = { type: 'renew', claim, token, leaseMs } as const;
    const { snapshot } = await logic.execute(event, { timeoutMs });
    return snapshot.context.taken.some((one) => one.token === token);
  };
  const giveBack = () => logic.execute({ type: 'giveBack', token });
  return new Taken(item, { ...options, renew, giveBack }, () =>
    logic.execute({ type: 'acknowledge', token }),
  );
}

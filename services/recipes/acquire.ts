/**
 * The client of a lock or semaphore: acquires a permit, waiting in line if needed, and renews its
 * lease until the permit is released or lost.
 */
import type { SnapshotFrom } from 'xstate';
import type { ReplicatedLogic } from '../replicated/replicatedLogic.js';
import { checkedTimes, Lease, type LeaseOptions, type LeaseTimes } from './lease.js';
import { Owner, type OwnerOptions } from './owner.js';
import type { Holder, Semaphore } from './semaphore.js';

/** The actor logic of one lock or semaphore. */
export type SemaphoreLogic = ReplicatedLogic<Semaphore>;

export interface AcquireOptions extends OwnerOptions, LeaseTimes {
  /** A display name for the holder; it need not be unique. Default: *anonymous*. */
  readonly holder?: string | undefined;
}

/** A held permit. It is valid until its signal aborts. */
export class Grant extends Lease {
  /** A fencing token, higher than that of every earlier grant of this lock. */
  readonly token: number;

  constructor(token: number, options: LeaseOptions) {
    super(options);
    this.token = token;
  }
}

/**
 * Waits for a permit, and renews its place in the queue meanwhile. Rejects with the signal's
 * reason, or with a `RaftError` if the queue is full or the connection has stopped.
 */
export async function acquire(logic: SemaphoreLogic, options: AcquireOptions = {}): Promise<Grant> {
  return new Acquisition(logic, options).untilGranted();
}

/** Acquires a permit if one is free, and otherwise resolves with undefined. */
export async function tryAcquire(
  logic: SemaphoreLogic,
  options: AcquireOptions = {},
): Promise<Grant | undefined> {
  return new Acquisition(logic, options).once();
}

/** Returns the current holders in a snapshot, with their tokens. */
export function holdersOf({ context }: SnapshotFrom<Semaphore>): readonly Holder[] {
  return context.holders;
}

/** The state of a claim that is waiting in the queue. */
interface Standing {
  readonly sentMs: number;
  /** The last token issued when the claim was queued. Its grant will have a higher one. */
  readonly lastToken: number;
}

class Acquisition {
  readonly #logic: SemaphoreLogic;
  readonly #owner: Owner;
  readonly #holder: string;
  readonly #times: ReturnType<typeof checkedTimes>;

  constructor(logic: SemaphoreLogic, options: AcquireOptions) {
    this.#logic = logic;
    this.#owner = new Owner(options);
    this.#holder = options.holder ?? 'anonymous';
    this.#times = checkedTimes(options);
  }

  async once(): Promise<Grant | undefined> {
    const asked = await this.#orLeave(() => this.#ask(false));
    return asked instanceof Grant ? asked : undefined;
  }

  untilGranted(): Promise<Grant> {
    return this.#orLeave(async () => {
      for (;;) {
        const asked = await this.#ask(true);
        const grant = asked instanceof Grant ? asked : await this.#turn(asked);
        if (grant !== undefined) return grant;
      }
    });
  }

  async #ask(mayWait: boolean): Promise<Grant | Standing> {
    const { claim } = this.#owner;
    const { leaseMs, withinMs } = this.#times;
    const event = { type: 'acquire', claim, holder: this.#holder, leaseMs, mayWait } as const;
    const { snapshot, sentMs } = await this.#owner.insist(this.#logic, event, { withinMs });
    const { holders, lastToken } = snapshot.context;
    const held = holders.find((one) => one.claim === claim);
    return held === undefined ? { sentMs, lastToken } : this.#granted(held.token, sentMs);
  }

  /** Waits for the grant. Resolves with undefined when the claim must be renewed. */
  async #turn({ sentMs, lastToken }: Standing): Promise<Grant | undefined> {
    const { clock, claim } = this.#owner;
    const { leaseMs, withinMs } = this.#times;
    const forMs = sentMs + leaseMs / 3 - clock.monotonicMs();
    // Compare tokens, because a lagging server may still show an expired grant of this claim.
    const token = await this.#owner.watch(
      this.#logic,
      forMs,
      ({ context }) =>
        context.holders.find((one) => one.claim === claim && one.token > lastToken)?.token,
    );
    this.#owner.signal?.throwIfAborted();
    const isGood = clock.monotonicMs() - sentMs < withinMs;
    return token !== undefined && isGood ? this.#granted(token, sentMs) : undefined;
  }

  #granted(token: number, sentMs: number): Grant {
    const { clock, claim } = this.#owner;
    const { leaseMs } = this.#times;
    const logic = this.#logic;
    return new Grant(token, {
      ...this.#times,
      clock,
      sentMs,
      renew: async (timeoutMs) => {
        const event = { type: 'renew', claim, token, leaseMs } as const;
        const { snapshot } = await logic.execute(event, { timeoutMs });
        return snapshot.context.holders.some((one) => one.claim === claim && one.token === token);
      },
      giveBack: () => logic.execute({ type: 'release', claim, token }),
    });
  }

  /** On failure, releases the claim, which may have been applied, so that others need not wait. */
  async #orLeave<T>(attempt: () => Promise<T>): Promise<T> {
    try {
      return await attempt();
    } catch (error) {
      const { claim } = this.#owner;
      void this.#logic.execute({ type: 'release', claim }).catch(() => {});
      throw error;
    }
  }
}

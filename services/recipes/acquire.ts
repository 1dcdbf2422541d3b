/**
 * The front of a lock or a semaphore: asks for it, waits its turn, and holds what it was granted
 * until it is given back or lost.
 */
import type { SnapshotFrom } from 'xstate';
import type { ReplicatedLogic } from '../replicated/replicatedLogic.js';
import { checkedTimes, Lease, type LeaseOptions, type LeaseTimes } from './lease.js';
import { Owner, type OwnerOptions } from './owner.js';
import type { Holder, Semaphore } from './semaphore.js';

/** A lock or a semaphore, by its key. */
export type SemaphoreLogic = ReplicatedLogic<Semaphore>;

export interface AcquireOptions extends OwnerOptions, LeaseTimes {
  /** A name for people who look (*anonymous*). It need not be the only one of its kind. */
  readonly holder?: string | undefined;
}

/** What was granted, for as long as its signal has not aborted. */
export class Grant extends Lease {
  /** Larger than that of every grant of this lock before it. */
  readonly token: number;

  constructor(token: number, options: LeaseOptions) {
    super(options);
    this.token = token;
  }
}

/**
 * Waits until it is granted. Rejects with the signal's reason, or with a `RaftError` where too many
 * wait already, or the connection was stopped. While it waits it renews its place in the queue.
 */
export async function acquire(logic: SemaphoreLogic, options: AcquireOptions = {}): Promise<Grant> {
  return new Acquisition(logic, options).untilGranted();
}

/** What is free now; undefined: nothing is. */
export async function tryAcquire(
  logic: SemaphoreLogic,
  options: AcquireOptions = {},
): Promise<Grant | undefined> {
  return new Acquisition(logic, options).once();
}

/** Who holds, and under which tokens, of a snapshot. */
export function holdersOf({ context }: SnapshotFrom<Semaphore>): readonly Holder[] {
  return context.holders;
}

/** What is known of a claim that waits. */
interface Standing {
  readonly sentMs: number;
  /** Grants of before are not this one's. */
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

  /** Undefined: it is time to say again that it waits. */
  async #turn({ sentMs, lastToken }: Standing): Promise<Grant | undefined> {
    const { clock, claim } = this.#owner;
    const { leaseMs, withinMs } = this.#times;
    const forMs = sentMs + leaseMs / 3 - clock.monotonicMs();
    // What a server that is behind knows of this claim may be long over.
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

  /** Whoever does not get it, and may have asked, makes room for others at once. */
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

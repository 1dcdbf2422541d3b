/** The client of a lock or semaphore: waits for a permit, then keeps renewing its lease. */
import type { SnapshotFrom } from 'xstate';
import { assertKnownOptions, type KnownOptions } from '../../../machines/basics/knownOptions.js';
import type { ReplicatedLogic } from '../client/replicatedLogic.js';
import { Lease, type LeaseOptions, type LeaseTimes, validateLeaseTimes } from './lease.js';
import { hasState, mayBeLate, type OwnerOptions, RecipeClient } from './recipeClient.js';
import type { Holder, Semaphore } from './semaphore.js';

/** The XState actor logic that represents one replicated lock or semaphore. */
export type SemaphoreLogic = ReplicatedLogic<Semaphore>;

export interface AcquireOptions extends OwnerOptions, LeaseTimes {
  /** A display name for the holder; it need not be unique. Default: *anonymous*. */
  readonly holder?: string | undefined;
}

/** A permit of a lock or semaphore that this client holds. It is valid until its signal aborts. */
export class Grant extends Lease {
  /** A fencing token, higher than that of every earlier grant of this lock. */
  readonly token: number;

  constructor(token: number, options: LeaseOptions) {
    super(options);
    this.token = token;
  }
}

const knownOptions: KnownOptions<AcquireOptions> = {
  holder: true,
  leaseMs: true,
  marginMs: true,
  signal: true,
  clock: true,
  random: true,
};

/**
 * Waits for a permit, and meanwhile keeps renewing the caller's place in the queue. If the signal
 * aborts, rejects with the signal's reason. If the queue is full or the connection has stopped,
 * rejects with a `RaftError`.
 *
 * @example
 * ```ts
 * import { createCluster, replicate } from 'raftchart';
 * import { acquire, lock, tryAcquire } from 'raftchart/recipes';
 *
 * const machines = replicate({ lock });
 * const cluster = await createCluster({ servers: 1, stateMachine: machines });
 * const printer = machines.actor(cluster, 'lock', 'printer');
 * const grant = await acquire(printer, { holder: 'ann' });
 * console.log(await tryAcquire(printer, { holder: 'bob' })); // undefined
 * await grant.release();
 * await cluster.stop();
 * ```
 */
export async function acquire(logic: SemaphoreLogic, options: AcquireOptions = {}): Promise<Grant> {
  assertKnownOptions('acquire', options, knownOptions);
  return new Acquisition(logic, options).waitUntilGranted();
}

/** Acquires a permit if one is free, and otherwise resolves with undefined. */
export async function tryAcquire(
  logic: SemaphoreLogic,
  options: AcquireOptions = {},
): Promise<Grant | undefined> {
  assertKnownOptions('tryAcquire', options, knownOptions);
  return new Acquisition(logic, options).tryOnce();
}

/** Returns the current holders in a snapshot, with their tokens. A new watcher shows none. */
export function holdersOf(snapshot: SnapshotFrom<Semaphore>): readonly Holder[] {
  return hasState(snapshot) ? snapshot.context.holders : [];
}

interface QueuedClaim {
  readonly sentMs: number;
  /** The last token issued before this client joined the queue. Its own token will be higher. */
  readonly lastToken: number;
}

class Acquisition {
  readonly #logic: SemaphoreLogic;
  readonly #client: RecipeClient;
  readonly #holder: string;
  readonly #leaseTimes: ReturnType<typeof validateLeaseTimes>;

  constructor(logic: SemaphoreLogic, options: AcquireOptions) {
    this.#logic = logic;
    this.#client = new RecipeClient(options);
    this.#holder = options.holder ?? 'anonymous';
    this.#leaseTimes = validateLeaseTimes(options);
  }

  async tryOnce(): Promise<Grant | undefined> {
    const result = await this.#releaseOnError(() => this.#sendAcquire(false));
    return result instanceof Grant ? result : undefined;
  }

  waitUntilGranted(): Promise<Grant> {
    return this.#releaseOnError(async () => {
      for (;;) {
        const result = await this.#sendAcquire(true);
        const grant = result instanceof Grant ? result : await this.#waitForGrant(result);
        if (grant !== undefined) return grant;
      }
    });
  }

  async #sendAcquire(mayWait: boolean): Promise<Grant | QueuedClaim> {
    const { claim } = this.#client;
    const { leaseMs, validForMs } = this.#leaseTimes;
    const event = { type: 'acquire', claim, holder: this.#holder, leaseMs, mayWait } as const;
    const { snapshot, sentMs } = await this.#client.executeWithRetry(this.#logic, event, {
      validForMs,
    });
    const { holders, lastToken } = snapshot.context;
    const ownGrant = holders.find((holder) => holder.claim === claim);
    return ownGrant === undefined
      ? { sentMs, lastToken }
      : this.#createGrant(ownGrant.token, sentMs);
  }

  /** Waits for the permit. Resolves with undefined if the place in the queue needs renewing. */
  async #waitForGrant({ sentMs, lastToken }: QueuedClaim): Promise<Grant | undefined> {
    const { clock, claim } = this.#client;
    const { leaseMs, validForMs } = this.#leaseTimes;
    const timeoutMs = sentMs + leaseMs / 3 - clock.monotonicMs();
    // Accept only a token above `lastToken`, because a lagging server may still show an expired
    // permit that this claim held earlier.
    const token = await this.#client.watch(
      this.#logic,
      timeoutMs,
      ({ context }) =>
        context.holders.find((holder) => holder.claim === claim && holder.token > lastToken)?.token,
    );
    this.#client.signal?.throwIfAborted();
    const isLeaseValid = clock.monotonicMs() - sentMs < validForMs;
    return token !== undefined && isLeaseValid ? this.#createGrant(token, sentMs) : undefined;
  }

  #createGrant(token: number, sentMs: number): Grant {
    const { clock, claim } = this.#client;
    const { leaseMs } = this.#leaseTimes;
    const logic = this.#logic;
    return new Grant(token, {
      ...this.#leaseTimes,
      clock,
      sentMs,
      renew: async (timeoutMs) => {
        const event = { type: 'renew', claim, token, leaseMs } as const;
        const { snapshot } = await logic.execute(event, { timeoutMs, ...mayBeLate });
        return snapshot.context.holders.some(
          (holder) => holder.claim === claim && holder.token === token,
        );
      },
      giveBack: () => logic.execute({ type: 'release', claim, token }),
    });
  }

  /** Runs `attempt`. If it throws, sends a release, as the request may have been applied anyway. */
  async #releaseOnError<T>(attempt: () => Promise<T>): Promise<T> {
    try {
      return await attempt();
    } catch (error) {
      const { claim } = this.#client;
      void this.#logic.execute({ type: 'release', claim }).catch(() => {});
      throw error;
    }
  }
}

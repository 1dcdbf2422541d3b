/**
 * The client side of a lease. The owner renews the lease every third of its duration. If renewal
 * fails, the owner stops using the resource before another client can acquire it.
 *
 * The machine measures a lease in log time, from the timestamp of the owner's last command. The
 * owner measures it on its monotonic clock, starting just before it sent that command, and stops
 * one safety margin early. The owner therefore stops first, provided that the margin exceeds the
 * clock skew between servers plus the drift of the owner's clock. The skew matters because a new
 * leader's clock may be ahead.
 */
import type { Cancel, Clock } from '../../../actors/time/clock.js';

/** The abort reason of a lease that expired without being released. */
export class LeaseLost extends Error {
  constructor(message: string) {
    super(message);
    this.name = 'LeaseLost';
  }
}

export interface LeaseTimes {
  /** The lease duration in ms, measured by the timestamps in the log. Default: 10,000. */
  readonly leaseMs?: number | undefined;
  /**
   * The safety margin: the owner treats the lease as lost this many ms before it expires. Default:
   * a fifth of `leaseMs`.
   */
  readonly marginMs?: number | undefined;
}

const leaseMsDefault = 10_000;

/**
 * Validates the lease times, and throws a RangeError if they are invalid. Returns them together
 * with `validForMs`, the time for which the owner can rely on one renewal.
 */
export function validateLeaseTimes(times: LeaseTimes) {
  const { leaseMs = leaseMsDefault, marginMs = leaseMs / 5 } = times;
  if (!(Number.isSafeInteger(leaseMs) && leaseMs >= 10)) {
    throw new RangeError(`leaseMs: ${leaseMs} is not an integer of at least 10`);
  }
  // A margin of more than half the lease would leave no time for a renewal.
  if (!(marginMs >= 0 && marginMs <= leaseMs / 2)) {
    throw new RangeError(`marginMs: ${marginMs} is not between 0 and half of leaseMs`);
  }
  return { leaseMs, marginMs, validForMs: leaseMs - marginMs };
}

export interface LeaseOptions {
  readonly clock: Clock;
  readonly leaseMs: number;
  /** How long the owner may rely on a renewal after sending it: the lease minus a margin, in ms. */
  readonly validForMs: number;
  /** The monotonic time at which the owner sent the command that started the lease. */
  readonly sentMs: number;
  /** Renews the lease. Resolves with false if it has expired. Rejects if the outcome is unknown. */
  readonly renew: (timeoutMs: number) => Promise<boolean>;
  /** Sends the command that releases the lease. The returned promise may reject. */
  readonly giveBack: () => Promise<unknown>;
}

/** A held lease that renews itself until it is released or lost. */
export class Lease implements AsyncDisposable {
  readonly #options: LeaseOptions;
  readonly #abortController = new AbortController();
  #sentMs: number;
  #cancelTimers: readonly Cancel[] = [];
  #endPromise: Promise<void> | undefined;

  constructor(options: LeaseOptions) {
    this.#options = options;
    this.#sentMs = options.sentMs;
    this.#scheduleTimers(options.leaseMs / 3 - (options.clock.monotonicMs() - options.sentMs));
  }

  /**
   * A signal that aborts when the lease ends. If the lease was lost rather than released, the abort
   * reason is a {@link LeaseLost}. Once the signal has aborted, others may hold the resource.
   */
  get signal(): AbortSignal {
    return this.#abortController.signal;
  }

  /** The time for which the lease is still guaranteed, in ms. Accurate even if timers run late. */
  remainingMs(): number {
    if (this.signal.aborted) return 0;
    const { clock, validForMs } = this.#options;
    return Math.max(0, this.#sentMs + validForMs - clock.monotonicMs());
  }

  /**
   * Releases the lease. Idempotent, and never rejects: if the release fails, the lease expires.
   */
  release(): Promise<void> {
    this.#endPromise ??= this.#release();
    return this.#endPromise;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.release();
  }

  /** Ends the lease locally, without sending a release. */
  end(reason: Error): void {
    this.#endPromise ??= Promise.resolve();
    this.#stop(reason);
  }

  async #release(): Promise<void> {
    this.#stop(new Error('the lease was released'));
    await this.#options.giveBack().catch(() => {});
  }

  #stop(reason: Error): void {
    for (const cancel of this.#cancelTimers) cancel();
    this.#cancelTimers = [];
    this.#abortController.abort(reason);
  }

  #scheduleTimers(renewInMs: number): void {
    const { clock } = this.#options;
    for (const cancel of this.#cancelTimers) cancel();
    this.#cancelTimers = [
      clock.schedule(Math.max(0, renewInMs), () => void this.#renew()),
      clock.schedule(this.remainingMs(), () => this.#expire()),
    ];
  }

  #expire(): void {
    const reason = `no renewal was confirmed within ${this.#options.validForMs} ms`;
    this.end(new LeaseLost(`the lease was lost: ${reason}; others may hold it now`));
  }

  async #renew(): Promise<void> {
    const { clock, leaseMs } = this.#options;
    const timeoutMs = this.remainingMs();
    if (timeoutMs <= 0) return this.#expire();
    const sentMs = clock.monotonicMs();
    const isHeld = await this.#options.renew(Math.ceil(timeoutMs)).catch(() => undefined);
    if (this.signal.aborted) return;
    if (isHeld === false) {
      return this.end(new LeaseLost('the lease was lost: it expired before the renewal'));
    }
    if (isHeld === true) this.#sentMs = sentMs;
    // Schedule the next renewal. If the outcome of this one is unknown, retry sooner than usual.
    this.#scheduleTimers(
      isHeld === true ? leaseMs / 3 - (clock.monotonicMs() - sentMs) : leaseMs / 20,
    );
  }
}

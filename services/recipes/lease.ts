/**
 * A lease as its owner sees it: renewed every third of it, and given up by its owner before anybody
 * else can have it.
 *
 * The machine counts a lease from the stamp of its owner's last word, in log time; the owner counts
 * from before it sent that word, by its own steady clock, and stops a margin early. So the owner
 * stops first, as long as clocks differ by less than the margin: those of the servers among each
 * other (the next leader's may be ahead of the last one's), and the speed of the owner's.
 */
import type { Cancel, Clock } from '../../actors/time/clock.js';

/** Why a lease is over that was not given back. */
export class LeaseLost extends Error {
  constructor(why: string) {
    super(why);
    this.name = 'LeaseLost';
  }
}

export interface LeaseTimes {
  /** For how long one word of the owner is good, ms of log time (10,000). */
  readonly leaseMs?: number | undefined;
  /** How much earlier than that its owner stops, ms (a fifth of `leaseMs`). */
  readonly marginMs?: number | undefined;
}

const leaseMsDefault = 10_000;

/**
 * Both times, checked, and how long the owner may rely on one word. Throws a RangeError for times
 * that are none.
 */
export function checkedTimes({ leaseMs = leaseMsDefault, marginMs = leaseMs / 5 }: LeaseTimes) {
  if (!(Number.isSafeInteger(leaseMs) && leaseMs >= 10)) {
    throw new RangeError(`leaseMs: ${leaseMs} is no whole number of at least 10`);
  }
  // A renewal has to have a chance.
  if (!(marginMs >= 0 && marginMs <= leaseMs / 2)) {
    throw new RangeError(`marginMs: ${marginMs} is not between 0 and half of leaseMs`);
  }
  return { leaseMs, marginMs, withinMs: leaseMs - marginMs };
}

export interface LeaseOptions {
  readonly clock: Clock;
  readonly leaseMs: number;
  /** How long the owner relies on one word: the lease without the margin. */
  readonly withinMs: number;
  /** When the owner sent the word that the lease rests on, by `clock`'s steady time. */
  readonly sentMs: number;
  /** Says so again; false: the lease is over. It may reject, which says nothing. */
  readonly renew: (timeoutMs: number) => Promise<boolean>;
  /** Gives it back. It may reject. */
  readonly giveBack: () => Promise<unknown>;
}

/** One that begins as held. */
export class Lease implements AsyncDisposable {
  readonly #options: LeaseOptions;
  readonly #over = new AbortController();
  #sentMs: number;
  #cancels: readonly Cancel[] = [];
  #ended: Promise<void> | undefined;

  constructor(options: LeaseOptions) {
    this.#options = options;
    this.#sentMs = options.sentMs;
    this.#wait(options.leaseMs / 3 - (options.clock.monotonicMs() - options.sentMs));
  }

  /**
   * Aborts when the lease is over: with a {@link LeaseLost} where it was lost. From then on others
   * may have what it was for.
   */
  get signal(): AbortSignal {
    return this.#over.signal;
  }

  /** How long it certainly lasts from now, ms: also where a timer has come too late. */
  remainingMs(): number {
    if (this.signal.aborted) return 0;
    const { clock, withinMs } = this.#options;
    return Math.max(0, this.#sentMs + withinMs - clock.monotonicMs());
  }

  /**
   * Gives it back. Idempotent, and never rejects: what cannot be given back now is over by itself
   * at the end of the lease.
   */
  release(): Promise<void> {
    this.#ended ??= this.#giveBack();
    return this.#ended;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.release();
  }

  /** It is over, with nothing to be given back. */
  end(reason: Error): void {
    this.#ended ??= Promise.resolve();
    this.#stop(reason);
  }

  async #giveBack(): Promise<void> {
    this.#stop(new Error('the lease was given back'));
    await this.#options.giveBack().catch(() => {});
  }

  #stop(reason: Error): void {
    for (const cancel of this.#cancels) cancel();
    this.#cancels = [];
    this.#over.abort(reason);
  }

  #wait(renewInMs: number): void {
    const { clock } = this.#options;
    for (const cancel of this.#cancels) cancel();
    this.#cancels = [
      clock.schedule(Math.max(0, renewInMs), () => void this.#renew()),
      clock.schedule(this.remainingMs(), () => this.#tooLate()),
    ];
  }

  #tooLate(): void {
    const word = `no renewal was confirmed within ${this.#options.withinMs} ms`;
    this.end(new LeaseLost(`the lease was lost: ${word}; others may hold it now`));
  }

  async #renew(): Promise<void> {
    const { clock, leaseMs } = this.#options;
    const timeoutMs = this.remainingMs();
    if (timeoutMs <= 0) return this.#tooLate();
    const sentMs = clock.monotonicMs();
    const isHeld = await this.#options.renew(Math.ceil(timeoutMs)).catch(() => undefined);
    if (this.signal.aborted) return;
    if (isHeld === false) {
      return this.end(new LeaseLost('the lease was lost: it was over when it was to be renewed'));
    }
    if (isHeld === true) this.#sentMs = sentMs;
    // Whoever got no answer tries again soon.
    this.#wait(isHeld === true ? leaseMs / 3 - (clock.monotonicMs() - sentMs) : leaseMs / 20);
  }
}

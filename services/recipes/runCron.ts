/**
 * The front of cron: waits for ticks, claims them, and runs the work of those that it was given.
 * Every server that is to stand in for the others calls it with the same schedule.
 */
import type { SnapshotFrom } from 'xstate';
import type { ReplicatedLogic } from '../replicated/replicatedLogic.js';
import type { Cron, CronContext, CronRun } from './cron.js';
import { checkedTimes, Lease, type LeaseTimes } from './lease.js';
import { Owner, type OwnerOptions } from './owner.js';

/** A job, by its key. */
export type CronLogic = ReplicatedLogic<Cron>;

export interface Schedule {
  /** The first tick after `ms`; both are ms since 1970. It depends on nothing else. */
  next(ms: number): number;
}

export interface RunCronOptions extends OwnerOptions, LeaseTimes {
  readonly schedule: Schedule;
  /** A name for people who look (*anonymous*). */
  readonly runner?: string | undefined;
  /**
   * What becomes of ticks that nobody ran in time: one run for all that had come when it was asked
   * for, or none (*once*).
   */
  readonly missed?: 'once' | 'skip' | undefined;
  /** With *skip*, so late a tick is still claimed, ms (5,000). */
  readonly graceMs?: number | undefined;
  /**
   * Whether a tick whose runner died, threw or lost its lease is run once more (*atMostOnce*: it is
   * not).
   */
  readonly delivery?: 'atMostOnce' | 'atLeastOnce' | undefined;
}

/** What is to be done now. */
export interface Run {
  /** The tick. It may stand for later ones too, that have come since. */
  readonly tickMs: number;
  /** Larger than that of every run before; a tick that is run again has a new one. */
  readonly token: number;
  /** Aborts when the lease of this run is lost, and when the runner is asked to end. */
  readonly signal: AbortSignal;
}

/** What a job does when it runs; what it answers is awaited. */
export type Work = (run: Run) => unknown;

const graceMsDefault = 5_000;
/** A tick that has come here, and not yet by log time, is tried again after so long, ms. */
const refusedMs = 100;
/** Nobody sleeps longer without a look at the clock: it may have been set. */
const sleepMsMax = 60_000;

/** A tick every so many ms, counted from 1970 and `offsetMs`. */
export function every(periodMs: number, offsetMs = 0): Schedule {
  if (!(Number.isSafeInteger(periodMs) && periodMs >= 1 && Number.isSafeInteger(offsetMs))) {
    throw new RangeError(`every: ${periodMs} and ${offsetMs} are no whole numbers of ms`);
  }
  return { next: (ms) => (Math.floor((ms - offsetMs) / periodMs) + 1) * periodMs + offsetMs };
}

/**
 * Runs `work` for the ticks that it gets, one after the other, until the signal aborts. Resolves
 * then, once the last run has ended; rejects with what `work` throws, or with a `RaftError` where
 * the connection was stopped. Work that throws ends it: work that is to go on catches its errors.
 */
export async function runCron(
  logic: CronLogic,
  work: Work,
  options: RunCronOptions,
): Promise<void> {
  const runner = new Runner(logic, work, options);
  try {
    await runner.run();
  } catch (error) {
    const { signal } = options;
    if (!(signal?.aborted === true && error === signal.reason)) throw error;
  }
}

class Runner {
  readonly #logic: CronLogic;
  readonly #work: Work;
  readonly #options: RunCronOptions;
  readonly #owner: Owner;
  readonly #times: ReturnType<typeof checkedTimes>;
  #claims = 0;

  constructor(logic: CronLogic, work: Work, options: RunCronOptions) {
    this.#logic = logic;
    this.#work = work;
    this.#options = options;
    this.#owner = new Owner(options);
    this.#times = checkedTimes(options);
  }

  async run(): Promise<void> {
    const { snapshot } = await this.#owner.insist(this.#logic, { type: 'look' });
    let { context } = snapshot;
    while (this.#owner.signal?.aborted !== true) {
      context = await this.#next(context);
    }
  }

  /** Does what there is to do, and answers with how the job stands then. */
  async #next(context: CronContext): Promise<CronContext> {
    if (context.run !== undefined) return this.#whenOver(context.run);
    const { clock } = this.#owner;
    const tickMs = this.#tickOf(context);
    const waitMs = tickMs - clock.wallMs();
    if (waitMs > 0) return this.#news(context, Math.min(waitMs, sleepMsMax));
    return this.#claim(context, tickMs);
  }

  #tickOf({ lastMs, owedMs }: CronContext): number {
    const { schedule, missed = 'once', graceMs = graceMsDefault } = this.#options;
    if (owedMs !== undefined) return owedMs;
    const fromMs = this.#owner.clock.wallMs() - graceMs - 1;
    return schedule.next(missed === 'skip' ? Math.max(lastMs, fromMs) : lastMs);
  }

  /** What has changed since, or the same after so long. */
  async #news(context: CronContext, forMs: number): Promise<CronContext> {
    const { lastToken, owedMs } = context;
    const found = await this.#owner.watch(this.#logic, forMs, ({ context: seen }) =>
      seen.lastToken > lastToken || (seen.lastToken === lastToken && seen.owedMs !== owedMs)
        ? seen
        : undefined,
    );
    return found ?? context;
  }

  async #whenOver({ token }: CronRun): Promise<CronContext> {
    const { leaseMs } = this.#times;
    const found = await this.#owner.watch(this.#logic, leaseMs, ({ context: seen }) => {
      const isOver = seen.lastToken > token || (seen.lastToken === token && seen.run === undefined);
      return isOver ? seen : undefined;
    });
    // Whoever hears of nothing asks.
    return found ?? this.#look();
  }

  async #look(): Promise<CronContext> {
    const { snapshot } = await this.#owner.insist(this.#logic, { type: 'look' });
    return snapshot.context;
  }

  /** A tick that is owed has been claimed in time once. */
  #latestOf(tickMs: number, { owedMs }: CronContext): number | undefined {
    const { missed, graceMs = graceMsDefault } = this.#options;
    return missed === 'skip' && tickMs !== owedMs ? tickMs + graceMs : undefined;
  }

  async #claim(known: CronContext, tickMs: number): Promise<CronContext> {
    const { runner = 'anonymous', delivery } = this.#options;
    const { leaseMs, withinMs } = this.#times;
    // A claim of its own for each run: an earlier one that comes late must not be taken for it.
    const claim = `${this.#owner.claim}.${++this.#claims}`;
    const atMs = Math.floor(this.#owner.clock.wallMs());
    const mayRepeat = delivery === 'atLeastOnce';
    const ticks = { tickMs, atMs, latestMs: this.#latestOf(tickMs, known) };
    const event = { type: 'claim', claim, runner, ...ticks, leaseMs, mayRepeat } as const;
    const whole = { withinMs, isWhole: true };
    const { snapshot, sentMs } = await this.#owner.insist(this.#logic, event, whole);
    const { context } = snapshot;
    if (context.run?.claim === claim) return this.#begin(context, sentMs);
    const isRefused = context.run === undefined && context.lastToken === known.lastToken;
    if (isRefused) await this.#owner.pause(refusedMs);
    return context;
  }

  /** Who was asked to end meanwhile leaves the tick to others. */
  async #begin(context: CronContext, sentMs: number): Promise<CronContext> {
    const run = context.run!;
    if (this.#owner.signal?.aborted !== true) return this.#execute(run, sentMs);
    const { claim, token } = run;
    await this.#logic.execute({ type: 'decline', claim, token }).catch(() => {});
    return context;
  }

  async #execute(run: CronRun, sentMs: number): Promise<CronContext> {
    const lease = this.#lease(run, sentMs);
    const { signal: asked } = this.#owner;
    const signal = asked === undefined ? lease.signal : AbortSignal.any([lease.signal, asked]);
    try {
      await this.#work({ tickMs: run.tickMs, token: run.token, signal });
    } catch (error) {
      if (run.mayRepeat) lease.end(new Error('the work has failed'));
      else await lease.release();
      throw error;
    }
    await lease.release();
    return this.#look();
  }

  #lease({ claim, token }: CronRun, sentMs: number): Lease {
    const logic = this.#logic;
    const { leaseMs } = this.#times;
    return new Lease({
      ...this.#times,
      clock: this.#owner.clock,
      sentMs,
      renew: async (timeoutMs) => {
        const event = { type: 'renew', claim, token, leaseMs } as const;
        const { snapshot } = await logic.execute(event, { timeoutMs });
        const { run } = snapshot.context;
        return run?.claim === claim && run.token === token;
      },
      giveBack: () => logic.execute({ type: 'done', claim, token }),
    });
  }
}

/** Who runs the job of a snapshot, and since which tick, if anybody does. */
export function runnerOf({ context: { run } }: SnapshotFrom<Cron>) {
  if (run === undefined) return undefined;
  return { name: run.runner, token: run.token, tickMs: run.tickMs };
}

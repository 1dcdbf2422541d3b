/**
 * The client of the cron recipe: waits for ticks, claims them, and runs the job for those it wins.
 * For failover, every server calls it with the same schedule.
 */
import type { SnapshotFrom } from 'xstate';
import type { ReplicatedLogic } from '../replicated/replicatedLogic.js';
import type { Cron, CronContext, CronRun } from './cron.js';
import { checkedTimes, Lease, type LeaseTimes } from './lease.js';
import { Owner, type OwnerOptions } from './owner.js';

/** The actor logic of one job. */
export type CronLogic = ReplicatedLogic<Cron>;

export interface Schedule {
  /**
   * Returns the first tick after `ms`, both in ms since the Unix epoch. Must be a pure function.
   */
  next(ms: number): number;
}

export interface RunCronOptions extends OwnerOptions, LeaseTimes {
  readonly schedule: Schedule;
  /** A display name for the runner. Default: *anonymous*. */
  readonly runner?: string | undefined;
  /**
   * What to do with missed ticks: run once for all that are due (*once*, the default), or skip
   * them.
   */
  readonly missed?: 'once' | 'skip' | undefined;
  /** With *skip*: how late a tick may still be claimed, in ms. Default: 5,000. */
  readonly graceMs?: number | undefined;
  /**
   * Whether a tick is run again if its runner died, threw or lost its lease. Default: *atMostOnce*,
   * which does not.
   */
  readonly delivery?: 'atMostOnce' | 'atLeastOnce' | undefined;
}

/** The argument of a job's function. */
export interface Run {
  /** The tick. The run also covers later ticks that were already due. */
  readonly tickMs: number;
  /** A fencing token, higher than that of every earlier run, even of the same tick. */
  readonly token: number;
  /** Aborts when the run's lease is lost or the caller's signal aborts. */
  readonly signal: AbortSignal;
}

/** A job's function. Its result is awaited. */
export type Work = (run: Run) => unknown;

const graceMsDefault = 5_000;
/** Delay before claiming again a tick that is due locally but not yet by log time. */
const refusedMs = 100;
/** The longest sleep between checks of the wall clock, which may jump. */
const sleepMsMax = 60_000;

/** A schedule with a tick every `periodMs`, counted from the Unix epoch plus `offsetMs`. */
export function every(periodMs: number, offsetMs = 0): Schedule {
  if (!(Number.isSafeInteger(periodMs) && periodMs >= 1 && Number.isSafeInteger(offsetMs))) {
    throw new RangeError(
      `every: ${periodMs} and ${offsetMs} must be integers, the period at least 1`,
    );
  }
  return { next: (ms) => (Math.floor((ms - offsetMs) / periodMs) + 1) * periodMs + offsetMs };
}

/**
 * Runs `work` for each tick that this runner wins, one at a time. Resolves once the signal has
 * aborted and the last run has ended. Rejects if `work` throws, so catch errors that should not
 * stop the runner, and with a `RaftError` if the connection stops.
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

  /** Waits for or runs the next tick, and returns the job's new context. */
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

  /** Returns the new context once the job changes, or the old one after the timeout. */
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
    // The watch timed out, so read the state through the log.
    return found ?? this.#look();
  }

  async #look(): Promise<CronContext> {
    const { snapshot } = await this.#owner.insist(this.#logic, { type: 'look' });
    return snapshot.context;
  }

  /**
   * The deadline for claiming a tick. A tick that is owed was once claimed in time, so it has none.
   */
  #latestOf(tickMs: number, { owedMs }: CronContext): number | undefined {
    const { missed, graceMs = graceMsDefault } = this.#options;
    return missed === 'skip' && tickMs !== owedMs ? tickMs + graceMs : undefined;
  }

  async #claim(known: CronContext, tickMs: number): Promise<CronContext> {
    const { runner = 'anonymous', delivery } = this.#options;
    const { leaseMs, withinMs } = this.#times;
    // A new claim id per run, so that a delayed earlier claim is not mistaken for this one.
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

  /** Runs the claimed tick, or declines it if the signal aborted meanwhile. */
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

/** Returns the runner, token and tick of the current run in a snapshot, if there is one. */
export function runnerOf({ context: { run } }: SnapshotFrom<Cron>) {
  if (run === undefined) return undefined;
  return { name: run.runner, token: run.token, tickMs: run.tickMs };
}

/** The cron client. Every server runs it, and competes for each scheduled run of a job. */
import type { SnapshotFrom } from 'xstate';
import { assertKnownOptions, type KnownOptions } from '../../../machines/basics/knownOptions.js';
import type { ReplicatedLogic } from '../client/replicatedLogic.js';
import type { Cron, CronContext, CronRun } from './cron.js';
import { Lease, type LeaseTimes, validateLeaseTimes } from './lease.js';
import { mayBeLate, type OwnerOptions, RecipeClient } from './recipeClient.js';

/** The XState actor logic that represents one replicated cron job. */
export type CronLogic = ReplicatedLogic<Cron>;

export interface CronSchedule {
  /** Returns the first scheduled time after `ms`, in ms since the Unix epoch. Must be pure. */
  next(ms: number): number;
}

export interface RunCronOptions extends OwnerOptions, LeaseTimes {
  /** When to run, such as `every(60_000)`. */
  readonly schedule: CronSchedule;
  /** A display name for the runner. Default: *anonymous*. */
  readonly runner?: string | undefined;
  /**
   * How to handle missed runs. With `once` (the default), a single run replaces all the missed
   * ones. With `skip`, they are dropped.
   */
  readonly missed?: 'once' | 'skip' | undefined;
  /** How late a run may still start if `missed` is `skip`, in ms. Default: 5,000. */
  readonly graceMs?: number | undefined;
  /**
   * The delivery guarantee. By default, a run is repeated up to three times if its runner dies, or
   * if its work throws after `signal` has aborted. Any other error ends the tick. With
   * `atLeastOnce`, a run is repeated after any error too, without limit, and even if `missed` would
   * skip it. With `atMostOnce`, it is never repeated. Work that returns after the loss of its lease
   * is repeated only with `atLeastOnce`.
   */
  readonly delivery?: 'atMostOnce' | 'atLeastOnce' | undefined;
}

/** The argument that a cron job's function receives for each run. */
export interface CronCall {
  /** The scheduled time, in Unix ms. A late run also covers later runs that are already due. */
  readonly tickMs: number;
  /** A fencing token, higher than that of every earlier run, even one for the same `tickMs`. */
  readonly token: number;
  /** Aborts when the run's lease is lost or the caller's signal aborts. */
  readonly signal: AbortSignal;
}

/** The function that a cron job runs. If it returns a promise, the run lasts until that settles. */
export type Work = (run: CronCall) => unknown;

const graceMsDefault = 5_000;
/** The limit keeps a tick that kills its runners from blocking all later ticks. */
const repeatsMaxDefault = 3;
/** The longest sleep between checks of the wall clock, which may jump. */
const sleepMsMax = 60_000;

/** Returns a schedule that fires every `periodMs`, counted from the Unix epoch plus `offsetMs`. */
export function every(periodMs: number, offsetMs = 0): CronSchedule {
  if (!(Number.isSafeInteger(periodMs) && periodMs >= 1 && Number.isSafeInteger(offsetMs))) {
    throw new RangeError(
      `every: ${periodMs} and ${offsetMs} must be integers, the period at least 1`,
    );
  }
  return { next: (ms) => (Math.floor((ms - offsetMs) / periodMs) + 1) * periodMs + offsetMs };
}

const knownOptions: KnownOptions<RunCronOptions> = {
  schedule: true,
  runner: true,
  missed: true,
  graceMs: true,
  delivery: true,
  leaseMs: true,
  marginMs: true,
  signal: true,
  clock: true,
  random: true,
};

/**
 * Runs `work` for each scheduled time that this runner claims, one run at a time. Resolves once the
 * signal has aborted and the last run has ended. Rejects with a `RaftError` if the connection
 * stops. Also rejects if `work` throws, so `work` must catch errors that should not stop the
 * runner.
 *
 * @example
 * ```ts
 * import { createCluster, replicate } from 'raftchart';
 * import { cron, every, runCron } from 'raftchart/recipes';
 *
 * const machines = replicate({ cron });
 * const cluster = await createCluster({ servers: 1, stateMachine: machines });
 * const shutdown = new AbortController();
 * const work = async () => {
 *   console.log('cleaned'); // cleaned
 *   shutdown.abort();
 * };
 * const options = { schedule: every(200), signal: shutdown.signal };
 * await runCron(machines.actor(cluster, 'cron', 'cleanup'), work, options);
 * await cluster.stop();
 * ```
 */
export async function runCron(
  logic: CronLogic,
  work: Work,
  options: RunCronOptions,
): Promise<void> {
  assertKnownOptions('runCron', options, knownOptions);
  const { signal } = options;
  const runner = new CronRunner(logic, work, options);
  try {
    await runner.run();
  } catch (error) {
    if (!(signal?.aborted === true && error === signal.reason)) throw error;
  }
}

class CronRunner {
  readonly #logic: CronLogic;
  readonly #work: Work;
  readonly #options: RunCronOptions;
  readonly #client: RecipeClient;
  readonly #leaseTimes: ReturnType<typeof validateLeaseTimes>;
  #claimCount = 0;
  /** The latest run whose work this runner has ended for good, and the time that it covers. */
  #ended: { readonly tickMs: number; readonly untilMs: number } | undefined;

  constructor(logic: CronLogic, work: Work, options: RunCronOptions) {
    this.#logic = logic;
    this.#work = work;
    this.#options = { ...options };
    this.#client = new RecipeClient(options);
    this.#leaseTimes = validateLeaseTimes(options);
  }

  async run(): Promise<void> {
    let context = await this.#fetchContext();
    while (this.#client.signal?.aborted !== true) {
      context = await this.#step(context);
    }
  }

  async #step(context: CronContext): Promise<CronContext> {
    if (context.run !== undefined) return this.#waitForRunEnd(context.run);
    if (this.#owesEndedTick(context)) {
      await this.#dismissEndedTick().catch(() => this.#client.backOff('proposal'));
      return this.#fetchContext();
    }
    const { clock } = this.#client;
    const tickMs = this.#nextTick(context);
    const waitMs = tickMs - clock.wallMs();
    if (waitMs > 0) return this.#waitForChange(context, Math.min(waitMs, sleepMsMax));
    return this.#claimTick(context, tickMs);
  }

  #nextTick({ lastMs, owedMs }: CronContext): number {
    const { schedule, missed = 'once', graceMs = graceMsDefault } = this.#options;
    const nowMs = this.#client.clock.wallMs();
    if (owedMs !== undefined && nowMs <= (this.#claimDeadline(owedMs, owedMs) ?? nowMs))
      return owedMs;
    const fromMs = nowMs - graceMs - 1;
    return schedule.next(missed === 'skip' ? Math.max(lastMs, fromMs) : lastMs);
  }

  /** Waits for the job's state to change and returns the new context, or `context` on timeout. */
  async #waitForChange(context: CronContext, timeoutMs: number): Promise<CronContext> {
    const { lastToken, owedMs } = context;
    const newContext = await this.#client.watch(this.#logic, timeoutMs, ({ context: current }) =>
      current.lastToken > lastToken ||
      (current.lastToken === lastToken && current.owedMs !== owedMs)
        ? current
        : undefined,
    );
    return newContext ?? context;
  }

  async #waitForRunEnd({ token }: CronRun): Promise<CronContext> {
    const { leaseMs } = this.#leaseTimes;
    const newContext = await this.#client.watch(this.#logic, leaseMs, ({ context: current }) => {
      const hasRunEnded =
        current.lastToken > token || (current.lastToken === token && current.run === undefined);
      return hasRunEnded ? current : undefined;
    });
    // If the watch timed out, fetch the current state by sending a no-op event through the log.
    return newContext ?? this.#fetchContext();
  }

  async #fetchContext(): Promise<CronContext> {
    const { snapshot } = await this.#client.executeWithRetry(this.#logic, { type: 'look' });
    return snapshot.context;
  }

  /** A run that may be skipped has a deadline for its claim, unless `delivery` demands it. */
  #claimDeadline(tickMs: number, owedMs: number | undefined): number | undefined {
    const { missed, delivery, graceMs = graceMsDefault } = this.#options;
    const isDemanded = tickMs === owedMs && delivery !== undefined;
    return missed === 'skip' && !isDemanded ? tickMs + graceMs : undefined;
  }

  async #claimTick(previous: CronContext, tickMs: number): Promise<CronContext> {
    const { runner = 'anonymous', delivery } = this.#options;
    const { leaseMs, validForMs } = this.#leaseTimes;
    const claim = this.#newClaim();
    const atMs = Math.floor(this.#client.clock.wallMs());
    const limit = delivery === undefined && { repeatsMax: repeatsMaxDefault };
    const repeats = { mayRepeat: delivery !== 'atMostOnce', ...limit };
    const ticks = { tickMs, atMs, latestMs: this.#claimDeadline(tickMs, previous.owedMs) };
    const event = { type: 'claim', claim, runner, ...ticks, leaseMs, ...repeats } as const;
    const retryOptions = { validForMs, isUninterruptible: true, ...mayBeLate };
    const { snapshot, sentMs } = await this.#client.executeWithRetry(
      this.#logic,
      event,
      retryOptions,
    );
    const { context } = snapshot;
    if (context.run?.claim === claim) return this.#runOrDecline(context, sentMs);
    const isRefused = context.run === undefined && context.lastToken === previous.lastToken;
    // The run may be due by the local clock, but not yet by the cluster's.
    if (isRefused) await this.#client.backOff('proposal');
    return context;
  }

  /** Each run has its own claim id, so that a delayed earlier claim is not mistaken for it. */
  #newClaim(): string {
    return `${this.#client.claim}.${++this.#claimCount}`;
  }

  async #runOrDecline(context: CronContext, sentMs: number): Promise<CronContext> {
    const run = context.run!;
    if (this.#client.signal?.aborted !== true) return this.#runWork(context, sentMs);
    const { claim, token } = run;
    await this.#logic.execute({ type: 'decline', claim, token }).catch(() => {});
    return context;
  }

  async #runWork(context: CronContext, sentMs: number): Promise<CronContext> {
    const [run, ended] = [context.run!, this.#ended];
    // Another runner's repetition of the ended tick has taken on later ticks, which are still owed.
    const isRest = ended !== undefined && ended.tickMs === run.tickMs;
    const tickMs = isRest ? this.#options.schedule.next(ended.untilMs) : run.tickMs;
    const lease = this.#createLease(run, sentMs);
    const { signal: callerSignal } = this.#client;
    const signal =
      callerSignal === undefined ? lease.signal : AbortSignal.any([lease.signal, callerSignal]);
    try {
      await this.#work({ tickMs, token: run.token, signal });
    } catch (error) {
      // A lease that ends without `done` has its tick repeated.
      const isUnfinished = signal.aborted || this.#options.delivery === 'atLeastOnce';
      if (run.mayRepeat && isUnfinished) lease.end(new Error('the work has failed'));
      else await this.#endRun(context, lease);
      throw error;
    }
    // The work may have given up at `signal`, so `atLeastOnce` leaves the tick to be repeated.
    if (!lease.signal.aborted || this.#options.delivery !== 'atLeastOnce')
      await this.#endRun(context, lease);
    return this.#fetchContext();
  }

  /** Ends a run for good, even if its lease is lost. Never rejects. */
  async #endRun({ run, lastMs }: CronContext, lease: Lease): Promise<void> {
    this.#ended = { tickMs: run!.tickMs, untilMs: lastMs };
    await (lease.signal.aborted ? this.#reportDone(run!).catch(() => {}) : lease.release());
  }

  async #reportDone({ claim, token }: CronRun): Promise<void> {
    const { snapshot } = await this.#logic.execute({ type: 'done', claim, token }, mayBeLate);
    if (this.#owesEndedTick(snapshot.context)) await this.#dismissEndedTick();
  }

  /** Whether the job asks for a repetition that covers only what this runner has ended. */
  #owesEndedTick({ owedMs, lastMs }: CronContext): boolean {
    const ended = this.#ended;
    if (ended === undefined || ended.tickMs !== owedMs) return false;
    return this.#options.schedule.next(ended.untilMs) > lastMs;
  }

  /** The job takes `done` only under a lease, so this claims the tick and ends it without work. */
  async #dismissEndedTick(): Promise<void> {
    const [{ tickMs }, { leaseMs }, claim] = [this.#ended!, this.#leaseTimes, this.#newClaim()];
    const { runner = 'anonymous' } = this.#options;
    const terms = { tickMs, atMs: tickMs, leaseMs, mayRepeat: false };
    const { snapshot } = await this.#logic.execute({ type: 'claim', claim, runner, ...terms });
    await this.#logic.execute({ type: 'done', claim, token: snapshot.context.lastToken });
  }

  #createLease(ownRun: CronRun, sentMs: number): Lease {
    const { claim, token } = ownRun;
    const logic = this.#logic;
    const { leaseMs } = this.#leaseTimes;
    return new Lease({
      ...this.#leaseTimes,
      clock: this.#client.clock,
      sentMs,
      renew: async (timeoutMs) => {
        const event = { type: 'renew', claim, token, leaseMs } as const;
        const { snapshot } = await logic.execute(event, { timeoutMs, ...mayBeLate });
        const { run } = snapshot.context;
        return run?.claim === claim && run.token === token;
      },
      giveBack: () => this.#reportDone(ownRun),
    });
  }
}

/** Returns the runner, token and scheduled time of the job's current run, if there is one. */
export function runnerOf({ context: { run } }: SnapshotFrom<Cron>) {
  if (run === undefined) return undefined;
  return { name: run.runner, token: run.token, tickMs: run.tickMs };
}

/** The invariant of the cron recipe, checked over the applied events. */
import type { CronContext, CronEvent, CronRun } from '../recipes/cron.js';
import { type AppliedEvent, type RecipeLaw, recipeLaw } from './recipeLaw.fixture.js';

const sometimes = {
  'a tick was claimed': 0,
  'an already claimed tick was rejected': 0,
  'an early claim was rejected': 0,
  'a tick was claimed again': 0,
  'the lease of a run expired': 0,
  'a run was done': 0,
};

/** Returns the invariant for the cron machine with this name. */
export function cronLaw(machine: string): RecipeLaw {
  return recipeLaw({
    machine,
    name: 'Ticks Once',
    sentence:
      'A tick is claimed once, when it is due by log time, and again only if its runner ' +
      'declined it or let a lease expire while it had repeats left; runs of a job never overlap.',
    sometimes,
    check: (counts) => {
      const jobs = new Map<string, JobChecker>();
      return (applied: AppliedEvent<CronEvent, CronContext>) => {
        const job = jobs.get(applied.key) ?? new JobChecker(counts);
        jobs.set(applied.key, job);
        return applied.after === undefined ? undefined : job.check(applied, applied.after.run);
      };
    },
  });
}

/** Checks the history of one job. */
class JobChecker {
  readonly #counts: typeof sometimes;
  #claimedMs = -Infinity;
  /** Ticks that may be claimed again. */
  readonly #reclaimable = new Set<number>();
  #last: CronRun | undefined;
  /** How many leases of the latest tick have expired since a claim has limited its repeats. */
  #lapses: number | undefined;

  constructor(counts: typeof sometimes) {
    this.#counts = counts;
  }

  check(
    applied: AppliedEvent<CronEvent, CronContext>,
    run: CronRun | undefined,
  ): string | undefined {
    const last = this.#last;
    if (last !== undefined && run?.token !== last.token) this.#onRunEnded(last, applied);
    this.#last = run;
    if (run !== undefined && run.token !== last?.token)
      return this.#checkRunStart(run, last, applied);
    if (applied.event.type === 'claim' && run === undefined)
      this.#countRejection(applied.event.tickMs, applied.logTimeMs);
    return undefined;
  }

  #onRunEnded(last: CronRun, { event, logTimeMs }: AppliedEvent<CronEvent, CronContext>): void {
    const isExpired = last.untilMs <= logTimeMs;
    if (isExpired && this.#lapses !== undefined) this.#lapses++;
    if (isExpired) this.#counts['the lease of a run expired']++;
    else if (event.type === 'done') this.#counts['a run was done']++;
    if (isExpired ? last.mayRepeat : event.type === 'decline') this.#reclaimable.add(last.tickMs);
  }

  #countRejection(tickMs: number, logTimeMs: number): void {
    const isTooEarly = tickMs > logTimeMs;
    if (isTooEarly) this.#counts['an early claim was rejected']++;
    else this.#counts['an already claimed tick was rejected']++;
  }

  #checkRunStart(
    { tickMs, token, mayRepeat }: CronRun,
    last: CronRun | undefined,
    { event, logTimeMs, before }: AppliedEvent<CronEvent, CronContext>,
  ): string | undefined {
    this.#counts['a tick was claimed']++;
    if (event.type !== 'claim') return `run ${token} started without a claim`;
    if (last !== undefined && last.untilMs > logTimeMs)
      return `run ${token} overlaps run ${last.token}`;
    if (tickMs > logTimeMs) return `tick ${tickMs} was claimed at ${logTimeMs}`;
    if ((event.latestMs ?? logTimeMs) < logTimeMs)
      return `tick ${tickMs} was claimed at ${logTimeMs}, too late`;
    if (token <= (before?.lastToken ?? 0)) return `token ${token} is not a new one`;
    const isReclaim = this.#reclaimable.delete(tickMs);
    if (isReclaim) this.#counts['a tick was claimed again']++;
    else if (tickMs <= this.#claimedMs) return `tick ${tickMs} was claimed before`;
    const { repeatsMax = Infinity } = event;
    if (repeatsMax < Infinity) this.#lapses = isReclaim ? (this.#lapses ?? 0) : 0;
    if (mayRepeat !== (event.mayRepeat && (this.#lapses ?? 0) < repeatsMax))
      return `tick ${tickMs} ignores its limit of ${repeatsMax} repeats`;
    this.#claimedMs = Math.max(this.#claimedMs, tickMs);
    return undefined;
  }
}

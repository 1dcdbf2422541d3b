/** The law of cron, over what was applied. */
import type { Law } from '../../sim/law.js';
import type { CronContext, CronEvent, CronRun } from './cron.js';
import { type Happening, lawOf } from './happenings.fixture.js';

const sometimes = {
  'a tick was claimed': 0,
  'a tick that had been claimed was refused': 0,
  'a tick that had not come was refused': 0,
  'a tick was claimed again': 0,
  'a runner was silent for too long': 0,
  'a run was done': 0,
};

/** That of the machine of this name. */
export function cronLaw(machine: string): Law {
  return lawOf({
    machine,
    name: 'Ticks Once',
    sentence:
      'A tick is claimed once, when it has come by log time, and again only if whoever had it may' +
      ' leave it to others, and has; no two runs of a job overlap.',
    sometimes,
    check: (counts) => {
      const jobs = new Map<string, Job>();
      return (one: Happening<CronEvent, CronContext>) => {
        const job = jobs.get(one.key) ?? new Job(counts);
        jobs.set(one.key, job);
        return one.after === undefined ? undefined : job.saw(one, one.after.run);
      };
    },
  });
}

/** What is known of one job. */
class Job {
  readonly #counts: typeof sometimes;
  #claimedMs = -Infinity;
  /** Ticks that may be claimed once more. */
  readonly #again = new Set<number>();
  #last: CronRun | undefined;

  constructor(counts: typeof sometimes) {
    this.#counts = counts;
  }

  saw(one: Happening<CronEvent, CronContext>, run: CronRun | undefined): string | undefined {
    const last = this.#last;
    if (last !== undefined && run?.token !== last.token) this.#ended(last, one);
    this.#last = run;
    if (run !== undefined && run.token !== last?.token) return this.#began(run, last, one);
    if (one.event.type === 'claim' && run === undefined) this.#refused(one.event.tickMs, one.at);
    return undefined;
  }

  #ended(last: CronRun, { event, at }: Happening<CronEvent, CronContext>): void {
    const isLapsed = last.untilMs <= at;
    if (isLapsed) this.#counts['a runner was silent for too long']++;
    else if (event.type === 'done') this.#counts['a run was done']++;
    if (isLapsed ? last.mayRepeat : event.type === 'decline') this.#again.add(last.tickMs);
  }

  #refused(tickMs: number, at: number): void {
    const isTooEarly = tickMs > at;
    if (isTooEarly) this.#counts['a tick that had not come was refused']++;
    else this.#counts['a tick that had been claimed was refused']++;
  }

  #began(
    { tickMs, token }: CronRun,
    last: CronRun | undefined,
    { event, at, before }: Happening<CronEvent, CronContext>,
  ): string | undefined {
    this.#counts['a tick was claimed']++;
    if (event.type !== 'claim') return `run ${token} began by itself`;
    if (last !== undefined && last.untilMs > at) return `run ${token} began in run ${last.token}`;
    if (tickMs > at) return `tick ${tickMs} was claimed at ${at}`;
    if ((event.latestMs ?? at) < at) return `tick ${tickMs} was claimed at ${at}, too late`;
    if (token <= (before?.lastToken ?? 0)) return `token ${token} is not a new one`;
    const isAgain = this.#again.delete(tickMs);
    if (isAgain) this.#counts['a tick was claimed again']++;
    else if (tickMs <= this.#claimedMs) return `tick ${tickMs} was claimed before`;
    this.#claimedMs = Math.max(this.#claimedMs, tickMs);
    return undefined;
  }
}

/**
 * The state machine of one cron job. It records which ticks were claimed, and which runner is
 * running the job. A tick is a scheduled time, in ms since the Unix epoch. Only the runners (the
 * clients that run the job) know the schedule.
 *
 * A run covers all ticks that were due when it was claimed, so no tick is claimed twice and a late
 * job does not run once per missed tick. A run never starts before its tick in log time, and runs
 * of one job never overlap.
 *
 * No transition takes a claim that has lost, or an event of a run that has ended. So `execute`
 * rejects those as `unhandled`, and a call that succeeds proves that its sender has the run.
 */
import { assign, setup } from 'xstate';
import { now } from '../sandbox/stepContext.js';
import {
  type Claim,
  createClaim,
  extendClaim,
  msUntilFirstExpiry,
  tokenAfter,
  validateName,
} from './claim.js';

/** The execution of a cron job that is in progress, with the lease of the client that runs it. */
export interface CronRun extends Claim {
  /** The display name of the client that runs the job. */
  readonly runner: string;
  /** The first scheduled time (tick) that this run covers, in ms since the Unix epoch. */
  readonly tickMs: number;
  /** A fencing token, higher than that of every earlier run of this job. */
  readonly token: number;
  /** Whether this run is repeated if its lease expires before the runner reports `done`. */
  readonly mayRepeat: boolean;
}

export interface CronContext {
  /** All runs scheduled up to this time have been claimed. Initially the job's creation time. */
  readonly lastMs: number;
  /** The token of the latest run; 0 if there has been none. */
  readonly lastToken: number;
  readonly run?: CronRun | undefined;
  /** The scheduled time of a run that must be repeated, as it was declined or lost its lease. */
  readonly owedMs?: number | undefined;
  /** How many runs of the latest tick have lost their lease. `repeatsMax` starts the count. */
  readonly lapses?: number;
}

export type CronEvent =
  /** A no-op that creates the job or reads its state. */
  | { readonly type: 'look' }
  /**
   * Asks to run the job for the scheduled times from `tickMs` to `atMs`, the runner's current time.
   * No transition takes the event if those times are not due or are already claimed, if another run
   * is in progress, or after the deadline `latestMs`.
   */
  | {
      readonly type: 'claim';
      readonly claim: string;
      readonly runner: string;
      readonly tickMs: number;
      readonly atMs: number;
      readonly latestMs?: number | undefined;
      readonly leaseMs: number;
      readonly mayRepeat: boolean;
      /** With `mayRepeat`: how often a tick is repeated at most. Default: no limit. */
      readonly repeatsMax?: number;
    }
  | {
      readonly type: 'renew';
      readonly claim: string;
      readonly token: number;
      readonly leaseMs: number;
    }
  | { readonly type: 'done'; readonly claim: string; readonly token: number }
  /** Gives back a claimed run without starting it, so that another client may claim it. */
  | { readonly type: 'decline'; readonly claim: string; readonly token: number };

type EventOf<T extends CronEvent['type']> = Extract<CronEvent, { type: T }>;

/** The cron machine: grants each scheduled run of a job to one client (runner) at a time. */
export const cron = setup({
  types: { context: {} as CronContext, events: {} as CronEvent },
  guards: {
    isDue: ({ context, event }) => isDue(context, event as EventOf<'claim'>),
    isClaimedByIt: ({ context: { run }, event }) =>
      run?.claim === (event as EventOf<'claim'>).claim,
    isItsRunner: ({ context: { run }, event }) => {
      const { claim, token } = event as EventOf<'done'>;
      return run?.claim === claim && run.token === token;
    },
  },
  delays: { lapse: ({ context: { run } }) => msUntilFirstExpiry(run === undefined ? [] : [run]) },
  actions: {
    begin: assign(({ context, event }) => startRun(context, event as EventOf<'claim'>)),
    renew: assign(({ context: { run }, event }) => ({
      run: extendClaim(run!, createClaim(event as EventOf<'renew'>)),
    })),
    finish: assign({ run: undefined }),
    decline: assign(({ context: { run } }) => ({ run: undefined, owedMs: run!.tickMs })),
    abandon: assign(({ context: { run, lapses } }) => ({
      run: undefined,
      owedMs: run!.mayRepeat ? run!.tickMs : undefined,
      ...(lapses !== undefined && { lapses: lapses + 1 }),
    })),
  },
}).createMachine({
  id: 'cron',
  context: () => ({ lastMs: now(), lastToken: 0 }),
  initial: 'waiting',
  on: { look: {} },
  states: {
    waiting: { on: { claim: { guard: 'isDue', target: 'running', actions: 'begin' } } },
    running: {
      after: { lapse: { target: 'waiting', actions: 'abandon' } },
      on: {
        // If the current runner resends its claim, renew its lease.
        claim: { guard: 'isClaimedByIt', target: 'running', reenter: true, actions: 'renew' },
        renew: { guard: 'isItsRunner', target: 'running', reenter: true, actions: 'renew' },
        done: { guard: 'isItsRunner', target: 'waiting', actions: 'finish' },
        decline: { guard: 'isItsRunner', target: 'waiting', actions: 'decline' },
      },
    },
  },
});

export type Cron = typeof cron;

function isDue({ lastMs, owedMs }: CronContext, event: EventOf<'claim'>): boolean {
  const { tickMs, latestMs = Infinity } = event;
  return tickMs <= now() && now() <= latestMs && (tickMs > lastMs || tickMs === owedMs);
}

function startRun(context: CronContext, event: EventOf<'claim'>): Partial<CronContext> {
  const { runner, tickMs, atMs, mayRepeat, repeatsMax } = event;
  if (!(Number.isSafeInteger(tickMs) && Number.isSafeInteger(atMs) && tickMs <= atMs)) {
    throw new RangeError(`tickMs, atMs: expected integer times in order, got ${tickMs}, ${atMs}`);
  }
  const token = tokenAfter(context.lastToken);
  const lapses = tickMs === context.owedMs ? (context.lapses ?? 0) : 0;
  return {
    // Use the earlier of the client's time and the log's time, so that a fast clock on the client
    // or the leader does not skip future runs.
    lastMs: Math.max(context.lastMs, Math.min(atMs, now())),
    lastToken: token,
    owedMs: undefined,
    run: {
      ...createClaim(event),
      runner: validateName('runner', runner),
      tickMs,
      token,
      mayRepeat: mayRepeat && lapses < (repeatsMax ?? Infinity),
    },
    ...(repeatsMax !== undefined && { lapses }),
  };
}

/**
 * Cron as a machine: one instance is one job, and knows which of its ticks have been claimed, and
 * who runs now. A tick is a time, ms since 1970; which times are ticks is the business of those who
 * claim them.
 *
 * What runs stands for all ticks that were due when it was claimed, so that none is claimed twice,
 * and a job that was late does not run ten times to make up for it. Nothing runs before the tick
 * has come by log time, and two runs of one job never overlap.
 */
import { assign, setup } from 'xstate';
import { now } from '../replicated/validation/stepContext.js';
import { type Claim, checkedName, claimed, renewed, untilFirstLapse } from './claim.js';

/** What runs. */
export interface CronRun extends Claim {
  /** A name that people read. */
  readonly runner: string;
  /** The first of the ticks that it stands for. */
  readonly tickMs: number;
  /** Larger than that of every run before. */
  readonly token: number;
  /** Whether the tick is owed once more if this does not say that it is done. */
  readonly mayRepeat: boolean;
}

export interface CronContext {
  /** Ticks up to here have been claimed, or were over when the job began. */
  readonly lastMs: number;
  /** That of the last run; 0 before the first. */
  readonly lastToken: number;
  readonly run?: CronRun | undefined;
  /** The tick of a run that has ended without saying so, and may be claimed again. */
  readonly owedMs?: number | undefined;
}

export type CronEvent =
  /** Nothing: it lets the job begin, or answers with how it stands. */
  | { readonly type: 'look' }
  /**
   * `atMs`: what time it is for whoever claims; ticks up to then are covered. After `latestMs` of
   * log time, if it is given, the tick is let go.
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
    }
  | {
      readonly type: 'renew';
      readonly claim: string;
      readonly token: number;
      readonly leaseMs: number;
    }
  | { readonly type: 'done'; readonly claim: string; readonly token: number }
  /** It has not begun, and will not: somebody else may. */
  | { readonly type: 'decline'; readonly claim: string; readonly token: number };

type EventOf<T extends CronEvent['type']> = Extract<CronEvent, { type: T }>;

/** Claims of ticks, one at a time. */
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
  delays: { lapse: ({ context: { run } }) => untilFirstLapse(run === undefined ? [] : [run]) },
  actions: {
    begin: assign(({ context, event }) => begun(context, event as EventOf<'claim'>)),
    renew: assign(({ context: { run }, event }) => ({
      run: renewed(run!, claimed(event as EventOf<'renew'>)),
    })),
    finish: assign({ run: undefined }),
    decline: assign(({ context: { run } }) => ({ run: undefined, owedMs: run!.tickMs })),
    abandon: assign(({ context: { run } }) => ({
      run: undefined,
      owedMs: run!.mayRepeat ? run!.tickMs : undefined,
    })),
  },
}).createMachine({
  id: 'cron',
  context: () => ({ lastMs: now(), lastToken: 0 }),
  initial: 'waiting',
  on: { look: {} },
  states: {
    waiting: {
      on: { claim: { guard: 'isDue', target: 'running', actions: 'begin' } },
    },
    running: {
      after: { lapse: { target: 'waiting', actions: 'abandon' } },
      on: {
        // The same once more: its lease counts from this word on.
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

function begun(context: CronContext, event: EventOf<'claim'>): Partial<CronContext> {
  const { runner, tickMs, atMs, mayRepeat } = event;
  if (!(Number.isSafeInteger(tickMs) && Number.isSafeInteger(atMs) && tickMs <= atMs)) {
    throw new RangeError(`tickMs, atMs: ${tickMs}, ${atMs} are no times in order, ms since 1970`);
  }
  const token = context.lastToken + 1;
  return {
    // A clock that is ahead, the claimant's or the leader's, must not swallow ticks to come.
    lastMs: Math.max(context.lastMs, Math.min(atMs, now())),
    lastToken: token,
    owedMs: undefined,
    run: {
      ...claimed(event),
      runner: checkedName('runner', runner),
      tickMs,
      token,
      mayRepeat,
    },
  };
}

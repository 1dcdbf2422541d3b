/**
 * Computes the results of long reads (`../applying/slicing.ts`), for a few milliseconds in each
 * event-loop tick. It runs one read at a time, so that only one unfinished result takes memory.
 */
import type { Steps } from '../applying/slicing.js';
import type { Clock } from '../time/clock.js';

/** The time budget of one event-loop tick, in ms. */
const sliceMsMax = 4;
/** Maximum steps per event-loop tick. A time limit is not enough, as a virtual clock is frozen. */
const stepsPerSliceMax = 64;

export type StepsOutcome =
  | { readonly type: 'done'; readonly value: unknown }
  | { readonly type: 'threw'; readonly error: unknown }
  | { readonly type: 'stopped' };

interface Job {
  readonly steps: Steps<unknown>;
  readonly done: (outcome: StepsOutcome) => void;
}

export class StepRunner {
  readonly #clock: Pick<Clock, 'defer' | 'monotonicMs'>;
  #job: Job | undefined;
  readonly #waiters: (() => void)[] = [];
  /** The time and steps left in this event-loop tick. Undefined until its first step has run. */
  #tickBudget: { readonly deadlineMs: number; stepsLeft: number } | undefined;
  #isRunning = false;
  #isStopped = false;

  constructor(clock: Pick<Clock, 'defer' | 'monotonicMs'>) {
    this.#clock = clock;
  }

  get isBusy(): boolean {
    return this.#job !== undefined;
  }

  /** Calls `run` as soon as no read is in progress. Waiting callers run in arrival order. */
  whenIdle(run: () => void): void {
    if (this.isBusy) this.#waiters.push(run);
    else run();
  }

  /** Runs a read's steps once earlier reads have finished. May call `done` synchronously. */
  run(steps: Steps<unknown>, done: (outcome: StepsOutcome) => void): void {
    this.whenIdle(() => {
      if (this.#isStopped) return done({ type: 'stopped' });
      this.#job = { steps, done };
      this.#runSlice();
    });
  }

  stop(): void {
    this.#isStopped = true;
    if (this.#job !== undefined) this.#finish(this.#job, { type: 'stopped' });
  }

  #runSlice(): void {
    if (this.#isRunning) return;
    this.#isRunning = true;
    try {
      while (this.#job !== undefined && this.#takeStepFromBudget()) {
        const job = this.#job;
        const outcome = runStep(job.steps);
        if (outcome !== undefined) this.#finish(job, outcome);
      }
    } finally {
      this.#isRunning = false;
    }
  }

  #takeStepFromBudget(): boolean {
    const nowMs = this.#clock.monotonicMs();
    if (this.#tickBudget === undefined) {
      this.#tickBudget = { deadlineMs: nowMs + sliceMsMax, stepsLeft: stepsPerSliceMax };
      this.#clock.defer(() => {
        this.#tickBudget = undefined;
        this.#runSlice();
      });
    }
    return this.#tickBudget.stepsLeft-- > 0 && nowMs <= this.#tickBudget.deadlineMs;
  }

  #finish({ done }: Job, outcome: StepsOutcome): void {
    this.#job = undefined;
    done(outcome);
    while (!this.isBusy && this.#waiters.length > 0) this.#waiters.shift()!();
  }
}

function runStep(steps: Steps<unknown>): StepsOutcome | undefined {
  try {
    const step = steps.next();
    return step.done === true ? { type: 'done', value: step.value } : undefined;
  } catch (error) {
    return { type: 'threw', error };
  }
}

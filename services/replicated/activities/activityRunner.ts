/**
 * Runs activities on the leader. It proposes a claim for each pending activity, starts the activity
 * once the claim is applied, and proposes the outcome, retrying until that is applied or leadership
 * is lost.
 */

import type { Office } from '../../../actors/applying/office.js';
import type { Cancel, Clock } from '../../../actors/time/clock.js';
import { limits } from '../limits.js';
import { type Packed, pack } from '../packing/pack.js';
import { packedError } from '../packing/packedError.js';
import type { ActivityCall, ActivityWork } from './activity.js';
import type { ActivityIndex } from './activityIndex.js';
import type { Duty, Settled } from './systemCommand.js';

/** An activity whose claim by this server has been applied. */
export interface Granted {
  readonly number: number;
  readonly token: number;
  readonly input: unknown;
  /** Undefined if this version of the machine lacks the activity. */
  readonly work: ActivityWork | undefined;
  /** Names the activity and its instance in error messages. */
  readonly title: string;
}

/** Runs an activity and calls `done` once, asynchronously. `clock` is the server's clock. */
export type DoWork = (
  work: ActivityWork,
  call: ActivityCall,
  done: (outcome: WorkOutcome) => void,
  clock: Clock,
) => void;

export type WorkOutcome = { readonly output: unknown } | { readonly error: unknown };

/** Delay before a failed proposal is retried. */
const againMs = 100;

interface Running {
  readonly abort: AbortController;
  isDone: boolean;
}

export class ActivityRunner {
  readonly #office: Office<Duty>;
  readonly #doWork: DoWork;
  readonly #index: () => ActivityIndex;
  readonly #running = new Map<number, Running>();
  /** The activities whose claims are proposed but not applied yet. */
  readonly #claimed = new Set<number>();
  #revision = -1;
  #cancelAgain: Cancel | undefined;
  #isOver = false;

  constructor(office: Office<Duty>, index: () => ActivityIndex, doWork: DoWork = doPromise) {
    this.#office = office;
    this.#index = index;
    this.#doWork = doWork;
    this.look();
  }

  /** Aborts cancelled activities and claims new ones. Called after each applied entry. */
  look(): void {
    const { revision } = this.#index();
    if (revision === this.#revision || this.#isOver) return;
    this.#revision = revision;
    for (const [number, { abort, isDone }] of this.#running) {
      if (this.#index().get(number) !== undefined) continue;
      this.#running.delete(number);
      if (!isDone)
        this.#office.clock.defer(() => abort.abort(new Error('the activity was cancelled')));
    }
    this.#claim();
  }

  /** Starts an activity whose claim was applied in this term. */
  granted({ number, token, input, work, title }: Granted): void {
    this.#claimed.delete(number);
    if (this.#running.has(number) || this.#isOver) return;
    const running: Running = { abort: new AbortController(), isDone: false };
    this.#running.set(number, running);
    const settle = (outcome: WorkOutcome) => {
      if (this.#running.get(number) !== running) return;
      running.isDone = true;
      this.#settle({ duty: 'settle', number, token, ...packedOutcome(outcome, title) });
    };
    this.#office.clock.defer(() => {
      if (this.#running.get(number) !== running) return;
      if (work === undefined)
        return settle({ error: new Error(`${title} is not defined in this version`) });
      const call = { input, token, signal: running.abort.signal };
      this.#doWork(work, call, settle, this.#office.clock);
    });
  }

  /** Aborts all running activities. Called when this server loses leadership. */
  leave(): void {
    this.#isOver = true;
    this.#cancelAgain?.();
    const reason = new Error('this server lost leadership');
    for (const { abort, isDone } of this.#running.values()) {
      if (!isDone) this.#office.clock.defer(() => abort.abort(reason));
    }
    this.#running.clear();
  }

  #claim(): void {
    const room = limits.activitiesAtOnceMax - this.#running.size - this.#claimed.size;
    if (room <= 0 || this.#isOver) return;
    const numbers: number[] = [];
    for (const number of this.#index().numbers()) {
      if (numbers.length === room) break;
      if (!this.#running.has(number) && !this.#claimed.has(number)) numbers.push(number);
    }
    if (numbers.length === 0) return;
    for (const number of numbers) this.#claimed.add(number);
    this.#office.propose({ duty: 'claim', numbers }, () => {
      // Any activity that was not granted has been cancelled, or the proposal was lost.
      for (const number of numbers) this.#claimed.delete(number);
      this.#again();
    });
  }

  /** Schedules another attempt to claim activities. */
  #again(): void {
    if (this.#isOver) return;
    this.#cancelAgain ??= this.#office.clock.schedule(againMs, () => {
      this.#cancelAgain = undefined;
      this.#claim();
    });
  }

  #settle(settled: Settled): void {
    this.#office.propose(settled, (isApplied) => {
      if (isApplied || this.#isOver) return;
      this.#office.clock.schedule(againMs, () => {
        if (this.#running.has(settled.number)) this.#settle(settled);
      });
    });
  }
}

const doPromise: DoWork = (work, call, done) => {
  // A synchronous throw counts as a rejection.
  new Promise((resolve) => resolve(work(call))).then(
    (output) => done({ output }),
    (error: unknown) => done({ error }),
  );
};

function packedOutcome(outcome: WorkOutcome, title: string): { output?: Packed; error?: Packed } {
  if ('error' in outcome) return { error: packedError(outcome.error) };
  if (outcome.output === undefined) return {};
  try {
    const output = pack(outcome.output, `the output of ${title}`);
    const { length } = JSON.stringify(output);
    const { stateLengthMax } = limits;
    if (length <= stateLengthMax) return { output };
    const what = `the output of ${title} has ${length} characters`;
    throw new Error(`${what}: stateLengthMax is ${stateLengthMax}`);
  } catch (error) {
    return { error: packedError(error) };
  }
}

/**
 * Does the work of activities while this server leads: claims what nobody in its term has claimed,
 * begins what the log has granted, and has the outcome put into the log, until it is there or the
 * office is lost.
 */

import type { Office } from '../../../actors/applying/office.js';
import type { Cancel, Clock } from '../../../actors/time/clock.js';
import { limits } from '../limits.js';
import { type Packed, pack } from '../packing/pack.js';
import { packedError } from '../packing/packedError.js';
import type { ActivityCall, ActivityWork } from './activity.js';
import type { ActivityIndex } from './activityIndex.js';
import type { Duty, Settled } from './systemCommand.js';

/** An activity that the log has granted to this server. */
export interface Granted {
  readonly number: number;
  readonly token: number;
  readonly input: unknown;
  /** Undefined if the machine has no such activity any more. */
  readonly work: ActivityWork | undefined;
  /** Machine, key and activity, for people. */
  readonly title: string;
}

/** Does a work, and answers once, later. The clock is the server's. */
export type DoWork = (
  work: ActivityWork,
  call: ActivityCall,
  done: (outcome: WorkOutcome) => void,
  clock: Clock,
) => void;

export type WorkOutcome = { readonly output: unknown } | { readonly error: unknown };

/** What could not be proposed is proposed again after so long, ms. */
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
  /** Claimed, and not granted yet. */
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

  /** An entry was applied: activities may have begun, or be wanted no longer. */
  look(): void {
    const { revision } = this.#index();
    if (revision === this.#revision || this.#isOver) return;
    this.#revision = revision;
    for (const [number, { abort, isDone }] of this.#running) {
      if (this.#index().get(number) !== undefined) continue;
      this.#running.delete(number);
      if (!isDone) this.#office.clock.defer(() => abort.abort(new Error('nobody waits for it')));
    }
    this.#claim();
  }

  /** The log has granted this to the leader of this term. */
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
      if (work === undefined) return settle({ error: new Error(`there is no ${title} any more`) });
      const call = { input, token, signal: running.abort.signal };
      this.#doWork(work, call, settle, this.#office.clock);
    });
  }

  /** This server leads no more: what is under way is somebody else's now. */
  leave(): void {
    this.#isOver = true;
    this.#cancelAgain?.();
    const reason = new Error('this server leads no more');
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
      // What was not granted is wanted no longer, or the claim was lost.
      for (const number of numbers) this.#claimed.delete(number);
      this.#again();
    });
  }

  /** Looks again in a while whether there is something to claim. */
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
  // What throws at once is an outcome like any other.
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

/**
 * Lets time pass between the events of a path, to test a system's deadlines.
 *
 * A timed path waits until just before each timer, so an early deadline shows. It also waits before
 * ordinary events, which shows a timer that is wrongly restarted or kept. At its end it fires the
 * next timer, or else waits longer than any delay, which shows a timer that was not cancelled.
 */
import type { AnyStateMachine, EventObject } from 'xstate';
import { afterEventType } from '../machines/xstateInternals.js';
import type { PathStep } from './explore.js';
import type { Model, ModelState } from './model.js';
import { PathFailed } from './pathFailedError.js';
import type { Sut } from './systemUnderTest.js';

export interface TimingOptions {
  /** Whether time passes between events, to test deadlines (default true). */
  readonly timing?: boolean;
  /**
   * How much too early a deadline may be, in ms. By default it is 0 for a synchronous system. An
   * asynchronous system needs time for each event, so it gets a tenth of the delay, at least 250.
   */
  readonly toleranceMs?: number;
}

/** One step of a timed path. Without an event, the step fires the next timer. */
export interface TimedMove {
  readonly event?: EventObject | undefined;
  /** The share of the time until the next timer that passes before the event, from 0 to 1. */
  readonly wait: number;
  /** If this returns false for the state after the step, the remaining moves are dropped. */
  readonly isExpected?: (state: ModelState) => boolean;
}

/**
 * The event that only lets time pass. Its type is that of a timer, so a system that advances its
 * clock for timer events needs no code for it.
 */
const waitEvent: EventObject = { type: afterEventType('wait', 0) };

/** Replays `moves` with waits between them. Returns the states that the machine went through. */
export async function replayTimed(
  model: Model,
  moves: readonly TimedMove[],
  sut: Sut<AnyStateMachine>,
  options: TimingOptions,
): Promise<readonly ModelState[]> {
  const replay = new TimedReplay(model, sut, options.toleranceMs);
  try {
    await replay.run(moves);
    return replay.states;
  } catch (cause) {
    throw new PathFailed(replay.sentEvents, cause);
  } finally {
    await sut.stop?.();
  }
}

/** Whether a timer is armed anywhere on a path. */
export function hasTimers(states: readonly ModelState[]): boolean {
  return states.some(({ clock }) => clock.timers.length > 0);
}

/** Returns the moves that repeat a path slowly. Its final event is sent as late as possible. */
export function slowMoves(
  steps: readonly PathStep[],
  keyOf: (state: ModelState) => string,
): readonly TimedMove[] {
  return steps.map((step, index) => ({
    event: step.isTimer ? undefined : step.event,
    wait: index === steps.length - 1 ? 1 : 0.5,
    isExpected: (state) => keyOf(state) === keyOf(step),
  }));
}

class TimedReplay {
  readonly sentEvents: EventObject[] = [];
  readonly states: ModelState[] = [];
  readonly #model: Model;
  readonly #sut: Sut<AnyStateMachine>;
  readonly #toleranceMs: number | undefined;
  #state: ModelState;
  #isAsynchronous = false;
  /** The waiting time that the next event must carry, because the system rejected `waitEvent`. */
  #unsentMs = 0;
  /** The total of all waits so far. */
  #waitedMs = 0;
  #longestDelayMs = 0;
  /** Set if the system cannot let time pass without firing a timer. The path then ends. */
  #hasNoClock = false;

  constructor(model: Model, sut: Sut<AnyStateMachine>, toleranceMs: number | undefined) {
    this.#model = model;
    this.#sut = sut;
    this.#toleranceMs = toleranceMs;
    this.#state = model.initialState();
  }

  async run(moves: readonly TimedMove[]): Promise<void> {
    this.#enter(this.#state);
    await this.#check();
    for (const { event, wait, isExpected } of moves) {
      if (this.#state.snapshot.status !== 'active') break;
      await (event === undefined ? this.#fireTimer() : this.#sendEvent(event, wait));
      if (this.#hasNoClock) return;
      if (isExpected?.(this.#state) === false) break;
    }
    if (this.#state.snapshot.status === 'active' && this.#state.clock.timers.length > 0)
      await this.#fireTimer();
    else await this.#wait(2 * this.#longestDelayMs);
  }

  async #sendEvent(event: EventObject, share: number): Promise<void> {
    if (!this.#model.canReceive(this.#state, event)) return;
    await this.#wait(Math.floor(share * this.#safeWaitMs()));
    if (!this.#hasNoClock) await this.#step(event, this.#model.step(this.#state, event));
  }

  async #fireTimer(): Promise<void> {
    const [timer] = this.#state.clock.timers;
    if (timer === undefined) return;
    await this.#wait(this.#safeWaitMs());
    if (this.#hasNoClock) return;
    try {
      await this.#step(timer.event, this.#model.fireNextTimer(this.#state));
    } catch (error) {
      this.#hasNoClock = await this.#ignoredWaits(timer.event);
      if (!this.#hasNoClock) throw error;
    }
  }

  /** Returns how long the system can wait without reaching a deadline. */
  #safeWaitMs(): number {
    const { nowMs, timers } = this.#state.clock;
    // Without a timer, a short wait keeps a cancelled timer from expiring unnoticed.
    if (timers.length === 0) return Math.max(2, this.#longestDelayMs / 4);
    const toleranceOf = (delayMs: number) =>
      this.#toleranceMs ?? (this.#isAsynchronous ? Math.max(250, delayMs / 10) : 0);
    const safeMs = timers.reduce(
      (min, { dueMs, delayMs }) => Math.min(min, dueMs - 1 - toleranceOf(delayMs)),
      Number.POSITIVE_INFINITY,
    );
    return Math.floor(safeMs - nowMs);
  }

  /** Lets time pass, and checks that nothing has changed. */
  async #wait(ms: number): Promise<void> {
    if (ms <= 0) return;
    // A wait of 0 ms detects systems that reject the event or mistake it for one of their timers.
    const isAccepted = await succeeds(() => this.#send(waitEvent, 0));
    this.#hasNoClock = !(await succeeds(() => this.#check()));
    if (this.#hasNoClock) return;
    const { clock } = this.#state;
    this.#state = { ...this.#state, clock: { ...clock, nowMs: clock.nowMs + ms } };
    this.#waitedMs += ms;
    this.sentEvents.push({ type: `wait ${ms} ms` });
    if (!isAccepted) this.#unsentMs += ms;
    else await this.#send(waitEvent, ms);
    await this.#check();
  }

  /**
   * Whether a timer failed to fire only because the system ignores `afterMs` on all other events.
   * Such a system ignores a further wait, but catches up if the timer's event carries that time.
   */
  async #ignoredWaits(timerEvent: EventObject): Promise<boolean> {
    const catchesUpOn = (event: EventObject) =>
      succeeds(async () => {
        await this.#send(event, this.#waitedMs);
        await this.#check();
      });
    return this.#waitedMs > 0 && !(await catchesUpOn(waitEvent)) && catchesUpOn(timerEvent);
  }

  async #step(event: EventObject, next: ModelState): Promise<void> {
    const afterMs = this.#unsentMs + next.clock.nowMs - this.#state.clock.nowMs;
    this.#unsentMs = 0;
    this.sentEvents.push(event);
    this.#enter(next);
    await this.#send(event, afterMs);
    await this.#check();
  }

  #enter(state: ModelState): void {
    this.#state = state;
    this.states.push(state);
    for (const { delayMs } of state.clock.timers)
      this.#longestDelayMs = Math.max(this.#longestDelayMs, delayMs);
  }

  #send(event: EventObject, afterMs: number): unknown {
    const send = () => this.#sut.send(event as never, { afterMs });
    return this.#noteAsynchrony(event === waitEvent ? withoutWaitWarning(send) : send());
  }

  #check(): unknown {
    return this.#noteAsynchrony(this.#sut.check(this.#state.snapshot));
  }

  #noteAsynchrony(result: unknown): unknown {
    this.#isAsynchronous ||= typeof (Object(result) as { then?: unknown }).then === 'function';
    return result;
  }
}

/** Hides XState's warning if the test passes `waitEvent` on to an actor that has finished. */
function withoutWaitWarning(send: () => unknown): unknown {
  const { console } = globalThis as unknown as { console: { warn: (...parts: unknown[]) => void } };
  const { warn } = console;
  console.warn = (...parts) => {
    if (!String(parts[0]).includes(`"${waitEvent.type}" was sent to stopped`))
      warn.apply(console, parts);
  };
  try {
    return send();
  } finally {
    console.warn = warn;
  }
}

async function succeeds(run: () => unknown): Promise<boolean> {
  try {
    await run();
    return true;
  } catch {
    return false;
  }
}

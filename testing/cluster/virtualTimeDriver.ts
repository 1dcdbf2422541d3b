/**
 * Advances a simulation's virtual time for a test. Between any two events, it lets the test's
 * pending promise callbacks run. The code after an `await` therefore runs at the same virtual
 * instant in every run.
 */
import type { Violation } from '../../sim/law.js';
import type { Simulation } from '../../sim/simulation.js';
import type { IdleSkipping } from './idleSkipping.js';
import { createLeakDetector, type LeakDetector } from './nodeLeaks.js';
import { nextEventLoopTick } from './nodeTick.js';

/** A real timer or socket that outlasts this many event-loop ticks is reported as pending. */
const ticksMax = 20;

/** Stops the leak detector of a cluster that is garbage-collected without being stopped. */
const detectorCleanup = new FinalizationRegistry<LeakDetector>((leaks) => leaks.stop());

export class VirtualTimeDriver {
  readonly #simulation: Simulation<any, any>;
  /** Called after each simulation event. */
  readonly #onStep: () => void;
  readonly #idleSkipping: IdleSkipping | undefined;
  readonly #leakDetector: LeakDetector | undefined = createLeakDetector();
  #isAdvancing = false;
  #isStopped = false;

  constructor(simulation: Simulation<any, any>, onStep: () => void, idleSkipping?: IdleSkipping) {
    this.#idleSkipping = idleSkipping;
    this.#simulation = simulation;
    this.#onStep = onStep;
    if (this.#leakDetector !== undefined) detectorCleanup.register(this, this.#leakDetector);
  }

  /**
   * Runs the simulation for `ms`, or until `isDone` returns true. Resolves with true in the latter
   * case. Rejects if an invariant is violated, or if a real timer or socket is pending.
   */
  async advance(ms: number, isDone?: () => boolean): Promise<boolean> {
    if (!(ms >= 0 && ms < Number.POSITIVE_INFINITY)) {
      throw new RangeError(`cannot advance time by ${ms} ms: expected a finite number >= 0`);
    }
    if (this.#isStopped) throw new Error('the test cluster was stopped, so time cannot advance');
    if (this.#isAdvancing)
      throw new Error('time is already advancing: await the previous call first');
    this.#isAdvancing = true;
    this.#idleSkipping?.wake();
    try {
      return await this.#runUntil(this.#simulation.nowMs + ms, isDone);
    } finally {
      this.#idleSkipping?.wake();
      this.#isAdvancing = false;
    }
  }

  get canAdvance(): boolean {
    return !this.#isAdvancing && !this.#isStopped;
  }

  stop(): void {
    this.#isStopped = true;
    this.#leakDetector?.stop();
  }

  /** Throws if an invariant has been violated. */
  check(): void {
    const [violation] = this.#simulation.result().violations;
    if (violation !== undefined) throw new LawBrokenInTest(violation);
  }

  async #runUntil(untilMs: number, isDone: (() => boolean) | undefined): Promise<boolean> {
    const { clock } = this.#simulation.surroundings;
    // Only a condition can tell how far the clock jumps at a time.
    const jumps = isDone && this.#idleSkipping;
    await this.#drainPromises();
    this.#idleSkipping?.update(untilMs);
    while (isDone?.() !== true) {
      const limitMs = Math.min(untilMs, jumps?.jumpLimitMs ?? untilMs);
      if (!clock.hasEventBy(limitMs)) {
        this.#simulation.runUntil(limitMs);
        if (limitMs === untilMs) return false;
        continue;
      }
      this.#simulation.step();
      this.#onStep();
      if (this.#simulation.isBroken) this.check();
      await this.#drainPromises();
      if (this.#isStopped) throw new Error('the test cluster was stopped while time was advancing');
      this.#idleSkipping?.update(untilMs);
    }
    return true;
  }

  /** Lets pending promise callbacks run. Throws if a real timer or socket is pending. */
  async #drainPromises(): Promise<void> {
    await this.#nextTick();
    for (let ticks = 0; this.#leakDetector?.isDueSoon === true && ticks < ticksMax; ticks++)
      await this.#nextTick();
    const pending = this.#leakDetector?.pending() ?? [];
    if (pending.length > 0) throw new RealTimePending(pending);
  }

  #nextTick(): Promise<void> {
    return this.#leakDetector?.ignore(nextEventLoopTick) ?? nextEventLoopTick();
  }
}

export class LawBrokenInTest extends Error {
  readonly violation: Violation;

  constructor(violation: Violation) {
    const { law, sentence, at, server, detail } = violation;
    super(`${law}: ${sentence}\nBroken at ${at} ms by ${server}: ${detail}`);
    this.name = 'LawBrokenInTest';
    this.violation = violation;
  }
}

/** Thrown if a real timer or socket is pending, which would make the run nondeterministic. */
export class RealTimePending extends Error {
  /** Each pending resource, with the source location that opened it. */
  readonly pending: readonly string[];
  constructor(pending: readonly string[]) {
    const list =
      pending.length === 1 ? pending[0] : pending.map((resource) => `\n- ${resource}`).join('');
    const remedy =
      "Close it before time advances. To wait, use `advance`, or the cluster's clock or scheduler.";
    super(`Virtual time does not wait for real timers and sockets; pending: ${list}\n${remedy}`);
    this.name = 'RealTimePending';
    this.pending = pending;
  }
}

/**
 * Lets long stretches of virtual time pass quickly. An idle cluster only exchanges heartbeats, so
 * its election and heartbeat timers are suspended until something else happens. All other timers,
 * such as those of the state machine and the test, fire at their exact times.
 */
import type { Cancel, Clock } from '../../actors/time/clock.js';
import type { SimulatedServer } from '../../sim/simulatedServer.js';

/** A cluster counts as idle after this many ms without a change: several election timeouts. */
const idleAfterMs = 2_000;
/** Idle time is skipped only if the test still has more than this many ms to wait. */
const remainingMinMs = 10_000;
/**
 * The largest clock jump, as a fraction of the idle time so far. It is small, so that a test which
 * waits for a certain time does not overshoot much.
 */
const jumpFractionMax = 0.01;

export class IdleSkipping {
  readonly #servers: readonly SimulatedServer[];
  readonly #clock: Clock;
  /** The functions that resume the suspended timers; undefined while timers run normally. */
  #resumeCallbacks: (() => void)[] | undefined;
  #stateSummary = '';
  #lastChangeMs = 0;

  constructor(servers: readonly SimulatedServer[], clock: Clock) {
    this.#servers = servers;
    this.#clock = clock;
  }

  /** Suspends or resumes the timers. Returns the latest time to which the clock may jump. */
  update(untilMs: number): number {
    const nowMs = this.#clock.monotonicMs();
    if (this.#resumeCallbacks === undefined && untilMs - nowMs <= remainingMinMs) return untilMs;
    const stateSummary = this.#servers.map(stateSummaryOf).join();
    if (stateSummary !== this.#stateSummary) this.wake();
    this.#stateSummary = stateSummary;
    const idleMs = nowMs - this.#lastChangeMs;
    if (idleMs < idleAfterMs) return untilMs;
    this.#resumeCallbacks ??= this.#servers.flatMap(({ actor, isPaused }) =>
      actor === undefined || isPaused ? [] : actor.suspendTimers(),
    );
    return Math.min(untilMs, nowMs + idleMs * jumpFractionMax);
  }

  /** Resumes the timers, and starts measuring the idle time again. */
  wake(): void {
    const callbacks = this.#resumeCallbacks ?? [];
    this.#resumeCallbacks = undefined;
    this.#lastChangeMs = this.#clock.monotonicMs();
    for (const resume of callbacks) resume();
  }

  /** Like `Clock.schedule`, but while timers are suspended, `run` waits until they resume. */
  scheduleWhileAwake(ms: number, run: () => void): Cancel {
    let isCancelled = false;
    let cancel = this.#clock.schedule(ms, () => {
      if (this.#resumeCallbacks === undefined) return run();
      this.#resumeCallbacks.push(() => {
        if (!isCancelled) cancel = this.#clock.schedule(0, run);
      });
    });
    return () => {
      isCancelled = true;
      cancel();
    };
  }
}

/** Summarizes the part of a server's state that heartbeats alone do not change. */
function stateSummaryOf({ actor, isPaused }: SimulatedServer): string {
  const context = actor?.snapshot?.context;
  if (actor === undefined || context === undefined) return 'down';
  const { currentTerm, leaderId, log, commitIndex, installation } = context;
  const indexes = `${log.lastIndex} ${commitIndex} ${actor.lastApplied} ${installation?.offset}`;
  return `${currentTerm} ${leaderId} ${indexes} ${isPaused} ${actor.isStopped}`;
}

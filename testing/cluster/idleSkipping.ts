/**
 * Lets long stretches of virtual time pass quickly. An idle cluster only exchanges heartbeats, so
 * its election and heartbeat timers are suspended until something else happens. All other timers,
 * such as those of the state machine and the test, fire at their exact times.
 *
 * A cluster is idle once nothing has changed for several election timeouts. It is also idle as soon
 * as all running servers have applied their leader's whole log, if for that long there has been no
 * disturbance: no fault, no request and no change of leadership. Any election that a disturbance
 * causes has then taken place, and heartbeats prevent every other one.
 */
import type { Cancel, Clock } from '../../actors/time/clock.js';
import { leaderOf, type SimulatedServer } from '../../sim/simulatedServer.js';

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
  #resumeCallbacks: ((sendsHeartbeat: boolean) => void)[] | undefined;
  #summaries: readonly Summary[] = [];
  #lastChangeMs = 0;
  #lastDisturbanceMs = 0;

  constructor(servers: readonly SimulatedServer[], clock: Clock) {
    this.#servers = servers;
    this.#clock = clock;
  }

  /** Suspends or resumes the timers. Call it after each event. */
  update(untilMs: number): void {
    const nowMs = this.#clock.monotonicMs();
    if (this.#resumeCallbacks === undefined && untilMs - nowMs <= remainingMinMs) return;
    const [before, summaries] = [this.#summaries, this.#servers.map(summaryOf)];
    const hasChanged = (fields: readonly (keyof Summary)[]): boolean =>
      summaries.some((summary, i) => fields.some((field) => summary[field] !== before[i]?.[field]));
    this.#summaries = summaries;
    if (hasChanged(leadershipFields)) this.wake();
    // The leader's new entries serve as its heartbeat.
    else if (hasChanged(logFields)) this.#resume(false);
    if (this.#resumeCallbacks !== undefined || !this.#isIdle(nowMs)) return;
    this.#resumeCallbacks = this.#servers.flatMap(({ actor, isPaused }) =>
      actor === undefined || isPaused ? [] : actor.suspendTimers(),
    );
  }

  /** The latest time to which the clock may jump, if the test may be waiting for a time. */
  get jumpLimitMs(): number {
    if (this.#resumeCallbacks === undefined) return Number.POSITIVE_INFINITY;
    const nowMs = this.#clock.monotonicMs();
    return nowMs + Math.max(idleAfterMs, nowMs - this.#lastChangeMs) * jumpFractionMax;
  }

  /** Reports a disturbance, and resumes the timers. */
  wake(): void {
    this.#lastDisturbanceMs = this.#clock.monotonicMs();
    this.#resume(true);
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

  #resume(sendsHeartbeat: boolean): void {
    const callbacks = this.#resumeCallbacks ?? [];
    this.#resumeCallbacks = undefined;
    this.#lastChangeMs = this.#clock.monotonicMs();
    for (const resume of callbacks) resume(sendsHeartbeat);
  }

  #isIdle(nowMs: number): boolean {
    if (nowMs - this.#lastChangeMs >= idleAfterMs) return true;
    return nowMs - this.#lastDisturbanceMs >= idleAfterMs && areCurrent(this.#servers);
  }
}

/** Whether there is a leader whom all running servers follow, and whose log they have applied. */
function areCurrent(servers: readonly SimulatedServer[]): boolean {
  const running = servers.filter(({ actor, isPaused }) => actor?.isStopped === false && !isPaused);
  const leader = leaderOf(running)?.actor?.snapshot?.context;
  if (leader === undefined) return false;
  return running.every(({ actor }) => {
    const context = actor!.snapshot?.context;
    const isFollowing =
      context?.currentTerm === leader.currentTerm && context.leaderId === leader.leaderId;
    return isFollowing && actor!.lastApplied === leader.log.lastIndex;
  });
}

/** Summarizes the part of a server's state that heartbeats alone do not change. */
function summaryOf({ actor, isPaused }: SimulatedServer) {
  const context = actor?.snapshot?.context;
  return {
    term: context?.currentTerm,
    leaderId: context?.leaderId,
    isPaused,
    isStopped: actor?.isStopped,
    lastIndex: context?.log.lastIndex,
    commitIndex: context?.commitIndex,
    lastApplied: actor?.lastApplied,
    installedOffset: context?.installation?.offset,
  };
}

type Summary = ReturnType<typeof summaryOf>;

const leadershipFields = ['term', 'leaderId', 'isPaused', 'isStopped'] as const;
const logFields = ['lastIndex', 'commitIndex', 'lastApplied', 'installedOffset'] as const;

/**
 * A server's election and heartbeat timers.
 *
 * The election timer is reset by every leader message and rarely fires, so a reset only moves its
 * deadline, and a timer that wakes early sleeps again. A late election timer yields to pending I/O
 * before it fires: the event loop runs timers first, and after a stall a leader message may be
 * waiting.
 *
 * A very late heartbeat timer also yields, so that follower responses are processed first. The
 * listener is notified beforehand, so that followers are not kept waiting.
 */
import type { SetTimer, TimerName } from '../../machines/state/effects.js';
import type { Random } from '../basics/random.js';
import type { Cancel, Clock } from './clock.js';
import { outageMs } from './delayMeter.js';

interface Timer {
  /** Monotonic time at which the timer fires, in ms; Infinity if it is not set. */
  deadlineMs: number;
  /** The duration that the timer was last set to, in ms. */
  periodMs: number;
  /** When the scheduled callback next checks the deadline, in ms; Infinity if none is scheduled. */
  wakeMs: number;
  cancel: Cancel;
}

const timerNames = ['election', 'heartbeat'] as const;

/** A timer must be at least this many ms late to be reported as a stall of the process. */
const stallMsMin = 50;
/** After an outage, a timer wakes within this many ms, which shows that the outage is over. */
const recoveryMs = 100;

export interface TimersListener {
  fire(timer: TimerName): void;
  /** Called when a heartbeat is over half a period late and its timer has still not fired. */
  onHeartbeatOverdue(): void;
  /** Called whenever a timer wakes up, with how late it is, in ms. */
  onWake(lateMs: number): void;
  /** Called when a timer was so late (by `ms`) that the process must have stalled. */
  onStall(ms: number): void;
}

export class Timers {
  readonly #clock: Clock;
  readonly #random: Random;
  readonly #listener: TimersListener;
  readonly #timers: Record<TimerName, Timer> = {
    election: inactiveTimer(),
    heartbeat: inactiveTimer(),
  };
  #lastOverdueMs = Number.NEGATIVE_INFINITY;
  #sleepMsMax = Number.POSITIVE_INFINITY;
  #isStopped = false;
  #isSuspended = false;
  readonly #resumeListeners: (() => void)[] = [];

  constructor(clock: Clock, random: Random, listener: TimersListener) {
    this.#clock = clock;
    this.#random = random;
    this.#listener = listener;
  }

  set({ timer: name, minMs, maxMs }: SetTimer): void {
    if (this.#isStopped) return;
    const timer = this.#timers[name];
    const spreadMs = maxMs - minMs;
    const jitterMs = spreadMs === 0 ? 0 : this.#random.integer(spreadMs + 1, `timer.${name}`);
    timer.periodMs = minMs + jitterMs;
    timer.deadlineMs = this.#clock.monotonicMs() + timer.periodMs;
    if (timer.wakeMs > timer.deadlineMs) this.#scheduleWake(name, timer, timer.periodMs);
  }

  clear(name: TimerName): void {
    this.#timers[name].deadlineMs = Number.POSITIVE_INFINITY;
  }

  /**
   * If a heartbeat is overdue, notifies the listener and returns true. This happens at
   * most once per heartbeat period. Call this method before long-running work, because the event
   * loop runs timers only after all pending I/O.
   */
  checkOverdue(nowMs: number): boolean {
    if (this.#isSuspended) return false;
    const { deadlineMs, periodMs } = this.#timers.heartbeat;
    if (nowMs <= Math.max(deadlineMs + periodMs / 2, this.#lastOverdueMs + periodMs)) return false;
    this.#lastOverdueMs = nowMs;
    this.#listener.onHeartbeatOverdue();
    return true;
  }

  /** Suspends both timers. The returned function restarts them, by default with a heartbeat. */
  suspend(): (sendsHeartbeat?: boolean) => void {
    this.#isSuspended = true;
    for (const name of timerNames) {
      this.#timers[name].cancel();
      this.#timers[name].wakeMs = Number.POSITIVE_INFINITY;
    }
    return (sendsHeartbeat = true) => {
      this.#isSuspended = false;
      for (const name of timerNames) {
        const { deadlineMs, periodMs } = this.#timers[name];
        if (deadlineMs === Number.POSITIVE_INFINITY) continue;
        this.set({ type: 'setTimer', timer: name, minMs: periodMs, maxMs: periodMs });
        if (name === 'heartbeat' && sendsHeartbeat) this.#listener.onHeartbeatOverdue();
      }
      for (const run of this.#resumeListeners.splice(0)) run();
    };
  }

  /** Calls `run` at once, or if the timers are suspended, when they resume. */
  whenAwake(run: () => void): void {
    if (this.#isSuspended) this.#resumeListeners.push(run);
    else run();
  }

  stop(): void {
    this.#isStopped = true;
    for (const name of timerNames) {
      this.clear(name);
      this.#timers[name].cancel();
    }
  }

  #scheduleWake(name: TimerName, timer: Timer, dueInMs: number): void {
    if (this.#isSuspended) return;
    const ms = Math.min(dueInMs, this.#sleepMsMax);
    timer.cancel();
    timer.wakeMs = this.#clock.monotonicMs() + ms;
    timer.cancel = this.#clock.schedule(ms, () => this.#onWake(name, timer));
  }

  #onWake(name: TimerName, timer: Timer): void {
    const nowMs = this.#clock.monotonicMs();
    this.#sleepMsMax = nowMs - timer.wakeMs > outageMs ? recoveryMs : Number.POSITIVE_INFINITY;
    this.#listener.onWake(nowMs - timer.wakeMs);
    timer.wakeMs = Number.POSITIVE_INFINITY;
    const lateMs = nowMs - timer.deadlineMs;
    const isVeryLate = lateMs > timer.periodMs / 2;
    if (lateMs <= 0 || (name === 'heartbeat' && !isVeryLate)) return this.#fireIfDue(name, timer);
    if (isVeryLate && lateMs >= stallMsMin) this.#listener.onStall(lateMs);
    this.checkOverdue(nowMs);
    this.#clock.defer(() => this.#fireIfDue(name, timer));
  }

  #fireIfDue(name: TimerName, timer: Timer): void {
    if (timer.deadlineMs === Number.POSITIVE_INFINITY) return;
    const remainingMs = timer.deadlineMs - this.#clock.monotonicMs();
    if (remainingMs > 0) {
      if (timer.wakeMs > timer.deadlineMs) this.#scheduleWake(name, timer, remainingMs);
      return;
    }
    timer.deadlineMs = Number.POSITIVE_INFINITY;
    this.#listener.fire(name);
  }
}

function inactiveTimer(): Timer {
  return {
    deadlineMs: Number.POSITIVE_INFINITY,
    periodMs: 0,
    wakeMs: Number.POSITIVE_INFINITY,
    cancel: () => {},
  };
}

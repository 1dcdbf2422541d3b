/**
 * Serves linearizable reads at the leader, and advances log time. When a state machine timer is due
 * by the leader's clock, the leader proposes a `tick` entry. The leader checks for a due timer
 * before serving a read, and also while no other entries are being appended.
 */
import { type ProposedEntry, proposal } from '../../machines/state/entry.js';
import type { BytesStateMachine } from '../applying/bytesStateMachine.js';
import { notDone, type SettleCallback } from '../outcome.js';
import type { Cancel, Clock } from '../time/clock.js';
import { type ReadCallback, ReadQueue } from './readQueue.js';

export interface LeaderReadsOptions {
  readonly stateMachine: BytesStateMachine;
  readonly clock: Clock;
  readonly isLeader: () => boolean;
  /** Proposes an entry, and returns whether it was appended to the log. */
  readonly propose: (entry: ProposedEntry, settle: SettleCallback) => boolean;
  /** Tells the statechart that a timer is due. It decides when the `tick` entry is proposed. */
  readonly onTickDue: () => void;
  /** Runs a timer's callback, and stops the server if it throws. */
  readonly runGuarded: (run: () => void) => void;
}

/** Longest delay of the timer for a `tick` entry, in ms. Platform timers allow only 2^31 ms. */
const tickWaitMaxMs = 2 ** 30;

export class LeaderReads {
  readonly queue = new ReadQueue();
  readonly #options: LeaderReadsOptions;
  /** The timer that proposes the next `tick` entry, and its due time on the monotonic clock. */
  #tickTimer: { readonly atMs: number; readonly cancel: Cancel } | undefined;

  constructor(options: LeaderReadsOptions) {
    this.#options = options;
  }

  serveReady(lastApplied: number): void {
    if (this.#options.stateMachine.stateReports?.holdsReads?.() === true) return;
    const readyReads = this.queue.takeReady(lastApplied);
    if (readyReads.length === 0) return;
    if (this.#isTimerDue()) this.#tickThenServe(readyReads);
    else for (const read of readyReads) read(undefined);
  }

  /** Schedules a `tick` entry for the state machine's next timer, in case the log stays idle. */
  scheduleTick(): void {
    const { stateMachine, clock, isLeader, runGuarded, onTickDue } = this.#options;
    const dueMs = isLeader() ? stateMachine.dueMs?.() : undefined;
    if (dueMs === undefined) return this.#cancelTick();
    const waitMs = Math.min(Math.max(dueMs - clock.wallMs(), 1), tickWaitMaxMs);
    const atMs = clock.monotonicMs() + waitMs;
    // Keep the existing timer if it fires sooner. Otherwise steady traffic would postpone the
    // `tick` entry forever.
    if (this.#tickTimer !== undefined && this.#tickTimer.atMs <= atMs) return;
    this.#cancelTick();
    const cancel = clock.schedule(waitMs, () => {
      this.#tickTimer = undefined;
      if (!isLeader()) return;
      runGuarded(() => {
        if (this.#isTimerDue()) onTickDue();
        else this.scheduleTick();
      });
    });
    this.#tickTimer = { atMs, cancel };
  }

  #cancelTick(): void {
    this.#tickTimer?.cancel();
    this.#tickTimer = undefined;
  }

  onLeadershipLost(reason: string, commitIndex: number): void {
    this.queue.rejectPending(reason, commitIndex);
    this.#cancelTick();
  }

  stop(reason: string): void {
    this.#cancelTick();
    this.queue.rejectPending(reason);
  }

  #tickThenServe(readyReads: readonly ReadCallback[]): void {
    const settleReads: SettleCallback = ({ type }) => {
      for (const read of readyReads)
        read(type === 'done' ? undefined : 'the leader changed during the read');
    };
    if (!this.#options.propose(proposal('tick'), settleReads)) settleReads(notDone('no leader'));
  }

  #isTimerDue(): boolean {
    const { stateMachine, clock } = this.#options;
    const dueMs = stateMachine.dueMs?.();
    return dueMs !== undefined && dueMs <= clock.wallMs();
  }
}

/**
 * Runs committed entries through the applier, one batch in each event-loop tick, and tells the
 * statechart when an entry blocks the thread.
 */

import { invariant } from '../../machines/basics/invariant.js';
import type { ServerContext, ServerEvent } from '../../machines/state/context.js';
import { Applier } from '../applying/applier.js';
import { ApplyProgress } from '../applying/applyProgress.js';
import { asError } from '../raftError.js';
import type { Clock } from '../time/clock.js';
import { RequestClock } from '../time/requestClock.js';

export interface ApplyLoopOptions {
  readonly applier: Applier;
  readonly clock: Clock;
  readonly requestClock: RequestClock;
  readonly heartbeatMs: number;
  readonly context: () => ServerContext;
  readonly isLeader: () => boolean;
  readonly isRestoring: () => boolean;
  readonly post: (event: ServerEvent) => void;
  /** Runs work while no event reaches the statechart. */
  readonly holdEvents: (work: () => void) => void;
  /** Called after each batch. */
  readonly onBatch: () => void;
  readonly onError: (error: Error) => void;
}

export class ApplyLoop {
  /** Records the running entry on disk, if the store allows that. Set at startup. */
  progress: ApplyProgress | undefined;
  readonly #options: ApplyLoopOptions;
  #isApplying = false;
  #isBlockUnreported = false;
  #isDeferred = false;
  #isRunAheadDeferred = false;
  #isStopped = false;
  #workMs = 0;
  #workStartMs: number | undefined;

  constructor(options: ApplyLoopOptions) {
    this.#options = options;
  }

  /** The total time for which the state machine has run entries, in ms. */
  get workMs(): number {
    const startMs = this.#workStartMs;
    return this.#workMs + (startMs === undefined ? 0 : this.#options.clock.monotonicMs() - startMs);
  }

  /** Counts the time until `endWork` in `workMs`. Returns the monotonic time. */
  beginWork(): number {
    return (this.#workStartMs = this.#options.clock.monotonicMs());
  }

  endWork(): void {
    this.#workMs = this.workMs;
    this.#workStartMs = undefined;
  }

  /** Whether the latest batch has left committed entries for lack of time. */
  get isBehind(): boolean {
    return this.#isDeferred;
  }

  /** Whether the state may show a part of an entry. */
  get isApplying(): boolean {
    return this.#isApplying;
  }

  /** Whether the state machine may run entries that are not yet in the log. */
  get mayRunAhead(): boolean {
    // After a crash, entries must reach the log before they run, so that an operator can skip one.
    return !this.#isApplying && !this.#options.isRestoring() && !this.progress?.isRecording;
  }

  /**
   * Applies a batch of committed entries. Does nothing if a batch is already scheduled or a
   * snapshot is being restored.
   */
  run(): void {
    if (this.#isDeferred) return;
    const { applier, clock, requestClock, heartbeatMs, isLeader, isRestoring, post } =
      this.#options;
    if (isRestoring()) return requestClock.setPaused(false);
    const { log, commitIndex } = this.#options.context();
    const { lastApplied, isInLongEntry: wasInLongEntry } = applier;
    const startMs = this.beginWork();
    invariant(!this.#isApplying, 'One Step at a Time', 'a callback has applied entries');
    this.#isApplying = true;
    const hasMoreEntries = applier.apply(log, commitIndex, this.progress);
    this.#isApplying = false;
    this.endWork();
    if (this.#isStopped) return;
    // The entry blocks the other servers too, which may be slower, so their silence is expected.
    const blockedMs = wasInLongEntry ? clock.monotonicMs() - startMs : 0;
    if (blockedMs > heartbeatMs) this.reportBlock(blockedMs);
    else if (this.#isBlockUnreported) this.reportBlock(0);
    const beginsLongEntry =
      applier.isInLongEntry && (!wasInLongEntry || applier.lastApplied > lastApplied);
    if (beginsLongEntry && isLeader())
      post({ type: 'heartbeatOverdue', atMs: clock.monotonicMs() });
    this.progress?.onPause(hasMoreEntries);
    requestClock.setPaused(applier.isInLongEntry);
    this.#options.onBatch();
    if (!hasMoreEntries) return;
    this.#isDeferred = true;
    const runNext = (): void => {
      this.#isDeferred = false;
      this.resume();
    };
    // The heartbeat that carries the commit index must leave before the entry can block.
    if (beginsLongEntry && isLeader()) clock.defer(() => clock.defer(runNext));
    else clock.defer(runNext);
  }

  /** Like `run`, for callers outside a step of the statechart. An exception goes to `onError`. */
  resume(): void {
    try {
      if (!this.#isStopped) this.#options.holdEvents(() => this.run());
    } catch (error) {
      this.#options.onError(asError(error));
    }
  }

  /** Implements `LogAhead.runAhead`. An exception goes to `onError`. */
  runAhead(work: (nextIndex: number) => void): void {
    if (this.#isRunAheadDeferred) return;
    this.#isRunAheadDeferred = true;
    const { applier, clock, holdEvents, isRestoring, onError } = this.#options;
    clock.defer(() => {
      this.#isRunAheadDeferred = false;
      if (this.#isStopped || isRestoring()) return;
      try {
        holdEvents(() => {
          this.beginWork();
          work(applier.lastApplied + 1);
          this.endWork();
          this.progress?.onPause(this.#isDeferred);
        });
      } catch (error) {
        onError(asError(error));
      }
    });
  }

  /** Reports a blocking entry to the statechart. The reports of one batch become one event. */
  reportBlock(ms: number): void {
    const { post, clock } = this.#options;
    this.#isBlockUnreported = this.#isApplying;
    if (!this.#isApplying) post({ type: 'entryBlocked', ms, atMs: clock.monotonicMs() });
  }

  stop(): void {
    this.#isStopped = true;
    this.#options.applier.stop();
    this.progress?.stop();
  }
}

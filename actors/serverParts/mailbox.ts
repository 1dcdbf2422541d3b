/**
 * The server's event queue, which steps the statechart one event at a time.
 *
 * The effects of a step call back into clients and listeners, which may call the server again.
 * Whatever they post or propose waits here until the step has ended.
 *
 * Invariant (Promised Position): a proposal becomes the entry at the index that `propose` returned,
 * in the term of that moment. Results are matched to proposals by that position. So only reads
 * reach the statechart ahead of a queued proposal, whichever step has queued it.
 */

import { invariant } from '../../machines/basics/invariant.js';
import type { ServerSnapshot } from '../../machines/server.js';
import type { ServerContext, ServerEvent } from '../../machines/state/context.js';
import type { Effect } from '../../machines/state/effects.js';
import type { ProposedEntry } from '../../machines/state/entry.js';
import type { Stepper } from '../../machines/stepper.js';
import type { ReadQueue } from '../pending/readQueue.js';
import type { ServerTime } from '../serverTime.js';
import { cleanScope } from '../time/nodeAsyncScope.js';

export interface MailboxOptions {
  readonly time: ServerTime;
  readonly reads: ReadQueue;
  /** Called after each step of the statechart, to perform that step's effects. */
  readonly onStep: (
    event: ServerEvent,
    before: ServerSnapshot,
    after: ServerSnapshot,
    effects: readonly Effect[],
  ) => void;
  readonly lookAhead: () => {
    /** Whether the state machine would run entries before these proposals are appended. */
    hasWork(proposalCount: number): boolean;
    /** Runs them. It may propose more. */
    beforeAppend(proposals: readonly ProposedEntry[], wallMs: number): void;
  };
  readonly onError: (thrown: unknown) => void;
}

export class Mailbox {
  readonly #options: MailboxOptions;
  readonly #events: ServerEvent[] = [];
  /** Steps call the state machine and listeners, which must not see a caller's async context. */
  readonly #scope = cleanScope();
  #pendingProposals: ProposedEntry[] = [];
  #stepper: Omit<Stepper, 'resume'> | undefined;
  /** Whether a step or the work of `holdEvents` is running. */
  #isBusy = false;
  #isFlushDeferred = false;
  #isClosed = false;

  constructor(options: MailboxOptions) {
    this.#options = options;
  }

  /** The statechart's current snapshot; undefined before `begin`. */
  get snapshot(): ServerSnapshot | undefined {
    return this.#stepper?.snapshot;
  }

  /** Sets the stepper that runs the statechart. Until then, events are only queued. */
  begin(stepper: Omit<Stepper, 'resume'>): void {
    this.#stepper = stepper;
  }

  close(): void {
    this.#isClosed = true;
    this.#events.length = 0;
    this.#pendingProposals = [];
  }

  post(event: ServerEvent): void {
    if (this.#isClosed) return;
    this.#options.time.timers.checkOverdue(event.atMs);
    this.#events.push(event);
    this.#drainSoon();
  }

  /** Posts an event for the mailbox's own tick, so that its entry shares a write with its seal. */
  postSoon(event: ServerEvent): void {
    if (this.#isClosed || this.has(event.type)) return;
    this.#events.push(event);
    this.flushSoon();
  }

  /** Posts an event ahead of the waiting ones, for a caller that has predicted its effect. */
  postFirst(event: ServerEvent): void {
    this.#events.unshift(event);
    this.#options.time.timers.checkOverdue(event.atMs);
    this.drain();
  }

  /** Posts an event for a caller that then reads its effect. No step may be running. */
  postNow(event: ServerEvent): void {
    invariant(!this.#isBusy, 'One Step at a Time', `${event.type} was posted during a step`);
    this.post(event);
    if (this.#events.length > 0) this.drain();
  }

  /** Whether an event of this type is waiting. */
  has(type: ServerEvent['type']): boolean {
    return this.#events.some((event) => event.type === type);
  }

  /** Runs `work` as if it were part of a step: the events that it causes wait until it ends. */
  holdEvents(work: () => void): void {
    if (this.#isBusy) return work();
    this.#isBusy = true;
    try {
      this.#scope.runInAsyncScope(work);
    } finally {
      this.#isBusy = false;
    }
    if (this.#events.length > 0) this.#drainSoon();
  }

  /**
   * Drains at once, unless queued proposals must be run first, to share their seal's write. An
   * overdue heartbeat does not wait for their steps.
   */
  #drainSoon(): void {
    const { length } = this.#pendingProposals;
    const hasWork = length > 0 && this.#options.lookAhead().hasWork(length);
    if (hasWork && !this.has('heartbeatOverdue')) this.flushSoon();
    else this.drain();
  }

  /** Queues a proposal, and returns the log index at which it will be appended. */
  propose(proposal: ProposedEntry): number {
    return this.#stepper!.snapshot.context.log.lastIndex + this.#pendingProposals.push(proposal);
  }

  get pendingProposals(): readonly ProposedEntry[] {
    return this.#pendingProposals;
  }

  /** Passes the queued proposals and reads to the statechart at the end of this tick. */
  flushSoon(): void {
    if (this.#isFlushDeferred) return;
    this.#isFlushDeferred = true;
    const { clock, timers } = this.#options.time;
    const flush = (): void => {
      // Let overdue heartbeats go out first: a large append would delay them further.
      if (timers.checkOverdue(clock.monotonicMs())) return clock.defer(flush);
      this.#isFlushDeferred = false;
      if (!this.#isClosed) this.#scope.runInAsyncScope(this.#drain, undefined, true);
    };
    clock.defer(flush);
  }

  /** Appends the queued proposals immediately, unless overdue heartbeats must be sent first. */
  flushNow(): void {
    const { clock, timers } = this.#options.time;
    if (this.#pendingProposals.length > 0 && !timers.checkOverdue(clock.monotonicMs()))
      this.drain();
  }

  /** Processes all queued events, including those that are posted meanwhile. */
  drain(): void {
    if (!this.#isBusy) this.#scope.runInAsyncScope(this.#drain, undefined, false);
  }

  /** The state machine runs ahead only in the mailbox's own tick, never in a callback of I/O. */
  readonly #drain = (isOwnTick: boolean): void => {
    if (this.#isBusy || this.#stepper === undefined) return;
    this.#isBusy = true;
    try {
      while (!this.#isClosed) {
        const [lookAhead, { length }] = [this.#options.lookAhead(), this.#pendingProposals];
        const wallMs = length > 0 ? this.#proposalTimeMs() : undefined;
        if (lookAhead.hasWork(length)) {
          if (isOwnTick) lookAhead.beforeAppend(this.#pendingProposals, wallMs ?? 0);
          else this.flushSoon();
        }
        this.#appendProposals(wallMs);
        this.#startReads();
        // Without an event, the requests of callbacks wait for `flushSoon`, so that I/O can run.
        if (this.#events.length === 0) break;
        this.#appendRemainingProposals();
        if (!this.#isClosed) this.#step(this.#events.shift()!);
      }
    } catch (error) {
      this.#options.onError(error);
    } finally {
      this.#isBusy = false;
    }
  };

  #appendProposals(earlyWallMs?: number): void {
    const { time } = this.#options;
    if (this.#pendingProposals.length === 0) return;
    const proposals = this.#pendingProposals;
    this.#pendingProposals = [];
    const atMs = time.clock.monotonicMs();
    const wallMs = earlyWallMs ?? this.#proposalTimeMs();
    this.#step({ type: 'ClientRequest', proposals, wallMs, atMs });
  }

  /** Appends what callbacks have proposed while earlier proposals or reads were handled. */
  #appendRemainingProposals(): void {
    while (this.#pendingProposals.length > 0) this.#appendProposals();
  }

  #startReads(): void {
    const { time, reads } = this.#options;
    const isLeading = !this.#isClosed && this.snapshot!.context.leadership !== undefined;
    const batch = isLeading ? reads.nextBatch() : undefined;
    if (batch !== undefined)
      this.#step({ type: 'ReadRequest', batch, atMs: time.clock.monotonicMs() });
  }

  #proposalTimeMs(): number {
    const { clusterTime, clock } = this.#options.time;
    clusterTime.onLeadershipGained();
    return clock.wallMs();
  }

  #step(event: ServerEvent): void {
    const stepper = this.#stepper!;
    const before = stepper.snapshot;
    const effects = stepper.step(event);
    this.#assertPositions(event, before.context, stepper.snapshot.context);
    this.#options.onStep(event, before, stepper.snapshot, effects);
  }

  /** Stops the server before the effects of a step that has taken or voided a promised position. */
  #assertPositions(event: ServerEvent, before: ServerContext, after: ServerContext): void {
    const count = event.type === 'ClientRequest' ? event.proposals.length : 0;
    if (count === 0 && this.#pendingProposals.length === 0) return;
    const isKept =
      after.log.lastIndex === before.log.lastIndex + count &&
      after.currentTerm === before.currentTerm;
    invariant(isKept, 'Promised Position', 'a proposal was dropped or displaced');
  }
}

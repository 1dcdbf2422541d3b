/**
 * The server's event queue, which steps the statechart one event at a time. Pending proposals are
 * appended before any other event, so that they get the indexes that `propose` returned.
 */
import type { ServerEvent } from '../machines/context.js';
import type { Effect } from '../machines/effects.js';
import type { ProposedEntry } from '../machines/entry.js';
import type { ServerSnapshot } from '../machines/server.js';
import type { Stepper } from '../machines/stepper.js';
import type { ReadQueue } from './pending/readQueue.js';
import type { ServerTime } from './serverTime.js';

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
  /** Called before each step, with the queued proposals and their time. It may propose more. */
  readonly beforeAppend: (proposals: readonly ProposedEntry[], wallMs: number) => void;
  readonly onError: (thrown: unknown) => void;
}

export class Mailbox {
  readonly #options: MailboxOptions;
  readonly #events: ServerEvent[] = [];
  #pendingProposals: ProposedEntry[] = [];
  #stepper: Omit<Stepper, 'resume'> | undefined;
  #isDraining = false;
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
  }

  post(event: ServerEvent): void {
    if (this.#isClosed) return;
    this.#options.time.timers.checkOverdue(event.atMs);
    this.#events.push(event);
    this.drain();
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
      if (!this.#isClosed) this.drain();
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
    if (this.#isDraining || this.#stepper === undefined) return;
    this.#isDraining = true;
    try {
      for (let next = 0; !this.#isClosed; next++) {
        this.#flushRequests();
        const event = this.#events[next];
        if (event === undefined) break;
        this.#step(event);
      }
      this.#events.length = 0;
    } catch (error) {
      this.#options.onError(error);
    } finally {
      this.#isDraining = false;
    }
  }

  #flushRequests(): void {
    const { time, reads, beforeAppend } = this.#options;
    const earlyWallMs = this.#pendingProposals.length > 0 ? this.#proposalTimeMs() : undefined;
    beforeAppend(this.#pendingProposals, earlyWallMs ?? 0);
    if (this.#pendingProposals.length > 0) {
      const proposals = this.#pendingProposals;
      this.#pendingProposals = [];
      const atMs = time.clock.monotonicMs();
      const wallMs = earlyWallMs ?? this.#proposalTimeMs();
      this.#step({ type: 'ClientRequest', proposals, wallMs, atMs });
    }
    const isLeading = !this.#isClosed && this.snapshot!.context.leadership !== undefined;
    const readBatchId = isLeading ? reads.nextBatch() : undefined;
    if (readBatchId !== undefined) {
      this.#step({ type: 'ReadRequest', batch: readBatchId, atMs: time.clock.monotonicMs() });
    }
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
    this.#options.onStep(event, before, stepper.snapshot, effects);
  }
}

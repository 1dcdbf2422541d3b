/**
 * The mailbox of a server: events step its statechart one after another. What clients have asked
 * for goes in before anything else, so that its place in the log is as it was told.
 */
import type { ServerEvent } from '../machines/context.js';
import type { Effect } from '../machines/effects.js';
import type { Proposal } from '../machines/entry.js';
import type { ServerSnapshot } from '../machines/server.js';
import type { Stepper } from '../machines/stepper.js';
import type { ReadQueue } from './pending/readQueue.js';
import type { ServerTime } from './serverTime.js';

export interface MailboxOptions {
  readonly time: ServerTime;
  readonly reads: ReadQueue;
  /** A step was made; its effects are to be carried out. */
  readonly stepped: (
    event: ServerEvent,
    before: ServerSnapshot,
    after: ServerSnapshot,
    effects: readonly Effect[],
  ) => void;
  readonly failed: (thrown: unknown) => void;
}

export class Mailbox {
  readonly #options: MailboxOptions;
  readonly #events: ServerEvent[] = [];
  #proposed: Proposal[] = [];
  #stepper: Stepper | undefined;
  #isDraining = false;
  #isFlushDeferred = false;
  #isClosed = false;

  constructor(options: MailboxOptions) {
    this.#options = options;
  }

  /** The statechart as it is now; undefined before it has begun. */
  get snapshot(): ServerSnapshot | undefined {
    return this.#stepper?.snapshot;
  }

  /** From now on `drain` finds what to step. */
  begin(stepper: Stepper): void {
    this.#stepper = stepper;
  }

  close(): void {
    this.#isClosed = true;
    this.#events.length = 0;
  }

  post(event: ServerEvent): void {
    if (this.#isClosed) return;
    this.#options.time.timers.look(event.atMs);
    this.#events.push(event);
    this.drain();
  }

  /** Answers the index that `what` gets in the log of this leader, at the next flush. */
  propose(what: Proposal): number {
    return this.#stepper!.snapshot.context.log.lastIndex + this.#proposed.push(what);
  }

  /** Takes in what clients ask for, at the end of this turn. */
  flushSoon(): void {
    if (this.#isFlushDeferred) return;
    this.#isFlushDeferred = true;
    const { clock, timers } = this.#options.time;
    const flush = (): void => {
      // What leaves in a turn leaves at its end, and there may be megabytes to append.
      if (timers.look(clock.monotonicMs())) return clock.defer(flush);
      this.#isFlushDeferred = false;
      if (!this.#isClosed) this.drain();
    };
    clock.defer(flush);
  }

  /** Takes it in at once, unless heartbeats are overdue and have to leave before it. */
  flushNow(): void {
    const { clock, timers } = this.#options.time;
    if (this.#proposed.length > 0 && !timers.look(clock.monotonicMs())) this.drain();
  }

  /** Steps through what has come; what comes in meanwhile goes to the end. */
  drain(): void {
    if (this.#isDraining || this.#stepper === undefined) return;
    this.#isDraining = true;
    try {
      for (let next = 0; !this.#isClosed; next++) {
        this.#flush();
        const event = this.#events[next];
        if (event === undefined) break;
        this.#step(event);
      }
      this.#events.length = 0;
    } catch (error) {
      this.#options.failed(error);
    } finally {
      this.#isDraining = false;
    }
  }

  #flush(): void {
    const { time, reads } = this.#options;
    if (this.#proposed.length > 0) {
      const proposals = this.#proposed;
      this.#proposed = [];
      const atMs = time.clock.monotonicMs();
      time.heard.leads();
      this.#step({ type: 'ClientRequest', proposals, wallMs: time.clock.wallMs(), atMs });
    }
    const isLeading = !this.#isClosed && this.snapshot!.context.leadership !== undefined;
    const batch = isLeading ? reads.nextBatch() : undefined;
    if (batch !== undefined) {
      this.#step({ type: 'ReadRequest', batch, atMs: time.clock.monotonicMs() });
    }
  }

  #step(event: ServerEvent): void {
    const stepper = this.#stepper!;
    const before = stepper.snapshot;
    const effects = stepper.step(event);
    this.#options.stepped(event, before, stepper.snapshot, effects);
  }
}

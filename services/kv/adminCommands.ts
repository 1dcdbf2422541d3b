/**
 * Administrative commands for one server, leadership transfer and snapshot, and their completion.
 */

import type { RaftEvent } from '../../actors/observing/raftEvents.js';
import type { ServerActor } from '../../actors/serverActor.js';
import type { Clock } from '../../actors/time/clock.js';
import type { ServerId } from '../../machines/entry.js';

/** Called once, with an error if the command failed. */
export type OrderDone = (error: Error | undefined) => void;

/** The state of a command: undefined while it is pending, `'done'`, or its error. */
type End = undefined | 'done' | Error;

export class ServerOrders {
  readonly #actor: ServerActor;
  readonly #clock: Clock;
  /** Timeout for a leadership transfer, in ms. */
  readonly #transferMsMax: number;
  #snapshotError: string | undefined;

  constructor(actor: ServerActor, clock: Clock, electionTimeoutMaxMs: number) {
    this.#actor = actor;
    this.#clock = clock;
    this.#transferMsMax = 2 * electionTimeoutMaxMs;
    actor.events$.subscribe((event) => {
      if (hasFailed(event)) this.#snapshotError = event.error.message;
      if (event.type === 'snapshotTaken') this.#snapshotError = undefined;
    });
  }

  /** Why the latest snapshot failed; undefined if it succeeded. */
  get snapshotError(): string | undefined {
    return this.#snapshotError;
  }

  /** Starts a leadership transfer. Returns an error message if it cannot start. */
  beginTransfer(to: ServerId | undefined): string | undefined {
    const actor = this.#actor;
    if (!actor.isLeader) {
      const { leaderId } = actor;
      const who = leaderId === undefined ? 'and no leader is known' : `${leaderId} does`;
      return `server ${actor.id} does not lead, ${who}`;
    }
    const { transferTo } = actor.status();
    if (transferTo !== undefined && (to === undefined || to === transferTo)) return undefined;
    if (transferTo !== undefined) {
      return `server ${actor.id} is handing leadership over to ${transferTo} already`;
    }
    return actor.transferLeadership(to);
  }

  /**
   * Transfers leadership, and calls `done` once this server knows of another leader. Times out
   * after two election timeouts.
   */
  transfer(to: ServerId | undefined, done: OrderDone): void {
    const { id } = this.#actor;
    const end = this.#watch(done, (event): End => {
      if (event.type === 'transferAborted') {
        return new Error(`server ${event.to} did not take over in time; ${id} remains leader`);
      }
      if (event.type === 'leadershipLost' && event.reason === 'noQuorum') {
        return new Error(`server ${id} lost leadership: too few of the others answered`);
      }
      if (event.type !== 'changed') return undefined;
      const { leaderId } = event.status;
      return leaderId === undefined || leaderId === id ? undefined : 'done';
    });
    const refusal = this.beginTransfer(to);
    if (refusal !== undefined) return end(new Error(refusal));
    end.after(this.#transferMsMax, 'no other server leads yet');
  }

  /** Starts a snapshot. Returns an error message if it cannot start. */
  beginSnapshot(): string | undefined {
    const { id, lastApplied, snapshotIndex, role } = this.#actor.status();
    if (role !== 'stopped' && lastApplied === 0) return `server ${id} has applied nothing yet`;
    // The latest snapshot is up to date; a new one would be identical.
    if (role !== 'stopped' && snapshotIndex >= lastApplied) return undefined;
    const refusal = this.#actor.takeSnapshot();
    if (refusal === undefined) this.#snapshotError = undefined;
    return refusal;
  }

  /**
   * Takes a snapshot, and calls `done` once one covers everything applied at the time of the call.
   */
  snapshot(done: OrderDone): void {
    const wanted = this.#actor.lastApplied;
    const end = this.#watch(done, (event): End => {
      if (hasFailed(event)) return event.error;
      return event.type === 'snapshotTaken' && event.index >= wanted ? 'done' : undefined;
    });
    const refusal = this.beginSnapshot();
    if (refusal !== undefined) end(new Error(refusal));
    else if (this.#actor.status().snapshotIndex >= wanted) end(undefined);
  }

  /** Watches the server's events until `resultOf` reports a result. */
  #watch(done: OrderDone, endOf: (event: RaftEvent) => End): EndOrder {
    let isOver = false;
    let cancel = () => {};
    const order = (error: Error | undefined): void => {
      if (isOver) return;
      isOver = true;
      cancel();
      watching.unsubscribe();
      done(error);
    };
    const watching = this.#actor.events$.subscribe({
      next: (event) => {
        const end = event.type === 'failed' ? event.error : endOf(event);
        if (end !== undefined) order(end === 'done' ? undefined : end);
      },
      complete: () => order(new Error(`server ${this.#actor.id} stopped`)),
    });
    return Object.assign(order, {
      after: (ms: number, reason: string) => {
        if (!isOver) cancel = this.#clock.schedule(ms, () => order(new Error(reason)));
      },
    });
  }
}

/** Completes a command once: immediately when called, or with an error after a timeout. */
interface EndOrder {
  (error: Error | undefined): void;
  after(ms: number, reason: string): void;
}

/** Whether the event reports a failure to write this server's own snapshot. */
function hasFailed(event: RaftEvent): event is Extract<RaftEvent, { type: 'snapshotFailed' }> {
  return event.type === 'snapshotFailed' && event.during === 'taking';
}

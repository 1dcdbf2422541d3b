/** Runs leadership transfers and snapshots for an operator, and reports their completion. */

import type { RaftEvent } from '../../../../actors/observing/raftEvents.js';
import type { ServerActor } from '../../../../actors/serverActor.js';
import type { Clock } from '../../../../actors/time/clock.js';
import type { ServerId } from '../../../../machines/state/entry.js';

/** Called once, with an error if the command failed. */
export type AdminCallback = (error: Error | undefined) => void;

/** The state of a command: undefined while it is pending, `'done'`, or its error. */
type CommandState = undefined | 'done' | Error;

/** What a service does before its leader hands over. */
export interface TransferPreparation {
  readonly durationMsMax: number;
  /** Calls `start` once, and at once if there is nothing to prepare. */
  run(start: () => void): void;
}

export class AdminCommands {
  preparation: TransferPreparation | undefined;
  readonly #actor: ServerActor;
  readonly #clock: Clock;
  readonly #transferTimeoutMs: number;
  #snapshotError: string | undefined;
  #isSnapshotPending = false;
  /** The target of a transfer that waits for its preparation. */
  #preparingFor: ServerId | undefined;

  constructor(actor: ServerActor, clock: Clock, electionTimeoutMaxMs: number) {
    this.#actor = actor;
    this.#clock = clock;
    this.#transferTimeoutMs = 2 * electionTimeoutMaxMs;
    actor.events$.subscribe((event) => {
      if (event.type === 'snapshotFailed' && event.during !== 'receiving') {
        this.#snapshotError = event.error.message;
      }
      if (event.type === 'snapshotTaken' || event.type === 'snapshotInstalled') {
        this.#snapshotError = undefined;
      }
      if (event.type === 'snapshotTaken' || isSnapshotFailure(event)) {
        this.#isSnapshotPending = false;
      }
    });
  }

  /** Why the latest snapshot could not be written or read; undefined once a new one is stored. */
  get snapshotError(): string | undefined {
    return this.#snapshotError;
  }

  /** Whether a snapshot that an operator requested is still being written. */
  get isSnapshotPending(): boolean {
    return this.#isSnapshotPending;
  }

  /** The target of the transfer that is being prepared or is in progress. */
  get transferTo(): ServerId | undefined {
    return this.#actor.status().transferTo ?? this.#preparingFor;
  }

  /** Starts a leadership transfer. Returns an error message if it cannot start. */
  beginTransfer(to: ServerId | undefined): string | undefined {
    const actor = this.#actor;
    if (!actor.isLeader) {
      const { leaderId } = actor;
      const leaderHint = leaderId === undefined ? 'and no leader is known' : `${leaderId} does`;
      return `server ${actor.id} does not lead, ${leaderHint}`;
    }
    const { transferTo, preparation } = this;
    if (transferTo !== undefined && (to === undefined || to === transferTo)) return undefined;
    if (transferTo !== undefined) {
      return `server ${actor.id} is handing leadership over to ${transferTo} already`;
    }
    this.#preparingFor = preparation && actor.successorFor(to);
    if (this.#preparingFor === undefined) return actor.transferLeadership(to);
    let startError: string | undefined;
    preparation!.run(() => {
      const successor = this.#preparingFor;
      this.#preparingFor = undefined;
      startError = actor.transferLeadership(successor);
    });
    return startError;
  }

  /** Calls `done` once another leader is known. The transfer itself gets two election timeouts. */
  transfer(to: ServerId | undefined, done: AdminCallback): void {
    const { id } = this.#actor;
    const finish = this.watchForResult(done, (event): CommandState => {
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
    const startError = this.beginTransfer(to);
    if (startError !== undefined) return finish(new Error(startError));
    const preparationMs = this.#preparingFor === undefined ? 0 : this.preparation!.durationMsMax;
    finish.failAfter(preparationMs + this.#transferTimeoutMs, 'no other server leads yet');
  }

  /**
   * Starts a snapshot. Does so even if the latest snapshot is up to date, because that snapshot's
   * file may be damaged or gone. Returns an error message if no snapshot can be started.
   */
  beginSnapshot(): string | undefined {
    const { id, lastApplied, snapshotIndex, role } = this.#actor.status();
    if (role !== 'stopped' && lastApplied === 0) return `server ${id} has applied nothing yet`;
    const previousState = [this.#snapshotError, this.#isSnapshotPending] as const;
    // Mark the snapshot as pending before starting it, because a store may fail synchronously.
    [this.#snapshotError, this.#isSnapshotPending] = [undefined, true];
    const startError = this.#actor.takeSnapshot();
    if (startError === undefined) return undefined;
    [this.#snapshotError, this.#isSnapshotPending] = previousState;
    // Report no error if the server is running and its latest snapshot is already up to date.
    return role !== 'stopped' && snapshotIndex >= lastApplied ? undefined : startError;
  }

  /** Calls `done` once a snapshot covers every entry applied before this call. */
  snapshot(done: AdminCallback): void {
    const targetIndex = this.#actor.lastApplied;
    const finish = this.watchForResult(done, (event): CommandState => {
      if (isSnapshotFailure(event)) return event.error;
      return event.type === 'snapshotTaken' && event.index >= targetIndex ? 'done' : undefined;
    });
    const startError = this.beginSnapshot();
    if (startError !== undefined) finish(new Error(startError));
    else if (!this.#isSnapshotPending) finish(undefined);
  }

  /** Watches the server's events until `resultOf` reports a result. */
  watchForResult(done: AdminCallback, resultOf: (event: RaftEvent) => CommandState): Completion {
    let isFinished = false;
    let cancelTimeout = () => {};
    // The events of a stopped server complete before `subscribe` returns.
    let subscription: { unsubscribe(): void } | undefined;
    const finish = (error: Error | undefined): void => {
      if (isFinished) return;
      isFinished = true;
      cancelTimeout();
      subscription?.unsubscribe();
      done(error);
    };
    subscription = this.#actor.events$.subscribe({
      next: (event) => {
        const result = event.type === 'failed' ? event.error : resultOf(event);
        if (result !== undefined) finish(result === 'done' ? undefined : result);
      },
      complete: () => finish(new Error(`server ${this.#actor.id} stopped`)),
    });
    return Object.assign(finish, {
      failAfter: (ms: number, reason: string) => {
        if (!isFinished) cancelTimeout = this.#clock.schedule(ms, () => finish(new Error(reason)));
      },
    });
  }
}

/** A callback that completes a command at most once. `failAfter` sets the command's timeout. */
interface Completion {
  (error: Error | undefined): void;
  failAfter(ms: number, reason: string): void;
}

/** Whether the event reports a failure to write this server's own snapshot. */
function isSnapshotFailure(
  event: RaftEvent,
): event is Extract<RaftEvent, { type: 'snapshotFailed' }> {
  return event.type === 'snapshotFailed' && event.during === 'taking';
}

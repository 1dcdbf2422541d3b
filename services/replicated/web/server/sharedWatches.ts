/**
 * Shares the cluster's watches among polls. A watch outlives its poll and serves later polls, of
 * any client, until the instance changes. So renewing an idle poll sends the cluster no watch.
 */
import { finalVersion, VersionedWatches } from '../../../../actors/applying/versionedWatches.js';
import type { Cancel, Clock } from '../../../../actors/time/clock.js';
import type { ActorConnection } from '../../client/followChanges.js';
import type { InstanceChanges } from '../../model/state/instanceCommand.js';
import { type Cursor, idOf } from '../protocol.js';

type Position = Cursor & { readonly after: number };

export type WatchOutcome = { readonly changes: InstanceChanges } | { readonly error: unknown };

/** A watch that no poll has used for this long is cancelled by the next poll, in ms. */
const unusedMsMax = 10_000;

interface SharedWatch {
  readonly after: number;
  pollCount: number;
  cancel(): void;
}

export class SharedWatches {
  readonly #connection: ActorConnection;
  /** For each instance and kind of watch, the pending watch that starts at the lowest version. */
  readonly #watches = new Map<string, SharedWatch>();
  /** The watches without a poll, oldest first, with the time at which their last poll ended. */
  readonly #unusedSinceMs = new Map<SharedWatch, number>();
  readonly #clock: Clock;
  /** The waiting polls. Their topic is the watch that they share, which ends with its response. */
  readonly #polls = new VersionedWatches<SharedWatch, WatchOutcome>();

  constructor(connection: ActorConnection, clock: Clock) {
    this.#connection = connection;
    this.#clock = clock;
  }

  /** Whether a pending watch would report any change after `position`. */
  covers(position: Position): boolean {
    return (this.#watches.get(watchIdOf(position))?.after ?? Infinity) <= position.after;
  }

  /** Calls `done` once, when the instance has a change that is newer than `position`. */
  wait(position: Position, done: (outcome: WatchOutcome) => void): Cancel {
    let cancel: Cancel | undefined;
    const join = (after: number): void => {
      const watch = this.#watchFor({ ...position, after });
      watch.pollCount++;
      this.#unusedSinceMs.delete(watch);
      const cancelWait = this.#polls.wait(watch, after, (outcome) => {
        cancel = undefined;
        if ('error' in outcome) return done(outcome);
        const response = outcome.changes;
        // If changes were dropped, watch again from the poll's own, later position. The server may
        // still have the changes after that one.
        if (!('changes' in response)) return after === watch.after ? done(outcome) : join(after);
        const changes = response.changes.filter(({ version: revision }) => revision > after);
        if (changes.length > 0) done({ changes: { ...response, changes } });
        else join(Math.max(after, response.version));
      });
      cancel = () => {
        cancel = undefined;
        cancelWait();
        if (--watch.pollCount === 0) this.#unusedSinceMs.set(watch, this.#clock.monotonicMs());
      };
    };
    join(position.after);
    this.cancelUnused(unusedMsMax);
    return () => cancel?.();
  }

  /** Cancels the watches that have had no poll for `unusedMs`. */
  cancelUnused(unusedMs: number): void {
    for (const [watch, sinceMs] of this.#unusedSinceMs) {
      if (this.#clock.monotonicMs() < sinceMs + unusedMs) return;
      watch.cancel();
    }
  }

  /** Returns a pending watch that starts at or before `position`. Starts one if there is none. */
  #watchFor(position: Position): SharedWatch {
    const id = watchIdOf(position);
    if (this.covers(position)) return this.#watches.get(id)!;
    const abortController = new AbortController();
    const forget = (): void => {
      if (this.#watches.get(id) === watch) this.#watches.delete(id);
      this.#unusedSinceMs.delete(watch);
    };
    const cancel = (): void => {
      forget();
      abortController.abort('no poll needs the watch');
    };
    const watch: SharedWatch = { after: position.after, pollCount: 0, cancel };
    this.#watches.set(id, watch);
    const settle = (outcome: WatchOutcome): void => {
      forget();
      this.#polls.publish(watch, finalVersion, outcome);
    };
    const options = { signal: abortController.signal, keepOpen: true };
    this.#connection.watch({ ...position, watch: true } as never, options).then(
      (changes) => settle({ changes: changes as InstanceChanges }),
      (error: unknown) => settle({ error }),
    );
    return watch;
  }
}

/** A watch for an instance's end skips changes, so it cannot serve the polls of actors. */
function watchIdOf(position: Position): string {
  return `${position.untilEnd ? 'end' : 'change'} ${idOf(position)}`;
}

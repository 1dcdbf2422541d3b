/**
 * Shares the cluster's watches among polls. A watch cannot be cancelled on a server, so watches
 * would pile up if each poll made its own. Instead a watch outlives its poll and serves later
 * polls, of any client, until the instance changes or the server's wait ends.
 */
import { finalVersion, VersionedWatches } from '../../../../actors/applying/versionedWatches.js';
import type { Cancel } from '../../../../actors/time/clock.js';
import type { ActorConnection } from '../../changes/followChanges.js';
import type { InstanceChanges } from '../../state/instanceCommand.js';
import { type Address, idOf } from '../protocol.js';

type Position = Address & { readonly after: number };

export type WatchOutcome = { readonly changes: InstanceChanges } | { readonly error: unknown };

export class SharedWatches {
  readonly #connection: ActorConnection;
  /** For each instance, the pending watch that starts at the lowest version. */
  readonly #watches = new Map<string, Position>();
  /** The waiting polls. Their topic is the watch that they share, which ends with its response. */
  readonly #polls = new VersionedWatches<Position, WatchOutcome>();

  constructor(connection: ActorConnection) {
    this.#connection = connection;
  }

  /** Calls `done` once, when the instance has a change that is newer than `position`. */
  wait(position: Position, done: (outcome: WatchOutcome) => void): Cancel {
    let cancel: Cancel;
    const join = (after: number): void => {
      const watch = this.#watchFor({ ...position, after });
      cancel = this.#polls.wait(watch, after, (outcome) => {
        if ('error' in outcome) return done(outcome);
        const response = outcome.changes;
        // If changes were dropped, watch again from the poll's own, later position. The server may
        // still have the changes after that one.
        if (!('changes' in response)) return after === watch.after ? done(outcome) : join(after);
        const changes = response.changes.filter(({ version }) => version > after);
        if (changes.length > 0) done({ changes: { ...response, changes } });
        else join(Math.max(after, response.version));
      });
    };
    join(position.after);
    return () => cancel();
  }

  /** Returns a pending watch that starts at or before `position`. Starts one if there is none. */
  #watchFor(position: Position): Position {
    const id = idOf(position);
    const pending = this.#watches.get(id);
    if (pending !== undefined && pending.after <= position.after) return pending;
    this.#watches.set(id, position);
    const settle = (outcome: WatchOutcome) => {
      if (this.#watches.get(id) === position) this.#watches.delete(id);
      this.#polls.publish(position, finalVersion, outcome);
    };
    this.#connection.watch({ ...position, watch: true } as never).then(
      (changes) => settle({ changes: changes as InstanceChanges }),
      (error: unknown) => settle({ error }),
    );
    return position;
  }
}

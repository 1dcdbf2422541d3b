/**
 * Shares the cluster's watches among polls. A watch cannot be cancelled on a server, so watches
 * would pile up if each poll made its own. Instead a watch outlives its poll and serves later
 * polls, of any client, until the instance changes or the server's wait ends.
 */
import type { Cancel } from '../../../../actors/time/clock.js';
import type { ActorConnection } from '../../changes/followChanges.js';
import type { InstanceChanges } from '../../state/instanceCommand.js';
import { type Address, idOf } from '../protocol.js';

type Position = Address & { readonly after: number };

export type WatchOutcome = { readonly changes: InstanceChanges } | { readonly error: unknown };

interface Waiter {
  position: Position;
  readonly done: (outcome: WatchOutcome) => void;
  watch?: Watch;
}

interface Watch {
  readonly after: number;
  readonly waiters: Set<Waiter>;
}

export class SharedWatches {
  readonly #connection: ActorConnection;
  /** For each instance, the pending watch that starts at the lowest version. */
  readonly #watches = new Map<string, Watch>();

  constructor(connection: ActorConnection) {
    this.#connection = connection;
  }

  /** Calls `done` once, when the instance has a change that is newer than `position`. */
  wait(position: Position, done: (outcome: WatchOutcome) => void): Cancel {
    const waiter: Waiter = { position, done };
    this.#join(waiter);
    return () => void waiter.watch?.waiters.delete(waiter);
  }

  #join(waiter: Waiter): void {
    const pending = this.#watches.get(idOf(waiter.position));
    const canShareWatch = pending !== undefined && pending.after <= waiter.position.after;
    waiter.watch = canShareWatch ? pending : this.#start(waiter.position);
    waiter.watch.waiters.add(waiter);
  }

  #start(position: Position): Watch {
    const id = idOf(position);
    const watch: Watch = { after: position.after, waiters: new Set() };
    this.#watches.set(id, watch);
    const settle = (outcome: WatchOutcome) => {
      if (this.#watches.get(id) === watch) this.#watches.delete(id);
      for (const waiter of watch.waiters) {
        if ('error' in outcome) waiter.done(outcome);
        else this.#notify(waiter, watch, outcome.changes);
      }
    };
    this.#connection.watch({ ...position, watch: true } as never).then(
      (changes) => settle({ changes: changes as InstanceChanges }),
      (error: unknown) => settle({ error }),
    );
    return watch;
  }

  /** Gives a waiting poll the changes that it has not seen. If there are none, it keeps waiting. */
  #notify(waiter: Waiter, watch: Watch, response: InstanceChanges): void {
    const { after } = waiter.position;
    if ('changes' in response) {
      const changes = response.changes.filter(({ version }) => version > after);
      if (changes.length > 0) return waiter.done({ changes: { ...response, changes } });
      waiter.position = { ...waiter.position, after: Math.max(after, response.version) };
    } else if (after === watch.after) return waiter.done({ changes: response });
    // Watch again from the waiter's own, later position. The server may still have those changes,
    // even if it has dropped the earlier ones.
    this.#join(waiter);
  }
}

/**
 * Shares the cluster's watches among polls. A watch cannot be cancelled on a server, so watches
 * would pile up if each poll made its own. Instead a watch outlives its poll and serves later
 * polls, of any client, until the instance changes or the server's wait ends.
 */
import type { Cancel } from '../../../actors/time/clock.js';
import type { ActorConnection } from '../../replicated/changes/followChanges.js';
import type { InstanceChanges } from '../../replicated/state/instanceCommand.js';
import { type Address, idOf } from '../protocol.js';

type Position = Address & { readonly after: number };

/** The changes after a position, or the error of the watch. */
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
  /** For each instance, the pending watch with the earliest position. */
  readonly #watches = new Map<string, Watch>();

  constructor(connection: ActorConnection) {
    this.#connection = connection;
  }

  /** Calls `done` once, when the instance has changed after the position. */
  wait(position: Position, done: (outcome: WatchOutcome) => void): Cancel {
    const waiter: Waiter = { position, done };
    this.#join(waiter);
    return () => void waiter.watch?.waiters.delete(waiter);
  }

  #join(waiter: Waiter): void {
    const pending = this.#watches.get(idOf(waiter.position));
    const covers = pending !== undefined && pending.after <= waiter.position.after;
    waiter.watch = covers ? pending : this.#start(waiter.position);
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

  /** Passes on the part of a response that is new to the waiter. If none is, it keeps waiting. */
  #notify(waiter: Waiter, watch: Watch, response: InstanceChanges): void {
    const { after } = waiter.position;
    if ('changes' in response) {
      const changes = response.changes.filter(({ version }) => version > after);
      if (changes.length > 0) return waiter.done({ changes: { ...response, changes } });
      waiter.position = { ...waiter.position, after: Math.max(after, response.version) };
    } else if (after === watch.after) return waiter.done({ changes: response });
    // The server may have dropped the changes after the watch's position but still have those after
    // the waiter's position, which is later.
    this.#join(waiter);
  }
}

/** Callbacks that wait for a log index to be reached. */

import { finalVersion, VersionedWatches } from '../applying/versionedWatches.js';
import type { Cancel } from '../time/clock.js';
import type { ReadCallback } from './readQueue.js';

export class IndexWaiters {
  /** The only topic is the log, and its version is the index. A change is a reason to reject. */
  readonly #watches = new VersionedWatches<'log', string | undefined>();

  /** Calls `done` once `index` is reached. Returns a cancel function. */
  add(index: number, done: ReadCallback): Cancel {
    return this.#watches.wait('log', index - 1, (rejection) => done(rejection));
  }

  advanceTo(lastApplied: number): void {
    this.#watches.publish('log', lastApplied, undefined);
  }

  rejectAll(reason: string): void {
    this.#watches.publish('log', finalVersion, reason);
  }
}

/**
 * Serves the long polls of remote watchers: returns an instance's changes after a version, or its
 * current state if those changes have been dropped.
 */
import type { InstanceChanges, InstanceQuery, OfRelease } from '../instanceCommand.js';
import type { Population } from '../population.js';
import type { Cancel, Update } from './watchable.js';
import type { Watchers } from './watchers.js';

/** The parts of a server's instances that watches read. */
export interface Watched {
  readonly watchers: Watchers;
  readonly population: Population;
  /** The version of the machines to tag responses with. */
  readonly ofRelease: OfRelease;
  /** Returns the current state of an instance. */
  updateOf(address: string): Update;
}

/** Validates the version after which a watch resumes. Undefined requests the current state. */
export function readAfter({ after }: Pick<InstanceQuery, 'after'>): number | undefined {
  if (after === undefined || (Number.isSafeInteger(after) && after >= 0)) return after;
  throw new Error('after must be a version from an earlier watch response');
}

export class Changes {
  readonly #watched: Watched;
  /** Caches the response for the latest change, which thousands of watchers may be waiting for. */
  #latest:
    | { readonly address: string; readonly version: number; readonly told: InstanceChanges }
    | undefined;

  constructor(watched: Watched) {
    this.#watched = watched;
  }

  /** Returns the instance's changes after a version, without waiting. */
  now(address: string, after: number | undefined): InstanceChanges {
    const { version } = this.#watched.population;
    if (after === undefined) return this.#present(address);
    // This server may lag behind the one that the watcher used before.
    if (after >= version) return { version: after, changes: [] };
    const changed = this.#watched.population.get(address)?.version;
    if (changed !== undefined && changed <= after) return { version, changes: [] };
    return this.#since(address, after);
  }

  /** Like `read`, but waits until there is a change. Calls `respond` at most once. */
  next(
    address: string,
    after: number | undefined,
    answer: (changes: InstanceChanges) => void,
  ): Cancel {
    const now = this.now(address, after);
    if ('compacted' in now || now.changes.length > 0) {
      answer(now);
      return () => {};
    }
    // The instance is unchanged up to this version, even if the buffer drops older changes.
    const since = now.version;
    const cancel = this.#watched.watchers.add(address, (version) => {
      if (version <= since) return;
      cancel();
      answer(this.#change(address, version));
    });
    return cancel;
  }

  #change(address: string, version: number): InstanceChanges {
    if (this.#latest?.version !== version || this.#latest.address !== address) {
      this.#latest = { address, version, told: this.#since(address, version - 1) };
    }
    return this.#latest.told;
  }

  #since(address: string, after: number): InstanceChanges {
    const { watchers, population, ofRelease } = this.#watched;
    const recent = watchers.recent.after(address, after);
    if (recent === undefined) return this.#present(address);
    const { changes, isCut } = recent;
    // One tag fits all changes, because an upgrade resets the buffer.
    const version = isCut ? changes.at(-1)!.version : population.version;
    return { version, changes, ...ofRelease };
  }

  #present(address: string): InstanceChanges {
    const { population, ofRelease } = this.#watched;
    const { version } = population;
    const { state } = this.#watched.updateOf(address);
    const snapshot = state === undefined ? {} : { snapshot: state };
    return { version, compacted: true, ...snapshot, ...ofRelease };
  }
}

/**
 * Serves long polls for an instance's changes. If the requested changes are no longer buffered,
 * responds with the instance's current state. A watch with `untilEnd` skips the changes that leave
 * the instance active, without parsing or encoding their states.
 */
import { VersionedWatches } from '../../../../actors/applying/versionedWatches.js';
import { parseState } from '../../model/packing/packedState.js';
import type { Instance } from '../../model/state/instance.js';
import type {
  InstanceChanges,
  InstanceQuery,
  VersionTag,
} from '../../model/state/instanceCommand.js';
import type { InstanceStore } from '../../model/state/instanceStore.js';
import { statusAndValueOf } from '../../model/state/stateText.js';
import { type Change, ChangeRing } from './changeRing.js';
import { deltaOf } from './stateDelta.js';
import type { InstanceUpdate, Unsubscribe } from './watchable.js';

/** The watches of instances, by address. A change is a function that builds the update. */
export class Watchers extends VersionedWatches<string, () => InstanceUpdate> {
  /** The buffer of recent changes. It records every change, even one that has no watches. */
  readonly recent = new ChangeRing();

  /** Records and publishes a change. The state is parsed only on demand, and only once. */
  notify(change: Change): void {
    this.recent.add(change);
    let update: InstanceUpdate | undefined;
    this.publish(change.address, change.version, () => (update ??= updateOf(change)));
  }

  /** Publishes every watched instance after a snapshot has replaced the state at `version`. */
  notifyAll(revision: number, updateOf: (address: string) => InstanceUpdate): void {
    this.recent.reset(revision);
    for (const address of this.topics()) {
      const update: InstanceUpdate = { ...updateOf(address), isCompacted: true };
      this.publish(address, update.version, () => update);
    }
  }
}

function updateOf({ version: revision, text, emitted, rejected }: Change): InstanceUpdate {
  const state = text === undefined ? undefined : parseState(text.toString());
  return { version: revision, state, emitted, ...(rejected === undefined ? {} : { rejected }) };
}

export interface ChangeSource {
  readonly watchers: Watchers;
  readonly store: InstanceStore;
  /** The tag that is added to responses. It says which version of the machines the log uses. */
  readonly versionTag: VersionTag;
  updateOf(address: string): InstanceUpdate;
  shownAsStored(address: string): Instance | undefined;
}

/** Validates the version after which a watch resumes. Undefined requests the current state. */
export function validateAfter({ after }: Pick<InstanceQuery, 'after'>): number | undefined {
  if (after === undefined || (Number.isSafeInteger(after) && after >= 0)) return after;
  throw new Error('after must be a version from an earlier watch response');
}

export class ChangeFeed {
  readonly #source: ChangeSource;
  /** Caches the responses for the latest change, which thousands of watchers may be waiting for. */
  #latest: { readonly address: string; readonly version: number } | undefined;
  readonly #responseByBase = new Map<string | undefined, InstanceChanges>();

  constructor(source: ChangeSource) {
    this.#source = source;
  }

  /** Returns the instance's changes after a version, without waiting. */
  read(address: string, after: number | undefined, base?: string): InstanceChanges {
    return (
      this.#readWithoutBuffer(address, after, base) ?? this.#changesAfter(address, after!, base)
    );
  }

  /** Like `read`, but returns only the first change that leaves the instance not active. */
  readEnd(address: string, after: number | undefined): InstanceChanges {
    const response = this.#readWithoutBuffer(address, after);
    if (response !== undefined) return response;
    const { watchers, store, versionTag } = this.#source;
    const end = watchers.recent.endAfter(address, after!);
    if (end !== undefined) return { version: end.version, changes: [end], ...versionTag };
    return this.#isActive(address)
      ? { version: store.revision, changes: [] }
      : this.#currentState(address);
  }

  /** Like `read`, but waits until there is a change. Calls `done` at most once. */
  waitForChange(
    address: string,
    after: number | undefined,
    done: (changes: InstanceChanges) => void,
    base?: string,
  ): Unsubscribe {
    const current = this.read(address, after, base);
    if (this.#isDue(current, after)) {
      done(current);
      return () => {};
    }
    // The instance is known to be unchanged up to `current.version`. That stays true even if the
    // buffer drops older changes during the wait.
    return this.#source.watchers.wait(address, current.version, (_, revision) =>
      done(this.#responseForChange(address, revision, base)),
    );
  }

  /** Like `readEnd`, but waits until there is such a change. Calls `done` at most once. */
  waitForEnd(
    address: string,
    after: number | undefined,
    done: (changes: InstanceChanges) => void,
  ): Unsubscribe {
    const current = this.readEnd(address, after);
    if (this.#isDue(current, after)) {
      done(current);
      return () => {};
    }
    const cancel = this.#source.watchers.follow(address, current.version, (_, revision) => {
      if (this.#isActive(address)) return;
      cancel();
      done(this.#responseForChange(address, revision));
    });
    return cancel;
  }

  /** Returns undefined if the instance may have changed since version `after`. */
  #readWithoutBuffer(
    address: string,
    after: number | undefined,
    base?: string,
  ): InstanceChanges | undefined {
    const { revision, isPlaceholder, lastRestore } = this.#source.store;
    if (isPlaceholder) return { version: after ?? 0, changes: [] };
    // A version from before a restore may belong to a state that the backup lacks.
    if (after === undefined || after < (lastRestore?.version ?? 0))
      return this.#currentState(address, base);
    // The watcher's version may be ahead of ours, if it came from a server that has applied more
    // entries.
    if (after >= revision) return { version: after, changes: [] };
    const lastChangeRevision = this.#source.store.get(address)?.version;
    if (lastChangeRevision !== undefined && lastChangeRevision <= after)
      return { version: revision, changes: [] };
    return undefined;
  }

  /** Whether a new watch gets the response `current` without waiting. */
  #isDue(current: InstanceChanges, after: number | undefined): boolean {
    if ('compacted' in current || current.changes.length > 0) return true;
    // If instances have migrated to this group since version `after`, respond at once. The watcher
    // needs a version number from this group, in case its instance migrates again.
    const hasNewShards = this.#source.watchers.recent.hasArrivalAfter(after ?? 0);
    return hasNewShards && !this.#source.store.isPlaceholder;
  }

  #isActive(address: string): boolean {
    const instance = this.#source.store.get(address);
    return instance !== undefined && statusAndValueOf(instance).status === 'active';
  }

  #responseForChange(address: string, revision: number, base?: string): InstanceChanges {
    if (this.#latest?.version !== revision || this.#latest.address !== address) {
      this.#latest = { address, version: revision };
      this.#responseByBase.clear();
    }
    const response =
      this.#responseByBase.get(base) ?? this.#changesAfter(address, revision - 1, base);
    this.#responseByBase.set(base, response);
    return response;
  }

  #changesAfter(address: string, after: number, base?: string): InstanceChanges {
    const { watchers, store, versionTag } = this.#source;
    const recent = watchers.recent.changesAfter(address, after, base);
    if (recent === undefined) return this.#currentState(address, base);
    const { changes, isTruncated } = recent;
    // All buffered changes come from the current machine version: an upgrade clears the buffer.
    const revision = isTruncated ? changes.at(-1)!.version : store.revision;
    return { version: revision, changes, ...versionTag };
  }

  #currentState(address: string, base?: string): InstanceChanges {
    const { revision } = this.#source.store;
    const instance = base === undefined ? undefined : this.#source.shownAsStored(address);
    const delta = instance && deltaOf(undefined, instance);
    if (instance !== undefined && delta !== undefined) {
      const whole = { patch: [instance.text], hash: delta.hash };
      return { version: revision, compacted: true, ...whole, ...this.#source.versionTag };
    }
    const { state, release: machinesVersion, awaitsMigration } = this.#source.updateOf(address);
    const snapshot = state === undefined ? {} : { snapshot: state };
    const tag = {
      ...(machinesVersion !== undefined && { release: machinesVersion }),
      ...(awaitsMigration && { awaitsMigration }),
    };
    return { version: revision, compacted: true, ...snapshot, ...tag };
  }
}

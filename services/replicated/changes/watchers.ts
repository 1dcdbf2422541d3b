/** The registry of change listeners by address, and the buffer of recent changes. */

import { parsedState } from '../packing/packedState.js';
import { type Change, ChangeRing } from './changeRing.js';
import type { Cancel, Update } from './watchable.js';

/** `getUpdate` builds the update lazily. */
export type Take = (version: number, update: () => Update) => void;

export class Watchers {
  /** Records every change, whether or not it has listeners. */
  readonly recent = new ChangeRing();
  readonly #byAddress = new Map<string, Set<Take>>();

  /** Subscribes `listener` to the future changes of an instance. */
  add(address: string, take: Take): Cancel {
    const takes = this.#byAddress.get(address) ?? new Set();
    this.#byAddress.set(address, takes);
    // Wrap the listener, so that the same function can be added twice.
    const own: Take = (version, update) => take(version, update);
    takes.add(own);
    return () => {
      takes.delete(own);
      if (takes.size === 0 && this.#byAddress.get(address) === takes) {
        this.#byAddress.delete(address);
      }
    };
  }

  /** Records a change and notifies its listeners. The state is parsed only on demand. */
  tell(change: Change): void {
    this.recent.add(change);
    this.#tell(change.address, change.version, () => updateOf(change));
  }

  /** Notifies all listeners after a snapshot has replaced the state at `version`. */
  tellAll(version: number, updateOf: (address: string) => Update): void {
    this.recent.begin(version);
    for (const address of this.#byAddress.keys()) {
      const update = updateOf(address);
      this.#tell(address, update.version, () => ({ ...update, isCompacted: true }));
    }
  }

  #tell(address: string, version: number, make: () => Update): void {
    const takes = this.#byAddress.get(address);
    if (takes === undefined) return;
    let made: Update | undefined;
    const update = () => (made ??= make());
    for (const take of takes) take(version, update);
  }
}

function updateOf({ version, text, emitted, rejected }: Change): Update {
  const state = text === undefined ? undefined : parsedState(text);
  return { version, state, emitted, ...(rejected === undefined ? {} : { rejected }) };
}

/** The registry of change listeners by address, and the buffer of recent changes. */

import { parseState } from '../packing/packedState.js';
import { type Change, ChangeRing } from './changeRing.js';
import type { InstanceUpdate, Unsubscribe } from './watchable.js';

/** `getUpdate` builds the update lazily. */
export type ChangeListener = (version: number, getUpdate: () => InstanceUpdate) => void;

export class Watchers {
  /** Records every change, whether or not it has listeners. */
  readonly recent = new ChangeRing();
  readonly #byAddress = new Map<string, Set<ChangeListener>>();

  add(address: string, listener: ChangeListener): Unsubscribe {
    const listeners = this.#byAddress.get(address) ?? new Set();
    this.#byAddress.set(address, listeners);
    // Wrap the listener, so that the same function can be added twice.
    const wrapper: ChangeListener = (version, getUpdate) => listener(version, getUpdate);
    listeners.add(wrapper);
    return () => {
      listeners.delete(wrapper);
      if (listeners.size === 0 && this.#byAddress.get(address) === listeners) {
        this.#byAddress.delete(address);
      }
    };
  }

  /** Records a change and notifies its listeners. The state is parsed only on demand. */
  notify(change: Change): void {
    this.recent.add(change);
    this.#notify(change.address, change.version, () => updateOf(change));
  }

  /** Notifies all listeners after a snapshot has replaced the state at `version`. */
  notifyAll(version: number, updateOf: (address: string) => InstanceUpdate): void {
    this.recent.reset(version);
    for (const address of this.#byAddress.keys()) {
      const update = updateOf(address);
      this.#notify(address, update.version, () => ({ ...update, isCompacted: true }));
    }
  }

  #notify(address: string, version: number, createUpdate: () => InstanceUpdate): void {
    const listeners = this.#byAddress.get(address);
    if (listeners === undefined) return;
    let cached: InstanceUpdate | undefined;
    const getUpdate = () => (cached ??= createUpdate());
    for (const listener of listeners) listener(version, getUpdate);
  }
}

function updateOf({ version, text, emitted, rejected }: Change): InstanceUpdate {
  const state = text === undefined ? undefined : parseState(text);
  return { version, state, emitted, ...(rejected === undefined ? {} : { rejected }) };
}

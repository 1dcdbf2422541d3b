/** The interface through which code in the same process observes a server's instances. */
import type { EventObject } from 'xstate';
import type { PackedState } from '../../model/packing/packedState.js';
import type { VersionTag } from '../../model/state/instanceCommand.js';

/** Cancels a subscription. Idempotent. */
export type Unsubscribe = () => void;

export interface InstanceUpdate extends VersionTag {
  /** The sequence number of this change, from a counter that all instances share. */
  readonly version: number;
  /** The state of the instance, or undefined if the instance does not exist. */
  readonly state: PackedState | undefined;
  readonly emitted: readonly EventObject[];
  /** Set if the machine threw on an event from a timer or an activity: the event and the error. */
  readonly rejected?: { readonly event: unknown; readonly error: Error } | undefined;
  /** Set if changes before this one may have been skipped. */
  readonly isCompacted?: true;
}

export interface Watchable {
  /**
   * Calls `listener` immediately, and then after each change to the instance, in log order. An
   * installed snapshot counts as one change without emitted events, and replayed entries emit
   * nothing. `listener` runs while entries are being applied, so it must not throw or call the
   * server.
   */
  observe(machine: string, key: string, listener: (update: InstanceUpdate) => void): Unsubscribe;
}

/**
 * The key of a query property that holds a callback. A server in this process passes its instances
 * to that callback. Symbols are not serialized, so this works only in `local` reads.
 */
export const localInstances = Symbol('the instances of this server');

export interface LocalQuery {
  readonly [localInstances]: (watchable: Watchable) => void;
}

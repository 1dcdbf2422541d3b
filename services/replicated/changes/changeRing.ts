/**
 * A bounded buffer of recent changes, from which remote watchers resume. It is not replicated: it
 * starts empty after a restart or a snapshot installation, and reports when a requested change has
 * been dropped.
 *
 * All watchers share the buffer, and a slow watcher never causes backpressure.
 */
import type { EventObject } from 'xstate';
import type { InstanceChange } from '../instanceCommand.js';
import { limits } from '../limits.js';
import { pack } from '../packing/pack.js';
import { parsedState } from '../packing/packedState.js';

/** One change to an instance, as a step produces it. */
export interface Change {
  readonly address: string;
  /** The number of this change among the changes to all instances. */
  readonly version: number;
  /** The state as JSON; undefined if the instance was removed. */
  readonly text: string | undefined;
  readonly emitted: readonly EventObject[];
  /** An event from a timer or an activity on which the machine threw. */
  readonly rejected?: { readonly event: EventObject; readonly error: Error } | undefined;
}

/** A change in serialized form. */
interface Kept extends Pick<Change, 'address' | 'version' | 'text'> {
  /** `emitted` and `rejected` as JSON. Most changes have neither. */
  readonly rest: string | undefined;
  readonly length: number;
}

/** The requested changes, or a prefix of them. */
export interface Recent {
  readonly changes: readonly InstanceChange[];
  /** True if more changes follow. */
  readonly isCut: boolean;
}

export class ChangeRing {
  #kept: Kept[] = [];
  /** The position of the oldest retained change. */
  #first = 0;
  #length = 0;
  /** Every change after this version is retained. */
  #since = 0;

  /** The number of retained changes, and their total length in characters. */
  get size(): { readonly changes: number; readonly length: number } {
    return { changes: this.#kept.length - this.#first, length: this.#length };
  }

  /** Drops all changes, and starts recording after `version`. */
  begin(version: number): void {
    this.#kept = [];
    this.#first = 0;
    this.#length = 0;
    this.#since = version;
  }

  /** Appends a change. Versions must increase. */
  add({ address, version, text, emitted, rejected }: Change): void {
    const hasRest = emitted.length > 0 || rejected !== undefined;
    const rest = hasRest ? restOf(emitted, rejected) : undefined;
    const length = address.length + (text?.length ?? 0) + (rest?.length ?? 0);
    if (length > limits.changeLengthMax) return this.begin(version);
    this.#kept.push({ address, version, text, rest, length });
    this.#length += length;
    const { changesMax, changesLengthMax } = limits;
    while (this.size.changes > changesMax || this.#length > changesLengthMax) this.#forget();
  }

  /**
   * Returns up to about 1 MiB of an instance's changes after `version`, oldest first. Returns
   * undefined if some may have been dropped.
   */
  after(address: string, version: number): Recent | undefined {
    if (version < this.#since) return undefined;
    const changes: InstanceChange[] = [];
    let length = 0;
    for (let at = this.#firstAfter(version); at < this.#kept.length; at++) {
      const kept = this.#kept[at]!;
      if (kept.address !== address) continue;
      if (length > limits.answerLengthMax) return { changes, isCut: true };
      changes.push(changeOf(kept));
      length += kept.length;
    }
    return { changes, isCut: false };
  }

  #forget(): void {
    const { version, length } = this.#kept[this.#first]!;
    this.#since = version;
    this.#length -= length;
    this.#kept[this.#first++] = nothing;
    if (this.#first * 2 < this.#kept.length) return;
    this.#kept = this.#kept.slice(this.#first);
    this.#first = 0;
  }

  #firstAfter(version: number): number {
    let [low, high] = [this.#first, this.#kept.length];
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (this.#kept[middle]!.version > version) high = middle;
      else low = middle + 1;
    }
    return low;
  }
}

/** Replaces a dropped change, so that its strings can be garbage-collected. */
const nothing: Kept = { address: '', version: 0, text: undefined, rest: undefined, length: 0 };

function changeOf({ version, text, rest }: Kept): InstanceChange {
  return {
    version,
    ...(text === undefined ? {} : { snapshot: parsedState(text) }),
    ...(rest === undefined ? {} : (JSON.parse(rest) as Partial<InstanceChange>)),
  };
}

function restOf(emitted: readonly EventObject[], rejected: Change['rejected']): string {
  return JSON.stringify({
    ...(emitted.length === 0 ? {} : { emitted: emitted.map((event) => pack(event, 'event')) }),
    ...(rejected === undefined
      ? {}
      : { rejected: { event: pack(rejected.event, 'event'), message: rejected.error.message } }),
  });
}

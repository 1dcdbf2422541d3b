/**
 * A bounded buffer of recent changes, from which remote watchers resume. It is not replicated: it
 * starts empty after a restart or a snapshot installation, and reports when a requested change has
 * been dropped.
 *
 * All watchers share the buffer, and a slow watcher never causes backpressure.
 *
 * A change of a long state has both its text and a patch. In a full buffer, the oldest changes
 * are trimmed to their patches, and these may take a quarter of it. A watcher that needs a trimmed
 * text gets the current state instead.
 */

import type { EventObject } from 'xstate';
import { partitionPoint } from '../../../../machines/basics/arrays.js';
import { invariant } from '../../../../machines/basics/invariant.js';
import type { Shards } from '../../../platform/sharding/shardable/shardRanges.js';
import { limits } from '../../model/limits.js';
import { pack } from '../../model/packing/pack.js';
import { parseState } from '../../model/packing/packedState.js';
import { encodeRejection } from '../../model/rejectionCodec.js';
import type { InstanceChange } from '../../model/state/instanceCommand.js';
import { PatchedText, type StateText } from '../../model/state/patchedText.js';
import { shardOfAddress } from '../../model/state/shardMapping.js';
import { headOf } from '../../model/state/stateText.js';
import { readText, type StoredText, storedFormOf } from '../../model/state/textSegments.js';
import type { StateDelta } from './stateDelta.js';

export interface Change {
  readonly address: string;
  /** The sequence number of this change, from a counter that all instances share. */
  readonly version: number;
  /** The version of the instance before this change, if it existed. */
  readonly previous?: number | undefined;
  /** The state as JSON; undefined if the instance was removed. */
  readonly text: StateText | undefined;
  readonly delta?: StateDelta | undefined;
  readonly emitted: readonly EventObject[];
  /** The event and the error, if the machine threw on an event from a timer or an activity. */
  readonly rejected?: { readonly event: EventObject; readonly error: Error } | undefined;
}

interface StoredChange extends Pick<Change, 'address' | 'version' | 'previous' | 'delta'> {
  /** Undefined if the instance was removed or, with a `delta`, if the change was trimmed. */
  readonly text: StateText | StoredText | undefined;
  /** `emitted` and `rejected` as JSON. Most changes have neither. */
  readonly eventsJson: string | undefined;
  readonly length: number;
}

export interface ChangeBatch {
  readonly changes: readonly InstanceChange[];
  /** Whether the batch was cut off at its size limit, so that more changes follow. */
  readonly isTruncated: boolean;
}

/** Records that instances migrated here from another group. This buffer lacks their history. */
export interface ShardArrival {
  readonly shards: Shards;
  /** This group's version (change counter) just after the instances arrived. */
  readonly version: number;
  /** The version of each instance's last change in the source group. */
  readonly sourceRevisions: ReadonlyMap<string, number>;
}

export class ChangeRing {
  /** Lowers `limits.changesLengthMax` for a small heap. */
  lengthMax = Number.POSITIVE_INFINITY;
  /** Converts a stored state for a response. */
  stateOf = parseState;
  /** The migrations into this group, oldest first. They expire with the buffered changes. */
  #arrivals: ShardArrival[] = [];
  #changes: StoredChange[] = [];
  #oldestIndex = 0;
  #totalLength = 0;
  /** The number and the length of the oldest changes, which have been trimmed. */
  #trimmed = { count: 0, length: 0 };
  #retainedAfterRevision = 0;

  /** Returns the number of retained changes, and their total length in characters. */
  get size(): { readonly changes: number; readonly length: number } {
    return { changes: this.#changes.length - this.#oldestIndex, length: this.#totalLength };
  }

  reset(revision: number): void {
    this.#changes = [];
    this.#arrivals = [];
    this.#oldestIndex = 0;
    this.#totalLength = 0;
    this.#trimmed = { count: 0, length: 0 };
    this.#retainedAfterRevision = revision;
  }

  hasArrivalAfter(revision: number): boolean {
    return (this.#arrivals.at(-1)?.version ?? 0) > revision;
  }

  addArrival(arrival: ShardArrival): void {
    this.#arrivals.push(arrival);
  }

  /** Appends a change. Versions must increase. */
  add({ address, version: revision, previous, text, emitted, rejected, delta }: Change): void {
    const hasEvents = emitted.length > 0 || rejected !== undefined;
    const eventsJson = hasEvents ? serializeEvents(emitted, rejected) : undefined;
    const stateLength = (text?.length ?? 0) + (delta?.patchJson?.length ?? 0);
    const length = address.length + stateLength + (eventsJson?.length ?? 0);
    if (length > limits.changeLengthMax) return this.reset(revision);
    this.#changes.push({
      address,
      version: revision,
      previous,
      text: typeof text === 'string' ? storedFormOf(text) : text,
      delta,
      eventsJson,
      length,
    });
    this.#totalLength += length;
    const { changesMax } = limits;
    const changesLengthMax = Math.min(limits.changesLengthMax, this.lengthMax);
    while (this.size.changes > changesMax) this.#dropOldest();
    while (this.#totalLength > changesLengthMax) {
      if (4 * this.#trimmed.length > changesLengthMax) this.#dropOldest();
      else this.#trimNext();
    }
  }

  /**
   * Returns up to about 1 MiB of an instance's changes that are newer than version `after`. Returns
   * undefined if some of those changes may have been dropped. With `base`, it returns patches.
   */
  changesAfter(address: string, after: number, base?: string): ChangeBatch | undefined {
    const revision = this.#resumeRevision(address, after);
    if (revision === undefined) return undefined;
    let isComplete = revision >= this.#retainedAfterRevision;
    const changes: InstanceChange[] = [];
    let [length, patchedLength, heldHash] = [0, 0, base];
    const first = partitionPoint(this.#changes, (it) => it.version <= revision, this.#oldestIndex);
    for (let index = first; index < this.#changes.length; index++) {
      const stored = this.#changes[index]!;
      if (stored.address !== address) continue;
      invariant(stored.version > revision, 'ChangesInLogOrder');
      // The watcher has missed nothing if it has seen the version that preceded this change.
      isComplete ||= stored.previous !== undefined && stored.previous <= revision;
      if (!isComplete) return undefined;
      if (length > limits.responseLengthMax || patchedLength > limits.patchedResponseLengthMax)
        return { changes, isTruncated: true };
      const { delta, text } = stored;
      if (base !== undefined && delta?.patchJson !== undefined && delta.base === heldHash) {
        changes.push({ ...eventsOf(stored), patch: JSON.parse(delta.patchJson), hash: delta.hash });
        length += trimmedLengthOf(stored);
        patchedLength += delta.textLength;
      } else {
        if (delta !== undefined && text === undefined) return undefined;
        changes.push(wholeChangeOf(stored, base !== undefined, this.stateOf));
        length += stored.length;
      }
      heldHash = delta?.hash;
    }
    return isComplete ? { changes, isTruncated: false } : undefined;
  }

  /** Returns the first retained change after a version that leaves an instance not active. */
  endAfter(address: string, after: number): InstanceChange | undefined {
    // The changes from an earlier stay of the instance in this group may be older than `after`.
    const revision = this.#arrivalsAfter(address, after).at(-1)?.version ?? after;
    const start = partitionPoint(this.#changes, (it) => it.version <= revision, this.#oldestIndex);
    for (let index = start; index < this.#changes.length; index++) {
      const stored = this.#changes[index]!;
      if (stored.address === address && isEnd(stored))
        return wholeChangeOf(stored, false, this.stateOf);
    }
    return undefined;
  }

  #arrivalsAfter(address: string, after: number): readonly ShardArrival[] {
    if (this.#arrivals.length === 0) return this.#arrivals;
    const shard = shardOfAddress(address);
    return this.#arrivals.filter(
      ({ shards, version: revision }) =>
        revision > after && shards.first <= shard && shard <= shards.last,
    );
  }

  /**
   * Translates the watcher's version `after`, which may come from another group, into a version of
   * this buffer. Returns undefined if the watcher may have missed changes in another group.
   */
  #resumeRevision(address: string, after: number): number | undefined {
    const missedArrivals = this.#arrivalsAfter(address, after);
    if (missedArrivals.length === 0) return after;
    const arrival = missedArrivals.findLast(({ sourceRevisions }) => sourceRevisions.has(address));
    const isCurrent = arrival !== undefined && arrival.sourceRevisions.get(address)! <= after;
    return isCurrent ? arrival.version : undefined;
  }

  #trimNext(): void {
    const index = this.#oldestIndex + this.#trimmed.count++;
    const stored = this.#changes[index]!;
    const length = trimmedLengthOf(stored);
    if (stored.delta !== undefined) this.#changes[index] = { ...stored, text: undefined, length };
    this.#totalLength -= stored.length - length;
    this.#trimmed.length += length;
  }

  #dropOldest(): void {
    const { version: revision, length } = this.#changes[this.#oldestIndex]!;
    this.#retainedAfterRevision = revision;
    while (this.#arrivals.length > 0 && this.#arrivals[0]!.version < revision)
      this.#arrivals.shift();
    this.#totalLength -= length;
    if (this.#trimmed.count > 0) {
      this.#trimmed.count--;
      this.#trimmed.length -= length;
    }
    this.#changes[this.#oldestIndex++] = tombstone;
    if (this.#oldestIndex * 2 < this.#changes.length) return;
    this.#changes = this.#changes.slice(this.#oldestIndex);
    this.#oldestIndex = 0;
  }
}

/** A placeholder for dropped changes, so that their strings can be garbage-collected. */
const tombstone = { address: '', version: 0, text: undefined, eventsJson: undefined, length: 0 };

/** Whether a change is known to leave its instance not active. A trimmed one has no status. */
function isEnd({ text, delta }: StoredChange): boolean {
  if (text === undefined) return delta === undefined;
  return headOf(stateTextOf(text)).status !== 'active';
}

function stateTextOf(text: StateText | StoredText): StateText {
  return typeof text === 'string' || text instanceof PatchedText ? text : readText(text);
}

function trimmedLengthOf({ length, text, delta }: StoredChange): number {
  return delta === undefined || text === undefined ? length : length - delta.textLength;
}

/** With `isBase`, a long state is sent as text, so that the next patch can refer to it. */
function wholeChangeOf(
  stored: StoredChange,
  isBase: boolean,
  stateOf: typeof parseState,
): InstanceChange {
  const { text, delta } = stored;
  if (text === undefined) return eventsOf(stored);
  const json = stateTextOf(text).toString();
  const state = isBase && delta ? { patch: [json], hash: delta.hash } : { snapshot: stateOf(json) };
  return Object.assign(eventsOf(stored), state);
}

function eventsOf({ version: revision, eventsJson }: StoredChange): InstanceChange {
  return eventsJson === undefined
    ? { version: revision }
    : { version: revision, ...JSON.parse(eventsJson) };
}

function serializeEvents(emitted: readonly EventObject[], rejected: Change['rejected']): string {
  return JSON.stringify({
    ...(emitted.length === 0 ? {} : { emitted: emitted.map((event) => pack(event, 'event')) }),
    ...(rejected && { rejected: packRejected(rejected) }),
  });
}

function packRejected({
  event,
  error,
}: NonNullable<Change['rejected']>): InstanceChange['rejected'] {
  const { error: message, ...details } = encodeRejection(error);
  return { event: pack(event, 'event'), message, ...details };
}

/**
 * Admission control for `maxmemory`. The leader decides inside a step, so the log records a refusal
 * like any other result, and the servers may have different limits.
 *
 * Accepted work must end to free memory, but may need more of it first. So there are three stages:
 *
 * 1. Above the limit, clients cannot create instances, or add data to one that stays in its state.
 * 2. Accepted work goes on in a reserve of a quarter. An event of a client that moves an instance
 *    to another state may use half of it.
 * 3. Beyond the reserve, only a few instances (finishers) may grow or start activities. Each gives
 *    up its place once it has returned what it took. All others wait. Some instances never return
 *    it, so a waiting one may displace a finisher at rest, within an allowance for what those keep.
 *
 * The outcome of an activity is never refused, because the activity would have to run again.
 */

import type { ProcessMemory } from '../../operations/memory/processMemory.js';
import { isMessageEvent } from '../applying/outgoingMessages.js';
import { limits } from '../sandbox/limits.js';
import { liveActivitiesOf } from '../state/instance.js';
import { bytesOf, type SizedInstance } from '../state/instanceBytes.js';
import { labelOfInstance } from '../state/instanceIndex.js';
import type { InstanceStore } from '../state/instanceStore.js';
import { reserveFraction } from '../state/memoryBudget.js';
import type { Draft, DraftBase } from '../stepResult.js';
import { Backpressure } from '../stepRunner.js';

export interface GroupMemory {
  /** The memory of this process's data, without histories. */
  readonly usedBytes: number;
  /** The most groups that share the memory of any of this group's servers. */
  readonly groupCountMax: number;
  /** The least memory that a server of the group has left. It is negative above the limit. */
  readonly leastFreeBytes: number;
  /** The most memory that waiting messages take in any group of this process. */
  readonly largestBacklogBytes?: number;
  /** Undefined if this process has no limit. */
  readonly own?: ProcessMemory | undefined;
}

/** A backlog up to this size, or up to a sixteenth of the limit, is not what fills the memory. */
const smallBacklogBytes = 64 * 1024;

/** An instance may always end with this much growth, which covers the timer that removes it. */
const endingBytesMax = 512;
/** The share of a group's limit that displaced finishers may keep. */
const displacedFraction = 1 / 16;

interface Finisher {
  /** The size of the instance when it got its place. */
  readonly bytes: number;
  /** The store's version before the latest step that was admitted. The step may be uncommitted. */
  version: number;
}

interface StepSource {
  readonly store: InstanceStore;
  readonly isFromClient: boolean;
}

export class MemoryGuard {
  readonly #getMemory: () => GroupMemory | undefined;
  /** By address, oldest first. */
  readonly #finishers = new Map<string, Finisher>();
  /** What displaced finishers have kept, and the used memory when the first one left. */
  #displaced: { bytes: number; readonly usedBytes: number } | undefined;
  /** The migrated instances so far, their growth, and the expected growth of the others. */
  #migration = { release: 0, count: 0, bytes: 0, pendingBytes: 0 };

  constructor(getMemory: () => GroupMemory | undefined) {
    this.#getMemory = getMemory;
  }

  /** Throws if a step adds data for which the group has no memory. A new instance has no text. */
  assertFits(draft: Draft, base: DraftBase, source: StepSource): void {
    const { store, isFromClient } = source;
    const isMigrating = store.upgradedFrom > 0 && store.upgradedFrom < store.release;
    const pendingBytes = isFromClient && isMigrating ? this.#migration.pendingBytes : 0;
    const reserveUsed = this.#reserveUsed(store, pendingBytes);
    if (reserveUsed <= 0 || this.#admits(draft, base, source, reserveUsed)) return;
    const remedy = 'end or forget instances, or give the servers more memory';
    throw new Backpressure(
      `a server is above maxmemory, so ${draft.address} cannot grow (${remedy}); try again later`,
    );
  }

  /** A migration cannot wait, so clients must leave it the memory that its rest will need. */
  onAdapted(draft: Draft, base: DraftBase, { index }: InstanceStore): void {
    const { release } = draft;
    if (this.#migration.release !== release)
      this.#migration = { release, count: 0, bytes: 0, pendingBytes: 0 };
    const migration = this.#migration;
    migration.bytes += bytesOf(draft) - bytesOf(base);
    if (++migration.count % 64 !== 0) return;
    const outdated = index.buckets().filter((bucket) => bucket.release !== release);
    const count = outdated.reduce((sum, bucket) => sum + bucket.count, 0);
    migration.pendingBytes = Math.max(0, (count * migration.bytes) / migration.count);
  }

  /** Returns the addresses of the finishers, or undefined if all accepted work may go on. */
  finishers(store: InstanceStore): readonly string[] | undefined {
    return this.#reserveUsed(store) > 1 ? [...this.#finishers.keys()] : undefined;
  }

  /** Whether an instance may go on beyond the reserve. It takes a free place if it has none. */
  admitFinisher(address: string, store: InstanceStore, share = 1): boolean {
    const finishers = this.#finishers;
    const countMax = share * limits.finishersMax;
    const takenBytes = this.#releaseFinishers(store, finishers.has(address) ? Infinity : countMax);
    const hasRoom = takenBytes <= share * reserveFraction * this.#groupLimitBytes;
    const own = finishers.get(address);
    if (own === undefined) {
      if (!hasRoom || finishers.size >= countMax) return false;
      finishers.set(address, { bytes: sizeOf(store.get(address)), version: store.version });
      return true;
    }
    own.version = Math.max(own.version, store.version);
    // The oldest one always goes on, so that finishers cannot wait for each other.
    return hasRoom || finishers.keys().next().value === address;
  }

  #admits(draft: Draft, base: DraftBase, source: StepSource, reserveUsed: number): boolean {
    const { store, isFromClient } = source;
    if (!isFromClient && reserveUsed <= 1) return true;
    // The base of a step lacks the timer or the activity that causes it.
    const stored = store.get(draft.address);
    if (stored !== undefined && base.activities.length < stored.activities.length) return true;
    const isTimer = stored !== undefined && base.timers.length < stored.timers.length;
    if ((isFromClient || isTimer) && this.#addsToBacklog(draft, store)) return false;
    if (base.text === '') return !isFromClient && this.admitFinisher(draft.address, store);
    const growthMax = draft.state.status === 'active' ? 0 : endingBytesMax;
    if (sizeOf(draft) - sizeOf(stored ?? base) <= growthMax) return true;
    if (!isFromClient) return this.admitFinisher(draft.address, store);
    if (labelOfInstance(draft) === labelOfInstance(base)) return false;
    return reserveUsed <= 1 / 2 || this.admitFinisher(draft.address, store, 1 / 2);
  }

  #addsToBacklog({ emitted }: Draft, { backlogBytes }: InstanceStore): boolean {
    const bytesMax = Math.max(smallBacklogBytes, this.#groupLimitBytes / 16);
    // The messages may pile up in the receiver's group, whose paused instances refuse none.
    const { largestBacklogBytes = 0 } = this.#getMemory()!;
    return Math.max(backlogBytes, largestBacklogBytes) > bytesMax && emitted.some(isMessageEvent);
  }

  /**
   * Frees the places of finishers that are done, and tries to keep fewer than `countMax`. Returns
   * the bytes that the others have taken.
   */
  #releaseFinishers(store: InstanceStore, countMax: number): number {
    let takenBytes = 0;
    for (const [address, { bytes, version }] of this.#finishers) {
      const instance = store.get(address);
      const growth = Math.max(0, sizeOf(instance) - bytes);
      const isBusy = liveActivitiesOf(instance).some(({ failures }) => failures === undefined);
      const isAtRest = !isBusy && store.version > version;
      const isCrowded = this.#finishers.size >= countMax;
      if (isAtRest && (growth === 0 || (isCrowded && this.#chargeDisplaced(growth))))
        this.#finishers.delete(address);
      else takenBytes += growth;
    }
    return takenBytes;
  }

  /** Returns false if the allowance is used up. It is renewed once the memory has fallen again. */
  #chargeDisplaced(bytes: number): boolean {
    const { usedBytes } = this.#getMemory()!;
    if (this.#displaced === undefined || usedBytes < this.#displaced.usedBytes)
      this.#displaced = { bytes: 0, usedBytes };
    if (this.#displaced.bytes + bytes > displacedFraction * this.#groupLimitBytes) return false;
    this.#displaced.bytes += bytes;
    return true;
  }

  /** Forgets the finishers, except those whose steps `store` does not show yet. */
  #endShortage(store: InstanceStore): void {
    for (const [address, { version }] of this.#finishers)
      if (store.version > version) this.#finishers.delete(address);
    if (this.#finishers.size === 0) this.#displaced = undefined;
  }

  /** Returns the used share of the reserve: 0 up to the limit, and above 1 beyond the reserve. */
  #reserveUsed(store: InstanceStore, pendingBytes = 0): number {
    const memory = this.#getMemory();
    const freeBytes = memory?.leastFreeBytes ?? Number.POSITIVE_INFINITY;
    const excessBytes = store.uncommittedBytes + pendingBytes - freeBytes;
    if (excessBytes <= 0) {
      this.#endShortage(store);
      return 0;
    }
    return excessBytes / (reserveFraction * Math.max(1, memory!.usedBytes + freeBytes));
  }

  get #groupLimitBytes(): number {
    const { usedBytes, leastFreeBytes, groupCountMax } = this.#getMemory()!;
    return Math.max(0, usedBytes + leastFreeBytes) / groupCountMax;
  }
}

const sizes = new WeakMap<SizedInstance, number>();

/** A longer name of a state is no growth. */
function sizeOf(instance: SizedInstance | undefined): number {
  if (instance === undefined) return 0;
  if (!sizes.has(instance))
    sizes.set(instance, bytesOf(instance) - labelOfInstance(instance).length);
  return sizes.get(instance)!;
}

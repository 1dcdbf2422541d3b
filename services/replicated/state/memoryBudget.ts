/**
 * What each server decides for itself about its memory: how much is left for histories and caches.
 * `../speculation/memoryGuard.ts` has the leader's decisions.
 */
import type { ProcessMemory } from '../../operations/memory/processMemory.js';
import { recentLengthMax } from './idleInstances.js';
import { bytesPerCharacter } from './instanceBytes.js';
import type { InstanceStore } from './instanceStore.js';

/** The share of the limit that accepted work may add to it. */
export const reserveFraction = 1 / 4;

/** Histories give way so that all data stays within this share of the budget. */
const historyFillFraction = 0.95;

/** Returns the total length of the strings that one cache of one group may keep on the heap. */
export function cacheLengthMax({ limit, groupCount }: ProcessMemory): number {
  return limit.heapBytes / 16 / groupCount;
}

/**
 * Fits the histories and the recent states of a store into the budget. If the store is still being
 * restored, `counted` is the one that it will replace.
 */
export function fitIntoBudget(store: InstanceStore, memory: ProcessMemory, counted = store): void {
  const { limit, used, groupCount } = memory;
  const freeBytes = Math.min(
    historyFillFraction * limit.bytes - (used.bytes + store.heldBytes - counted.heldBytes),
    historyFillFraction * limit.heapBytes - (used.heapBytes + store.heapBytes - counted.heapBytes),
  );
  store.histories.limitTo(Math.max(0, freeBytes) / bytesPerCharacter / groupCount);
  if (store !== counted) return;
  // The count of a recent state is not exact, so they may take only a small share.
  const shareBytes = Math.min(limit.bytes, limit.heapBytes) / 64 / groupCount;
  store.idle.lengthMax = Math.min(recentLengthMax, shareBytes);
}

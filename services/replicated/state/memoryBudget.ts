/**
 * What each server decides for itself about its memory: how much is left for histories, caches,
 * the log and a snapshot that it installs.
 * `../speculation/memoryGuard.ts` has the leader's decisions.
 */
import type { LogBudget } from '../../../actors/applying/stateMachine.js';
import type { ProcessMemory } from '../../operations/memory/processMemory.js';
import { recentLengthMax } from './idleInstances.js';
import { bytesPerCharacter } from './instanceBytes.js';
import type { InstanceStore } from './instanceStore.js';

/** The share of the limit that accepted work may add to it. */
export const reserveFraction = 1 / 4;

/** Histories give way so that all data stays within this share of the budget. */
const historyFillFraction = 0.95;

/** The heap that a log entry takes, with the object for its payload. */
const entryHeapBytes = 320;
/** A tiny limit must not cause a snapshot after every few entries. */
const logBudgetMin: LogBudget = { bytes: 2 * 1024 * 1024, entries: 4_096 };

export type StoreUsage = Pick<InstanceStore, 'bytes' | 'heldBytes' | 'heapBytes'>;

/** The logs of all groups together get a quarter of the limit, and an eighth of the heap's. */
export function logBudgetOf({ limit, groupCount }: ProcessMemory): LogBudget {
  return {
    bytes: Math.max(logBudgetMin.bytes, limit.bytes / 4 / groupCount),
    entries: Math.max(logBudgetMin.entries, limit.heapBytes / 8 / entryHeapBytes / groupCount),
  };
}

/** Whether a store that is being restored fits beside the old one. All groups may restore one. */
export function fitsBeside(store: StoreUsage, { limit, used, groupCount }: ProcessMemory): boolean {
  return (
    used.bytes + groupCount * store.heldBytes <= limit.bytes &&
    used.heapBytes + groupCount * store.heapBytes <= limit.heapBytes
  );
}

/** Returns the total length of the strings that one cache of one group may keep on the heap. */
export function cacheLengthMax({ limit, groupCount }: ProcessMemory): number {
  return limit.heapBytes / 16 / groupCount;
}

/**
 * Fits the histories and the recent states of a store into the budget. If the store is still being
 * restored, `counted` is the one that it will replace.
 */
export function fitIntoBudget(
  store: InstanceStore,
  memory: ProcessMemory,
  counted: StoreUsage = store,
): void {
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

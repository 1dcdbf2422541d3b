/**
 * What each server decides for itself about its memory: how much is left for histories, caches,
 * the log and a snapshot that it installs.
 *
 * When memory runs out, histories give way first (here), then new work is refused
 * (`speculation/memoryGuard.ts`), and then finished instances go early (`leader/earlyRemoval.ts`).
 */
import type { LogBudget } from '../../../../actors/applying/stateMachine.js';
import type { ProcessMemory } from '../../../platform/operations/memory/processMemory.js';
import { recentLengthMax } from './idleInstances.js';
import { bytesPerCharacter } from './instanceBytes.js';
import type { InstanceStore } from './instanceStore.js';

export interface GroupMemory {
  /** The memory of this process's data, without histories. */
  readonly usedBytes: number;
  /** The most groups that share the memory of any of this group's servers. */
  readonly groupCountMax: number;
  /** The least memory that a server of the group has left. It is negative above the limit. */
  readonly leastFreeBytes: number;
  /** Undefined if this process has no limit. */
  readonly own?: ProcessMemory | undefined;
}

/** The share of the limit that accepted work may add to it. */
export const reserveFraction = 1 / 4;

/** Histories give way so that all data stays within this share of the budget. */
const historyFillFraction = 0.95;

/** The heap that a log entry takes, with the object for its payload. */
const entryHeapBytes = 320;
/** A tiny limit must not cause a snapshot after every few entries. */
const logBudgetMin: LogBudget = { bytes: 2 * 1024 * 1024, entries: 4_096 };

export type StoreUsage = Pick<InstanceStore, 'bytes' | 'heldBytes' | 'heapBytes'>;

export function isHeapShort(memory: ProcessMemory | undefined): boolean {
  return memory !== undefined && memory.used.heapBytes > 0.94 * memory.limit.heapBytes;
}

/** Says what takes the most memory in a group, and how to free it. */
export function describeUsage(store: InstanceStore, memory: ProcessMemory | undefined): string {
  const { heldBytes, finishedBytes, backlogBytes, receipts } = store;
  const feedBytes = store.feeds?.bytes ?? 0;
  const unfinishedBytes = heldBytes - finishedBytes - backlogBytes - receipts.bytes - feedBytes;
  const idBytes = isHeapShort(memory) ? receipts.heapBytes : receipts.bytes;
  const holders: [bytes: number, name: string, remedy: string][] = [
    [unfinishedBytes, 'unfinished instances', 'end or forget instances'],
    [finishedBytes, 'finished instances', 'lower finalKeptMs'],
    [backlogBytes, 'waiting messages', 'check their receivers'],
    [idBytes, 'remembered ids and keys', 'lower idKeptMs'],
    [feedBytes, 'feeds of changes', 'speed up their readers or lower keptBytes'],
  ];
  const [bytes, name, remedy] = holders.reduce((a, b) => (b[0] > a[0] ? b : a));
  const percent = Math.min(100, Math.round((100 * bytes) / (heldBytes || 1)));
  return `${name} take ${percent} % of the group's data: ${remedy}`;
}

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
  const addedBytes = store === counted ? 0 : store.heldBytes - counted.heldBytes;
  const addedHeapBytes = store === counted ? 0 : store.heapBytes - counted.heapBytes;
  const freeBytes = Math.min(
    historyFillFraction * limit.bytes - used.bytes - addedBytes,
    historyFillFraction * limit.heapBytes - used.heapBytes - addedHeapBytes,
  );
  store.histories.limitTo(Math.max(0, freeBytes) / bytesPerCharacter / groupCount);
  if (store !== counted) return;
  // The count of a recent state is not exact, so they may take only a small share.
  const shareBytes = Math.min(limit.bytes, limit.heapBytes) / 64 / groupCount;
  store.idle.lengthMax = Math.min(recentLengthMax, shareBytes);
}

/**
 * Enforces `maxmemory` on instances. The leader decides inside a step, so the log records a refusal
 * like any other result, and the servers may have different limits.
 *
 * Above the limit, clients cannot add data. Timers, messages and activities go on up to a quarter
 * more, because the work in progress must end to free memory. Then their growth waits as well.
 */
import { bytesOf } from '../state/instanceBytes.js';
import { labelOf } from '../state/instanceIndex.js';
import type { Draft, DraftBase } from '../stepResult.js';
import { Backpressure } from '../stepRunner.js';

export interface GroupMemory {
  readonly usedBytes: number;
  /** The most groups that share the memory of any of this group's servers. */
  readonly groupCountMax: number;
  /** The least memory that a server of the group has left. It is negative above the limit. */
  readonly leastFreeBytes: number;
}

const reserveFraction = 1 / 4;

/**
 * On the leader: returns the memory that the group's event ids may take, which take `heldBytes`.
 * They may fill nine tenths of the limit, and an eighth of it is theirs in any case.
 */
export function idBytesMax(memory: GroupMemory, heldBytes: number): number {
  const { usedBytes, leastFreeBytes, groupCountMax } = memory;
  const limitBytes = usedBytes + leastFreeBytes;
  const spareBytes = (0.9 * limitBytes - usedBytes) / groupCountMax;
  return Math.floor(Math.max(limitBytes / 8 / groupCountMax, heldBytes + spareBytes));
}

/** Throws if a step adds data for which the group has no memory. A new instance has no text. */
export function assertMemoryFor(
  draft: Draft,
  base: DraftBase,
  memory: GroupMemory,
  isFromClient: boolean,
): void {
  const { leastFreeBytes } = memory;
  if (leastFreeBytes >= 0) return;
  if (!isFromClient && -leastFreeBytes <= reserveFraction * (memory.usedBytes + leastFreeBytes))
    return;
  // A longer name of a state is no growth, and an instance that ends is removed in time.
  const sizeOf = (instance: DraftBase) => bytesOf(instance) - labelOf(instance.text).length;
  if (base.text !== '' && (draft.state.status !== 'active' || sizeOf(draft) <= sizeOf(base)))
    return;
  const remedy = 'end or forget instances, or raise --maxmemory';
  throw new Backpressure(
    `a server is above maxmemory, so ${draft.address} cannot grow (${remedy}); try again later`,
  );
}

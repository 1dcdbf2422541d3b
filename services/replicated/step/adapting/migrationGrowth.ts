/** Decides before a migration whether the adapted instances will fit into a server's memory. */
import type { MemorySize } from '../../../platform/operations/memory/processMemory.js';
import { bytesOf, heapBytesOf, type SizedInstance } from '../../model/state/instanceBytes.js';
import type { InstanceStore } from '../../model/state/instanceStore.js';
import { describeUsage, type GroupMemory } from '../../model/state/memoryBudget.js';

export interface Room extends MemorySize {
  /** What takes the most memory. Servers before 0.7.0 do not report it. */
  readonly usage?: string;
}

export const noGrowth: MemorySize = { bytes: 0, heapBytes: 0 };

/** Even a full group may grow by this share, so that a repair of its machines can be deployed. */
const toleratedFraction = 1 / 32;

/** `adapted` is undefined for an instance that the migration drops. */
export function growthOf(instance: SizedInstance, adapted: SizedInstance | undefined): MemorySize {
  const after = adapted && { ...adapted, pause: instance.pause, parent: instance.parent };
  return {
    bytes: bytesOf(after) - bytesOf(instance),
    heapBytes: heapBytesOf(after) - heapBytesOf(instance),
  };
}

export function addGrowth(a: MemorySize, b: MemorySize): MemorySize {
  return { bytes: a.bytes + b.bytes, heapBytes: a.heapBytes + b.heapBytes };
}

/**
 * Returns how much a group may grow, or undefined without a limit. All groups of a process migrate,
 * so each gets a share of the free memory, which the growth of the others does not reduce.
 */
export function roomFor(
  store: InstanceStore,
  groupMemory: GroupMemory | undefined,
  reserveFraction = 0,
): Room | undefined {
  const memory = groupMemory?.own;
  if (memory === undefined) return undefined;
  const roomOf = (kind: keyof MemorySize, own: number): number => {
    const limit = (1 + reserveFraction) * Math.min(memory.limit[kind], memory.limit.bytes);
    const free = limit - memory.used[kind];
    const share = Math.max(
      (free * own) / (memory.used[kind] || 1),
      limit / memory.groupCount - own,
    );
    return Math.floor(Math.max(Math.min(share, free), toleratedFraction * own));
  };
  return {
    bytes: roomOf('bytes', store.heldBytes),
    heapBytes: roomOf('heapBytes', store.heapBytes),
    usage: describeUsage(store, memory),
  };
}

/** Returns the reason to refuse a migration, or undefined if it fits. */
export function describeShortage(growth: MemorySize, room: Room | undefined): string | undefined {
  const kind = room && (['bytes', 'heapBytes'] as const).find((it) => growth[it] > room[it]);
  if (kind === undefined) return undefined;
  const [what, flag] = kind === 'bytes' ? ['memory', 'maxmemory'] : ['heap', 'max-old-space-size'];
  const need = `the adapted instances of a group need ${growth[kind]} more bytes of ${what}`;
  const { usage = 'forget instances' } = room!;
  return `${need}, and ${room![kind]} are free; ${usage}, or raise --${flag}`;
}

/** Test keys that are spread evenly over the slots, like the labs' one key per shard. */
import { keySlot, slotCount } from '../../../services/kv/store/keySlot.js';

const utf8 = new TextEncoder();

export function slotOf(key: string): number {
  return keySlot(utf8.encode(key));
}

/** Returns one key from each of `count` equal slot ranges. */
export function evenKeys(count: number): readonly string[] {
  const keys = new Map<number, string>();
  for (let candidate = 0; keys.size < count; candidate++) {
    const key = `key ${candidate}`;
    const shard = Math.floor((slotOf(key) * count) / slotCount);
    if (!keys.has(shard)) keys.set(shard, key);
  }
  return Array.from({ length: count }, (_, shard) => keys.get(shard)!);
}

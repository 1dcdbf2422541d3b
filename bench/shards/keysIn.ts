/** Keys of the bench that are in certain slots. */
import { keySlot } from '../../services/kv/store/keySlot.js';
import { latin1Bytes } from '../../services/kv/store/latin1.js';
import type { Shards } from '../../services/shards/shardRanges.js';
import { keyName } from '../cluster/workload.js';

/** Returns the first `count` benchmark keys that hash into a slot range. */
export function keysInSlots({ first, last }: Shards, count: number): string[] {
  const keys: string[] = [];
  for (let i = 0; keys.length < count; i++) {
    const key = keyName(i);
    const slot = keySlot(latin1Bytes(key));
    if (first <= slot && slot <= last) keys.push(key);
  }
  return keys;
}

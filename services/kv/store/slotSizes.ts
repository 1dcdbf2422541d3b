/** Measures the data in slot ranges. Rebalancing and the memory limit use these sizes. */

import { commandFromFields } from '../../platform/redis/protocol/commandEncoding.js';
import { FieldReader } from '../../platform/redis/protocol/fields.js';
import { latin1 } from '../../platform/redis/protocol/latin1.js';
import { type Reply, replyType } from '../../platform/redis/protocol/reply.js';
import type { Shards } from '../../platform/sharding/shardable/shardRanges.js';
import type { Keyspace } from './keyspace.js';
import { operation } from './kvCommand.js';
import { hashRangeOf, rangeArguments } from './slotRanges.js';

export interface SlotsSize {
  readonly keys: number;
  /** The size of the keys' records, which is roughly the data sent when these slots migrate. */
  readonly bytes: number;
}

/** Returns the key count and size of a slot range. The cost is linear in the number of leaves. */
export function measureSlots(keyspace: Keyspace, slots: Shards): SlotsSize {
  const { begin, end } = hashRangeOf(slots);
  let [keys, bytes] = [0, 0];
  keyspace.visitLeaves(begin, (leaf, first) => {
    const endIndex = leaf.indexOf(end);
    keys += Math.max(0, endIndex - first);
    if (endIndex - first === leaf.size) bytes += leaf.contentBytes;
    else for (let index = first; index < endIndex; index++) bytes += leaf.recordSize(index);
    return endIndex < leaf.size || undefined;
  });
  return { keys, bytes };
}

/** Encodes a query for the size of a group's data in each range. The query is never redirected. */
export function encodeSizesQuery(ranges: readonly Shards[]): Uint8Array {
  return commandFromFields(operation.slotSizes, 0, rangeArguments(ranges));
}

/** Returns one size for each range, or undefined if an older release replied with an error. */
export function decodeSizes(reply: Reply): SlotsSize[] | undefined {
  if (reply[0] !== replyType.array) return undefined;
  const reader = new FieldReader(reply, 1);
  const readNumber = () => Number(latin1(reader.field(), 1));
  const sizes: SlotsSize[] = [];
  while (reader.hasMore) sizes.push({ keys: readNumber(), bytes: readNumber() });
  return sizes;
}

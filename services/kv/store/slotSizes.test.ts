import { expect, it } from 'vitest';
import { encodeCommand } from '../../platform/redis/protocol/commandEncoding.js';
import { keySlot } from '../../platform/redis/protocol/keySlot.js';
import { latin1Bytes } from '../../platform/redis/protocol/latin1.js';
import { errorReply } from '../../platform/redis/protocol/reply.js';
import { operation } from './kvCommand.js';
import { shardableKvStateMachine } from './kvStore.js';
import { decodeSizes, encodeSizesQuery } from './slotSizes.js';

it('counts the keys of each range, and about the bytes that a move sends', () => {
  const store = shardableKvStateMachine();
  const keys = Array.from({ length: 3_000 }, (_, index) => latin1Bytes(`key ${index}`));
  for (const [index, key] of keys.entries()) {
    const value = new Uint8Array(index % 100 === 0 ? 5_000 : 100);
    const entry = { index: index + 1, term: 1, at: 0, random: () => 0 };
    store.apply(encodeCommand(operation.set, 0, key, value), entry);
  }
  const ranges = [
    { first: 7, last: 5_000 },
    { first: 9_001, last: 16_383 },
  ];
  const query = encodeSizesQuery(ranges);
  const sizes = decodeSizes(store.query(query))!;
  expect(store.shardsOf(query)).toEqual([]);
  for (const [index, range] of ranges.entries()) {
    const isInRange = (key: Uint8Array) =>
      range.first <= keySlot(key) && keySlot(key) <= range.last;
    const sentBytes = store.give(range, undefined, Infinity).piece.length;
    expect(sizes[index]!.keys).toBe(keys.filter(isInRange).length);
    expect(sizes[index]!.bytes / sentBytes).toBeCloseTo(1, 1);
  }
  expect(decodeSizes(errorReply('ERR this release has no operation 141'))).toBeUndefined();
});

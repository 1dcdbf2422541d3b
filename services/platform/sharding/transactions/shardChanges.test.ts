import { expect, it } from 'vitest';
import { ShardChanges } from './shardChanges.js';

it('a command for all shards invalidates the earlier reads of any shard', () => {
  const changes = new ShardChanges(4);
  const validity = () => [1, 2].map((index) => changes.isUnchanged({ index, shards: [3] }));
  for (const index of [1, 2]) changes.beginEntry(index);
  expect(validity()).toEqual([true, true]);
  changes.markChanged('all');
  expect(validity()).toEqual([false, true]);
});

import { expect, it } from 'vitest';
import { playShardedErasure } from './shardedErasure.js';

it.each([1, 2])(
  'an erasure during a move leaves nothing in either group, with seed %i',
  async (seed) => {
    expect(await playShardedErasure(seed)).toBeUndefined();
  },
);

import { describe, expect, it } from 'vitest';
import { hashPartition } from './partition.js';

describe('the partition of a key', () => {
  it('uses FNV-1a', () => {
    // The published 32-bit test vectors.
    const published = { '': 0x811c9dc5, a: 0xe40c292c, foobar: 0xbf9cf968 };
    for (const [key, hash] of Object.entries(published))
      expect(hashPartition(key, 2 ** 32)).toBe(hash);
  });

  it('spreads keys over all partitions', () => {
    const counts = [0, 0, 0, 0, 0];
    for (let index = 0; index < 10_000; index++) counts[hashPartition(`k${index}`, 5)]!++;
    for (const count of counts) expect(count).toBeGreaterThan(1_700);
  });
});

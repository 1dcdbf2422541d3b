import { describe, expect, it } from 'vitest';
import { partition } from './partition.js';

describe('the partition of a key', () => {
  it('uses FNV-1a', () => {
    // The published 32-bit test vectors.
    const published = { '': 0x811c9dc5, a: 0xe40c292c, foobar: 0xbf9cf968 };
    for (const [key, hash] of Object.entries(published)) expect(partition(key, 2 ** 32)).toBe(hash);
  });

  it('spreads keys over all partitions', () => {
    const counts = [0, 0, 0, 0, 0];
    for (let number = 0; number < 10_000; number++) counts[partition(`k${number}`, 5)]!++;
    for (const count of counts) expect(count).toBeGreaterThan(1_700);
  });
});

import { describe, expect, it } from 'vitest';
import { hashCount, keyHash } from './keyPlace.js';
import { keySlot } from './keySlot.js';
import { latin1Bytes } from './latin1.js';

const hashOf = (key: string) => keyHash(latin1Bytes(key));
const keys = Array.from({ length: 2000 }, (_, n) => `key:${n}`);

describe('keyHash', () => {
  it('orders keys by slot first', () => {
    for (const key of keys) {
      expect(Math.floor(hashOf(key) / 65_536)).toBe(keySlot(latin1Bytes(key)));
      expect(hashOf(key)).toBeLessThan(hashCount);
    }
  });

  it('rarely collides for keys of the same slot', () => {
    const hashes = new Set(keys.map((key) => hashOf(`{tag}${key}`)));
    expect(hashes.size).toBeGreaterThan(1900);
  });

  it('is stable, because snapshots are written in hash order', () => {
    // FNV-1a of no bytes and of `a` are 0x811c9dc5 and 0xe40c292c.
    expect(hashOf('')).toBe((0x811c ^ 0x9dc5) & 0xffff);
    expect(hashOf('a')).toBe(keySlot(latin1Bytes('a')) * 65_536 + ((0xe40c ^ 0x292c) & 0xffff));
  });
});

import { describe, expect, it } from 'vitest';
import { slow } from '../../../../testSupport/sampling.js';
import { crc16, hashCount, keyHash, keySlot, slotCount } from './keySlot.js';
import { latin1Bytes } from './latin1.js';

const slot = (key: string) => keySlot(latin1Bytes(key));

describe('keySlot', () => {
  it('uses CRC-16/XMODEM, whose check value is 0x31c3', () => {
    expect(crc16(latin1Bytes('123456789'))).toBe(0x31c3);
    expect(slot('123456789')).toBe(0x31c3);
    expect(slot('')).toBe(0);
  });

  it('matches the examples in the Redis Cluster documentation', () => {
    expect(slot('somekey')).toBe(11058);
    expect(slot('foo{hash_tag}')).toBe(2515);
    expect(slot('bar{hash_tag}')).toBe(2515);
    expect(slot('foo')).toBe(12182);
  });

  it('hashes only the hash tag if the key has one', () => {
    expect(slot('{user1000}.following')).toBe(slot('user1000'));
    expect(slot('{user1000}.followers')).toBe(slot('user1000'));
    expect(slot('foo{{bar}}zap')).toBe(slot('{bar'));
    expect(slot('foo{bar}{zap}')).toBe(slot('bar'));
  });

  it('hashes the whole key if the tag is empty or unterminated', () => {
    const slotOfWholeKey = (key: string) => crc16(latin1Bytes(key)) % slotCount;
    for (const key of ['foo{}{bar}', 'foo{bar', 'foo}bar{', '{}', '{', '}{x']) {
      expect(slot(key), key).toBe(slotOfWholeKey(key));
    }
  });

  it('hashes a key inside a larger buffer', () => {
    const buffer = latin1Bytes('}{foo{hash_tag}}');
    expect(keySlot(buffer, 2, 15)).toBe(2515);
  });
});

const hashOf = (key: string) => keyHash(latin1Bytes(key));
const keys = Array.from({ length: 2000 }, (_, n) => `key:${n}`);

describe('keyHash', () => {
  it('orders keys by slot first', slow, () => {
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

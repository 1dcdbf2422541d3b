import { describe, expect, it } from 'vitest';
import { benchKeyCount, keyName, RequestBlock } from './workload.js';

const encode = (key: string) => new TextEncoder().encode(key);
const decode = (bytes: Uint8Array) => new TextDecoder().decode(bytes);

describe('the requests of a load', () => {
  it('cover every key before any key repeats', () => {
    const block = new RequestBlock(encode);
    const seen = new Set<string>();
    while (seen.size < benchKeyCount) {
      const before = seen.size;
      const taken = decode(block.take(64)).match(/key:\d{12}/g)!;
      for (const key of taken) seen.add(key);
      expect(seen.size).toBe(before + taken.length);
    }
  });

  it('wrap around at the end of the block', () => {
    const block = new RequestBlock(encode);
    block.take(benchKeyCount - 1);
    expect(block.take(64).length).toBe(block.requestBytes);
    expect(decode(block.take(1))).toBe(keyName(0));
  });
});

import { describe, expect, it } from 'vitest';
import { GatheredBytes } from './gatheredBytes.js';

describe('ByteAccumulator', () => {
  it('joins small and large chunks in order, and can be reused', () => {
    const gathered = new GatheredBytes();
    for (const expected of [0, 20_000]) {
      const pieces = [1, 2, 5_000, 3, 6_000, 7_000, 4].map((length, i) =>
        new Uint8Array(length).fill(i + 1),
      );
      for (const piece of pieces) gathered.add(piece, expected);
      expect(Buffer.from(gathered.take()).equals(Buffer.concat(pieces))).toBe(true);
      expect(gathered.length).toBe(0);
    }
  });

  it('copies a small view instead of retaining its large buffer', () => {
    const gathered = new GatheredBytes();
    const memory = new Uint8Array(100_000).fill(1);
    gathered.add(memory.subarray(0, 5_000));
    memory.fill(2);
    expect(gathered.take()[0]).toBe(1);
  });

  it('allocates the expected size once an eighth has arrived, and copies each byte once', () => {
    const gathered = new GatheredBytes();
    const piece = new Uint8Array(100_000).fill(1);
    for (let n = 0; n < 20; n++) {
      gathered.add(piece, 2_000_000);
      // Chunks are copied from here on, so changing the source affects only later chunks.
      if (n === 3) piece.fill(2);
    }
    const whole = gathered.take();
    expect(whole.length).toBe(2_000_000);
    expect(whole.buffer.byteLength).toBe(2_000_000);
    expect([whole[0], whole[250_000], whole[400_000]]).toEqual([1, 1, 2]);
  });

  it('accepts more bytes than expected', () => {
    const gathered = new GatheredBytes();
    for (let n = 0; n < 13; n++) gathered.add(new Uint8Array(100_000).fill(n), 1_100_000);
    const whole = gathered.take();
    expect([0, 10, 11, 12].map((n) => whole[n * 100_000])).toEqual([0, 10, 11, 12]);
    expect(whole.length).toBe(1_300_000);
  });
});

import { describe, expect, it } from 'vitest';
import { BufferRetainer } from './bufferRetention.js';

describe('BufferRetainer', () => {
  const chunk = Uint8Array.from({ length: 64 * 1024 }, (_, i) => i);

  it('does not copy a body that fills a quarter of its chunk', () => {
    const body = chunk.subarray(10, 10 + 16 * 1024);
    expect(new BufferRetainer().retain(body)).toBe(body);
  });

  it('copies a body that would pin more than four times its size', () => {
    const body = chunk.subarray(10, 16 * 1024);
    const copy = new BufferRetainer().retain(body);
    expect(copy).toEqual(body);
    expect(copy.buffer.byteLength).toBe(body.length);
  });

  it('packs small bodies into shared slabs', () => {
    const retainer = new BufferRetainer();
    const bodies = Array.from({ length: 500 }, (_, i) => chunk.subarray(i, i + 100));
    const copies = bodies.map((body) => retainer.retain(body));
    expect(copies).toEqual(bodies);
    const slabs = [...new Set(copies.map(({ buffer }) => buffer))];
    expect(slabs.length).toBe(Math.ceil(500 / Math.floor((16 * 1024) / 100)));
    expect(slabs).not.toContain(chunk.buffer);
  });
});

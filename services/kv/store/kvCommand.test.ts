import { describe, expect, it } from 'vitest';
import { allocateCommand } from './kvCommand.js';

describe('allocateCommand', () => {
  it('returns zeroed buffers that do not overlap, at any length', () => {
    const buffers: Uint8Array[] = [];
    for (let n = 0; n < 2000; n++) {
      const bytes = allocateCommand((n * 37) % 5000);
      expect(bytes.length).toBe((n * 37) % 5000);
      expect(bytes.every((byte) => byte === 0)).toBe(true);
      bytes.fill(1 + (n % 255));
      buffers.push(bytes);
    }
    buffers.forEach((bytes, n) => {
      expect(bytes.every((byte) => byte === 1 + (n % 255))).toBe(true);
    });
  });
});

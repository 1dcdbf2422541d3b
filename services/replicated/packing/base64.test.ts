import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { decodeBase64, encodeBase64 } from './base64.js';

describe('base64', () => {
  it('matches Buffer in both directions', () => {
    fc.assert(
      fc.property(fc.uint8Array({ maxLength: 4_000, size: 'max' }), (bytes) => {
        const text = encodeBase64(bytes);
        expect(text).toBe(Buffer.from(bytes).toString('base64'));
        expect(decodeBase64(text)).toEqual(bytes);
      }),
      { seed: 1, numRuns: 60 },
    );
  });

  it.each(['A', 'AA', 'AAA', '=AAA', 'AA=A', 'A===', 'AA A', 'AA-_'])('rejects %j', (text) => {
    expect(decodeBase64(text)).toBeUndefined();
  });
});

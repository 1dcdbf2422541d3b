import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import {
  FieldReader,
  fieldSize,
  MalformedDataError,
  putField,
  putVarint,
  varintSize,
} from './fields.js';

describe('fields and varints', () => {
  it('round-trip any byte strings', async () => {
    await fc.assert(
      fc.property(fc.array(fc.uint8Array({ maxLength: 300 })), (fields) => {
        const size = fields.reduce((sum, field) => sum + fieldSize(field.length), 0);
        const bytes = new Uint8Array(size);
        let offset = 0;
        for (const field of fields) offset = putField(bytes, offset, field);
        expect(offset).toBe(size);
        const reader = new FieldReader(bytes);
        for (const field of fields) expect(reader.field()).toEqual(field);
        expect(reader.hasMore).toBe(false);
      }),
      { seed: 1, numRuns: 200 },
    );
  });

  it('round-trip any non-negative safe integer', async () => {
    const check = (value: number) => {
      const bytes = new Uint8Array(varintSize(value));
      expect(putVarint(bytes, 0, value)).toBe(bytes.length);
      expect(new FieldReader(bytes).varint()).toBe(value);
    };
    [0, 127, 128, 2 ** 31, 2 ** 32, Number.MAX_SAFE_INTEGER].forEach(check);
    await fc.assert(fc.property(fc.maxSafeNat(), check), { seed: 1, numRuns: 500 });
  });

  it('reject a length that exceeds the buffer', () => {
    expect(() => new FieldReader(new Uint8Array([5, 1, 2])).next()).toThrow(MalformedDataError);
  });

  it('reject a truncated or oversized varint', () => {
    expect(() => new FieldReader(new Uint8Array([0x80])).varint()).toThrow(MalformedDataError);
    expect(() => new FieldReader(new Uint8Array(9).fill(0xff)).varint()).toThrow(
      MalformedDataError,
    );
  });

  it('are never read past the end of the buffer', async () => {
    await fc.assert(
      fc.property(fc.uint8Array({ maxLength: 40 }), (bytes) => {
        const reader = new FieldReader(bytes);
        try {
          while (reader.hasMore) reader.next();
        } catch (error) {
          expect(error).toBeInstanceOf(MalformedDataError);
        }
        expect(reader.offset).toBeLessThanOrEqual(bytes.length);
      }),
      { seed: 1, numRuns: 500 },
    );
  });
});

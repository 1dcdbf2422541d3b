import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { entryKinds } from '../../machines/state/entry.js';
import { slow } from '../../testSupport/sampling.js';
import { ByteReader, ByteWriter } from './bytes.js';
import { entryHeaderBytes, readEntry, writeEntry } from './entryFormat.js';

const entries = fc.record({
  index: fc.maxSafeNat(),
  term: fc.maxSafeNat(),
  kind: fc.constantFrom(...entryKinds),
  stampMs: fc.maxSafeNat(),
  sessionId: fc.maxSafeNat(),
  sequence: fc.maxSafeNat(),
  firstUnacknowledged: fc.maxSafeNat(),
  bytes: fc.uint8Array({ maxLength: 300 }),
});

describe('an encoded entry', () => {
  it('round-trips', async () => {
    await fc.assert(
      fc.property(fc.array(entries), (written) => {
        const writer = new ByteWriter();
        for (const entry of written) writeEntry(writer, entry);
        const lengths = written.map(({ bytes }) => entryHeaderBytes + bytes.length);
        expect(writer.length).toBe(lengths.reduce((sum, length) => sum + length, 0));
        const reader = new ByteReader(writer.finish());
        for (const entry of written) expect(readEntry(reader)).toEqual(entry);
        expect(reader.remaining).toBe(0);
      }),
      { seed: 1, numRuns: 200 },
    );
  });

  it('is decoded or rejected with a RangeError, for any input', slow, async () => {
    await fc.assert(
      fc.property(fc.uint8Array({ maxLength: 120 }), (randomBytes) => {
        try {
          expect(readEntry(new ByteReader(randomBytes)).bytes.length).toBeLessThan(
            randomBytes.length,
          );
        } catch (error) {
          expect(error).toBeInstanceOf(RangeError);
        }
      }),
      { seed: 1, numRuns: 1_000 },
    );
  });

  it('is rejected if it is truncated at any byte', () => {
    const writer = new ByteWriter();
    const bytes = new Uint8Array(10);
    const numbers = { sessionId: 4, sequence: 5, firstUnacknowledged: 6 };
    writeEntry(writer, { index: 1, term: 2, kind: 'noOp', stampMs: 3, ...numbers, bytes });
    const encoded = writer.finish();
    for (let length = 0; length < encoded.length; length++)
      expect(() => readEntry(new ByteReader(encoded, 0, length))).toThrow(RangeError);
  });

  it('is rejected if its kind is unknown', () => {
    const bytes = new Uint8Array(entryHeaderBytes);
    bytes[16] = entryKinds.length;
    expect(() => readEntry(new ByteReader(bytes))).toThrow(/kind/);
  });
});

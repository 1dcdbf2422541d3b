import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { slow } from '../../../testSupport/sampling.js';
import { hashCount } from '../../platform/redis/protocol/keySlot.js';
import { latin1Bytes } from '../../platform/redis/protocol/latin1.js';
import { Keyspace } from './keyspace.js';

const span = (text: string) => {
  const bytes = latin1Bytes(text);
  return { bytes, start: 0, end: bytes.length };
};

const mebibyte = 1024 * 1024;
const largeValue = span('x'.repeat(mebibyte));

const leafBytes = (keyspace: Keyspace) =>
  keyspace
    .freeze()
    .regions.flatMap((region) => region?.leaves ?? [])
    .reduce((sum, leaf) => sum + leaf.heldBytes, 0);

describe('memory accounting of a keyspace', () => {
  it('equals the sum over its leaves after any splits, copies and removals', slow, async () => {
    const step = fc.record({
      action: fc.constantFrom(
        ...(['put', 'put', 'put', 'remove', 'advance', 'freeze', 'clear'] as const),
        'removeHashRange' as const,
      ),
      key: fc.nat(2_000),
      size: fc.constantFrom(1, 200, 5_000),
      count: fc.constantFrom(1, 400),
    });
    await fc.assert(
      fc.property(fc.array(step, { maxLength: 40 }), (steps) => {
        const keyspace = new Keyspace();
        let version = 0;
        for (const { action, key, size, count } of steps) {
          version++;
          if (action === 'freeze') keyspace.freeze();
          if (action === 'clear') keyspace.clear();
          const from = (hashCount / 2_000) * key;
          if (action === 'removeHashRange')
            keyspace.removeHashRange(from, from + count * 1_000_000);
          if (action === 'advance') keyspace.advance(version);
          for (let n = key; n < key + count; n++) {
            // Half of the keys share a hash tag, so that leaves are split.
            const name = span(n % 2 === 0 ? `{a}${n}` : `${n}`);
            const value = span('x'.repeat(size));
            if (action === 'put') keyspace.put(name, value, version, 20 + (n % 50));
            if (action === 'remove') keyspace.remove(name);
          }
        }
        expect(keyspace.heldBytes).toBe(leafBytes(keyspace));
        keyspace.advance(1_000);
        expect(keyspace.heldBytes).toBe(0);
      }),
      { seed: 1, numRuns: 50 },
    );
  });

  it('counts data that only a view retains once, and only while the view is read', () => {
    const keyspace = new Keyspace();
    keyspace.put(span('a'), largeValue, 1);
    const heldMebibytes = () => Math.round(keyspace.heldBytes / mebibyte);
    keyspace.freeze();
    keyspace.beginReading();
    expect(heldMebibytes()).toBe(1);
    for (let version = 2; version < 9; version++) keyspace.put(span('a'), largeValue, version);
    expect(heldMebibytes()).toBe(2);
    keyspace.endReading();
    expect(heldMebibytes()).toBe(1);
  });

  it('counts cleared data while a view of it is read', () => {
    const keyspace = new Keyspace();
    keyspace.put(span('a'), largeValue, 1);
    keyspace.freeze();
    keyspace.beginReading();
    keyspace.clear();
    expect(Math.round(keyspace.heldBytes / mebibyte)).toBe(1);
    keyspace.endReading();
    expect(keyspace.heldBytes).toBe(0);
  });
});

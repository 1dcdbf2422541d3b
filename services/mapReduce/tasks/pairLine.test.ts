import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { slow } from '../../../testSupport/sampling.js';
import { unicodeText } from '../../../testSupport/unicodeText.js';
import { keyOrder, outputLines, pairLine, parsePairLine, valuesOf } from './pairLine.js';

describe('a pair as a line', () => {
  it('round-trips for any key and values', slow, async () => {
    const key = fc.oneof(unicodeText, fc.constantFrom('"', '"a"', '\ud800', ''));
    await fc.assert(
      fc.property(key, fc.array(fc.jsonValue(), { minLength: 1 }), (name, values) => {
        const entry = { key: name, values: JSON.stringify(values).slice(1, -1) };
        const line = pairLine(entry);
        expect(line.indexOf('\n')).toBe(line.length - 1);
        const bytes = new TextEncoder().encode(line);
        const read = parsePairLine(new TextDecoder().decode(bytes).slice(0, -1));
        expect(read).toEqual(entry);
        expect(valuesOf(read)).toEqual(JSON.parse(JSON.stringify(values)));
      }),
      { seed: 1, numRuns: 500 },
    );
  });

  it('starts with its key, so that line sorting works', () => {
    expect(pairLine({ key: 'a b', values: '1,"x"' })).toBe('a b\t1,"x"\n');
  });

  it.each(['', 'no tab', 'a\tno JSON', '"a\t1', 'a\t', 'a\t1,'])(
    'is not parsed from %j',
    (line) => {
      expect(() => valuesOf(parsePairLine(line))).toThrow('expected a key');
    },
  );
});

describe('the lines of an output', () => {
  it.each([
    [7, 'k 7\n'],
    ['', 'k\n'],
    [undefined, ''],
    [['a', '', 2], 'k a\nk\nk 2\n'],
    [[], ''],
  ] as const)('of %j', (output, lines) => {
    expect([...outputLines('k', output)].join('')).toBe(lines);
  });
});

describe('an invalid reduce result', () => {
  it.each([
    [null, 'null'],
    [true, 'true'],
    [{ a: 1 }, 'an object'],
    [[undefined], 'an iterable containing undefined'],
    [['a', [1]], 'an iterable containing an object'],
  ])('is described in the error: %j', (output, description) => {
    const lines = () => [...outputLines('k', output as never)];
    expect(lines).toThrow(`reduce returned ${description} for "k": return a string, a number`);
  });
});

describe('the order of keys', () => {
  it('is by code units, unless the app defines one', () => {
    const app = { map: () => {}, reduce: () => undefined };
    expect(['b', 'a', 'B', ''].sort(keyOrder(app))).toEqual(['', 'B', 'a', 'b']);
    const byLength = { ...app, compare: (one: string, other: string) => one.length - other.length };
    expect(['bb', 'ab', 'c', 'bb'].sort(keyOrder(byLength))).toEqual(['c', 'ab', 'bb', 'bb']);
  });
});

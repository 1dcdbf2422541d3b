import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { addIntegers, integerMax, integerMin, parseInteger } from './integer.js';
import { latin1Bytes } from './latin1.js';

const parse = (text: string) => parseInteger(latin1Bytes(text));
const anyInteger = fc.bigInt({ min: integerMin, max: integerMax });

describe('parseInteger', () => {
  it('parses every 64-bit integer exactly', async () => {
    const check = (value: bigint) => {
      expect(BigInt(parse(String(value))!)).toBe(value);
    };
    [0n, -1n, 2n ** 53n, 999_999_999_999_999n, integerMax, integerMin].forEach(check);
    await fc.assert(fc.property(anyInteger, check), { seed: 1, numRuns: 500 });
  });

  it('returns a number within the safe range of a double, and a bigint beyond', () => {
    expect(parse('9007199254740991')).toBe(Number.MAX_SAFE_INTEGER);
    expect(parse('9007199254740992')).toBe(2n ** 53n);
  });

  it('rejects the formats that Redis rejects', () => {
    const malformed = [
      '',
      '-',
      '+1',
      '-0',
      '01',
      '-01',
      ' 1',
      '1 ',
      '1.0',
      '1e3',
      '0x1',
      'one',
      '--1',
    ];
    const tooLarge = ['9223372036854775808', '-9223372036854775809', '99999999999999999999'];
    for (const text of [...malformed, ...tooLarge]) expect(parse(text), text).toBeUndefined();
  });
});

describe('addIntegers', () => {
  it('adds exactly, or reports 64-bit overflow', async () => {
    await fc.assert(
      fc.property(anyInteger, anyInteger, (left, right) => {
        const [a, b] = [parse(String(left))!, parse(String(right))!];
        const exact = left + right;
        const isInRange = exact >= integerMin && exact <= integerMax;
        const sum = addIntegers(a, b);
        if (isInRange) expect(BigInt(sum!)).toBe(exact);
        else expect(sum).toBeUndefined();
      }),
      { seed: 1, numRuns: 500 },
    );
  });
});

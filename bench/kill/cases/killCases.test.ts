import { describe, expect, it } from 'vitest';
import { slow } from '../../../testSupport/sampling.js';
import { type BigKey, bigValue, verifyBigKeys } from './killCases.js';

/** Writes 2 and 3 were acknowledged; the outcomes of 1 and 4 are unknown. */
const bigKey: BigKey = {
  key: 'big:0',
  lastSentWrite: 4,
  lastAcknowledgedWrite: 3,
  unknownWrites: new Set([1, 4]),
};

function verify(value: string | undefined): readonly string[] {
  return verifyBigKeys([bigKey], new Map(value === undefined ? [] : [['big:0', value]]));
}

describe('a big value', () => {
  it('may be the last acknowledged one, or one with unknown outcome', slow, () => {
    for (const number of [1, 3, 4]) expect(verify(bigValue('big:0', number))).toEqual([]);
  });

  it('may not be stale, truncated or missing', () => {
    expect(verify(bigValue('big:0', 2))).toHaveLength(1);
    expect(verify(bigValue('big:0', 3).slice(0, -1))).toHaveLength(1);
    expect(verify(undefined)).toEqual([expect.stringMatching(/big:0 has 0 characters/u)]);
  });

  it('must be acknowledged at least once', () => {
    const unacknowledgedKey: BigKey = {
      key: 'big:1',
      lastSentWrite: 1,
      lastAcknowledgedWrite: 0,
      unknownWrites: new Set([1]),
    };
    expect(verifyBigKeys([unacknowledgedKey], new Map())).toEqual([
      'no big value was acknowledged',
    ]);
    expect(
      verifyBigKeys([unacknowledgedKey, bigKey], new Map([['big:0', bigValue('big:0', 3)]])),
    ).toEqual([]);
  });
});

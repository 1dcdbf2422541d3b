import { describe, expect, it } from 'vitest';
import { encodeRespCommand } from '../cluster/respLoad.js';
import { benchValue, keyName } from '../cluster/workload.js';
import { encodeSets } from './setLoad.js';

describe('SETs in one block', () => {
  it('equal the standard encoding of each key', () => {
    const keys = [0, 7, 1_234_567, 999_999_999_999];
    const remainingKeys = [...keys];
    const expected = keys.flatMap((key) => [...encodeRespCommand('SET', keyName(key), benchValue)]);
    expect([...encodeSets(keys.length, () => remainingKeys.shift()!)]).toEqual(expected);
  });
});

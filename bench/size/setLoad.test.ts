import { describe, expect, it } from 'vitest';
import { encodeCommand } from '../cluster/respLoad.js';
import { keyName, value } from '../cluster/workload.js';
import { setRequests } from './setLoad.js';

describe('SETs in one block', () => {
  it('equal the standard encoding of each key', () => {
    const keys = [0, 7, 1_234_567, 999_999_999_999];
    const waiting = [...keys];
    const expected = keys.flatMap((key) => [...encodeCommand('SET', keyName(key), value)]);
    expect([...setRequests(keys.length, () => waiting.shift()!)]).toEqual(expected);
  });
});

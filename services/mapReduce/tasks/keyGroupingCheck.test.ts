import { describe, expect, it } from 'vitest';
import { SeenKeys } from './keyGroupingCheck.js';

describe('the keys of a streaming reducer', () => {
  it('may come in any order, but must not reappear', () => {
    const keys = new SeenKeys();
    for (const key of ['b', 'a', 'c', '\ud800', '\ud801']) keys.add(key);
    expect(() => keys.add('a')).toThrow(/the key a reappears .* LC_ALL=C/u);
  });

  it('are forgotten oldest first when there are many', () => {
    const keys = new SeenKeys({ lengthMax: 1_000 });
    for (let index = 0; index < 100; index++) keys.add(`key ${index}`);
    expect(() => keys.add('key 0')).not.toThrow();
    expect(() => keys.add('key 80')).toThrow('key 80 reappears');
  });
});
